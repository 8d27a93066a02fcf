/**
 * Defragmentation without a pause (etcd's holds everything for its length): a pinned transaction is copied into a new
 * file in batches with full pages while commits to the old file go on and note the keys they change. Rounds copy those
 * keys as they are by then, until few are left; the last of them are copied while commits wait, then the new file
 * replaces the old one.
 *
 * A crash at any moment leaves a whole database: the old file gets every commit until the switch, and the new one is
 * durable before it.
 */
import { parentOf } from "../../../base/text/parent-path.ts";
import { type Clock, sleep } from "../../../io/clock.ts";
import { closeAfterFailure } from "../../../io/closing.ts";
import { type File, FileError, type FileSystem, isOutOfSpace } from "../../../io/file-system.ts";
import { SYNC_STEP_BYTES } from "../../../io/incremental-sync.ts";
import { Slices } from "../../../io/slices.ts";
import { BoltFile } from "../bolt-file.ts";
import type { BucketChanges } from "../commit/next-transaction.ts";
import { BucketBuffer, type WriteBuffer } from "../commit/write-buffer.ts";
import { BoltLockedError } from "../errors.ts";
import type { TransactionState } from "../tree/bucket-state.ts";
import { TreeLookup } from "../tree/tree-lookup.ts";
import { TreeWalk } from "../tree/tree-walk.ts";
import { CopyBatch } from "./copy-batch.ts";
import { KeyLog } from "./key-log.ts";

/**
 * etcd's batches have 10000 keys. The objects of a batch of changes live until it is written: with 10000 every scavenge
 * meanwhile copied megabytes, 10 to 40 ms each on a busy machine (bench/stalls.ts).
 */
const BATCH_KEYS = 2000;
const BATCH_BYTES = 1 << 20;
/**
 * Each batch rewrites the last leaf of the one before and leaves a hole in its place. With values of a megabyte,
 * batches of one or two keys made the copy larger than the original. So a batch has this many keys at least, unless it
 * has so many bytes.
 */
const BATCH_KEYS_MIN = 32;
const BATCH_BYTES_MAX = 16 << 20;
/** So few changed keys are copied while commits wait. */
const LAST_ROUND_KEYS = 2000;
const ROUNDS_MAX = 16;
/** A cancellation waits for the end of a rest. */
const REST_MS_MAX = 250;

export interface DefragmentationOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  /** Of the file to replace. */
  readonly path: string;
  readonly source: BoltFile;
  readonly sync: boolean;
  readonly restRatio?: RestRatio | undefined;
}

/** How long to rest after a batch, as a multiple of the time that it took. */
export type RestRatio = () => number;

function isFull(keys: number, bytes: number): boolean {
  return keys >= BATCH_KEYS || (bytes >= BATCH_BYTES && keys >= BATCH_KEYS_MIN) || bytes >= BATCH_BYTES_MAX;
}

/** The database is being closed. */
export class DefragmentationCancelledError extends Error {
  override readonly name = "DefragmentationCancelledError";
}

export class Defragmentation {
  readonly #options: DefragmentationOptions;
  readonly #source: BoltFile;
  #temporaryPath: string;
  #target: BoltFile | undefined;
  #changed: KeyLog;
  readonly #pace: CopyPace;
  /** Length of the copy when it was made durable last. */
  #syncedBytes: number;
  #cancelled: boolean;

  constructor(options: DefragmentationOptions) {
    this.#options = options;
    this.#source = options.source;
    this.#temporaryPath = "";
    this.#target = undefined;
    this.#changed = new KeyLog();
    this.#pace = new CopyPace();
    this.#syncedBytes = 0;
    this.#cancelled = false;
  }

  /** A commit to the old file was made durable. */
  note(buffer: WriteBuffer): void {
    this.#changed.add(buffer);
    this.#pace.committed(buffer.writes, buffer.bytes, this.#options.clock.now());
  }

