/**
 * Builds a store from the entries of a backend (etcd server/storage/mvcc/kvstore.go `restore`). The boot pass, which walks every leaf
 * of the file anyway, feeds the entries of the `key` bucket in order; it yields between them as it likes.
 *
 *     const restore = new StoreRestore({ backend, leases, crc32c });
 *     backend.scan(Bucket.Key, ..., (key, kv) => restore.add(StoredEntry.of(key, kv)));     // in slices
 *     const { store, resumed } = await inTurns(clock, restore.finish(5_000));
 *
 * The revision after a restart is the greatest of: revisions seen, the finished and the scheduled compaction; the entries up to a
 * compaction may all be gone. A compaction that was scheduled and not finished is scheduled again (`resumed`).
 */
import { ChunkedList } from "../../base/collections/chunked-list.ts";
import { sortKeys } from "../../base/collections/key-sort.ts";
import { NOT_LIVE, ResourceUsage } from "../space/resource-usage.ts";
import type { CompactionJob } from "./compaction.ts";
import { readCompactionMarks } from "./compaction-marks.ts";
import { EntryTable } from "./entry-table.ts";
import { KeyEntry } from "./key-entry.ts";
import { hashOfStoredKey } from "./key-hash.ts";
import { KeyIndex } from "./key-index.ts";
import { KeyMap } from "./key-map.ts";
import { BLOCK_ENTRIES_MAX, OrderedKeys } from "./ordered-keys.ts";
import { isTombstoneKey, mainOf } from "./revision-key.ts";
import { Store, type StoreParts } from "./store.ts";
import type { StoredEntry } from "./stored-entry.ts";
import { StoredRevisions } from "./stored-revisions.ts";

/** A key whose lease is gone; logged, as etcd does. */
export interface OrphanedKey {
  readonly key: string;
  readonly lease: bigint;
}

export interface RestoredStore {
  readonly store: Store;
  /** The interrupted compaction, to be stepped on; its mark was written to the open batch of the backend. */
  readonly resumed: CompactionJob | undefined;
  readonly orphans: readonly OrphanedKey[];
}

export class StoreRestore {
  readonly #parts: StoreParts;
  readonly #usage: ResourceUsage;
  readonly #revisions: StoredRevisions = new StoredRevisions();
  readonly #entries: EntryTable = new EntryTable();
  /** Keys whose first entry has a lease, and those leases. Most keys have no other entry, and a list is quicker than a map. */
  readonly #firstLeased: ChunkedList<KeyEntry> = new ChunkedList();
  readonly #firstLeases: ChunkedList<bigint> = new ChunkedList();
  /** Of keys with several entries: the lease of the last one. */
  readonly #laterLeases: KeyMap<bigint> = new KeyMap();

  constructor(parts: StoreParts) {
    this.#parts = parts;
    this.#usage = new ResourceUsage(parts.watchedPrefixes);
  }

  /** Takes the next entry; nothing of it is kept. False when it is damaged: no revision, no KeyValue or out of order. */
  add(stored: StoredEntry): boolean {
    if (!this.#revisions.add(stored)) return false;
    if (mainOf(stored.keyMemory, stored.keyStart) === 0) return true;
    const { kv, main, sub } = this.#revisions;
    const { key } = kv;
    const hash = hashOfStoredKey(kv);
    const entry = this.#entries.get(key, hash);
    const isTombstone = isTombstoneKey(stored.keyMemory, stored.keyStart, stored.keyEnd);
    const kvBytes = stored.valueEnd - stored.valueStart;
    const lease = isTombstone ? 0n : kv.lease;
    const previousBytes = entry?.isLive === true ? entry.newestBytes : NOT_LIVE;
    if (isTombstone) this.#usage.tombstone(key, kvBytes, previousBytes);
    else this.#usage.restore(key, kvBytes, previousBytes);
    if (entry === undefined) {
      if (isTombstone) this.#create(KeyEntry.ofTombstone(key, main, sub), hash, lease);
      else this.#create(new KeyEntry(key, main, sub, kv.createRevision, kv.version, kvBytes), hash, lease);
      return true;
    }
    // A second tombstone in a row changes nothing, as in etcd.
    if (isTombstone) entry.tombstone(main, sub);
    else entry.put(main, sub, kvBytes);
    if (lease === 0n) this.#laterLeases.delete(entry.key);
    else this.#laterLeases.set(entry.key, lease);
    return true;
  }

  #create(entry: KeyEntry, hash: number, lease: bigint): void {
    this.#entries.add(entry, hash);
    if (lease === 0n) return;
    this.#firstLeased.push(entry);
    this.#firstLeases.push(lease);
  }

  /** After the last entry: orders the keys and attaches them to their leases, in slices. The builder is spent then. */
  *finish(keysPerSlice: number): Generator<void, RestoredStore, void> {
    const index = new KeyIndex(this.#entries, yield* inOrder(this.#entries, keysPerSlice));
    const orphans = yield* this.#attachLeases(keysPerSlice);
    const { scheduled = 0, finished } = readCompactionMarks(this.#parts.backend);
    const compactRevision = finished ?? -1;
    const revision = Math.max(this.#revisions.main, compactRevision, scheduled);
    const store = new Store(this.#parts, { index, revision, compactRevision, usage: this.#usage });
    const resumed = scheduled > compactRevision && scheduled > 0 ? store.scheduleCompaction(scheduled) : undefined;
    return { store, resumed, orphans };
  }

  *#attachLeases(keysPerSlice: number): Generator<void, OrphanedKey[], void> {
    const orphans: OrphanedKey[] = [];
    const attach = (key: string, lease: bigint): void => {
      if (!this.#parts.leases.attach(lease, key)) orphans.push({ key, lease });
    };
    let seen = 0;
    for (let i = 0; i < this.#firstLeased.length; i++) {
      const { key, hasHistory } = this.#firstLeased.get(i)!;
      if (!hasHistory) attach(key, this.#firstLeases.get(i)!);
      if (++seen % keysPerSlice === 0) yield;
    }
    for (const [key, lease] of this.#laterLeases.entries()) {
      attach(key, lease);
      if (++seen % keysPerSlice === 0) yield;
    }
    return orphans;
  }
}

/** To sort scattered keys once is quicker than to find the place of each (ADR 0010). */
function* inOrder(entries: EntryTable, keysPerSlice: number): Generator<void, OrderedKeys, void> {
  const positions = yield* sortKeys(entries.size, (position) => entries.at(position).key, keysPerSlice);
  const order = new OrderedKeys();
  for (let first = 0; first < positions.length; first += BLOCK_ENTRIES_MAX) {
    order.append(entriesAt(entries, positions.subarray(first, first + BLOCK_ENTRIES_MAX)));
    if (first > 0 && first % keysPerSlice < BLOCK_ENTRIES_MAX) yield;
  }
  return order;
}

function entriesAt(entries: EntryTable, positions: Uint32Array): KeyEntry[] {
  const found: KeyEntry[] = [];
  for (let i = 0; i < positions.length; i++) found.push(entries.at(positions[i]!));
  // Without the room that push() has reserved.
  return found.slice();
}
