/**
 * A write transaction that is spread over several turns of the event loop (ADR 0050). In one turn, the deletion of a
 * million keys blocked it for seconds: no reader was answered, and the other members elected a new leader.
 *
 * It sees its own changes; other readers see the old state until the end. The index holds the changes at the next
 * revision, which no other read asks for yet, and the backend gets nothing before {@link StagedWrite.finish}, so
 * neither a commit in between nor a crash leaves half a transaction. It cannot be undone, and the owner begins no other
 * write transaction before its end.
 */

import { assert } from "../../base/assert.ts";
import { itemsOf, type Sequence } from "../../base/collections/sequence.ts";
import type { KeyReader, LazyEntry } from "./backend.ts";
import { changeLease, type LeaseHooks } from "./lease-hooks.ts";
import type { EntrySlice } from "./live-entries.ts";
import { mainOf, REVISION_KEY_BYTES, subOf, writeRevisionKey } from "./revision-key.ts";
import { StagedChanges } from "./staged-changes.ts";
import type { Store } from "./store.ts";
import { StoreCounts } from "./store-counts.ts";
import { Tombstone } from "./tombstone.ts";
import type { WatchEvent } from "./watch-event.ts";

/** Work that yields after each step. */
export type Steps<Result> = Generator<void, Result, void>;

export class StagedWrite {
  readonly store: Store;
  readonly leases: LeaseHooks;
  /** They join those of the store at the end. */
  readonly counts: StoreCounts = new StoreCounts();
  /** For {@link Store.storedAt}: the backend's revisions, and the puts made here. */
  readonly reader: KeyReader;
  readonly #revision: number;
  readonly #changes: StagedChanges;
  /** Of the keys that were put. The keys of a lease have no revisions, so they are attached at the end. */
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

  /** As {@link Store.readRevision}. */
  get readRevision(): number {
    return this.#changes.length > 0 ? this.#revision : this.#revision - 1;
  }

  /** As {@link Store.get}. */
  get(key: string, atRevision: number): Uint8Array | undefined {
    return this.store.get(key, atRevision, this.reader);
  }

  /** As {@link Store.put}. */
  put(key: string, keyBytes: Uint8Array, value: Uint8Array, lease: bigint): Uint8Array {
    const { store } = this;
    this.counts.puts++;
    this.counts.putBytes += keyBytes.length + value.length;
    const event = store.indexPut(store.index.get(key), key, keyBytes, value, lease, this.#changes.length);
    this.#changes.addPut(new StagedPut(event));
    this.#newLeases.set(key, lease);
    return event.kv;
  }

  /** Deletes a slice of keys in each step; returns how many went. `endingLease`: the lease whose revocation this is. */
  *delete(doomed: Iterable<EntrySlice>, endingLease: bigint = 0n): Steps<number> {
    let deleted = 0;
    for (const slice of doomed) {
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
      else leases.detachAhead(lease, entry.key);
    }
  }

  /** Changes since the last call. Watchers hear of them at the end, but their messages can be encoded now. */
  takeComing(): readonly WatchEvent[] {
    const coming = itemsOf(this.#changes, this.#takenChanges);
    this.#takenChanges = this.#changes.length;
    return coming;
  }

  /** Makes the changes visible and part of the backend's open batch; returns them in order. */
  finish(): Sequence<WatchEvent> {
    const { store, leases } = this;
    assert(store.revision + 1 === this.#revision, "no other transaction ended since the beginning");
    leases.showDetached();
    for (const [key, lease] of this.#newLeases) changeLease(leases, key, leases.leaseOf(key), lease);
    return store.adopt({ entries: this.#changes, bytes: this.#changes.bytes }, this.counts);
  }
}

/** The watch event of a put that is also its entry in the backend, as a {@link Tombstone} is. */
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
