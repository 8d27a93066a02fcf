/**
 * Adapts the size of a proposal window (`proposal-window.ts`): the limit on the bytes that are proposed and not yet
 * applied. It aims for the size at which the latency is four times the latency at the minimum size. If writes wait for
 * a slow fsync or a distant member, more writes in flight add no latency, so the window grows. If a CPU, disk or link
 * is saturated, the window stays near four times the minimum.
 *
 * The minimum size is at least the configured `bytesMin`. It scales with the latency of a single write (the base
 * delay), so that even with distant members a burst need not wait for the window to grow.
 *
 * Source: delay-based congestion control (TCP Vegas), with BBR's periodic return to a small window to measure the delay
 * again.
 */

/**
 * The target latency, as a multiple of the latency at the minimum size. It is well above two, because a write waits for
 * either one or two fsyncs regardless of the load.
 */
const DELAY_FACTOR = 4;
/** The cap on the target latency. It is well below the time after which the window treats a proposal as lost. */
const DELAY_MS_MAX = 1000;
/**
 * The maximum size, as a multiple of `bytesMin`. At that size a follower's two windows (for medium and for large
 * writes) roughly fit into the queue of its stream to the leader.
 */
const GROWTH_MAX = 16;
/**
 * After this many measurement rounds the window returns to its minimum size, in case a stall distorted the measured
 * latency.
 */
const ROUNDS_MAX = 16;
/** The minimum size is `bytesMin` per this many milliseconds of base delay, which normally allows 260 MB/s. */
const BASE_DELAY_UNIT_MS = 8;
/**
 * The minimum size grows to at most what the last round's throughput delivers in this time, since a link with high
 * latency may also have low bandwidth.
 */
const MIN_SIZE_DELAY_MS_MAX = 250;

export class WindowSize {
  readonly #bytesMin: number;
  readonly #baseDelay: { readonly ms: number };
  /** The size that the window has grown to, or 0 while it has its minimum size. */
  #grownBytes = 0;
  /** The throughput of the last round. */
  #bytesPerMs = Number.POSITIVE_INFINITY;
  /** The lowest mean latency of any round since the window last had its minimum size. */
  #baseMs = 0;
  #rounds = 0;
  /**
   * The current measurement round. A round lasts until one window's worth of bytes has been proposed and has finished.
   */
  #round: { readonly startMs: number; bytes: number; proposals: number; sumMs: number } = {
    startMs: Number.NEGATIVE_INFINITY,
    bytes: 0,
    proposals: 0,
    sumMs: 0,
  };

  constructor(bytesMin: number, baseDelay: { readonly ms: number } = { ms: 0 }) {
    this.#bytesMin = bytesMin;
    this.#baseDelay = baseDelay;
  }

  get bytes(): number {
    return Math.min(Math.max(this.#minimumBytes, this.#grownBytes), GROWTH_MAX * this.#bytesMin);
  }

  get #minimumBytes(): number {
    const forDelay = (this.#bytesMin * this.#baseDelay.ms) / BASE_DELAY_UNIT_MS;
    return Math.max(this.#bytesMin, Math.min(forDelay, this.#bytesPerMs * MIN_SIZE_DELAY_MS_MAX));
  }

  /** Records the latency of a proposal that finished while other proposals waited for space in the window. */
  observe({ bytes, sinceMs }: { readonly bytes: number; readonly sinceMs: number }, nowMs: number): void {
    const round = this.#round;
    if (sinceMs < round.startMs) return;
    round.bytes += bytes;
    round.proposals++;
    round.sumMs += nowMs - sinceMs;
    if (round.bytes < this.bytes) return;
    this.#resize(Math.max(1, round.sumMs / round.proposals));
    this.#round = { startMs: nowMs, bytes: 0, proposals: 0, sumMs: 0 };
  }

  #resize(delayMs: number): void {
    const { bytes } = this;
    this.#baseMs = this.#grownBytes === 0 ? delayMs : Math.min(this.#baseMs, delayMs);
    this.#bytesPerMs = bytes / delayMs;
    const wanted = (bytes * Math.min(DELAY_FACTOR * this.#baseMs, DELAY_MS_MAX)) / delayMs;
    const shouldReset = ++this.#rounds % ROUNDS_MAX === 0;
    this.#grownBytes = shouldReset || wanted <= this.#minimumBytes ? 0 : wanted;
  }
}
