/** The operating system's time and the event loop's timers behind {@link Clock}. */
import type { Clock, Timer } from "../clock.ts";
import { realGlobal } from "../real-global.ts";

// Node's own, also when a test of the program that we are part of puts fake ones in their place later.
const { clearTimeout, setImmediate, setTimeout } = realGlobal;
const { hrtime } = realGlobal.process;
const { now: wallMs } = realGlobal.Date;

/** setTimeout fires at once above this: longer delays are waited for in pieces. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/** As fast as performance.now(), whose module takes two milliseconds to load: much for a tool that makes one call. */
function monotonicMs(): number {
  const [seconds, nanoseconds] = hrtime();
  return seconds * 1000 + nanoseconds / 1e6;
}

export class NodeClock implements Clock {
  now(): number {
    return monotonicMs();
  }

  wallNow(): number {
    return wallMs();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return new OnceTimer(delayMs, callback);
  }

  setRepeating(periodMs: number, callback: () => void): Timer {
    return new RepeatingTimer(periodMs, callback);
  }

  nextTurn(callback: () => void): void {
    setImmediate(callback);
  }

  ioEvents(): number {
    // Bun does not count them.
    return performance.nodeTiming.uvMetricsInfo?.events ?? Number.POSITIVE_INFINITY;
  }
}

class OnceTimer implements Timer {
  #leftMs: number;
  #handle: NodeJS.Timeout;
  readonly #callback: () => void;

  constructor(delayMs: number, callback: () => void) {
    this.#leftMs = delayMs;
    this.#callback = callback;
    this.#handle = this.#arm();
  }

  #arm(): NodeJS.Timeout {
    if (this.#leftMs <= TIMEOUT_MAX_MS) return setTimeout(this.#callback, this.#leftMs);
    this.#leftMs -= TIMEOUT_MAX_MS;
    return setTimeout(() => {
      this.#handle = this.#arm();
    }, TIMEOUT_MAX_MS);
  }

  cancel(): void {
    clearTimeout(this.#handle);
  }
}

/**
 * Fires on a grid of its period, so that delays of the event loop do not add up: setInterval begins each period when
 * the one before was served, and twenty ticks of 100 ms on a busy machine take a fifth longer. Periods that were missed
 * altogether are skipped, as by Go's ticker.
 */
class RepeatingTimer implements Timer {
  readonly #periodMs: number;
  readonly #callback: () => void;
  #dueMs: number;
  #next: OnceTimer;

  constructor(periodMs: number, callback: () => void) {
    this.#periodMs = periodMs;
    this.#callback = callback;
    this.#dueMs = monotonicMs() + this.#periodMs;
    this.#next = new OnceTimer(periodMs, () => this.#fire());
  }

  #fire(): void {
    const now = monotonicMs();
    this.#dueMs += this.#periodMs;
    if (this.#dueMs <= now) this.#dueMs += Math.ceil((now - this.#dueMs) / this.#periodMs) * this.#periodMs;
    this.#next = new OnceTimer(Math.max(1, this.#dueMs - now), () => this.#fire());
    this.#callback();
  }

  cancel(): void {
    this.#next.cancel();
  }
}
