/**
 * Builds a store from the entries of a backend (etcd server/storage/mvcc/kvstore.go `restore`). The startup scan, which
 * reads every leaf page of the file anyway, passes in the entries of the `key` bucket in order. It may yield between
 * any two entries.
 *
 *     const restore = new StoreRestore({ backend, leases, crc32c });
 *     backend.scan(Bucket.Key, ..., (key, kv) => restore.add(StoredEntry.of(key, kv)));     // in slices
 *     const { store, resumed } = await inTurns(clock, restore.finish(5_000));
 *
 * The restored revision is the greatest of the stored revisions, the finished compaction and the scheduled compaction,
 * because a compaction may have deleted all entries up to its revision. A compaction that was scheduled but not
 * finished is scheduled again (`resumed`).
 */

import { NumberRows } from "../../../base/collections/number-rows.ts";
import { signedWord } from "../../../base/proto/word.ts";
import { NOT_LIVE, ResourceUsage } from "../usage/resource-usage.ts";
import { TOMBSTONE } from "./block-revisions.ts";
import type { CompactionJob } from "./compaction.ts";
import { readCompactionMarks } from "./compaction-marks.ts";
import { FoundRevision, type KeyEntry } from "./key-entry.ts";
import { KeyIndex } from "./key-index.ts";
import { FROM_KEY } from "./ordered-keys.ts";
import { BATCH_REVISIONS_MAX, RevisionBatch, type RevisionVisitor } from "./revision-batch.ts";
import { isTombstoneKey, mainOf } from "./revision-key.ts";
import { Store, type StoreParts } from "./store.ts";
import type { StoredEntry } from "./stored-entry.ts";
import { StoredRevisions } from "./stored-revisions.ts";

/**
 * Minimum capacity of a sorted batch of revisions (`revision-batch.ts`), relative to the number of keys in the index,
 * so that each index block receives a dozen or more revisions per batch.
 */
const BATCH_SHARE = 1 / 12;

/** A key whose lease no longer exists. The caller logs it, as etcd does. */
export interface OrphanedKey {
  readonly key: string;
  readonly lease: bigint;
}

export interface RestoredStore {
  readonly store: Store;
  /**
   * The interrupted compaction, whose steps the caller must run. Its target revision has been written to the backend
   * again, but is not committed yet.
   */
  readonly resumed: CompactionJob | undefined;
  readonly orphans: readonly OrphanedKey[];
}

export class StoreRestore {
  readonly #parts: StoreParts;
  readonly #usage: ResourceUsage;
  readonly #revisions: StoredRevisions = new StoredRevisions();
  readonly #index: KeyIndex = new KeyIndex();
  readonly #leases: RevisionLeases = new RevisionLeases();
  readonly #revision: FoundRevision = new FoundRevision();
  readonly #bulkKeysMin: number;
  #batch: RevisionBatch | undefined = undefined;

  /**
   * Once the index has `bulkKeysMin` keys, entries are inserted in sorted batches (`revision-batch.ts`). That is
   * faster, but one {@link add} call may then take half a second. Batching is off by default.
   */
  constructor(parts: StoreParts, bulkKeysMin: number = Number.POSITIVE_INFINITY) {
    this.#parts = parts;
    this.#bulkKeysMin = bulkKeysMin;
    this.#usage = new ResourceUsage(parts.watchedPrefixes);
  }

