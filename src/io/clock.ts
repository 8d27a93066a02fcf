/**
 * Time as the server sees it. Real: `io/node`. Simulated: `test/sim`. Nothing else in the server asks for time or sets
 * a timer.
 */
import { realGlobal } from "./real-global.ts";

/** The source of time and of timers, which a test may replace. */
export interface Clock {
  /** Milliseconds of a monotonic clock, fractions allowed; only differences mean something. */
  now(): number;
  /** Milliseconds since the Unix epoch. May jump. */
  wallNow(): number;
  /** Calls back once, after `delayMs`. */
  setTimer(delayMs: number, callback: () => void): Timer;
  /** Calls back every `periodMs` until cancelled. */
  setRepeating(periodMs: number, callback: () => void): Timer;
  /**
   * Calls back after the I/O events that are ready now were handled (Node: setImmediate). The unit in which proposals
   * are batched and slices yield.
   */
  nextTurn(callback: () => void): void;
  /** How many I/O events the loop has handled since it began; Infinity where nobody counts them. */
  ioEvents(): number;
}

/** What a clock will do later. */
export interface Timer {
  /** Does nothing when it is done or cancelled already. */
  cancel(): void;
}

/** The platform's own, also when a test of the program that we are part of puts a fake one in its place later. */
export const queueMicrotask: typeof globalThis.queueMicrotask = realGlobal.queueMicrotask;

/** The same time and timers, with turns of somebody's own. */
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

/** Lets other work of the loop run: a long job awaits this between slices. */
export function yieldTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.nextTurn(resolve));
}

/** A job that is cut into slices, a turn for each. */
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
