/** The mvcc store as the watch hub sees it: whichever store serves now. */
import type { EventPosition, EventVisitor } from "../../../core/mvcc/event-scan.ts";
import type { Store } from "../../../core/mvcc/store.ts";
import type { EventSource } from "../../../core/watch/event-source.ts";
import type { Clock } from "../../../io/clock.ts";

/**
 * Of one scan. The disk may be slow, and so may memory: while V8 collects for the sake of array buffers, it makes a
 * step of 0.2 ms for each new one, and each event is one.
 */
const SCAN_MS_MAX = 5;

export class StoreEvents implements EventSource {
  #store: Store;
  readonly #clock: Clock;

  constructor(store: Store, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Another store serves from now on (a snapshot was installed). */
  replace(store: Store): void {
    this.#store = store;
  }

  get revision(): number {
    return this.#store.revision;
  }

  get compactRevision(): number {
    return this.#store.compactRevision;
  }

  get retainedRevision(): number {
    return this.#store.retainedRevision;
  }

  scanEvents(position: EventPosition, toRevision: number, changesMax: number, visitor: EventVisitor): void {
    const endMs = this.#clock.now() + SCAN_MS_MAX;
    this.#store.scanEvents(position, toRevision, changesMax, visitor, () => this.#clock.now() > endMs);
  }

  valueAt(key: string, revision: number, floor?: number): Uint8Array | undefined {
    return this.#store.valueAt(key, revision, floor);
  }
}
