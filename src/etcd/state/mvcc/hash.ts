/**
 * Hashes of the key space, which members compare (etcd server/storage/mvcc/hash.go). A hash is the CRC32C of the bucket
 * name and the raw backend keys and values up to a revision, in order. It excludes revisions at or below the last
 * compaction that a compaction at the hashed revision would drop, and any tombstone exactly at the last compaction. So
 * members agree regardless of how far each has got in deleting compacted entries.
 *
 * If no key exists at the hashed revision, the hash covers what the last compaction keeps instead. A key that was
 * deleted and put again within that revision does not count as existing.
 * DIVERGES: in that case etcd hashes whatever is stored, which gives the same hash only once that compaction has
 * finished. Until then its members disagree, and may raise the CORRUPT alarm.
 */
import { assert } from "../../../base/assert.ts";
import { utf8 } from "../../../base/bytes.ts";
import type { Crc32c } from "../../../base/crc32c.ts";
import { HistoryFilter } from "./history-filter.ts";
import { FoundRevision } from "./key-entry.ts";
import type { KeyIndex } from "./key-index.ts";
import { KeyValueReader } from "./key-value.ts";
import { FROM_KEY } from "./ordered-keys.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf } from "./revision-key.ts";

export interface KeyValueHash {
  readonly hash: number;
  /** The revision of the last compaction before the hash was computed, or -1 if there was none. */
  readonly compactRevision: number;
  readonly revision: number;
  /**
   * True if a compaction at the hashed revision would keep no key, and there was an earlier compaction. As in etcd,
   * HashKV then covers what the earlier compaction left, but the hash computed by a compaction at the revision does
   * not. A member may respond with either, so a mismatch does not indicate corruption. Set only on hashes that this
   * member computed.
   */
  readonly isAmbiguous?: boolean;
}

const GATHER_BYTES = 64 * 1024;

/**
 * Hashes entries in order. Short entries are buffered, because calling the native CRC costs more than the CRC of a
 * short entry.
 */
export class KeyValueHasher {
  readonly #crc32c: Crc32c;
  readonly #gathered: Uint8Array = new Uint8Array(GATHER_BYTES);
  #gatheredBytes = 0;
  #hash: number;

  /** `hash` is the CRC to continue from. It defaults to the CRC of the bucket's name. */
  constructor(crc32c: Crc32c, hash: number = crc32c(utf8("key"), 0)) {
    this.#crc32c = crc32c;
    this.#hash = hash;
  }

  add(bytes: Uint8Array): void {
    if (this.#gatheredBytes + bytes.length > GATHER_BYTES) this.#flush();
    if (bytes.length > GATHER_BYTES) {
      this.#hash = this.#crc32c(bytes, this.#hash);
      return;
    }
    this.#gathered.set(bytes, this.#gatheredBytes);
    this.#gatheredBytes += bytes.length;
  }

  #flush(): void {
    if (this.#gatheredBytes === 0) return;
    this.#hash = this.#crc32c(this.#gathered.subarray(0, this.#gatheredBytes), this.#hash);
    this.#gatheredBytes = 0;
  }

  sum(): number {
    this.#flush();
    return this.#hash >>> 0;
  }
}

export interface HashTarget {
  readonly revision: number;
  readonly compactRevision: number;
  /**
   * True to cover all that the last compaction keeps. etcd's hash omits such a value once its key has changed, although
   * it can still be read.
   */
  readonly coversHistory?: boolean;
}

/** The part of the store that a hash job uses. */
export interface HashedStore {
  readonly index: KeyIndex;
  /** The unfinished compaction, or undefined if there is none. */
  readonly compaction: object | undefined;
  hold(revision: number): void;
  release(revision: number): void;
}

/**
 * One HashKV request. No later compaction starts until the job is closed, because one at or below the hashed revision
 * could delete entries that belong to the hash before the reader (a backend snapshot) is pinned.
 *
 *     const job = store.startHash(0);
 *     const reader = await backend.pin();
 *     while (!job.prepare(2000)) await yieldTurn();
 *     await reader.scanSlices(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
 *     reader.release(); job.close(); job.result
 */
export class HashJob {
  readonly target: HashTarget;
  /** The exclusive upper bound of the backend keys to hash. */
  readonly end: Uint8Array;
  readonly #store: HashedStore;
  readonly #hasher: KeyValueHasher;
  readonly #kv: KeyValueReader = new KeyValueReader();
  /**
   * Identifies keys with a single revision, which need no index lookup (`history-filter.ts`). Undefined before the
   * first compaction, and while a compaction is unfinished, because the backend may then hold entries that the index
   * has dropped.
   */
  readonly #history: HistoryFilter | undefined;
  /**
   * The key at which `prepare` resumes its index scan, or undefined when the scan is done. The scan fills the history
   * filter and finds out whether a compaction at the hashed revision would keep any key.
   */
  #searchFrom: string | undefined;
  #keepsAny = false;

