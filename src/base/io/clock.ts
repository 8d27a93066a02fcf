/**
 * The server's interface to time. `base/io/node` has the real implementation, and `test/sim` the simulated one. The
 * server reads the time and sets timers only through this interface. A "turn" is one iteration of the event loop.
 */
import { realGlobal } from "./real-global.ts";

/** The source of time and of timers, which a test may replace. */
export interface Clock {
  /** Returns monotonic time in milliseconds, possibly fractional. Only differences between readings are meaningful. */
  now(): number;
  /** Milliseconds since the Unix epoch. May jump. */
  wallNow(): number;
  /** Calls back once, after `delayMs`. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Calls back every `periodMs` until cancelled. The first period may be up to 50 ms shorter or longer. */
  setRepeating(periodMs: number, callback: () => void): Timer;
  /**
   * Calls back after the currently ready I/O events have been handled (Node: setImmediate). Proposals are batched, and
   * long jobs yield, once per turn.
   */
  nextTurn(callback: () => void): void;
  /** Returns the number of I/O events that the event loop has handled so far. */
  ioEvents(): number;
}

/** A handle for a scheduled callback. */
export interface Timer {
  /** Cancels the timer. Does nothing if it has already finished or been cancelled. */
  cancel(): void;
}

/** The real `queueMicrotask`, even if a test of the embedding program later installs a fake one. */
export const queueMicrotask: typeof globalThis.queueMicrotask = realGlobal.queueMicrotask;

/** Returns a clock that delegates to `clock`, except for `nextTurn`. */
export function withTurns(clock: Clock, nextTurn: Clock["nextTurn"]): Clock {
  return {
    now: () => clock.now(),
    wallNow: () => clock.wallNow(),
    ioEvents: () => clock.ioEvents(),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    setRepeating: (periodMs, callback) => clock.setRepeating(periodMs, callback),
    nextTurn,
  };
}

/** Yields to the event loop. A long job awaits this between its steps. */
export function yieldTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.nextTurn(resolve));
}

/** Runs a generator to completion, one step per turn. */
export async function inTurns<T>(clock: Clock, job: Generator<void, T, void>): Promise<T> {
  for (;;) {
    const slice = job.next();
    if (slice.done === true) return slice.value;
    await yieldTurn(clock);
  }
}

export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimer(ms, resolve);
  });
}
