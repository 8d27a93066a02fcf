/**
 * Converts V8 profiles to the pprof format, for `go tool pprof` and profile collectors.
 *
 * V8 produces a call tree, and pprof expects a list of samples with their stacks. Each tree node that has a measurement
 * becomes one sample.
 */
import type { HeapProfiler, Profiler, Runtime } from "node:inspector";
import { Profile } from "../../../base/proto/generated/profile.ts";
import type { MemoryHolder } from "../http/profiles.ts";

type Unit = readonly [type: string, unit: string];

/** V8's name for idle time, which is left out of CPU profiles. */
const IDLE = "(idle)";
const NS_PER_US = 1000;
const NS_PER_MS = 1_000_000;

export function cpuPprof(profile: Profiler.Profile, startMs: number): Uint8Array {
  const measured = new Map<number, [samples: number, ns: number]>();
  for (const [at, id] of (profile.samples ?? []).entries()) {
    const [samples, ns] = measured.get(id) ?? [0, 0];
    measured.set(id, [samples + 1, ns + Math.max(0, profile.timeDeltas![at]!) * NS_PER_US]);
  }
  const builder = new PprofBuilder();
  const nodes = new Map(profile.nodes.map((node) => [node.id, node]));
  const visit = (node: Profiler.ProfileNode, callers: readonly number[]): void => {
    const stack = builder.stack(node.callFrame, callers);
    const values = measured.get(node.id);
    if (values !== undefined && node.callFrame.functionName !== IDLE) builder.sample(stack, values);
    for (const id of node.children ?? []) visit(nodes.get(id)!, stack);
  };
  for (const id of profile.nodes[0]?.children ?? []) visit(nodes.get(id)!, []);
  const cpu: Unit = ["cpu", "nanoseconds"];
  const durationNs = (profile.endTime - profile.startTime) * NS_PER_US;
  return builder.encode([["samples", "count"], cpu], { type: cpu, period: NS_PER_MS, startMs, durationNs });
}

/** Converts a sampling heap profile. `type` is `inuse_space` or `alloc_space`, as in Go's heap profiles. */
export function heapPprof(
  profile: HeapProfiler.SamplingHeapProfile,
  type: string,
  period: { readonly bytes: number; readonly startMs: number; readonly ms: number },
): Uint8Array {
  const builder = new PprofBuilder();
  const visit = (node: HeapProfiler.SamplingHeapProfileNode, callers: readonly number[]): void => {
    const stack = builder.stack(node.callFrame, callers);
    if (node.selfSize > 0) builder.sample(stack, [node.selfSize]);
    for (const child of node.children) visit(child, stack);
  };
  for (const child of profile.head.children) visit(child, []);
  const { bytes, startMs, ms } = period;
  return builder.encode([[type, "bytes"]], {
    ...{ type: ["space", "bytes"], period: bytes },
    ...{ startMs, durationNs: ms * NS_PER_MS },
  });
}

/**
 * Converts a memory breakdown to a heap profile, in which each component appears as a function that allocated its
 * bytes.
 */
export function holdersPprof(holders: readonly MemoryHolder[], startMs: number): Uint8Array {
  const builder = new PprofBuilder();
  for (const { name, bytes } of holders)
    builder.sample(builder.stack({ functionName: name, url: "", lineNumber: -1 }, []), [bytes]);
  return builder.encode([["inuse_space", "bytes"]], { type: ["space", "bytes"], period: 1, startMs, durationNs: 0 });
}

interface Period {
  readonly type: Unit;
  /** The sampling interval, in the unit of `type`. */
  readonly period: number;
  readonly startMs: number;
  readonly durationNs: number;
}

class PprofBuilder {
  readonly #texts = new Map<string, number>([["", 0]]);
  /** Maps function name, file and line to an ID, which is used for both the pprof function and its location. */
  readonly #places = new Map<string, number>();
  readonly #functions: { id: bigint; name: number; systemName: number; filename: number; startLine: number }[] = [];
  readonly #samples: { locationId: readonly number[]; value: readonly number[] }[] = [];

  /** Returns the stack of location IDs for a frame and its callers, innermost first. */
  stack(
    { functionName, url, lineNumber }: Pick<Runtime.CallFrame, "functionName" | "url" | "lineNumber">,
    callers: readonly number[],
  ): readonly number[] {
    const key = `${functionName}\n${url}\n${lineNumber}`;
    const known = this.#places.get(key);
    if (known !== undefined) return [known, ...callers];
    const place = this.#places.size + 1;
    this.#places.set(key, place);
    const name = this.#text(functionName === "" ? "(anonymous)" : functionName);
    const filename = this.#text(url);
    this.#functions.push({ id: BigInt(place), name, systemName: name, filename, startLine: lineNumber + 1 });
    return [place, ...callers];
  }

  sample(locationId: readonly number[], value: readonly number[]): void {
    this.#samples.push({ locationId, value });
  }

  encode(units: readonly Unit[], { type, period, startMs, durationNs }: Period): Uint8Array {
    return Profile.encode({
      sampleType: units.map((unit) => this.#unit(unit)),
      sample: this.#samples,
      location: this.#functions.map(({ id, startLine }) => ({
        id,
        line: [{ functionId: Number(id), line: startLine }],
      })),
      function: this.#functions,
      timeNanos: startMs * NS_PER_MS,
      durationNanos: durationNs,
      periodType: this.#unit(type),
      period,
      stringTable: [...this.#texts.keys()],
    });
  }

  #unit([type, unit]: Unit): { readonly type: number; readonly unit: number } {
    return { type: this.#text(type), unit: this.#text(unit) };
  }

  #text(text: string): number {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    this.#texts.set(text, this.#texts.size);
    return this.#texts.size - 1;
  }
}
