/**
 * Deletes the revisions that a compaction made unreadable, in steps (etcd server/storage/mvcc/kvstore_compaction.go).
 * It compacts the index first, then deletes from the backend in batches, and writes the finished marker last. Writes
 * may run between any two steps, because they only add revisions above the target.
 *
 * etcd collects the revisions to keep in a set. Here the compacted index serves as that set: at or below the target, it
 * contains only the revisions to keep. Two filters avoid most index lookups: `history-filter.ts` identifies keys with a
 * single revision, and `revision-fates.ts` records whether recent revisions were kept or dropped.
 */
import { assert } from "../../../base/assert.ts";
import type { Crc32c } from "../../../base/crc32c.ts";
import type { ResourceUsage } from "../usage/resource-usage.ts";
import { type Backend, Bucket } from "./backend.ts";
import { writeFinishedCompact } from "./compaction-marks.ts";
import { type KeyValueHash, KeyValueHasher } from "./hash.ts";
import { HistoryFilter } from "./history-filter.ts";
import type { KeyIndex } from "./key-index.ts";
import { KeyValueReader } from "./key-value.ts";
import type { IndexCompaction } from "./ordered-keys.ts";
import { Fate, RevisionFates } from "./revision-fates.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf } from "./revision-key.ts";

/** What the caller must do after a step. */
export const CompactionStep = {
  /**
   * The job cannot run yet, because an older job is running or a read still needs an older revision (`Store.hold`).
   * Retry a little later.
   */
  Waiting: "waiting",
  /** Part of the index remains. Call `step` again, now or in a later turn. */
  Again: "again",
  /** The index is done: pass the entries of the backend to `add`. */
  Entries: "entries",
  Done: "done",
} as const;
export type CompactionStep = (typeof CompactionStep)[keyof typeof CompactionStep];

export interface CompactionPlan {
  readonly revision: number;
  /** The revision of the previous compaction, or -1 if this is the first. */
  readonly previous: number;
  /** True if the previous compaction finished. Only then does the hash cover all revisions since that compaction. */
  readonly previousDone: boolean;
}

/** The part of the store that a compaction uses. */
export interface CompactedStore {
  readonly counts: { readonly puts: number };
  readonly backend: Backend;
  readonly index: KeyIndex;
  readonly usage: ResourceUsage;
  readonly compactionSpanBytes: number;
  /** The compaction whose steps may run. */
  readonly compaction: CompactionJob | undefined;
  isHeldBelow(revision: number): boolean;
  compactionDone(job: CompactionJob, hash: KeyValueHash | undefined): void;
}

/** Compacting an index entry takes 0.1 us, or 2 us if its key is removed from the index. */
const INDEX_ENTRIES_PER_STEP = 256;

/**
 * One compaction, which the caller runs in steps:
 *
 *     while (job.step() !== CompactionStep.Entries) await yieldTurn();
 *     // Call job.deleteBatch(false) periodically during this scan.
 *     reader.scan(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
 *     job.deleteBatch(true);
 */
