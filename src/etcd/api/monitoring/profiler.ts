/** Profiles this process through an in-process session of Node's inspector. No debugging port is opened. */
import type { Session } from "node:inspector/promises";
import { promisify } from "node:util";
import { gzip, gzipSync } from "node:zlib";
import { whenCancelled } from "../../../base/cancellation.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { Pauses } from "../../../base/io/pauses.ts";
import type { MemoryHolder, Profiler, Sampling } from "../http/profiles.ts";
import { type Holding, memoryHolders } from "./memory-holders.ts";
import { cpuPprof, heapPprof, holdersPprof } from "./pprof.ts";

/** The average number of allocated bytes between two heap samples. */
const HEAP_SAMPLE_BYTES = 32_768;

export class NodeProfiler implements Profiler {
  readonly #clock: Clock;
  readonly #holdings: () => readonly Holding[];
  readonly commandLine: readonly string[];

  constructor(clock: Clock, commandLine: readonly string[], holdings: () => readonly Holding[] = () => []) {
    this.#holdings = holdings;
    this.#clock = clock;
    this.commandLine = commandLine;
  }

  async cpuProfile(sampling: Sampling): Promise<Uint8Array> {
    return this.#during(async (session) => {
      await session.post("Profiler.enable");
      await session.post("Profiler.start");
      const startMs = this.#clock.wallNow();
      await this.#sample(sampling);
      const { profile } = await session.post("Profiler.stop");
      return sampling.format === "node" ? jsonBytes(profile) : packed(cpuPprof(profile, startMs));
    });
  }

  async heapProfile(sampling: Sampling, isWithFreed: boolean): Promise<Uint8Array> {
    return this.#during(async (session) => {
      await session.post("HeapProfiler.enable");
      await session.post("HeapProfiler.startSampling", {
        samplingInterval: HEAP_SAMPLE_BYTES,
        includeObjectsCollectedByMajorGC: isWithFreed,
        includeObjectsCollectedByMinorGC: isWithFreed,
      });
      const startMs = this.#clock.wallNow();
      await this.#sample(sampling);
      const { profile } = await session.post("HeapProfiler.stopSampling");
      if (sampling.format === "node") return jsonBytes(profile);
      const period = { bytes: HEAP_SAMPLE_BYTES, startMs, ms: sampling.ms };
      return packed(heapPprof(profile, isWithFreed ? "alloc_space" : "inuse_space", period));
    });
  }

  holders(): readonly MemoryHolder[] {
    return memoryHolders(this.#holdings());
  }

  holdersProfile(): Uint8Array {
    return gzipSync(holdersPprof(this.holders(), this.#clock.wallNow()));
  }

  async #sample({ ms, caller }: Sampling): Promise<void> {
    if (caller.cancelled) return;
    const pauses = new Pauses(this.#clock);
    whenCancelled(caller, () => pauses.end());
    await pauses.wait(ms);
  }

  async #during(run: (session: Session) => Promise<Uint8Array>): Promise<Uint8Array> {
    const { Session: InspectorSession } = await import("node:inspector/promises");
    const session = new InspectorSession();
    session.connect();
    try {
      return await run(session);
    } finally {
      session.disconnect();
    }
  }
}

function jsonBytes(profile: object): Uint8Array {
  return Buffer.from(JSON.stringify(profile));
}

/** Compresses a profile with gzip, as Go's tools expect. */
const packed: (profile: Uint8Array) => Promise<Uint8Array> = promisify(gzip);
