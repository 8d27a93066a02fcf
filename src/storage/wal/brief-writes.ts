/**
 * Whether the event loop itself writes to the log and waits for the disk (ADR 0038). For a client that puts one key
 * after another, a write takes a fifth of a millisecond, and handing it to another thread and back costs as much again.
 * With no other client the loop has nothing else to do.
 */
import type { Clock } from "../../io/clock.ts";

/**
 * Larger entries in sequence give each commit of the database megabytes to sync, and a write of the log that meets it
 * waits for them all.
 */
export const BRIEF_BYTES_MAX = 8192;
/** Longest average write that the loop waits for. */
const BRIEF_MS = 1;
/** A client that takes longer for its next write has time for the threads. */
const NEXT_WRITE_MS = 2;
/** The average forgets a slow write after some dozens of quick ones. */
const WEIGHT = 1 / 16;

export class BriefWrites {
  readonly #clock: Clock;
  #averageMs: number;
  #endedMs: number;
  /** I/O events that the loop had handled when the last write ended. */
  #events: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#averageMs = BRIEF_MS;
    this.#endedMs = Number.NEGATIVE_INFINITY;
    this.#events = 0;
  }

  /**
   * A durable write has ended, after this time. One that another thread made ends by an event, which is counted once it
   * is handled.
   */
  ended(durationMs: number, onLoop: boolean): void {
    this.#averageMs += (durationMs - this.#averageMs) * WEIGHT;
    this.#endedMs = this.#clock.now();
    this.#events = this.#clock.ioEvents() + (onLoop ? 0 : 1);
  }

  /** True when the disk has been quick, and the next write is the only I/O event since the last one. */
  expectsBrief(): boolean {
    return (
      this.#averageMs < BRIEF_MS &&
      this.#clock.now() - this.#endedMs < NEXT_WRITE_MS &&
      this.#clock.ioEvents() - this.#events <= 1
    );
  }
}
