/**
 * How many bytes a full proposal window has in flight: as many as take four times as long as the least size. Where
 * writes wait for a slow sync or a distant member, more of them take no longer, and the size grows. Where a processor,
 * disk or link is saturated, it stays near four times the least.
 *
 * The least size follows the delay of single writes, so that a burst needs no rounds of growth at a distance either.
 *
 * Source: delay-based congestion control (TCP Vegas), with BBR's return to a small window to measure the delay anew.
 */

/** Well above two: a write waits for one sync or for two, however much is written. */
const DELAY_FACTOR = 4;
/** Well within the time for which a proposal takes room. */
const DELAY_MS_MAX = 1000;
/** Times the least size. Both windows of a follower then fit into the queue of its stream to the leader, about. */
const GROWTH_MAX = 16;
/** After so many the size begins anew: the last measurement may have met a stall. */
const ROUNDS_MAX = 16;
/** The least size has `bytesMin` for each such part of the base delay: normally 260 MB/s. */
const BASE_DELAY_UNIT_MS = 8;
/** It has no more than the last round carried in so long: a distant link may also be narrow. */
const LEAST_DELAY_MS_MAX = 250;

export class WindowSize {
  readonly #bytesMin: number;
  readonly #baseDelay: { readonly ms: number };
  /** 0 while it has the least size. */
  #grownBytes: number;
  /** Of the last round. */
  #bytesPerMs: number;
  /** The least mean delay of a round since it had the least size. */
  #baseMs: number;
  #rounds: number;
  /** It has one size, and lasts until so many bytes were proposed and have ended. */
  #round: { readonly startMs: number; bytes: number; proposals: number; sumMs: number };

  constructor(bytesMin: number, baseDelay: { readonly ms: number } = { ms: 0 }) {
    this.#bytesMin = bytesMin;
    this.#baseDelay = baseDelay;
    this.#grownBytes = 0;
    this.#bytesPerMs = Number.POSITIVE_INFINITY;
    this.#baseMs = 0;
    this.#rounds = 0;
    this.#round = { startMs: Number.NEGATIVE_INFINITY, bytes: 0, proposals: 0, sumMs: 0 };
  }

  get bytes(): number {
    return Math.min(Math.max(this.#leastBytes, this.#grownBytes), GROWTH_MAX * this.#bytesMin);
  }

  get #leastBytes(): number {
    const forDelay = (this.#bytesMin * this.#baseDelay.ms) / BASE_DELAY_UNIT_MS;
    return Math.max(this.#bytesMin, Math.min(forDelay, this.#bytesPerMs * LEAST_DELAY_MS_MAX));
  }

  /** A proposal has ended while others waited for room. */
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
    const beginsAnew = ++this.#rounds % ROUNDS_MAX === 0;
    this.#grownBytes = beginsAnew || wanted <= this.#leastBytes ? 0 : wanted;
  }
}
