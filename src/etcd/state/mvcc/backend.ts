/**
 * The storage interface of the core layer: named buckets of sorted byte keys, buffered writes and batched commits.
 * `etcd/disk/bolt` implements it on etcd's bbolt file, and `test/support/memory-backend.ts` in memory for tests.
 *
 * Semantics (etcd server/storage/backend: BatchTx and ReadTx):
 * - `put` and `delete` go to a buffer that `get` and `scan` see immediately. All writes between two `endBatch()` calls
 *   become durable in the same transaction or not at all: a commit never splits a batch.
 * - The backend commits on its own after batchIntervalMs or batchLimit writes. `commit()` forces a commit.
 * - The bytes returned by `get` and passed to a `scan` visitor are views. They are valid until the caller awaits or
 *   returns to the event loop. Copy whatever must live longer.
 * - `put` takes ownership of the key and value: the caller must not change them afterwards.
 */
import type { Sequence } from "../../../base/collections/sequence.ts";

export const Bucket = {
  Key: "key",
  Meta: "meta",
  Lease: "lease",
  Alarm: "alarm",
  Cluster: "cluster",
  Members: "members",
  MembersRemoved: "members_removed",
  Auth: "auth",
  AuthUsers: "authUsers",
  AuthRoles: "authRoles",
} as const;
export type Bucket = (typeof Bucket)[keyof typeof Bucket];

/** The longest key that a bucket accepts (bbolt's MaxKeySize). */
export const BUCKET_KEY_BYTES_MAX = 32768;

/** Synchronous reads, with keys in byte order. */
export interface BackendReader {
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  /**
   * Visits the entries with from <= key < to in order, until the visitor returns false. An undefined `to` means the end
   * of the bucket. Returns true if the scan reached the end of the range. The visitor must not write. Callers split
   * long scans themselves: they stop, yield, and resume after the last key.
   */
  scan(
    bucket: Bucket,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean | void,
  ): boolean;
}

/** A reader for callers that only need point lookups. */
export type KeyReader = Pick<BackendReader, "get">;

/** The longest time that one step of work may block the event loop on disk reads (see {@link Backend.waitedMs}). */
export const WAIT_MS_MAX = 3;

/**
 * A "pinned reader": a read-only snapshot of the backend, unaffected by later writes. Holding it costs file space,
 * because its pages cannot be reused.
 */
export interface PinnedReader extends BackendReader {
  release(): void;
}

/**
 * A bucket entry that is encoded on demand, directly into the destination buffer. Every call must write the same bytes.
 */
export interface LazyEntry {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The encoded value, if the entry already has it in memory. Readers can then avoid a copy. */
  readonly value?: Uint8Array;
  writeKey(into: Uint8Array, at: number): void;
  writeValue(into: Uint8Array, at: number): void;
}

/** Entries in ascending key order, all greater than the last key in their bucket. */
export interface SortedEntries<Entry extends LazyEntry = LazyEntry> {
  readonly entries: Sequence<Entry>;
  /** Total length of keys and values. */
  readonly bytes: number;
}

export interface Backend extends BackendReader {
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  /**
   * Appends many entries at once, without encoding or comparing each. The backend keeps a reference to the sequence,
   * which must not change afterwards.
   */
  append(bucket: Bucket, entries: SortedEntries): void;
  delete(bucket: Bucket, key: Uint8Array): void;
  /** Ends an atomic batch (one applied entry). Must be called before control returns to the event loop. */
  endBatch(): void;
  /** Makes everything written so far durable. */
  commit(): Promise<void>;
  /** Commits, then returns a snapshot of the committed state. */
  pin(): Promise<PinnedReader>;
  /** Bytes of the file (etcd's dbSize). */
  readonly sizeBytes: number;
  /** Bytes of pages in use (etcd's dbSizeInUse). */
  readonly sizeInUseBytes: number;
  /** Bytes of the pages that hold the committed data: those in use, less those that only a pinned reader needs. */
  readonly dataBytes: number;
  /** Total milliseconds for which disk reads have blocked the event loop. */
  readonly waitedMs: number;
}