  /** Do not call directly: use `Store.startHash`. */
  constructor(store: HashedStore, crc32c: Crc32c, target: HashTarget) {
    this.#store = store;
    this.target = target;
    this.#hasher = new KeyValueHasher(crc32c);
    // Clients may request a negative revision, which covers no entries.
    this.end = revisionKey(Math.max(target.revision + 1, 0), 0).subarray(0, 8);
    this.#searchFrom = target.compactRevision > 0 ? "" : undefined;
    const isCompacted = target.compactRevision > 0 && store.compaction === undefined;
    this.#history = isCompacted ? new HistoryFilter(store.index.size) : undefined;
    store.hold(target.compactRevision);
  }

  /** Scans up to `keysMax` keys of the index. Returns true when preparation is done and entries may be added. */
  prepare(keysMax: number): boolean {
    if (this.#searchFrom === undefined) return true;
    const { revision } = this.target;
    const found = new FoundRevision();
    const rest = this.#store.index.scan(this.#searchFrom, FROM_KEY, keysMax, (entry) => {
      this.#history?.note(entry);
      this.#keepsAny ||= entry.find(revision, found) && entry.keepsAt(revision, found.main, found.sub);
    });
    this.#searchFrom = this.#keepsAny && this.#history === undefined ? undefined : rest;
    return this.#searchFrom === undefined;
  }

  /** Processes the next backend entry. The caller passes all entries in order, starting with the first. */
  add(key: Uint8Array, value: Uint8Array): void {
    if (!this.#covers(key, value)) return;
    this.#hasher.add(key);
    this.#hasher.add(value);
  }

  #covers(key: Uint8Array, value: Uint8Array): boolean {
    const { compactRevision, revision } = this.target;
    const main = mainOf(key);
    if (main > compactRevision) return true;
    if ((main === compactRevision && isTombstoneKey(key)) || !this.#kv.parse(value)) return false;
    if (this.#history?.isSolePut(key, this.#kv) === true) return true;
    const entry = this.#store.index.get(this.#kv.key);
    const keptAt = this.#keepsAny && this.target.coversHistory !== true ? revision : compactRevision;
    return entry?.keepsAt(keptAt, main, subOf(key)) === true;
  }

  /** The hash, once all entries before {@link end} were added. */
  get result(): KeyValueHash {
    assert(this.#searchFrom === undefined, "the hash was prepared");
    return {
      hash: this.#hasher.sum(),
      compactRevision: this.target.compactRevision,
      revision: this.target.revision,
      isAmbiguous: !this.#keepsAny && this.target.compactRevision > 0,
    };
  }

  /** Allows compactions to proceed. Must be called exactly once. */
  close(): void {
    this.#store.release(this.target.compactRevision);
  }
}

const HASHES_MAX = 10;

/** The hashes of the last ten compactions, by revision. */
export class HashHistory {
  #hashes: KeyValueHash[] = [];

  add(hash: KeyValueHash): void {
    this.#hashes.push(hash);
    this.#hashes.sort((a, b) => a.revision - b.revision);
    if (this.#hashes.length > HASHES_MAX) this.#hashes = this.#hashes.slice(-HASHES_MAX);
  }

  /** The hash of a compaction at exactly this revision. */
  get(revision: number): KeyValueHash | undefined {
    return this.#hashes.find((hash) => hash.revision === revision);
  }

  /** All stored hashes, oldest revision first. */
  list(): readonly KeyValueHash[] {
    return this.#hashes.slice();
  }
}
