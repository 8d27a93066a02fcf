/**
 * Records how long a member has waited for a CPU core and for its disk in the last minute. These measurements identify
 * the cause of a slow request. The cause is `other` if none of them explains at least half of the request's duration.
 */

export type SlowCause = "cpu" | "disk" | "network" | "other";

export interface Diagnosis {
  readonly cause: SlowCause;
  /**
   * The time spent waiting for a CPU core since the last sample before the request started. Undefined if the OS does
   * not report it.
   */
  readonly cpuWaitMs: number | undefined;
  readonly longestSyncMs: number;
}

interface Sample {
  readonly atMs: number;
  /** The total time spent waiting for a CPU core since the process started. */
  readonly cpuWaitMs: number | undefined;
  /** The longest WAL fsync that completed between this sample and the next. */
  longestSyncMs: number;
}

export const SAMPLE_MS = 1000;
const WINDOW_MS = 60_000;

export class RecentWaits {
  /** The samples, oldest first. After the first minute, the oldest one is at least a minute old. */
  readonly #samples: Sample[] = [];
  #untakenSyncMs = 0;

  sample(atMs: number, cpuWaitMs: number | undefined): void {
    this.#samples.push({ atMs, cpuWaitMs, longestSyncMs: 0 });
    while (atMs - (this.#samples[1]?.atMs ?? atMs) >= WINDOW_MS) this.#samples.shift();
  }

  /** Returns the longest WAL fsync that has completed since the previous call. */
  takeLongestSyncMs(): number {
    const longestMs = this.#untakenSyncMs;
    this.#untakenSyncMs = 0;
    return longestMs;
  }

  synced(durationMs: number): void {
    if (durationMs > this.#untakenSyncMs) this.#untakenSyncMs = durationMs;
    const last = this.#samples.at(-1);
    if (last !== undefined && durationMs > last.longestSyncMs) last.longestSyncMs = durationMs;
  }

  /**
   * The share of the last minute in which the process was runnable but waiting for a CPU core. Undefined during its
   * first minute.
   */
  get cpuWaitRatio(): number | undefined {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first?.cpuWaitMs === undefined || last?.cpuWaitMs === undefined) return undefined;
    const spanMs = last.atMs - first.atMs;
    return spanMs < WINDOW_MS ? undefined : Math.min(1, (last.cpuWaitMs - first.cpuWaitMs) / spanMs);
  }

  /**
   * Finds the likely cause for an operation that has just finished after `tookMs`. `roundTripMs` is the round-trip time
   * to the slowest peer, or 0 if the operation needed no peer.
   */
  diagnose(
    tookMs: number,
    now: { readonly atMs: number; readonly cpuWaitMs: number | undefined; readonly roundTripMs: number },
  ): Diagnosis {
    const before = this.#samples.findLastIndex(({ atMs }) => atMs <= now.atMs - tookMs);
    const during = this.#samples.slice(Math.max(0, before));
    const baseMs = during[0]?.cpuWaitMs;
    const cpuWaitMs = now.cpuWaitMs === undefined || baseMs === undefined ? undefined : now.cpuWaitMs - baseMs;
    const longestSyncMs = Math.max(0, ...during.map((sample) => sample.longestSyncMs));
    // Check the CPU first, because waiting for a core also inflates the measured fsyncs and round trips.
    const suspects = [
      ["cpu", cpuWaitMs ?? 0],
      ["disk", longestSyncMs],
      // A request through a follower takes two round trips.
      ["network", 2 * now.roundTripMs],
    ] as const;
    return { cause: suspects.find(([, ms]) => ms > 0 && ms >= tookMs / 2)?.[0] ?? "other", cpuWaitMs, longestSyncMs };
  }
}

export interface CpuReading {
  /** The totals since the process started. */
  readonly waitMs: number;
  readonly ranMs: number;
  /** The CPU limit of the process, in cores. Infinity if it has none. */
  readonly limit: number;
}
