/**
 * The multi-version store: an index of all keys in memory, and their values in the backend (etcd
 * server/storage/mvcc/kvstore*.go).
 *
 * - Every transaction that changes something gets the next revision, and its changes are numbered by sub revision in
 *   order of execution. An empty store is at revision 1, so the first write gets revision 2. A transaction that changes
 *   nothing uses no revision.
 * - A deletion is a change too: it stores a tombstone.
 * - Reads below `compactRevision` are rejected, but the compact revision itself is readable. It is -1 before the first
 *   compaction.
 *
 * Only one write transaction is open at a time, and it starts and ends within one turn. Reads between `beginWrite` and
 * `endWrite` see its changes. The caller ends the backend's batch (`endBatch`) after adding whatever must be atomic
 * with it (the consistent index and term).
 */

import { assert } from "../../../base/assert.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import type { Crc32c } from "../../../base/crc32c.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { ByteSlab } from "../../../base/memory/byte-slab.ts";
import { SpareMemory, uncountedMemory } from "../../../base/memory/spare-memory.ts";
import { NOT_LIVE, ResourceUsage } from "../usage/resource-usage.ts";
import { type Backend, Bucket, type KeyReader, type LazyEntry, type SortedEntries } from "./backend.ts";
import { CompactionJob } from "./compaction.ts";
import { readCompactionMarks, writeScheduledCompact } from "./compaction-marks.ts";
import { type EventPosition, type EventVisitor, scanEvents } from "./event-scan.ts";
import { HashHistory, HashJob, type HashTarget, type KeyValueHash } from "./hash.ts";
import { FoundRevision, type KeyEntry } from "./key-entry.ts";
import { KeyIndex } from "./key-index.ts";
import { encodeKeyValue } from "./key-value.ts";
import { changeLease, type LeaseHooks } from "./lease-hooks.ts";
import { REVISION_KEY_BYTES, revisionKey, writeRevisionKey } from "./revision-key.ts";
import { StoreCounts } from "./store-counts.ts";
import { Tombstone } from "./tombstone.ts";
import { NO_EVENTS, type WatchEvent } from "./watch-event.ts";

export interface StoreParts {
  readonly backend: Backend;
  readonly leases: LeaseHooks;
  readonly crc32c: Crc32c;
  /** Memory limit for the response of one write. Unlimited by default. It does not affect what is written. */
  readonly responseBytesMax?: number;
  /**
   * Key prefixes whose live bytes are tracked, in addition to the prefixes that `resource-usage.ts` tracks by itself.
   */
  readonly watchedPrefixes?: readonly string[];
}

/** The state recovered from the backend at a restart. {@link StoreRestore} builds it. */
export interface StoreState {
  readonly index: KeyIndex;
  readonly revision: number;
  readonly compactRevision: number;
  readonly usage?: ResourceUsage;
}

export class Store {
  readonly backend: Backend;
  readonly index: KeyIndex;
  readonly leases: LeaseHooks;
  /** See {@link StoreParts.responseBytesMax}. It must not change during a write. */
  responseBytesMax: number;
  /** Hashes of the last compactions. */
  readonly hashes: HashHistory = new HashHistory();
  readonly counts: StoreCounts = new StoreCounts();
  readonly usage: ResourceUsage;
  /**
   * How many bytes a compaction may scan before it should commit its deletions. See {@link CompactionJob.isSpanFull}.
   */
  compactionSpanBytes: number = Number.POSITIVE_INFINITY;
  /** A buffer pool for the per-key metadata of large ranges. */
  readonly rangeMemory: SpareMemory = new SpareMemory(uncountedMemory);
  /** A buffer pool for the chunks of RangeStream responses. */
  readonly chunkMemory: SpareMemory = new SpareMemory();
  readonly #crc32c: Crc32c;
  readonly #slab: ByteSlab = new ByteSlab();
  readonly #found: FoundRevision = new FoundRevision();
  /** A reusable key buffer for backend lookups. The backend keeps no reference to it. */
  readonly #lookupKey: Uint8Array = revisionKey(0, 0);
  #revision: number;
  #compactRevision: number;
  #writing = false;
  #events: WatchEvent[] = [];
  /** The unfinished compactions: at most one running and one waiting. */
  #compactions: CompactionJob[] = [];
  /** The number of holds on each revision (see {@link hold}). */
  readonly #holds = new Map<number, number>();

