/**
 * Delays the deletions of a compaction for watchers that this member made catch up: their stream's queue was full, or a
 * write had too many events. etcd has up to 128 responses of any size in memory for them, out of a compaction's reach.
 * Reads and new watches below the revision are refused at once all the same (ADR 0043).
 */
import type { WatchHub } from "../../../core/watch/watch-hub.ts";

/** Without any catching up: their clients do not read. */
const IDLE_MS_MAX = 2000;
/** A client that is slower than the writers never catches up. */
const WAIT_MS_MAX = 15_000;
/** While a client waits for the deletions: etcdctl gives up after 5 s. */
const AWAITED_MS_MAX = 2000;

export type LaggingWatchers = Pick<WatchHub, "needsHistoryBelow" | "catchUpSteps">;

/** For one compaction. */
export class WatcherGrace {
  readonly #hub: LaggingWatchers;
  readonly #startMs: number;
  #steps: number;
  #movedMs: number;

  constructor(hub: LaggingWatchers, nowMs: number) {
    this.#hub = hub;
    this.#startMs = nowMs;
    this.#steps = hub.catchUpSteps;
    this.#movedMs = nowMs;
  }

  lasts({ revision, isAwaited }: { readonly revision: number; readonly isAwaited: boolean }, nowMs: number): boolean {
    const { catchUpSteps } = this.#hub;
    if (catchUpSteps !== this.#steps) this.#movedMs = nowMs;
    this.#steps = catchUpSteps;
    if (nowMs - this.#movedMs >= IDLE_MS_MAX) return false;
    if (nowMs - this.#startMs >= (isAwaited ? AWAITED_MS_MAX : WAIT_MS_MAX)) return false;
    return this.#hub.needsHistoryBelow(revision);
  }
}
