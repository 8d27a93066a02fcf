/** Gives the watch hub access to the member's current MVCC store, which is replaced when a snapshot is installed. */

import type { Clock } from "../../../base/io/clock.ts";
import type { EventPosition, EventVisitor } from "../../state/mvcc/event-scan.ts";
import type { Store } from "../../state/mvcc/store.ts";
import type { EventSource } from "../../state/watch/event-source.ts";

/**
 * The time limit of one scan. The disk may be slow, and so may allocation: each event allocates an array buffer, and
 * during a garbage collection triggered by array buffers, V8 does 0.2 ms of work for each new one.
 */
const SCAN_MS_MAX = 5;
/**
 * This many of the newest changes are scanned whatever the time, so that a short history arrives in one response, as
 * from etcd. Code that runs for the first time can use up the time limit on one change.
 */
const SHORT_HISTORY_CHANGES = 8;

export class StoreEvents implements EventSource {
  #store: Store;
  readonly #clock: Clock;

  constructor(store: Store, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Switches to the store of a newly installed snapshot. */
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
    let untimed = toRevision - position.revision < SHORT_HISTORY_CHANGES ? SHORT_HISTORY_CHANGES : 0;
    const isLate = (): boolean => --untimed <= 0 && this.#clock.now() > endMs;
    this.#store.scanEvents(position, toRevision, changesMax, visitor, isLate);
  }

  valueAt(key: string, revision: number, floor?: number): Uint8Array | undefined {
    return this.#store.valueAt(key, revision, floor);
  }
}
