/**
 * The multi-version store: an index of all keys in memory, their bytes in the backend (etcd
 * server/storage/mvcc/kvstore*.go).
 *
 * - Every transaction that changes something gets the next revision; its changes are numbered by sub revision in order
 *   of execution. An empty store is at revision 1, the first write makes 2. A transaction that changed nothing uses no
 *   revision.
 * - A deletion is a change too: it stores a tombstone.
 * - Reads at revisions below `compactRevision` are refused; the compact revision itself is readable. -1: never
 *   compacted.
 *
 * One write transaction at a time, begun and ended within one turn of the event loop; reads between `beginWrite` and
 * `endWrite` go through it. The owner ends the backend's batch (`endBatch`) after adding what must land with it
 * (consistent index, term).
 */

import { assert } from "../../base/assert.ts";
import type { Sequence } from "../../base/collections/sequence.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { ByteSlab } from "../../base/memory/byte-slab.ts";
import { SpareMemory, uncountedMemory } from "../../base/memory/spare-memory.ts";
import type { Crc32c } from "../../codec/crc32c.ts";
import { NOT_LIVE, ResourceUsage } from "../space/resource-usage.ts";
import { type Backend, Bucket, type KeyReader, type LazyEntry, type SortedEntries } from "./backend.ts";
import { CompactionJob } from "./compaction.ts";
import { readCompactionMarks, writeScheduledCompact } from "./compaction-marks.ts";
import { type EventPosition, type EventVisitor, scanEvents } from "./event-scan.ts";
import { HashHistory, HashJob, type KeyValueHash } from "./hash.ts";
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
  /** The most memory for the response of one write; default: no limit. What is written does not depend on it. */
  readonly responseBytesMax?: number;
  /** Prefixes whose live bytes are counted beside the resources. */
  readonly watchedPrefixes?: readonly string[];
}

