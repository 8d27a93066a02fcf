/**
 * Buffers a watch's events until its iterator reads them, and holds the pending reads while there are no events. When
 * the buffer is full, the watch pauses until half of it has been read.
 */
import type { EtcdError } from "../errors.ts";
import type { WatchEvent } from "./watch-types.ts";

interface Reader {
  readonly resolve: (result: IteratorResult<WatchEvent, undefined>) => void;
  readonly reject: (error: EtcdError) => void;
}

/** The source of the events, which can be paused for back-pressure. */
export interface EventSupply {
  pause(): void;
  resume(): void;
}

export class EventQueue {
  readonly #eventsMax: number;
  readonly #supply: EventSupply;
  #events: WatchEvent[] = [];
  /** The index of the first unread event. */
  #start = 0;
  #readers: Reader[] = [];
  #isRead = false;
  #isPaused = false;
  #isEnded = false;
  /** The error that ended the watch, kept until a reader has received it. */
  #error: EtcdError | undefined;

  constructor(eventsMax: number, supply: EventSupply) {
    this.#eventsMax = eventsMax;
    this.#supply = supply;
  }

  /** True once `next()` has been called. */
  get isRead(): boolean {
    return this.#isRead;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get waiting(): readonly WatchEvent[] {
    return this.#events.slice(this.#start);
  }

  push(events: readonly WatchEvent[]): void {
    let i = 0;
    while (i < events.length && this.#readers.length > 0) {
      this.#readers.shift()!.resolve({ done: false, value: events[i++]! });
    }
    for (; i < events.length; i++) this.#events.push(events[i]!);
    if (this.#events.length - this.#start > this.#eventsMax && !this.#isPaused) {
      this.#isPaused = true;
      this.#supply.pause();
    }
  }

  /** Returns the next event, or `done` after the last one. If the watch failed, rejects once with its error. */
  next(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.#isRead = true;
    if (this.#start < this.#events.length) {
      const event = this.#events[this.#start++]!;
      // Drop read events only once they are half of the array, to limit copying. One revision can bring a million
      // events, far more than the queue's limit.
      if (this.#start === this.#events.length || this.#start >= Math.max(1024, this.#events.length / 2)) {
        this.#events = this.#events.slice(this.#start);
        this.#start = 0;
      }
      if (this.#events.length - this.#start <= this.#eventsMax / 2) this.resume();
      return Promise.resolve({ done: false, value: event });
    }
    if (this.#error !== undefined) {
      const error = this.#error;
      this.#error = undefined;
      return Promise.reject(error);
    }
    if (this.#isEnded) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject });
    });
  }

  clear(): void {
    this.#events = [];
    this.#start = 0;
  }

  /** Resumes the watch if it was paused. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (!this.#isEnded) this.#supply.resume();
  }

  /** Ends the queue. Buffered events can still be read. */
  end(error: EtcdError | undefined): void {
    this.#isEnded = true;
    const readers = this.#readers;
    this.#readers = [];
    if (error !== undefined) {
      const first = readers.shift();
      if (first === undefined) this.#error = error;
      else first.reject(error);
    }
    for (const { resolve } of readers) resolve({ done: true, value: undefined });
  }
}
