/** Implements {@link Clock} with the system's clocks and Node's timers. */
import type { Clock, Timer } from "../clock.ts";
import { realGlobal } from "../real-global.ts";
import { SharedTicks } from "../shared-ticks.ts";

// Capture the real functions, in case a test of the embedding program later installs fake timers.
const { clearTimeout, setImmediate, setTimeout } = realGlobal;
const { hrtime } = realGlobal.process;
const { now: wallMs } = realGlobal.Date;

/** setTimeout fires immediately for delays above this, so a longer delay is split into several timeouts. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/**
 * Uses hrtime, which is as fast as performance.now(). The latter's module takes 2 ms to load, which matters for a CLI
 * that makes one RPC.
 */
function monotonicMs(): number {
  const [seconds, nanoseconds] = hrtime();
  return seconds * 1000 + nanoseconds / 1e6;
}

export class NodeClock implements Clock {
  readonly #ticks = new SharedTicks({ now: monotonicMs, setTimer: (ms, callback) => new OnceTimer(ms, callback) });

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
    return this.#ticks.repeat(periodMs, callback);
  }

  nextTurn(callback: () => void): void {
    setImmediate(callback);
  }

  ioEvents(): number {
    return performance.nodeTiming.uvMetricsInfo.events;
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
