/**
 * A staged write is a write transaction that is spread over several turns (ADR 0050). Done in one turn, deleting a
 * million keys blocked the loop for seconds: no read was served, and the other members elected a new leader.
 *
 * The transaction sees its own changes, while other readers see the old state until it finishes. The index holds the
 * changes at the next revision, which no other read can request yet. The backend gets nothing before
 * {@link StagedWrite.finish}, so neither an intermediate commit nor a crash leaves half a transaction. A staged write
 * cannot be rolled back, and the caller must not start another write transaction until it has finished.
 */

import { assert } from "../../../base/assert.ts";
import { itemsOf, lastAtOrBelow, type Sequence } from "../../../base/collections/sequence.ts";
import type { KeyReader, LazyEntry } from "./backend.ts";
import { KeyBlock } from "./key-block.ts";
import { changeLease, type LeaseHooks } from "./lease-hooks.ts";
import type { EntrySlice } from "./live-entries.ts";
import { mainOf, REVISION_KEY_BYTES, subOf, writeRevisionKey } from "./revision-key.ts";
import type { Store } from "./store.ts";
import { StoreCounts } from "./store-counts.ts";
import { Tombstone } from "./tombstone.ts";
import type { WatchEvent } from "./watch-event.ts";

/** Work that yields after each step. */
export type Steps<Result> = Generator<void, Result, void>;

export class StagedWrite {
  readonly store: Store;
  readonly leases: LeaseHooks;
  /** This transaction's operation counts, which are added to the store's when it finishes. */
  readonly counts: StoreCounts = new StoreCounts();
  /** A reader for {@link Store.storedAt} that sees the backend's revisions plus this transaction's puts. */
  readonly reader: KeyReader;
  readonly #revision: number;
  readonly #changes: StagedChanges;
  /**
   * The new lease of each key that was put. Lease attachments are not versioned, so they are applied only when the
   * write finishes.
   */
  readonly #newLeases: Map<string, bigint> = new Map();
  #takenChanges = 0;

  constructor(store: Store) {
    this.store = store;
    this.leases = store.leases;
    this.#revision = store.revision + 1;
    this.#changes = new StagedChanges(this.#revision);
    this.reader = {
      get: (bucket, key) =>
        mainOf(key) === this.#revision ? this.#changes.at(subOf(key))?.kv : store.backend.get(bucket, key),
    };
  }

  /** See {@link Store.readRevision}. */
  get readRevision(): number {
    return this.#changes.length > 0 ? this.#revision : this.#revision - 1;
  }

  /** See {@link Store.get}. */
  get(key: string, atRevision: number): Uint8Array | undefined {
    return this.store.get(key, atRevision, this.reader);
  }

