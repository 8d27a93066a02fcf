/**
 * Decides whether a WAL write is done synchronously on the event loop instead of in the thread pool (ADR 0038). For a
 * client that puts one key after another, a write takes 0.2 ms, and the handoff to another thread and back costs as
 * much again. With no other client, the event loop has nothing else to do in that time.
 */
import type { Clock } from "../../../base/io/clock.ts";

/**
 * The largest batch that is written synchronously. A stream of larger entries gives each database commit megabytes to
 * fsync, and a WAL write that coincides with that fsync waits for all of it.
 */
export const BRIEF_BYTES_MAX = 8192;
/** Synchronous writes are used only while the average write is faster than this. */
const BRIEF_MS = 1;
/** If the client pauses longer than this between writes, the thread pool is fast enough for it. */
const NEXT_WRITE_MS = 2;
/** The weight of a new sample in the moving average. A slow write fades after a few dozen fast ones. */
const WEIGHT = 1 / 16;

export class BriefWrites {
  readonly #clock: Clock;
  #averageMs: number = BRIEF_MS;
  #endedMs = Number.NEGATIVE_INFINITY;
  /** The number of I/O events that the event loop had handled when the last write finished. */
  #events = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records a finished durable write. A write in the thread pool completes with an I/O event of its own, which
   * `clock.ioEvents()` counts only after it has been handled, so that event is added here.
   */
  ended(durationMs: number, onLoop: boolean): void {
    this.#averageMs += (durationMs - this.#averageMs) * WEIGHT;
    this.#endedMs = this.#clock.now();
    this.#events = this.#clock.ioEvents() + (onLoop ? 0 : 1);
  }

  /**
   * True if the disk has been fast, the last write was recent, and at most one I/O event has occurred since then, which
   * suggests a single client that sends one request after another.
   */
  expectsBrief(): boolean {
    return (
      this.#averageMs < BRIEF_MS &&
      this.#clock.now() - this.#endedMs < NEXT_WRITE_MS &&
      this.#clock.ioEvents() - this.#events <= 1
    );
  }
}