/** What a restart knows beyond the parts; {@link StoreRestore} makes it. */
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
  /** See {@link CompactionJob.isSpanFull}. */
  compactionSpanBytes: number = Number.POSITIVE_INFINITY;
  /** For what long ranges note of each key. */
  readonly rangeMemory: SpareMemory = new SpareMemory(uncountedMemory);
  /** For the chunks of RangeStreams. */
  readonly chunkMemory: SpareMemory = new SpareMemory();
  readonly #crc32c: Crc32c;
  readonly #slab: ByteSlab = new ByteSlab();
  readonly #found: FoundRevision = new FoundRevision();
  /** For look-ups in the backend, which keeps no reference to it. */
  readonly #lookupKey: Uint8Array = revisionKey(0, 0);
  #revision: number;
  #compactRevision: number;
  #writing: boolean;
  #events: WatchEvent[];
  /** The one that runs, and one that waits. */
  #compactions: CompactionJob[];
  /** How often each revision is held. */
  readonly #holds: Map<number, number>;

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
    this.#writing = false;
    this.#events = [];
    this.#compactions = [];
    this.#holds = new Map();
  }

  /** Revision of the last finished transaction. */
  get revision(): number {
    return this.#revision;
  }

  /** Revision of the last compaction that was accepted; -1 before the first. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** The revision reads see now: inside a write transaction that changed something, its own. */
  get readRevision(): number {
    return this.#events.length > 0 ? this.#revision + 1 : this.#revision;
  }

  // --- Reading -------------------------------------------------------------------------------------------------------

  /**
   * The revision a read at `requested` sees (0 or less: the newest). Throws FutureRev or Compacted.
   */
  resolveRevision(requested: number): number {
    const current = this.readRevision;
    if (requested > current) throw etcdError("FutureRev");
    if (requested <= 0) return current;
    if (requested < this.#compactRevision) throw etcdError("Compacted");
    return requested;
  }

  /** Stored bytes of a key at a resolved revision: a view, valid in this turn. */
  get(key: string, atRevision: number, reader: KeyReader = this.backend): Uint8Array | undefined {
    const entry = this.index.get(key);
    if (entry === undefined || !entry.find(atRevision, this.#found)) return undefined;
    return this.storedAt(reader, this.#found.main, this.#found.sub);
  }

  /**
   * Stored bytes of a revision that the index named: a view, valid in this turn. Its absence is damage and stops the
   * member.
   */
  storedAt(reader: KeyReader, main: number, sub: number): Uint8Array {
    writeRevisionKey(this.#lookupKey, 0, main, sub);
    const stored = reader.get(Bucket.Key, this.#lookupKey);
    assert(stored !== undefined, "a revision of the index is in the backend");
    return stored;
  }

  /**
   * Stored bytes of a key as of a revision (a view, valid in this turn); undefined when the key did not exist then, or
   * the revision is compacted. What prev_kv of an event is read with: revision = mod revision of the event - 1. `floor`
   * may be as low as {@link retainedRevision}.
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
   * The part of a put that readers do not notice: encodes it, and records it in the index at the next revision.
   * `entry`: what the index has of the key.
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
    const doomed: KeyEntry[] = [];
    const visit = (entry: KeyEntry): void => {
      if (entry.isLive) doomed.push(entry);
    };
    this.index.scan(key, end, Number.POSITIVE_INFINITY, visit, this.readRevision);
    for (const entry of doomed) this.#delete(entry);
    return doomed.length;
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

  /** A whole transaction of changes that the index has already (`staged-write.ts`). Returns as {@link endWrite}. */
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
   * Ends the transaction: the revision moves when it changed something. Returns its changes in order; the caller owns
   * the array.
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
   * Deletes the keys in order of their bytes as one transaction (what a lease revoke does). Keys that do not exist are
   * passed over.
   */
  deleteKeys(keys: Iterable<string>): readonly WatchEvent[] {
    this.beginWrite();
    for (const key of Array.from(keys).sort()) this.deleteRange(key, "");
    return this.endWrite();
  }

  // --- Compaction ----------------------------------------------------------------------------------------------------

  /**
   * Accepts a compaction: from now on older reads are refused, and the target is recorded in the backend as part of the
   * open batch. The caller then runs the job's steps (see {@link CompactionJob.step}). Jobs run one after another. If
   * one waits already, it takes this target and is returned again. DIVERGES: etcd reads the whole database for each,
   * and never catches up with compactions that come faster. Throws Compacted for a revision at or below the last one,
   * FutureRev for one that does not exist yet.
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

  /** As `compactRevision`, without the compactions that have yet to delete anything. */
  get retainedRevision(): number {
    return this.#compactions[0]?.retainedRevision ?? this.#compactRevision;
  }

  /** The oldest compaction that is not done: the one whose steps may run. */
  get compaction(): CompactionJob | undefined {
    return this.#compactions[0];
  }

  /** For {@link CompactionJob}. */
  compactionDone(job: CompactionJob, hash: KeyValueHash | undefined): void {
    assert(this.#compactions[0] === job, "compactions end in order");
    this.#compactions.shift();
    if (hash !== undefined) this.hashes.add(hash);
  }

  /**
   * While a revision is held, no compaction above it starts on the index, so that a long read in slices sees one state.
   * Compactions at or below it take nothing away from that read, so reads at the newest revision delay none. A hash
   * covers all entries since the last compaction, so it holds the revision of that one. Every hold is released exactly
   * once.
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
   * Starts hashing the state at a revision (0: the newest). Run its steps on a reader pinned after this call, then
   * `close` it. Throws Compacted or FutureRev. Look into `hashes` first: hashes of compacted revisions are kept there.
   * With a later `compactRevision` than its own, which the caller must hold, it gives the hash of a store that has
   * compacted there.
   */
  startHash(revision: number, compactRevision: number = this.#compactRevision): HashJob {
    if (revision > 0 && revision < this.#compactRevision) throw etcdError("Compacted");
    if (revision > 0 && revision > this.#revision) throw etcdError("FutureRev");
    return new HashJob(this, this.#crc32c, {
      revision: revision === 0 ? this.#revision : revision,
      compactRevision,
    });
  }
}
