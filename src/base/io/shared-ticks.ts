/**
 * Repeating timers that share their wake-ups. An idle member has about twenty, and waking up costs more than what most
 * of them do.
 *
 * Each fires at fixed multiples of its period, so that event-loop delays do not accumulate. setInterval drifts, because
 * it starts each period when the previous callback runs: on a busy machine, twenty 100 ms ticks take 20% longer. Like
 * Go's ticker, these timers skip periods that were missed entirely.
 */
import type { Clock, Timer } from "./clock.ts";

/** A period that is a multiple of this starts at the nearest tick, so the first one may differ by half a tick. */
const TICK_MS = 100;

interface Repeating {
  readonly periodMs: number;
  readonly callback: () => void;
  /** Counted from the origin. */
  dueMs: number;
}

interface WakeUp {
  readonly timer: Timer;
  readonly due: Set<Repeating>;
}

export class SharedTicks {
  readonly #clock: Pick<Clock, "now" | "setTimer">;
  readonly #wakeUps = new Map<number, WakeUp>();
  /** When the first timer was set. With a common origin, members on one machine would time out together. */
  #originMs: number | undefined;

  constructor(clock: Pick<Clock, "now" | "setTimer">) {
    this.#clock = clock;
  }

  repeat(periodMs: number, callback: () => void): Timer {
    const nowMs = this.#nowMs();
    const startMs = periodMs % TICK_MS === 0 ? Math.round(nowMs / TICK_MS) * TICK_MS : nowMs;
    const repeating = { periodMs, callback, dueMs: startMs + periodMs };
    this.#add(repeating, nowMs);
    return { cancel: () => this.#remove(repeating) };
  }

  #nowMs(): number {
    const nowMs = this.#clock.now();
    return nowMs - (this.#originMs ??= nowMs);
  }

  #add(repeating: Repeating, nowMs: number): void {
    const { dueMs } = repeating;
    let wakeUp = this.#wakeUps.get(dueMs);
    if (wakeUp === undefined) {
      wakeUp = { timer: this.#clock.setTimer(Math.max(1, dueMs - nowMs), () => this.#fire(dueMs)), due: new Set() };
      this.#wakeUps.set(dueMs, wakeUp);
    }
    wakeUp.due.add(repeating);
  }

  #remove(repeating: Repeating): void {
    const wakeUp = this.#wakeUps.get(repeating.dueMs);
    if (wakeUp?.due.delete(repeating) !== true || wakeUp.due.size > 0) return;
    wakeUp.timer.cancel();
    this.#wakeUps.delete(repeating.dueMs);
  }

  #fire(dueMs: number): void {
    const { due } = this.#wakeUps.get(dueMs)!;
    this.#wakeUps.delete(dueMs);
    const nowMs = this.#nowMs();
    // All are set again first, so that a callback that throws stops none of them.
    for (const repeating of due) {
      const { periodMs } = repeating;
      repeating.dueMs += periodMs * (1 + Math.max(0, Math.floor((nowMs - dueMs) / periodMs)));
      this.#add(repeating, nowMs);
    }
    // An earlier callback may have cancelled a timer.
    for (const repeating of due) if (this.#wakeUps.get(repeating.dueMs)?.due.has(repeating)) repeating.callback();
  }
}
