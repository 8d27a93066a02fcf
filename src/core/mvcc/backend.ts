/**
 * What the deciding code knows of storage: named buckets of sorted byte keys, buffered writes, batch commits. Real:
 * `storage/bolt` (etcd's bbolt file). Twin for tests: `test/support/memory-backend.ts`.
 *
 * Semantics (etcd server/storage/backend: BatchTx and ReadTx):
 * - `put` and `delete` go to a buffer that `get` and `scan` see at once. All writes between two `endBatch()` calls land
 *   in the same durable transaction or not at all: a commit never cuts a batch in two.
 * - The backend commits by itself (after batchIntervalMs or batchLimit writes); `commit()` forces it.
 * - Slices returned by `get` and passed to a `scan` visitor are views. They stay valid until the caller's turn of the
 *   event loop ends (no await in between); copy what must live longer.
 * - `put` takes ownership of key and value: the caller never changes them afterwards.
 */
import type { Sequence } from "../../base/collections/sequence.ts";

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

/** Longest key that a bucket takes (bbolt's MaxKeySize). */
export const BUCKET_KEY_BYTES_MAX = 32768;

/** Synchronous reading in byte order. */
export interface BackendReader {
  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  /**
   * Visits entries with from <= key < to in order (`to` undefined: to the end of the bucket) until the visitor returns
   * false. Returns true when it reached the end of the range. The visitor must not write. Callers slice long scans
   * themselves: stop, yield, go on after the last key.
   */
  scan(
    bucket: Bucket,
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean | void,
  ): boolean;
}

/** For those who only look keys up. */
export type KeyReader = Pick<BackendReader, "get">;

/** Longest that one turn waits for the disk, in milliseconds: see {@link Backend.waitedMs}. */
export const WAIT_MS_MAX = 3;

/** A transaction that no later write changes. Costs file space while held: its pages are not reused. */
export interface PinnedReader extends BackendReader {
  release(): void;
}

/** An entry that writes its bytes where they are needed, as often as it is asked, and always the same. */
export interface LazyEntry {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The value, if the entry holds it anyway: then readers need no copy. */
  readonly value?: Uint8Array;
  writeKey(into: Uint8Array, at: number): void;
  writeValue(into: Uint8Array, at: number): void;
}

/** Entries in ascending key order, all behind the last key of their bucket. */
export interface SortedEntries<Entry extends LazyEntry = LazyEntry> {
  readonly entries: Sequence<Entry>;
  /** Total length of keys and values. */
  readonly bytes: number;
}

export interface Backend extends BackendReader {
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  /**
   * Appends many entries at once, without encoding or comparing each. Keeps the sequence, which must not change
   * afterwards.
   */
  append(bucket: Bucket, entries: SortedEntries): void;
  delete(bucket: Bucket, key: Uint8Array): void;
  /** Ends an atomic batch (one applied entry). Must be called before control returns to the event loop. */
  endBatch(): void;
  /** Makes everything written so far durable. */
  commit(): Promise<void>;
  /** Commits, then pins what was committed. */
  pin(): Promise<PinnedReader>;
  /** Bytes of the file (etcd's dbSize). */
  readonly sizeBytes: number;
  /** Bytes of pages in use (etcd's dbSizeInUse). */
  readonly sizeInUseBytes: number;
  /** Bytes of the pages that hold the committed data: those in use, less those that only a pinned reader needs. */
  readonly dataBytes: number;
  /** Milliseconds that reads have held the event loop for the disk so far. */
  readonly waitedMs: number;
}
