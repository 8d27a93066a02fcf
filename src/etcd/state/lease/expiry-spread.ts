/**
 * Spreads out leases that would expire together after a leader change, so that expirations stay within 3/4 of the
 * revocations that the primary can perform per second (etcd server/lease/lessor.go Promote).
 */
import type { Lease } from "./lease.ts";

interface SpreadOptions {
  readonly nowMs: number;
  /** The extension that every lease has already received when this member became the primary. */
  readonly extendMs: number;
  readonly revokesPerSecond: number;
}

/** Allows a target number of expirations per one-second window, and delays the leases beyond that number. */
export class ExpirySpread {
  readonly #nowMs: number;
  readonly #extendMs: number;
  readonly #target: number;
  #baseMs = 0;
  #nextMs = Number.NEGATIVE_INFINITY;
  #expires = 0;

  constructor({ nowMs, extendMs, revokesPerSecond }: SpreadOptions) {
    this.#nowMs = nowMs;
    this.#extendMs = extendMs;
    this.#target = Math.floor((3 * revokesPerSecond) / 4);
  }

  /** Returns the lease's new expiry time. Leases must be passed in order of expiry. */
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
    // Each expiration takes 1/target of a second, counted from the window's start. The lease already expires some way
    // into the window, so subtract that offset from its delay.
    const delayMs = 1000 * (this.#expires / this.#target) - (remainingMs - this.#baseMs);
    this.#nextMs = this.#baseMs + delayMs;
    return this.#nowMs + delayMs + this.#extendMs + lease.effectiveTtlSeconds * 1000;
  }
}