  /** See {@link Store.put}. */
  put(key: string, keyBytes: Uint8Array, value: Uint8Array, lease: bigint): Uint8Array {
    const { store } = this;
    this.counts.puts++;
    this.counts.putBytes += keyBytes.length + value.length;
    const event = store.indexPut(store.index.get(key), key, keyBytes, value, lease, this.#changes.length);
    this.#changes.addPut(new StagedPut(event));
    this.#newLeases.set(key, lease);
    return event.kv;
  }

  /**
   * Deletes one list of keys from `live-entries.ts` per step, and returns the number deleted. `endingLease` is the
   * lease being revoked, if any.
   */
  *delete(toDelete: Iterable<EntrySlice>, endingLease: bigint = 0n): Steps<number> {
    let deleted = 0;
    for (const slice of toDelete) {
      this.#deleteSlice(slice, endingLease);
      deleted += slice.length;
      yield;
    }
    // A revocation counts as a deletion for each key, as in etcd.
    this.counts.deletes += endingLease === 0n ? 1 : deleted;
    return deleted;
  }

  #deleteSlice(slice: EntrySlice, endingLease: bigint): void {
    const { leases } = this.store;
    for (const entry of slice) {
      const tombstone = new Tombstone(entry, this.#revision, this.#changes.length, entry.key);
      if (entry.modMain === this.#revision) this.#newLeases.delete(entry.key);
      tombstone.record(this.store, entry);
      this.#changes.addDeletion(tombstone);
      const lease = leases.leaseOf(entry.key);
      if (lease === 0n) continue;
      if (lease === endingLease) leases.forget(entry.key);
      else leases.detachPending(lease, entry.key);
    }
  }

  /**
   * Returns the changes made since the last call. Watchers are notified only at the end, but their events can be
   * encoded in advance.
   */
  takeNewEvents(): readonly WatchEvent[] {
    const coming = itemsOf(this.#changes, this.#takenChanges);
    this.#takenChanges = this.#changes.length;
    return coming;
  }

  /** Makes the changes visible and part of the backend's open batch; returns them in order. */
  finish(): Sequence<WatchEvent> {
    const { store, leases } = this;
    assert(store.revision + 1 === this.#revision, "no other transaction ended since the beginning");
    leases.commitDetached();
    for (const [key, lease] of this.#newLeases) changeLease(leases, key, leases.leaseOf(key), lease);
    return store.adopt({ entries: this.#changes, bytes: this.#changes.bytes }, this.counts);
  }
}

/** A put that serves as both its watch event and its backend entry, like a {@link Tombstone} does for a deletion. */
class StagedPut implements WatchEvent, LazyEntry {
  readonly key: string;
  readonly isDelete: boolean = false;
  readonly isCreate: boolean;
  readonly modRevision: number;
  readonly subRevision: number;
  readonly kv: Uint8Array;

  constructor(event: WatchEvent) {
    this.key = event.key;
    this.isCreate = event.isCreate;
    this.modRevision = event.modRevision;
    this.subRevision = event.subRevision;
    this.kv = event.kv;
  }

  get keyBytes(): number {
    return REVISION_KEY_BYTES;
  }

  get value(): Uint8Array {
    return this.kv;
  }

  get valueBytes(): number {
    return this.kv.length;
  }

  writeKey(into: Uint8Array, at: number): void {
    writeRevisionKey(into, at, this.modRevision, this.subRevision);
  }

  writeValue(into: Uint8Array, at: number): void {
    into.set(this.kv, at);
  }
}

type StagedChange = WatchEvent & LazyEntry;

/**
 * The changes of a staged write, by sub revision. A deletion takes one byte: its key's slot in an index block, which
 * identifies that key forever (`key-block.ts`). With one object each, two million deletions took 230 MB of heap.
 *
 *   sub revision   0       1  2  3     4  5
 *   sources        [put]   [block A]   [block B]
 *   starts         0       1           4
 *   slots          -       7  2  9     0  1
 */
class StagedChanges implements Sequence<StagedChange> {
  readonly #revision: number;
  readonly #sources: (StagedChange | KeyBlock)[] = [];
  readonly #starts: number[] = [];
  #slots: Uint8Array = new Uint8Array(64);
  #length = 0;
  #bytes = 0;
  /** Index of the last element of `#sources` that was read. Most reads are sequential. */
  #cursor = 0;

  constructor(revision: number) {
    this.#revision = revision;
  }

  get length(): number {
    return this.#length;
  }

  /** Total size of the changes' backend keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  addPut(put: StagedChange): void {
    this.#add(put, 0, put);
  }

  addDeletion(tombstone: Tombstone): void {
    this.#add(tombstone.block, tombstone.slot, tombstone);
  }

  #add(source: StagedChange | KeyBlock, slot: number, entry: LazyEntry): void {
    if (source !== this.#sources.at(-1)) {
      this.#sources.push(source);
      this.#starts.push(this.#length);
    }
    if (this.#length === this.#slots.length) {
      const slots = new Uint8Array(2 * this.#length);
      slots.set(this.#slots);
      this.#slots = slots;
    }
    this.#slots[this.#length++] = slot;
    this.#bytes += entry.keyBytes + entry.valueBytes;
  }

  at(sub: number): StagedChange | undefined {
    if (sub >= this.#length) return undefined;
    const starts = this.#starts;
    if (sub < starts[this.#cursor]! || sub >= (starts[this.#cursor + 1] ?? this.#length))
      this.#cursor = lastAtOrBelow(starts, sub);
    const source = this.#sources[this.#cursor]!;
    return source instanceof KeyBlock
      ? new Tombstone({ block: source, slot: this.#slots[sub]! }, this.#revision, sub)
      : source;
  }
}