  /** A store over an empty backend, or over one whose entries `state` was restored from. */
  constructor(parts: StoreParts, state: StoreState = { index: new KeyIndex(), revision: 1, compactRevision: -1 }) {
    this.backend = parts.backend;
    this.index = state.index;
    this.usage = state.usage ?? new ResourceUsage(parts.watchedPrefixes);
    this.leases = parts.leases;
    this.responseBytesMax = parts.responseBytesMax ?? Number.POSITIVE_INFINITY;
    this.#crc32c = parts.crc32c;
    this.#revision = state.revision;
    this.#compactRevision = state.compactRevision;
  }

  /** Revision of the last finished transaction. */
  get revision(): number {
    return this.#revision;
  }

  /** Revision of the last compaction that was accepted; -1 before the first. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /**
   * The revision that reads currently see. Inside a write transaction that has changed something, it is that
   * transaction's revision.
   */
  get readRevision(): number {
    return this.#events.length > 0 ? this.#revision + 1 : this.#revision;
  }

  // --- Reading -------------------------------------------------------------------------------------------------------

  /**
   * Returns the revision that a read at `requested` sees, where 0 or less means the newest. Throws FutureRev or
   * Compacted.
   */
  resolveRevision(requested: number): number {
    const current = this.readRevision;
    if (requested > current) throw etcdError("FutureRev");
    if (requested <= 0) return current;
    if (requested < this.#compactRevision) throw etcdError("Compacted");
    return requested;
  }

  /** Returns a key's stored KeyValue at a resolved revision. The result is a view, valid only in this turn. */
  get(key: string, atRevision: number, reader: KeyReader = this.backend): Uint8Array | undefined {
    const entry = this.index.get(key);
    if (entry === undefined || !entry.find(atRevision, this.#found)) return undefined;
    return this.storedAt(reader, this.#found.main, this.#found.sub);
  }

  /**
   * Returns the stored KeyValue of a revision found in the index. The result is a view, valid only in this turn. A
   * missing entry means corruption, and stops the member.
   */
  storedAt(reader: KeyReader, main: number, sub: number): Uint8Array {
    writeRevisionKey(this.#lookupKey, 0, main, sub);
    const stored = reader.get(Bucket.Key, this.#lookupKey);
    assert(stored !== undefined, "a revision of the index is in the backend");
    return stored;
  }

  /**
   * Returns a key's stored KeyValue as of `revision`, as a view that is valid only in this turn. Returns undefined if
   * the key did not exist then, or the revision is below `floor`. Watchers read an event's prev_kv this way, at its mod
   * revision - 1. `floor` defaults to the compact revision, and may be as low as {@link retainedRevision}.
   */
  valueAt(key: string, revision: number, floor: number = this.#compactRevision): Uint8Array | undefined {
    return revision < floor ? undefined : this.get(key, revision);
  }

  /** Past changes for watchers that catch up; see {@link scanEvents}. */
  scanEvents(
    position: EventPosition,
    toRevision: number,
    changesMax: number,
    visitor: EventVisitor,
    isLate?: () => boolean,
  ): void {
    scanEvents(this.backend, position, { toRevision, changesMax, isLate }, visitor);
  }

  // --- Writing -------------------------------------------------------------------------------------------------------

  beginWrite(): void {
    assert(!this.#writing, "one write transaction at a time");
    this.#writing = true;
    this.counts.begin();
  }

  /**
   * Puts a key. `keyBytes` and `value` are copied. The lease must exist (callers check): a missing one is a broken
   * invariant. Returns the stored bytes.
   */
  put(key: string, keyBytes: Uint8Array, value: Uint8Array, lease: bigint): Uint8Array {
    assert(this.#writing, "puts belong to a transaction");
    this.counts.puts++;
    this.counts.putBytes += keyBytes.length + value.length;
    const entry = this.index.get(key);
    const oldLease = entry?.isLive === true ? this.leases.leaseOf(key) : 0n;
    const event = this.indexPut(entry, key, keyBytes, value, lease, this.#events.length);
    const revisionBytes = this.#slab.take(REVISION_KEY_BYTES);
    writeRevisionKey(revisionBytes, 0, event.modRevision, event.subRevision);
    this.backend.put(Bucket.Key, revisionBytes, event.kv);
    this.#events.push(event);
    changeLease(this.leases, key, oldLease, lease);
    return event.kv;
  }

  /**
   * The part of a put that is invisible to readers: encodes the KeyValue and records it in the index at the next
   * revision. `entry` is the key's index entry, if it has one.
   */
  indexPut(
    entry: KeyEntry | undefined,
    key: string,
    keyBytes: Uint8Array,
    value: Uint8Array,
    lease: bigint,
    sub: number,
  ): WatchEvent {
    const main = this.#revision + 1;
    const exists = entry?.isLive === true;
    const created = exists ? entry.created : main;
    const version = exists ? entry.version + 1 : 1;
    const kv = encodeKeyValue(this.#slab, keyBytes, created, main, version, value, lease);
    this.usage.put(key, kv.length, exists ? entry.newestBytes : NOT_LIVE);
    if (entry === undefined) this.index.create(key, { main, sub, created, version }, kv.length);
    else this.index.put(entry, main, sub, kv.length);
    return { key, isDelete: false, isCreate: created === main, modRevision: main, subRevision: sub, kv };
  }

  /** Deletes the keys of a range that exist; returns how many. */
  deleteRange(key: string, end: string): number {
    assert(this.#writing, "deletions belong to a transaction");
    this.counts.deletes++;
    if (end === "") {
      const entry = this.index.get(key);
      if (entry === undefined || !entry.isLive) return 0;
      this.#delete(entry);
      return 1;
    }
    const toDelete: KeyEntry[] = [];
    const visit = (entry: KeyEntry): void => {
      if (entry.isLive) toDelete.push(entry);
    };
    this.index.scan(key, end, Number.POSITIVE_INFINITY, visit, this.readRevision);
    for (const entry of toDelete) this.#delete(entry);
    return toDelete.length;
  }

  #delete(entry: KeyEntry): void {
    const tombstone = new Tombstone(entry, this.#revision + 1, this.#events.length, entry.key);
    const key = this.#slab.take(tombstone.keyBytes);
    const value = this.#slab.take(tombstone.valueBytes);
    tombstone.writeKey(key, 0);
    tombstone.writeValue(value, 0);
    this.backend.put(Bucket.Key, key, value);
    this.#events.push(tombstone);
    tombstone.record(this, entry);
    tombstone.release(this.leases);
  }

  /**
   * Commits a whole transaction whose changes are already in the index (`staged-write.ts`). Returns the changes, like
   * {@link endWrite}.
   */
  adopt(changes: SortedEntries<WatchEvent & LazyEntry>, counts: StoreCounts): Sequence<WatchEvent> {
    this.beginWrite();
    this.counts.add(counts);
    this.endWrite();
    if (changes.entries.length === 0) return NO_EVENTS;
    this.backend.append(Bucket.Key, changes);
    this.#revision++;
    return changes.entries;
  }

  /**
   * Ends the transaction, and advances the revision if it changed something. Returns its changes in order. The caller
   * owns the array.
   */
  endWrite(): readonly WatchEvent[] {
    assert(this.#writing, "a transaction is open");
    this.#writing = false;
    this.counts.end();
    const events = this.#events;
    if (events.length === 0) return NO_EVENTS;
    this.#revision++;
    this.#events = [];
    return events;
  }

  /**
   * Deletes the keys in byte order in one transaction, as a lease revocation does. Keys that do not exist are skipped.
   */
  deleteKeys(keys: Iterable<string>): readonly WatchEvent[] {
    this.beginWrite();
    for (const key of Array.from(keys).sort()) this.deleteRange(key, "");
    return this.endWrite();
  }

  // --- Compaction ----------------------------------------------------------------------------------------------------

  /**
   * Accepts a compaction. Older reads are rejected from now on, and the target is written to the backend's open batch.
   * The caller then runs the job's steps (see {@link CompactionJob.step}). Jobs run one after another. If a job is
   * already waiting, it is retargeted to this revision and returned again.
   * DIVERGES: etcd scans the whole database for each compaction, and never catches up if they arrive faster than that.
   *
   * Throws Compacted for a revision at or below the last compaction, and FutureRev for one that does not exist yet.
   */
  scheduleCompaction(revision: number): CompactionJob {
    if (revision <= this.#compactRevision) throw etcdError("Compacted");
    if (revision > this.#revision) throw etcdError("FutureRev");
    const marks = readCompactionMarks(this.backend);
    const previousDone = marks.scheduled === marks.finished;
    const previous = this.#compactRevision;
    this.#compactRevision = revision;
    writeScheduledCompact(this.backend, revision);
    const plan = { revision, previous, previousDone };
    const [, waiting] = this.#compactions;
    if (waiting === undefined) this.#compactions.push(new CompactionJob(this, this.#crc32c, plan));
    else waiting.raise(plan);
    return this.#compactions.at(-1)!;
  }

  /** Like `compactRevision`, but ignoring compactions that have not started deleting. */
  get retainedRevision(): number {
    return this.#compactions[0]?.retainedRevision ?? this.#compactRevision;
  }

  /** The oldest unfinished compaction, which is the only one whose steps may run. */
  get compaction(): CompactionJob | undefined {
    return this.#compactions[0];
  }

  /** Called by {@link CompactionJob} when it has finished. */
  compactionDone(job: CompactionJob, hash: KeyValueHash | undefined): void {
    assert(this.#compactions[0] === job, "compactions end in order");
    this.#compactions.shift();
    if (hash !== undefined) this.hashes.add(hash);
  }

  /**
   * Holds a revision: no compaction above it starts on the index, so a long read in slices sees a consistent state. A
   * compaction at or below it removes nothing that the read needs, so reads at the newest revision delay no compaction.
   * A hash covers all entries since the last compaction, so it holds that compaction's revision. Every hold must be
   * released exactly once.
   */
  hold(revision: number): void {
    this.#holds.set(revision, (this.#holds.get(revision) ?? 0) + 1);
  }

  release(revision: number): void {
    const holds = this.#holds.get(revision);
    assert(holds !== undefined, "a hold is released once");
    if (holds > 1) this.#holds.set(revision, holds - 1);
    else this.#holds.delete(revision);
  }

  /** True while a revision below this one is held. */
  isHeldBelow(revision: number): boolean {
    for (const held of this.#holds.keys()) if (held < revision) return true;
    return false;
  }

  // --- Hashing -------------------------------------------------------------------------------------------------------

  /**
   * Starts hashing the state at a revision (0 means the newest). Run the job on a backend snapshot (`Backend.pin`)
   * taken after this call, then `close` it. Throws Compacted or FutureRev. Check `hashes` first, which keeps the hashes
   * that compactions computed. If `compactRevision` is later than the store's own, the result is the hash of a store
   * compacted at that revision, and the caller must hold the revision.
   */
  startHash(
    revision: number,
    compactRevision: number = this.#compactRevision,
    options: Pick<HashTarget, "coversHistory"> = {},
  ): HashJob {
    if (revision > 0 && revision < this.#compactRevision) throw etcdError("Compacted");
    if (revision > 0 && revision > this.#revision) throw etcdError("FutureRev");
    return new HashJob(this, this.#crc32c, {
      revision: revision === 0 ? this.#revision : revision,
      compactRevision,
      ...options,
    });
  }
}
