/**
 * A virtual clock. Events run only from its queue, ordered by due time and then by insertion, so a run depends only on
 * its seed.
 *
 * All promise jobs finish between two events, so an event's consequences are complete before the next event. To achieve
 * this, the queue is drained with real `setImmediate` calls, which take no virtual time.
 *
 * Example: `clock.setTimer(10_000, f); await clock.run(10_000)` calls f without waiting in real time.
 */
import type { Clock, Timer } from "../../src/base/io/clock.ts";

interface Event {
  readonly atMs: number;
  readonly order: number;
  callback: (() => void) | undefined;
}

const TURNS_PER_BATCH = 32;

/** Most events are event-loop iterations and timers: one in this many counts as I/O. */
const EVENTS_PER_IO = 8;

/** 2024-01-01, so that wall-clock times look realistic. */
const WALL_START_MS = 1_704_067_200_000;

export class SimulatedClock implements Clock {
  #nowMs: number;
  #order: number;
  /** Binary heap by (atMs, order). */
  readonly #events: Event[];
  #wallOffsetMs: number;
  #handled: number;

  constructor() {
    this.#handled = 0;
    this.#nowMs = 0;
    this.#order = 0;
    this.#events = [];
    this.#wallOffsetMs = WALL_START_MS;
  }

  now(): number {
    return this.#nowMs;
  }

  wallNow(): number {
    return Math.floor(this.#wallOffsetMs + this.#nowMs);
  }

  /** Moves the wall clock, as an operator or NTP does. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const event: Event = { atMs: this.#nowMs + Math.max(0, delayMs), order: this.#order++, callback };
    this.#push(event);
    return {
      cancel() {
        event.callback = undefined;
      },
    };
  }

  setRepeating(periodMs: number, callback: () => void): Timer {
    let cancelled = false;
    let timer: Timer;
    const tick = (): void => {
      timer = this.setTimer(periodMs, tick);
      callback();
    };
    timer = this.setTimer(periodMs, () => {
      if (!cancelled) tick();
    });
    return {
      cancel() {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  nextTurn(callback: () => void): void {
    this.setTimer(0, callback);
  }

  ioEvents(): number {
    return Math.floor(this.#handled / EVENTS_PER_IO);
  }

  /** The number of queued events. */
  get pending(): number {
    return this.#events.length;
  }

  /** Handles all events of the next `durationMs` of virtual time. */
  async run(durationMs: number): Promise<void> {
    const until = this.#nowMs + durationMs;
    await this.runWhile(() => this.#next !== undefined && this.#next.atMs <= until);
    this.#nowMs = until;
  }

  /** Handles the next event; false when there is none. */
  async step(): Promise<boolean> {
    let handled = false;
    await this.runWhile(() => {
      if (handled || this.#next === undefined) return false;
      handled = true;
      return true;
    });
    return handled;
  }

  /** Runs until the promise settles, and returns its value. Throws if no event is left that could settle it. */
  async runUntil<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    promise.then(mark, mark);
    await this.runWhile(() => !settled);
    if (!settled) throw new Error("simulation is idle and the promise is still pending");
    return promise;
  }

  /** Runs until no event is left: only for parts without repeating timers. */
  runUntilIdle(): Promise<void> {
    return this.runWhile(() => true);
  }

  /**
   * Handles events until none is left or `goOn` returns false. `goOn` is called before each event, once the promise
   * jobs of the previous one have finished. If it throws, the run ends.
   */
  runWhile(goOn: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let ended = false;
      const turn = (): void => {
        if (ended) return;
        try {
          if (goOn() && this.#handleNext()) return;
          ended = true;
          resolve();
        } catch (error) {
          ended = true;
          reject(error);
        }
      };
      // Node runs all promise jobs between two immediates of one batch, and a batch costs one round of its event loop.
      const batch = (): void => {
        if (ended) return;
        for (let i = 0; i < TURNS_PER_BATCH; i++) setImmediate(turn);
        setImmediate(batch);
      };
      batch();
    });
  }

  /** The next event that was not cancelled. */
  get #next(): Event | undefined {
    while (this.#events.length > 0 && this.#events[0]!.callback === undefined) this.#pop();
    return this.#events[0];
  }

  #handleNext(): boolean {
    const event = this.#next;
    if (event?.callback === undefined) return false;
    this.#pop();
    this.#handled++;
    this.#nowMs = Math.max(this.#nowMs, event.atMs);
    event.callback();
    return true;
  }

  #push(event: Event): void {
    const heap = this.#events;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!before(event, heap[parent]!)) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): Event {
    const heap = this.#events;
    const top = heap[0]!;
    const last = heap.pop()!;
    if (heap.length === 0) return top;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++;
      if (!before(heap[child]!, last)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
    return top;
  }
}

function before(a: Event, b: Event): boolean {
  return a.atMs !== b.atMs ? a.atMs < b.atMs : a.order < b.order;
}
