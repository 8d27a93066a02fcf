/**
 * Spreads leases that would end together after a change of leader, so that no second sees more than 3/4 of the
 * revocations that the primary can do (etcd server/lease/lessor.go Promote).
 */
import type { Lease } from "./lease.ts";

interface SpreadOptions {
  readonly nowMs: number;
  /** What every lease was extended by already. */
  readonly extendMs: number;
  readonly revokesPerSecond: number;
}

/** Windows of a second hold the target number; what is beyond gets a delay. */
export class ExpirySpread {
  readonly #nowMs: number;
  readonly #extendMs: number;
  readonly #target: number;
  #baseMs: number;
  #nextMs: number;
  #expires: number;

  constructor({ nowMs, extendMs, revokesPerSecond }: SpreadOptions) {
    this.#nowMs = nowMs;
    this.#extendMs = extendMs;
    this.#target = Math.floor((3 * revokesPerSecond) / 4);
    this.#baseMs = 0;
    this.#nextMs = Number.NEGATIVE_INFINITY;
    this.#expires = 0;
  }

  /** When the next lease is to end. They come in the order of their expiry. */
  expiryOf(lease: Lease): number {
    const remainingMs = lease.expiryMs - this.#nowMs;
    if (remainingMs > this.#nextMs) {
      this.#baseMs = remainingMs;
      this.#nextMs = remainingMs + 1000;
      this.#expires = 1;
      return lease.expiryMs;
    }
    this.#expires++;
    if (this.#expires <= this.#target) return lease.expiryMs;
    // A lease n seconds into the window is moved n seconds less: the window grows by what it holds too much, not by
    // both.
    const delayMs = 1000 * (this.#expires / this.#target) - (remainingMs - this.#baseMs);
    this.#nextMs = this.#baseMs + delayMs;
    return this.#nowMs + delayMs + this.#extendMs + lease.effectiveTtlSeconds * 1000;
  }
}