export class CompactionJob {
  readonly #store: CompactedStore;
  #plan: CompactionPlan;
  readonly #hasher: KeyValueHasher;
  readonly #kv: KeyValueReader = new KeyValueReader();
  readonly #found: IndexCompaction & { history: HistoryFilter | undefined } = {
    kept: 0,
    history: undefined,
    fates: undefined,
  };
  #indexKey: string | undefined = "";
  #indexStarted = false;
  /** The number of entries seen since the last deletion batch. */
  #batchEntries = 0;
  /** The backend keys of the entries that the next deletion batch removes. */
  readonly #keysToDelete: Uint8Array[] = [];
  #deleted = 0;
  /** Bytes scanned since {@link beginSpan}, counted from the first entry that is to be deleted. */
  #spanBytes = 0;
  /**
   * True once the scan has seen a put that survives this compaction. Until then the hash is ambiguous
   * (`KeyValueHash.isAmbiguous`).
   */
  #keepsAny = false;
  #hash: KeyValueHash | undefined;

  /** Do not call directly: use `Store.scheduleCompaction`. */
  constructor(store: CompactedStore, crc32c: Crc32c, plan: CompactionPlan) {
    this.#store = store;
    this.#plan = plan;
    this.#hasher = new KeyValueHasher(crc32c);
  }

  /** The target revision. It may be raised until the job starts running. */
  get revision(): number {
    return this.#plan.revision;
  }

  /**
   * The oldest revision whose changes are still stored, valid once this job is first in the queue. A job resumed after
   * a restart is assumed to have deleted entries already.
   */
  get retainedRevision(): number {
    return this.#indexStarted || !this.#plan.previousDone ? this.#plan.revision : this.#plan.previous;
  }

  /** The exclusive upper bound of the backend keys to scan. */
  get end(): Uint8Array {
    return revisionKey(this.revision + 1, 0).subarray(0, 8);
  }

  /**
   * Retargets a waiting job to a later compaction, which deletes everything that this one would. No hash is lost,
   * because the hash of a job that had to wait is never stored.
   */
  raise(plan: CompactionPlan): void {
    assert(!this.#indexStarted && !this.#plan.previousDone, "only a compaction that waits for another is raised");
    this.#plan = plan;
  }

  get isDone(): boolean {
    return this.#hash !== undefined;
  }

  /** Entries deleted from the backend so far. */
  get deletedEntries(): number {
    return this.#deleted;
  }

  /** Number of entries marked for deletion so far, including the current batch. */
  get markedEntries(): number {
    return this.#deleted + this.#keysToDelete.length;
  }

  /** The hash of the compacted state, for logs; undefined until done. */
  get hash(): KeyValueHash | undefined {
    return this.#hash;
  }

  /** Number of entries added since the last deletion batch. */
  get batchEntries(): number {
    return this.#batchEntries;
  }

  /**
   * True if the caller should commit the deletions so far and release its pinned reader (backend snapshot) before
   * adding more entries, and then call {@link beginSpan}. A commit copies every page that loses an entry, so small
   * deletions between large values could otherwise double the file's size.
   */
  get isSpanFull(): boolean {
    return this.#spanBytes >= this.#store.compactionSpanBytes;
  }

  beginSpan(): void {
    this.#spanBytes = 0;
  }

  /** Runs one short step of the index compaction, and returns what the caller must do next. */
  step(): CompactionStep {
    if (this.isDone) return CompactionStep.Done;
    if (this.#store.compaction !== this) return CompactionStep.Waiting;
    if (!this.#indexStarted) {
      if (this.#store.isHeldBelow(this.revision)) return CompactionStep.Waiting;
      this.#indexStarted = true;
      this.#found.history = new HistoryFilter(this.#store.index.size);
      this.#found.fates = new RevisionFates(this.revision);
    }
    if (this.#indexKey === undefined) return CompactionStep.Entries;
    this.#indexKey = this.#store.index.compactSome(this.#indexKey, this.revision, INDEX_ENTRIES_PER_STEP, this.#found);
    return CompactionStep.Again;
  }

  /** Processes the next backend entry. The caller passes all entries in order, starting with the first. */
  add(key: Uint8Array, value: Uint8Array): void {
    this.#batchEntries++;
    const isDeleted = this.#visit(key, value);
    if (isDeleted) this.#keysToDelete.push(key.slice());
    if (isDeleted || this.#spanBytes > 0) this.#spanBytes += key.length + value.length;
  }

  /**
   * Deletes the entries marked since the last call, as one backend batch. `isLast` means that all entries before
   * {@link end} have been added.
   */
  deleteBatch(isLast: boolean): void {
    const { backend } = this.#store;
    for (const key of this.#keysToDelete) backend.delete(Bucket.Key, key);
    this.#deleted += this.#keysToDelete.length;
    // Reuse the array. A dead array in V8's old generation would keep its keys alive through every scavenge.
    this.#keysToDelete.length = 0;
    this.#batchEntries = 0;
    if (isLast) {
      writeFinishedCompact(backend, this.revision);
      const { revision, previous } = this.#plan;
      const isAmbiguous = !this.#keepsAny && previous > 0;
      this.#hash = { hash: this.#hasher.sum(), compactRevision: previous, revision, isAmbiguous };
      this.#store.compactionDone(this, this.#plan.previousDone ? this.#hash : undefined);
    }
    backend.endBatch();
  }

  /** Number of puts that the store has applied so far. */
  get storePuts(): number {
    return this.#store.counts.puts;
  }

  /** Adds an entry to the hash where required. Returns true if the entry must be deleted. */
  #visit(key: Uint8Array, value: Uint8Array): boolean {
    const main = mainOf(key);
    assert(main <= this.revision, "compaction stays below its target");
    const stays = this.#kv.parse(value) && this.#isKept(key, main, value.length);
    const { previous } = this.#plan;
    if (main <= previous) {
      if (!stays && this.#found.kept > 0) return true;
      if (main === previous && isTombstoneKey(key)) return !stays;
    }
    this.#hasher.add(key);
    this.#hasher.add(value);
    return !stays;
  }

  /** Whether the entry survives the compaction. `#kv` must have just parsed its value. */
  #isKept(key: Uint8Array, main: number, valueBytes: number): boolean {
    const fate = this.#found.fates!.of(main, subOf(key));
    if (fate === Fate.KeptPut || (fate === Fate.Unknown && this.#found.history!.isSolePut(key, this.#kv))) {
      this.#keepsAny = true;
      return true;
    }
    const entry = fate === Fate.Dropped ? undefined : this.#store.index.get(this.#kv.key);
    if (entry?.retains(main, subOf(key)) !== true) {
      // A restore ignores entries at revision 0, so the per-prefix usage counts (`resource-usage.ts`) never included
      // them.
      if (main > 0) this.#store.usage.drop(entry?.key ?? this.#kv.key, valueBytes);
      return false;
    }
    this.#keepsAny ||= entry.keepsAt(this.revision, main, subOf(key));
    return true;
  }
}