  /**
   * Adds the next entry, without keeping a reference to it. Returns false if the entry is corrupt: its key is not a
   * revision, its value is not a KeyValue, or it is out of order.
   */
  add(stored: StoredEntry): boolean {
    if (!this.#revisions.add(stored)) return false;
    if (mainOf(stored.keyMemory, stored.keyStart) === 0) return true;
    const { kv, main, sub } = this.#revisions;
    const isTombstone = isTombstoneKey(stored.keyMemory, stored.keyStart, stored.keyEnd);
    const kvBytes = stored.valueEnd - stored.valueStart;
    const revision = this.#revision;
    revision.main = main;
    revision.sub = sub;
    revision.created = kv.createRevision;
    revision.version = isTombstone ? TOMBSTONE : kv.version;
    if (!isTombstone) this.#leases.add(main, sub, kv.lease);
    if (this.#index.size < this.#bulkKeysMin) this.#insert(kv.key, revision, kvBytes);
    else if (this.#batch?.add(kv.keyBytes, revision, kvBytes) !== true) {
      this.#nextBatch();
      this.#insert(kv.key, revision, kvBytes);
    }
    return true;
  }

  #nextBatch(): void {
    this.#batch?.drain(this.#insert);
    const capacity = Math.min(BATCH_REVISIONS_MAX, 2 ** Math.ceil(Math.log2(1 + this.#index.size * BATCH_SHARE)));
    if (capacity !== this.#batch?.capacity) this.#batch = new RevisionBatch(capacity);
  }

  readonly #insert: RevisionVisitor = (key, revision, kvBytes) => {
    const index = this.#index;
    const entry = index.get(key);
    const { main, sub } = revision;
    const isTombstone = revision.version === TOMBSTONE;
    const previousBytes = entry?.isLive === true ? entry.newestBytes : NOT_LIVE;
    if (isTombstone) this.#usage.tombstone(key, kvBytes, previousBytes);
    else this.#usage.restore(key, kvBytes, previousBytes);
    if (entry === undefined) {
      if (isTombstone) index.createDeleted(key, main, sub);
      else index.create(key, revision, kvBytes);
    } else if (isTombstone) {
      // A second tombstone in a row changes nothing, as in etcd.
      index.tombstone(entry, main, sub);
    } else index.put(entry, main, sub, kvBytes);
  };

  /**
   * Call after the last entry. Attaches the keys to their leases in slices, and returns the store. This object cannot
   * be reused.
   */
  *finish(keysPerSlice: number): Generator<void, RestoredStore, void> {
    this.#batch?.drain(this.#insert);
    this.#batch = undefined;
    const index = this.#index;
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
    const attach = (entry: KeyEntry): void => {
      const lease = entry.isLive ? this.#leases.get(entry.modMain, entry.modSub) : 0n;
      if (lease !== 0n && !this.#parts.leases.attach(lease, entry.key)) orphans.push({ key: entry.key, lease });
    };
    for (let next = this.#leases.isEmpty ? undefined : ""; next !== undefined;) {
      next = this.#index.scan(next, FROM_KEY, keysPerSlice, attach);
      if (next !== undefined) yield;
    }
    return orphans;
  }
}

const MAIN = 0;
const SUB = 1;
const LEASE_LOW = 2;
const LEASE_HIGH = 3;

/**
 * Remembers the lease of each stored revision during a restore, which reads the keys before the leases are loaded.
 * Revisions arrive in order, so it is enough to list those at which the lease changes. That is cheaper than a map by
 * key.
 *
 *   added   2.0 none   3.0 A   3.1 A   4.0 A   5.0 none
 *   rows               3.0 A                   5.0 none
 */
export class RevisionLeases {
  readonly #rows: NumberRows = new NumberRows({ columns: 4, capacity: 0, rowsMax: Number.POSITIVE_INFINITY });
  #last = 0n;

  /** True if no revision has a lease. */
  get isEmpty(): boolean {
    return this.#rows.length === 0;
  }

  /** Revisions must ascend. `lease` is signed, and 0n for none. */
  add(main: number, sub: number, lease: bigint): void {
    if (lease === this.#last) return;
    this.#last = lease;
    const rows = this.#rows;
    const row = rows.extend(1);
    rows.set(row, MAIN, main);
    rows.set(row, SUB, sub);
    rows.set(row, LEASE_LOW, Number(BigInt.asIntN(32, lease)));
    rows.set(row, LEASE_HIGH, Number(lease >> 32n));
  }

  /** Returns the lease of a revision that was added. */
  get(main: number, sub: number): bigint {
    const rows = this.#rows;
    let low = 0;
    let high = rows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((rows.get(middle, MAIN) - main || rows.get(middle, SUB) - sub) <= 0) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? 0n : signedWord(rows.get(low - 1, LEASE_LOW), rows.get(low - 1, LEASE_HIGH));
  }
}
