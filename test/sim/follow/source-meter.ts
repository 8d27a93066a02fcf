/** Measures the load that the simulated source receives. */
import * as rpc from "../../../src/base/proto/generated/rpc.ts";

export interface ServedCall {
  /** Such as `Snapshot`. */
  readonly method: string;
  readonly request: Uint8Array;
  /** The source's revision when the call arrived. */
  readonly revision: number;
  readonly timeoutMs: number | undefined;
  readonly openedMs: number;
  closedMs: number | undefined;
  isComplete: boolean;
}

export class SourceMeter {
  calls: ServedCall[] = [];

  of(method: string): ServedCall[] {
    return this.calls.filter((call) => call.method === method);
  }

  get open(): ServedCall[] {
    return this.calls.filter(({ closedMs }) => closedMs === undefined);
  }

  /** How often a read of all keys has begun. */
  get keyReads(): number {
    const ranges = this.of("Range")
      .filter(({ isComplete }) => isComplete)
      .map(({ request }) => rpc.RangeRequest.decode(request));
    return ranges.filter(({ key, rangeEnd }) => rangeEnd.length > 0 && key[0] === 0).length;
  }

  /** For each watch of all keys, the revisions that it had to catch up on. */
  get backlogs(): number[] {
    return this.of("Watch").flatMap(({ request, revision }) => {
      const { startRevision } = rpc.WatchRequest.decode(request).createRequest!;
      return startRevision === 0 ? [] : revision + 1 - startRevision;
    });
  }

  /** The most calls of a method that were open at once. */
  concurrency(method: string): number {
    const calls = this.of(method);
    const openAt = (ms: number): number =>
      calls.filter(({ openedMs, closedMs = Infinity }) => openedMs <= ms && ms < closedMs).length;
    return Math.max(0, ...calls.map(({ openedMs }) => openAt(openedMs)));
  }
}
