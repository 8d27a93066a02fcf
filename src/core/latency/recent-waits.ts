/**
 * What a member has waited for in the last minute: a core, or its disk. It names the cause of a slow request from these
 * measurements, and says `other` where none of them explains at least half of the time.
 */

export type SlowCause = "cpu" | "disk" | "network" | "other";

export interface Diagnosis {
  readonly cause: SlowCause;
  /** Since the last sample before the request began. Undefined where the system does not tell. */
  readonly cpuWaitMs: number | undefined;
  readonly longestSyncMs: number;
}

interface Sample {
  readonly atMs: number;
  /** Since the process started. */
  readonly cpuWaitMs: number | undefined;
  /** Of the WAL syncs that ended after this sample and before the next. */
  longestSyncMs: number;
}

export const SAMPLE_MS = 1000;
const WINDOW_MS = 60_000;

export class RecentWaits {
  /** Oldest first. The first one is at least a window old, once there is such a one. */
  readonly #samples: Sample[] = [];

  sample(atMs: number, cpuWaitMs: number | undefined): void {
    this.#samples.push({ atMs, cpuWaitMs, longestSyncMs: 0 });
    while (atMs - (this.#samples[1]?.atMs ?? atMs) >= WINDOW_MS) this.#samples.shift();
  }

  synced(durationMs: number): void {
    const last = this.#samples.at(-1);
    if (last !== undefined && durationMs > last.longestSyncMs) last.longestSyncMs = durationMs;
  }

  /** The share of the last minute in which it was ready to run and had no core. Undefined in its first minute. */
  get cpuWaitRatio(): number | undefined {
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first?.cpuWaitMs === undefined || last?.cpuWaitMs === undefined) return undefined;
    const spanMs = last.atMs - first.atMs;
    return spanMs < WINDOW_MS ? undefined : Math.min(1, (last.cpuWaitMs - first.cpuWaitMs) / spanMs);
  }

  /** For something that has just ended. `roundTripMs`: to its slowest peer, or 0 if it needed none. */
  diagnose(
    tookMs: number,
    now: { readonly atMs: number; readonly cpuWaitMs: number | undefined; readonly roundTripMs: number },
  ): Diagnosis {
    const before = this.#samples.findLastIndex(({ atMs }) => atMs <= now.atMs - tookMs);
    const during = this.#samples.slice(Math.max(0, before));
    const baseMs = during[0]?.cpuWaitMs;
    const cpuWaitMs = now.cpuWaitMs === undefined || baseMs === undefined ? undefined : now.cpuWaitMs - baseMs;
    const longestSyncMs = Math.max(0, ...during.map((sample) => sample.longestSyncMs));
    // A wait for a core also lengthens the measured syncs and round trips, so it goes first.
    const suspects = [
      ["cpu", cpuWaitMs ?? 0],
      ["disk", longestSyncMs],
      // A request through a follower takes two.
      ["network", 2 * now.roundTripMs],
    ] as const;
    return { cause: suspects.find(([, ms]) => ms > 0 && ms >= tookMs / 2)?.[0] ?? "other", cpuWaitMs, longestSyncMs };
  }
}
