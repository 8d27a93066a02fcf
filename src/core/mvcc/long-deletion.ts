/**
 * Deletes very many keys in one transaction, spread over several turns of the event loop. In one turn a million keys blocked it for seconds: no
 * reader was answered, and the other members elected a new leader.
 *
 * Readers see the old state until the end. The index holds tombstones of the next revision, which no read asks for yet, and the backend gets nothing before
 * {@link finish}, so neither a commit in between nor a crash leaves half a deletion. The owner begins no other write transaction before the end.
 *
 * The last turn only hands over what the others have gathered. Per key, the backend copies its references.
 */
import { assert } from "../../base/assert.ts";
import type { EntrySlice } from "./live-entries.ts";
import type { Store } from "./store.ts";
import { Tombstone } from "./tombstone.ts";
import type { WatchEvent } from "./watch-event.ts";

export class LongDeletion {
  readonly #store: Store;
  readonly #doomed: Iterator<EntrySlice, void, void>;
  readonly #endingLease: bigint;
  readonly #changesBefore: number;
  readonly #revision: number;
  readonly #tombstones: Tombstone[];
  /** What they take in the backend. */
  #bytes: number;
  /** Changes made by the last step. Watchers hear of them at the end, but their messages can be encoded now. */
  coming: readonly WatchEvent[];
  #isGathered: boolean;

  /**
   * `endingLease`: the lease whose revocation this is; 0 for other deletions. `changesBefore`: how many changes the transaction will have made when
   * this joins it.
   */
  constructor(
    store: Store,
    doomed: Iterator<EntrySlice, void, void>,
    endingLease: bigint = 0n,
    changesBefore: number = 0,
  ) {
    this.#store = store;
    this.#doomed = doomed;
    this.#endingLease = endingLease;
    this.#changesBefore = changesBefore;
    this.#revision = store.revision + 1;
    this.#tombstones = [];
    this.#bytes = 0;
    this.coming = [];
    this.#isGathered = false;
  }

  /** Keys deleted so far. */
  get count(): number {
    return this.#tombstones.length;
  }

  /** Deletes the next slice of keys; true when there are no more. */
  step(): boolean {
    const slice = this.#doomed.next();
    const coming: WatchEvent[] = [];
    this.coming = coming;
    if (slice.done === true) {
      this.#isGathered = true;
      return true;
    }
    const { index, leases } = this.#store;
    for (const entry of slice.value) {
      const tombstone = new Tombstone(entry.key, this.#revision, this.#changesBefore + this.count);
      tombstone.record(index, entry);
      this.#bytes += tombstone.keyBytes + tombstone.valueBytes;
      this.#tombstones.push(tombstone);
      coming.push(tombstone);
      const lease = leases.leaseOf(entry.key);
      if (lease === 0n) continue;
      if (lease === this.#endingLease) leases.forget(entry.key);
      else leases.detachAhead(lease, entry.key);
    }
    return false;
  }

  /** Makes the deletion visible and part of the backend's open batch; returns its changes in order. */
  finish(): readonly WatchEvent[] {
    this.#store.beginWrite();
    this.join();
    return this.#store.endWrite();
  }

  /** Becomes part of the open transaction; returns how many keys went. */
  join(): number {
    const store = this.#store;
    assert(this.#isGathered, "all keys were looked at");
    assert(store.revision + 1 === this.#revision, "no other transaction ended since the beginning");
    const { count } = this;
    // A revocation counts as a deletion for each key, as in etcd.
    store.counts.deletes += this.#endingLease === 0n ? 1 : count;
    store.adopt({ entries: this.#tombstones, bytes: this.#bytes });
    store.leases.showDetached();
    return count;
  }
}
