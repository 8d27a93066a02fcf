/**
 * Time limits for a Snapshot call. An open one pins the member's database: etcd's defragmentation waits for it, and
 * every write waits for that. So each call carries a deadline, which the member enforces even if this process is frozen.
 *
 * A deadline cannot be extended, and a snapshot cannot be resumed. A receiver that can begin again therefore starts
 * with a short one ({@link SnapshotAttempts}). Any other needs one that suffices for a very slow link.
 */
import type { Clock, Timer } from "../../../io/clock.ts";

/** For a receiver that cannot begin again: how long it may take no data. */
export const RECEIVER_STALL_MS = 60_000;
/** Between two attempts, so that a defragmentation that has waited goes first. */
export const ATTEMPT_PAUSE_MS = 5000;

const BASE_MS = 30_000;
const USUAL_BYTES_PER_MS = 10_000;
const SLOWEST_BYTES_PER_MS = 20;
const ONLY_ATTEMPT_BASE_MS = 600_000;
/** The largest that etcd recommends. */
const UNKNOWN_SIZE_BYTES = 8 * 2 ** 30;
/** The speed is judged after this time at the earliest. A longer silence counts as this much, since it may be a freeze. */
const SAMPLE_MS = 5000;
/** Timers may fire early by a fraction of a millisecond. */
const TIMER_SLACK_MS = 10;
/** A longer timer would fire at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** The deadline for a receiver that cannot begin again. */
export function onlyAttemptTimeoutMs(sizeBytes: number = UNKNOWN_SIZE_BYTES): number {
  return Math.min(TIMEOUT_MS_MAX, Math.ceil(ONLY_ATTEMPT_BASE_MS + sizeBytes / SLOWEST_BYTES_PER_MS));
}

/** What a download tells of each call that it makes. */
export interface SnapshotLimits {
  /** Returns the call's timeout. `giveUp` must cancel the call. */
  begin(giveUp: () => void): number;
  received(bytes: number): void;
  /**
   * Returns whether these limits have ended the call. If it has failed, it is then to be repeated on a new connection:
   * on a slow link, the bytes that are still on their way would hold it up for minutes.
   */
  end(): boolean;
}

/** Gives a call up when it stalls, or when its speed shows that it will miss its deadline. The next gets more time. */
export class SnapshotAttempts implements SnapshotLimits {
  readonly #clock: Clock;
  readonly #sizeBytes: number;
  #timeoutMs: number;
  #stallMs = BASE_MS;
  #giveUp: () => void = () => undefined;
  #timer: Timer | undefined = undefined;
  #isGivenUp = false;
  #startMs = 0;
  #lastMs = 0;
  #activeMs = 0;
  #bytes = 0;

  constructor(clock: Clock, sizeBytes: number) {
    this.#clock = clock;
    this.#sizeBytes = sizeBytes;
    this.#timeoutMs = Math.ceil(BASE_MS + sizeBytes / USUAL_BYTES_PER_MS);
  }

  begin(giveUp: () => void): number {
    this.#startMs = this.#lastMs = this.#clock.now();
    this.#activeMs = this.#bytes = 0;
    this.#isGivenUp = false;
    this.#giveUp = giveUp;
    this.#timer = this.#clock.setRepeating(SAMPLE_MS / 5, () => this.#judge());
    return this.#timeoutMs;
  }

  received(bytes: number): void {
    const nowMs = this.#clock.now();
    this.#activeMs += Math.min(SAMPLE_MS, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
    this.#bytes += bytes;
  }

  end(): boolean {
    this.#timer?.cancel();
    if (!this.#isGivenUp && this.#clock.now() - this.#startMs < this.#timeoutMs - TIMER_SLACK_MS) return false;
    const neededMs = this.#activeMs < SAMPLE_MS ? 0 : this.#activeMs + this.#remainingMs;
    this.#timeoutMs = Math.min(TIMEOUT_MS_MAX, Math.ceil(2 * Math.max(this.#timeoutMs, neededMs)));
    return true;
  }

  get #remainingMs(): number {
    return (Math.max(0, this.#sizeBytes - this.#bytes) * this.#activeMs) / this.#bytes;
  }

  #judge(): void {
    const nowMs = this.#clock.now();
    const hasStalled = nowMs - this.#lastMs >= this.#stallMs;
    const hasSample = this.#activeMs >= Math.max(SAMPLE_MS, this.#timeoutMs / 10);
    if (!hasStalled && !(hasSample && nowMs - this.#startMs + this.#remainingMs > this.#timeoutMs)) return;
    // A disk may need that long for each sync.
    if (hasStalled) this.#stallMs *= 2;
    this.#timer?.cancel();
    this.#isGivenUp = true;
    this.#giveUp();
  }
}
