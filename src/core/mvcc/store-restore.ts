/**
 * Builds a store from the entries of a backend (etcd server/storage/mvcc/kvstore.go `restore`). The boot pass, which
 * walks every leaf of the file anyway, feeds the entries of the `key` bucket in order; it yields between them as it
 * likes.
 *
 *     const restore = new StoreRestore({ backend, leases, crc32c });
 *     backend.scan(Bucket.Key, ..., (key, kv) => restore.add(StoredEntry.of(key, kv)));     // in slices
 *     const { store, resumed } = await inTurns(clock, restore.finish(5_000));
 *
 * The revision after a restart is the greatest of: revisions seen, the finished and the scheduled compaction; the
 * entries up to a compaction may all be gone. A compaction that was scheduled and not finished is scheduled again
 * (`resumed`).
 */
import { NOT_LIVE, ResourceUsage } from "../space/resource-usage.ts";
import { TOMBSTONE } from "./block-revisions.ts";
import type { CompactionJob } from "./compaction.ts";
import { readCompactionMarks } from "./compaction-marks.ts";
import { FoundRevision, type KeyEntry } from "./key-entry.ts";
import { KeyIndex } from "./key-index.ts";
import { FROM_KEY } from "./ordered-keys.ts";
import { BATCH_REVISIONS_MAX, RevisionBatch, type RevisionVisitor } from "./revision-batch.ts";
import { isTombstoneKey, mainOf } from "./revision-key.ts";
import { RevisionLeases } from "./revision-leases.ts";
import { Store, type StoreParts } from "./store.ts";
import type { StoredEntry } from "./stored-entry.ts";
import { StoredRevisions } from "./stored-revisions.ts";

/** A batch's least revisions for each key of the index: a block then takes a dozen or more at a time. */
const BATCH_SHARE = 1 / 12;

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
  readonly #index: KeyIndex = new KeyIndex();
  readonly #leases: RevisionLeases = new RevisionLeases();
  readonly #revision: FoundRevision = new FoundRevision();
  readonly #bulkKeysMin: number;
  #batch: RevisionBatch | undefined = undefined;

  /**
   * `bulkKeysMin`: from so many keys on, entries go into the index in sorted batches (`revision-batch.ts`). That is
   * faster, but a call of {@link add} may then take half a second. Default: never.
   */
  constructor(parts: StoreParts, bulkKeysMin: number = Number.POSITIVE_INFINITY) {
    this.#parts = parts;
    this.#bulkKeysMin = bulkKeysMin;
    this.#usage = new ResourceUsage(parts.watchedPrefixes);
  }

  /**
   * Takes the next entry; nothing of it is kept. False when it is damaged: no revision, no KeyValue or out of order.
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

  /** After the last entry: attaches the keys to their leases, in slices. The builder is spent then. */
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
    for (let next = this.#leases.isEmpty ? undefined : ""; next !== undefined; ) {
      next = this.#index.scan(next, FROM_KEY, keysPerSlice, attach);
      if (next !== undefined) yield;
    }
    return orphans;
  }
}
