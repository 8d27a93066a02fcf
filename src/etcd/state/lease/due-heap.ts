/**
 * A binary min-heap of timers. Each timer stores its heap index, so rescheduling it costs O(log n). Times are
 * milliseconds of the caller's clock. To drop all timers, call {@link DueHeap.discard} and create a new heap, to which
 * the old timers may be added again.
 */
import { assert } from "../../../base/assert.ts";

export class DueTimer<T> {
  readonly owner: T;
  dueMs = 0;
  /** The heap that contains this timer, which may since have been discarded. */
  heap: DueHeap<T> | undefined;
  /** Index in the heap. */
  at = 0;

  constructor(owner: T) {
    this.owner = owner;
  }
}

export class DueHeap<T> {
  readonly #timers: DueTimer<T>[] = [];

  get size(): number {
    return this.#timers.length;
  }

  /** The timer that is due first. */
  first(): DueTimer<T> | undefined {
    return this.#timers[0];
  }

  /**
   * Drops all timers. The heap must not be used afterwards. Without this, a live timer's reference to its old heap
   * would keep the timers of revoked leases in memory: 140 MB for 200,000 leases.
   */
  discard(): void {
    this.#timers.length = 0;
  }

  /** Adds the timer, or reschedules it if it is already in the heap. */
  set(timer: DueTimer<T>, dueMs: number): void {
    if (timer.heap !== this) {
      timer.heap = this;
      timer.at = this.#timers.push(timer) - 1;
    }
    const later = dueMs > timer.dueMs;
    timer.dueMs = dueMs;
    // A newly added timer is a leaf, so sifting it down does nothing and it is sifted up.
    if (!later || !this.#sink(timer)) this.#rise(timer);
  }

  /** Removes the timer. Does nothing if it is not in this heap. */
  remove(timer: DueTimer<T>): void {
    if (timer.heap !== this) return;
    const { at } = timer;
    assert(this.#timers[at] === timer, "a timer knows its place");
    const last = this.#timers.pop()!;
    timer.heap = undefined;
    if (last === timer) return;
    last.at = at;
    if (!this.#sink(last)) this.#rise(last);
  }

  #rise(timer: DueTimer<T>): void {
    const timers = this.#timers;
    let { at } = timer;
    while (at > 0) {
      const parentAt = (at - 1) >> 1;
      const parent = timers[parentAt]!;
      if (parent.dueMs <= timer.dueMs) break;
      timers[at] = parent;
      parent.at = at;
      at = parentAt;
    }
    timers[at] = timer;
    timer.at = at;
  }

  /** Sifts the timer down. Returns whether it moved. */
  #sink(timer: DueTimer<T>): boolean {
    const timers = this.#timers;
    const from = timer.at;
    let at = from;
    for (;;) {
      let childAt = at * 2 + 1;
      if (childAt >= timers.length) break;
      if (childAt + 1 < timers.length && timers[childAt + 1]!.dueMs < timers[childAt]!.dueMs) childAt++;
      const child = timers[childAt]!;
      if (child.dueMs >= timer.dueMs) break;
      timers[at] = child;
      child.at = at;
      at = childAt;
    }
    timers[at] = timer;
    timer.at = at;
    return at !== from;
  }
}