  /** Writers are to wait a little. */
  get isOutpaced(): boolean {
    return this.#pace.isOutpaced(this.#options.clock.now());
  }

  /** Makes {@link copy} and {@link finish} reject soon. */
  cancel(): void {
    this.#cancelled = true;
  }

  /** Copies all but the last few changes. */
  async copy(): Promise<void> {
    const state = this.#source.pin();
    try {
      this.#target = await this.#createTarget(state.meta.pageSize);
      for (const bucket of state.buckets.keys()) await this.#copyBucket(state, bucket);
    } finally {
      this.#source.unpin(state);
    }
    for (let round = 0; this.#changed.count > LAST_ROUND_KEYS && round < ROUNDS_MAX; round++) {
      const now = this.#source.pin();
      const changed = this.#changed;
      this.#changed = new KeyLog();
      try {
        await this.#copyKeys(changed, now);
      } finally {
        this.#source.unpin(now);
      }
    }
  }

  /**
   * Copies the rest; no commit may run until the file was published. Returns the durable new file, not in place yet.
   */
  async finish(): Promise<BoltFile> {
    const target = this.#target!;
    await this.#copyKeys(this.#changed, this.#source.state);
    if (this.#options.sync) await target.file.datasync();
    target.sync = this.#options.sync;
    return target;
  }

  /** Puts the new file in place of the old one. */
  async publish(): Promise<void> {
    const { fileSystem, path } = this.#options;
    await fileSystem.rename(this.#temporaryPath, path);
    this.#target!.file.path = path;
    if (this.#options.sync) await fileSystem.syncDirectory(parentOf(path));
  }

  /**
   * Whether it is certain that {@link publish} changed nothing when it failed so: it was not permitted, there was no
   * room for the name, or the folder is gone.
   */
  async isUnpublished(error: unknown): Promise<boolean> {
    if (!(error instanceof FileError) || error.operation !== "rename") return false;
    if (error.code !== "ENOENT") return error.code === "EPERM" || isOutOfSpace(error);
    // NFS also says ENOENT for a rename that it was asked for twice, and did.
    const { fileSystem, path } = this.#options;
    return fileSystem.stat(path).then(
      (found) => found === undefined,
      () => false,
    );
  }

  /** Removes the new file after a failure. */
  async abandon(): Promise<void> {
    const target = this.#target;
    this.#target = undefined;
    try {
      await target?.close();
    } finally {
      // NFS may tell of a full disk at the close too, and then the room is needed most.
      if (this.#temporaryPath !== "") await this.#options.fileSystem.remove(this.#temporaryPath);
    }
  }

  async #createTarget(pageSize: number): Promise<BoltFile> {
    const { fileSystem, clock, path } = this.#options;
    this.#temporaryPath = `${path}.tmp.${Math.floor(clock.wallNow())}`;
    const file: File = await fileSystem.open(this.#temporaryPath, "truncate");
    try {
      // Before it has the name: at no moment another process can take it.
      if (!(await file.lock())) throw new BoltLockedError(this.#temporaryPath);
      await BoltFile.create(file, pageSize, [], false);
      return await BoltFile.open(file, { clock, cache: this.#source.pager.cache, unsafeNoFsync: true });
    } catch (error) {
      await closeAfterFailure(file);
      throw error;
    }
  }

  async #copyBucket(state: TransactionState, name: string): Promise<void> {
    const tree = state.buckets.get(name)!;
    const batch = new CopyBatch();
    const { clock, restRatio } = this.#options;
    let beganMs = clock.now();
    const flush = async (): Promise<void> => {
      this.#pace.copied(batch.count, batch.bytes);
      const ratio = this.#pace.isOwing ? 0 : (restRatio?.() ?? 0);
      // The WAL waits for each sync of the copy, so beside writers they are small.
      await this.#writeAll(new Map([[name, batch.take()]]), ratio > 0 ? 0 : SYNC_STEP_BYTES);
      if (ratio > 0) await sleep(clock, Math.min(REST_MS_MAX, ratio * (clock.now() - beganMs)));
      beganMs = clock.now();
    };
    const walk = new TreeWalk(this.#source.pager, this.#options.clock, {
      leaf: (page, from, to) => batch.add(page, from, to),
      pause: () => (isFull(batch.count, batch.bytes) ? flush() : undefined),
    });
    await walk.run(tree);
    // Empty buckets are copied too.
    await flush();
  }

  async #copyKeys(changed: KeyLog, state: TransactionState): Promise<void> {
    const lookup = new TreeLookup(this.#source.pager);
    let batch = new Map<string, BucketBuffer>();
    let count = 0;
    let bytes = 0;
    const slices = new Slices(this.#options.clock);
    for (const { bucket, key } of changed.entries()) {
      const tree = state.buckets.get(bucket);
      const value = tree === undefined ? undefined : lookup.get(tree, key);
      let ops = batch.get(bucket);
      if (ops === undefined) {
        ops = new BucketBuffer();
        batch.set(bucket, ops);
      }
      bytes += ops.set(key.slice(), value === undefined ? null : value.slice());
      if (++count >= BATCH_KEYS || bytes >= BATCH_BYTES) {
        await this.#writeAll(batch);
        this.#pace.copied(count, bytes);
        batch = new Map();
        count = 0;
        bytes = 0;
      }
      if (slices.isOver) await slices.next();
    }
    await this.#writeAll(batch);
  }

  async #writeAll(batch: BucketChanges, syncStepBytes: number = SYNC_STEP_BYTES): Promise<void> {
    if (this.#cancelled) throw new DefragmentationCancelledError("defragmentation was cancelled");
    const target = this.#target!;
    // No meta page names the transaction before, a smaller part of the copy: its pages are free for the next batch.
    await target.commit(batch, { bothMetaPages: true });
    // The log waits behind a sync: all of 250 MB at the end held writers for 100 ms (bench/stalls.ts).
    if (!this.#options.sync || target.sizeBytes < this.#syncedBytes + syncStepBytes) return;
    const { sizeBytes } = target;
    await target.file.datasync();
    this.#syncedBytes = sizeBytes;
  }
}

/** Handling a key takes as long as copying so many bytes. */
const BYTES_PER_KEY = 256;
/** How many times as fast as the writers the copy is to be. */
const LEAD = 2;
/** Nobody waits while the copy owes less. */
const OWED_BYTES_FREE = 32 << 20;
/** More is forgiven: one deletion of a million keys is not to slow all writers that follow. */
const OWED_BYTES_MAX = 2 * OWED_BYTES_FREE;
/** After a commit, however slow the copy is. */
const WAIT_MS_MAX = 200;

/**
 * Whether writers have to wait for a defragmentation. All that they write is to be copied too, so the copy ends only if
 * it is the faster one (ADR 0004). Work is counted in bytes.
 */
export class CopyPace {
  #owedBytes = 0;
  #committedMs = 0;

  committed(keys: number, bytes: number, nowMs: number): void {
    this.#owedBytes = Math.min(OWED_BYTES_MAX, this.#owedBytes + LEAD * (keys * BYTES_PER_KEY + bytes));
    this.#committedMs = nowMs;
  }

  copied(keys: number, bytes: number): void {
    this.#owedBytes = Math.max(0, this.#owedBytes - keys * BYTES_PER_KEY - bytes);
  }

  /** The copy must not rest, or writers will soon have to wait. */
  get isOwing(): boolean {
    return this.#owedBytes > OWED_BYTES_FREE / 4;
  }

  isOutpaced(nowMs: number): boolean {
    return this.#owedBytes > OWED_BYTES_FREE && nowMs - this.#committedMs < WAIT_MS_MAX;
  }
}
