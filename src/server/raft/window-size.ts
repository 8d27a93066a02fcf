/**
 * How many bytes a full proposal window has in flight: as many as take four times as long as the least size. Where writes wait for a slow sync or a
 * distant member, more of them take no longer, and the size grows. Where a processor, disk or link is saturated, it stays near four times the least.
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

export class WindowSize {
  readonly #bytesMin: number;
  #bytes: number;
  /** The least mean delay of a round since the size was `bytesMin`. */
  #baseMs: number;
  #rounds: number;
  /** It has one size, and lasts until so many bytes were proposed and have ended. */
  #round: { readonly startMs: number; bytes: number; proposals: number; sumMs: number };

  constructor(bytesMin: number) {
    this.#bytesMin = bytesMin;
    this.#bytes = bytesMin;
    this.#baseMs = 0;
    this.#rounds = 0;
    this.#round = { startMs: Number.NEGATIVE_INFINITY, bytes: 0, proposals: 0, sumMs: 0 };
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** A proposal has ended while others waited for room. */
  observe({ bytes, sinceMs }: { readonly bytes: number; readonly sinceMs: number }, nowMs: number): void {
    const round = this.#round;
    if (sinceMs < round.startMs) return;
    round.bytes += bytes;
    round.proposals++;
    round.sumMs += nowMs - sinceMs;
    if (round.bytes < this.#bytes) return;
    this.#resize(Math.max(1, round.sumMs / round.proposals));
    this.#round = { startMs: nowMs, bytes: 0, proposals: 0, sumMs: 0 };
  }

  #resize(delayMs: number): void {
    const bytesMin = this.#bytesMin;
    this.#baseMs = this.#bytes === bytesMin ? delayMs : Math.min(this.#baseMs, delayMs);
    const wanted = (this.#bytes * Math.min(DELAY_FACTOR * this.#baseMs, DELAY_MS_MAX)) / delayMs;
    const beginsAnew = ++this.#rounds % ROUNDS_MAX === 0;
    this.#bytes = beginsAnew ? bytesMin : Math.min(Math.max(wanted, bytesMin), GROWTH_MAX * bytesMin);
  }
}
