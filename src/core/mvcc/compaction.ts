/**
 * Deletes the revisions that a compaction made unreadable, in steps (etcd server/storage/mvcc/kvstore_compaction.go):
 * first from the index, then from the backend in batches; the mark of completion comes last. Writes may run between any
 * two steps: they only add revisions above the target.
 *
 * etcd gathers the revisions to keep in a set. Here the index tells: once compacted, it knows no others at or below the
 * target. It is asked only about keys that may have had more (`history-filter.ts`), and about revisions whose fate it
 * has not noted (`revision-fates.ts`).
 */
import { assert } from "../../base/assert.ts";
import type { Crc32c } from "../../codec/crc32c.ts";
import type { ResourceUsage } from "../space/resource-usage.ts";
import { type Backend, Bucket } from "./backend.ts";
import { writeFinishedCompact } from "./compaction-marks.ts";
import { type KeyValueHash, KeyValueHasher } from "./hash.ts";
import { HistoryFilter } from "./history-filter.ts";
import type { KeyIndex } from "./key-index.ts";
import { KeyValueReader } from "./key-value.ts";
import type { IndexCompaction } from "./ordered-keys.ts";
import { Fate, RevisionFates } from "./revision-fates.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf } from "./revision-key.ts";

/** What the driver does after a step. */
export const CompactionStep = {
  /** Not this job's turn (an older one runs, or an older revision is held): try again a little later. */
  Waiting: "waiting",
  /** More of the index is left: step again, now or in a later turn. */
  Again: "again",
  /** The index is done: pass the entries of the backend to `add`. */
  Entries: "entries",
  Done: "done",
} as const;
export type CompactionStep = (typeof CompactionStep)[keyof typeof CompactionStep];

export interface CompactionPlan {
  readonly revision: number;
  /** The compaction before; -1 when this is the first. */
  readonly previous: number;
  /** The compaction before ran to its end. Only then does the hash cover all revisions since. */
  readonly previousDone: boolean;
}

/** What a compaction works on: the store. */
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

/** An entry takes 0.1 us, or 2 us when its key leaves the index. */
const INDEX_ENTRIES_PER_STEP = 256;

/**
 *     while (job.step() !== CompactionStep.Entries) await yieldTurn();
 *     reader.scan(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));       job.deleteBatch(false) now and then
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
  #indexKey: string | undefined;
  #indexStarted: boolean;
  /** Entries seen since the last batch of deletions, and the keys among them to delete. */
  #batchEntries: number;
  readonly #doomed: Uint8Array[];
  #deleted: number;
  /** Of the entries from the first one to delete on, since {@link beginSpan}. */
  #spanBytes: number;
  /** An entry was seen that HashKV counts as kept. */
  #keepsAny: boolean;
  #hash: KeyValueHash | undefined;

  /** Use `Store.scheduleCompaction`. */
  constructor(store: CompactedStore, crc32c: Crc32c, plan: CompactionPlan) {
    this.#store = store;
    this.#plan = plan;
    this.#hasher = new KeyValueHasher(crc32c);
    this.#indexKey = "";
    this.#indexStarted = false;
    this.#batchEntries = 0;
    this.#doomed = [];
    this.#deleted = 0;
    this.#spanBytes = 0;
    this.#keepsAny = false;
    this.#hash = undefined;
  }

  /** The target. It may rise until the job's turn has come. */
  get revision(): number {
    return this.#plan.revision;
  }

  /**
   * Once its turn has come, the changes from this revision on are still stored. One that is resumed has deleted some.
   */
  get retainedRevision(): number {
    return this.#indexStarted || !this.#plan.previousDone ? this.#plan.revision : this.#plan.previous;
  }

  /** Keys of the backend from here on are not looked at. */
  get end(): Uint8Array {
    return revisionKey(this.revision + 1, 0).subarray(0, 8);
  }

  /**
   * Does a later compaction instead, which deletes all that this one would. No hash is lost: that of a job that waited
   * is never kept.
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

  /** Entries that were found to be deleted so far, those of the current batch included. */
  get doomedEntries(): number {
    return this.#deleted + this.#doomed.length;
  }

  /** The hash of the compacted state, for logs; undefined until done. */
  get hash(): KeyValueHash | undefined {
    return this.#hash;
  }

  /** Entries since the last batch of deletions. */
  get batchEntries(): number {
    return this.#batchEntries;
  }

  /**
   * The deletions so far should be committed, and their reader released, before more entries are added. A commit copies
   * each page that loses an entry, so small deletions between large values can double the file.
   */
  get isSpanFull(): boolean {
    return this.#spanBytes >= this.#store.compactionSpanBytes;
  }

  beginSpan(): void {
    this.#spanBytes = 0;
  }

  /** One short step of work on the index, or what else is to be done. */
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

  /** The next entry of the backend, from the first one on. */
  add(key: Uint8Array, value: Uint8Array): void {
    this.#batchEntries++;
    const isDoomed = this.#visit(key, value);
    if (isDoomed) this.#doomed.push(key.slice());
    if (isDoomed || this.#spanBytes > 0) this.#spanBytes += key.length + value.length;
  }

  /**
   * Deletes what was found since the last time, as a batch of the backend. `isLast`: all entries before {@link end}
   * were added.
   */
  deleteBatch(isLast: boolean): void {
    const { backend } = this.#store;
    for (const key of this.#doomed) backend.delete(Bucket.Key, key);
    this.#deleted += this.#doomed.length;
    // Not a new list: a dead one in V8's old generation would keep its keys alive through each scavenge.
    this.#doomed.length = 0;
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

  /** Puts that its store has taken so far. */
  get storePuts(): number {
    return this.#store.counts.puts;
  }

  /** Hashes an entry; true when it is to be deleted. */
  #visit(key: Uint8Array, value: Uint8Array): boolean {
    const main = mainOf(key);
    assert(main <= this.revision, "compaction stays below its target");
    const stays = this.#kv.parse(value) && this.#stays(key, main, value.length);
    const { previous } = this.#plan;
    if (main <= previous) {
      if (!stays && this.#found.kept > 0) return true;
      if (main === previous && isTombstoneKey(key)) return !stays;
    }
    this.#hasher.add(key);
    this.#hasher.add(value);
    return !stays;
  }

  /** Of the entry whose value was parsed last. */
  #stays(key: Uint8Array, main: number, valueBytes: number): boolean {
    const fate = this.#found.fates!.of(main, subOf(key));
    if (fate === Fate.KeptPut || (fate === Fate.Unknown && this.#found.history!.isSolePut(key, this.#kv))) {
      this.#keepsAny = true;
      return true;
    }
    const entry = fate === Fate.Dropped ? undefined : this.#store.index.get(this.#kv.key);
    if (entry?.retains(main, subOf(key)) !== true) {
      // A restore ignores entries at revision 0, so they were never counted.
      if (main > 0) this.#store.usage.drop(entry?.key ?? this.#kv.key, valueBytes);
      return false;
    }
    this.#keepsAny ||= entry.keepsAt(this.revision, main, subOf(key));
    return true;
  }
}
