/**
 * Online defragmentation (etcd's blocks all requests while it runs). A pinned transaction is copied into a new file in
 * batches, with full pages, while commits to the old file continue and record the keys that they change. Catch-up
 * rounds then copy the current values of those keys until few are left. The last ones are copied while commits wait,
 * and then the new file replaces the old one.
 *
 * A crash at any moment leaves a complete database: the old file receives every commit until the switch, and the new
 * file is durable before the switch.
 */

import { type Clock, sleep } from "../../../../base/io/clock.ts";
import { closeAfterFailure } from "../../../../base/io/closing.ts";
import { type File, FileError, type FileSystem, isOutOfSpace } from "../../../../base/io/file-system.ts";
import { SYNC_STEP_BYTES } from "../../../../base/io/incremental-sync.ts";
import { Slices } from "../../../../base/io/slices.ts";
import { parentOf } from "../../../../base/text/parent-path.ts";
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
 * etcd's batches have 10000 keys. A batch's objects live until it is written, and with 10000 keys every V8 scavenge in
 * that time copied megabytes, taking 10 to 40 ms on a busy machine (bench/stalls.ts).
 */
const BATCH_KEYS = 2000;
const BATCH_BYTES = 1 << 20;
/**
 * Each batch rewrites the last leaf of the previous batch and leaves a gap in its place. With 1 MB values, batches of
 * one or two keys made the copy larger than the source file. So a batch has at least this many keys, unless it reaches
 * `BATCH_BYTES_MAX`.
 */
const BATCH_KEYS_MIN = 32;
const BATCH_BYTES_MAX = 16 << 20;
/** Once at most this many changed keys are left, they are copied while commits wait. */
const LAST_ROUND_KEYS = 2000;
const ROUNDS_MAX = 16;
/** The longest pause between batches. A cancellation has to wait for the pause to finish. */
const REST_MS_MAX = 250;

export interface DefragmentationOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  /** The path of the file to replace. */
  readonly path: string;
  readonly source: BoltFile;
  readonly sync: boolean;
  readonly restRatio?: RestRatio | undefined;
}

/** Returns how long to pause after a batch, as a multiple of the time that the batch took. */
export type RestRatio = () => number;

function isFull(keys: number, bytes: number): boolean {
  return keys >= BATCH_KEYS || (bytes >= BATCH_BYTES && keys >= BATCH_KEYS_MIN) || bytes >= BATCH_BYTES_MAX;
}

/** Thrown when a defragmentation is cancelled because the database is being closed or replaced. */
export class DefragmentationCancelledError extends Error {
  override readonly name = "DefragmentationCancelledError";
}

export class Defragmentation {
  readonly #options: DefragmentationOptions;
  readonly #source: BoltFile;
  #temporaryPath = "";
  #target: BoltFile | undefined;
  #changed = new KeyLog();
  readonly #pace = new CopyPace();
  /** The size of the new file at its last fsync. */
  #syncedBytes = 0;
  #cancelled = false;

  constructor(options: DefragmentationOptions) {
    this.#options = options;
    this.#source = options.source;
  }

  /** Records the keys of a commit that has become durable in the old file. */
  note(buffer: WriteBuffer): void {
    this.#changed.add(buffer);
    this.#pace.committed(buffer.writes, buffer.bytes, this.#options.clock.now());
  }

  /** True if writers should pause briefly to let the copy catch up. */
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
   * Copies the remaining changes. No commit may run from here until {@link publish} has finished. Returns the new file,
   * which is durable but still has its temporary name.
   */
  async finish(): Promise<BoltFile> {
    const target = this.#target!;
    await this.#copyKeys(this.#changed, this.#source.state);
    if (this.#options.sync) await target.file.datasync();
    target.sync = this.#options.sync;
    return target;
  }

  /** Renames the new file over the old one. */
  async publish(): Promise<void> {
    const { fileSystem, path } = this.#options;
    await fileSystem.rename(this.#temporaryPath, path);
    this.#target!.file.path = path;
    if (this.#options.sync) await fileSystem.syncDirectory(parentOf(path));
  }

  /**
   * True if {@link publish} certainly changed nothing when it failed with this error: the rename was not permitted,
   * there was no space for the directory entry, or the directory is gone.
   */
  async isUnpublished(error: unknown): Promise<boolean> {
    if (!(error instanceof FileError) || error.operation !== "rename") return false;
    if (error.code !== "ENOENT") return error.code === "EPERM" || isOutOfSpace(error);
    // NFS also returns ENOENT when a retransmitted rename had already succeeded.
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
      // Remove the file even if closing fails: NFS may report a full disk on close, just when the space is needed most.
      if (this.#temporaryPath !== "") await this.#options.fileSystem.remove(this.#temporaryPath);
    }
  }

  async #createTarget(pageSize: number): Promise<BoltFile> {
    const { fileSystem, clock, path } = this.#options;
    this.#temporaryPath = `${path}.tmp.${Math.floor(clock.wallNow())}`;
    const file: File = await fileSystem.open(this.#temporaryPath, "truncate");
    try {
      // Lock the file before it is renamed, so that no other process can ever lock it under the final name.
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
      const ratio = this.#pace.hasBacklog ? 0 : (restRatio?.() ?? 0);
      // WAL writes wait for each fsync of the copy. When writers are active, fsync after every batch to keep each one
      // short.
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
    // Write both meta pages, so that neither points to the previous transaction and the next batch can reuse its pages.
    await target.commit(batch, { bothMetaPages: true });
    // Sync in steps, because WAL writes wait for an fsync: one of 250 MB at the end blocked writers for 100 ms
    // (bench/stalls.ts).
    if (!this.#options.sync || target.sizeBytes < this.#syncedBytes + syncStepBytes) return;
    const { sizeBytes } = target;
    await target.file.datasync();
    this.#syncedBytes = sizeBytes;
  }
}

/** The fixed cost of handling one key, expressed in bytes copied. */
const BYTES_PER_KEY = 256;
/** The copy must be this many times as fast as the writers. */
const SPEED_RATIO = 2;
/** Writers do not wait while the copy's backlog is below this size. */
const BACKLOG_BYTES_THRESHOLD = 32 << 20;
/** The backlog is capped, so that one deletion of a million keys does not slow down all later writers. */
const BACKLOG_BYTES_MAX = 2 * BACKLOG_BYTES_THRESHOLD;
/** The longest time that writers wait after a commit, however slow the copy is. */
const WAIT_MS_MAX = 200;

/**
 * Decides whether writers must wait for a defragmentation. Everything that they write has to be copied too, so the copy
 * finishes only if it is faster than they are (ADR 0004). The copy's backlog (`#backlogBytes`) grows by `SPEED_RATIO`
 * times the size of each commit, and shrinks by the bytes copied.
 */
export class CopyPace {
  #backlogBytes = 0;
  #committedMs = 0;

  committed(keys: number, bytes: number, nowMs: number): void {
    this.#backlogBytes = Math.min(BACKLOG_BYTES_MAX, this.#backlogBytes + SPEED_RATIO * (keys * BYTES_PER_KEY + bytes));
    this.#committedMs = nowMs;
  }

  copied(keys: number, bytes: number): void {
    this.#backlogBytes = Math.max(0, this.#backlogBytes - keys * BYTES_PER_KEY - bytes);
  }

  /** True if the backlog is so large that the copy must not pause, or writers will soon have to wait. */
  get hasBacklog(): boolean {
    return this.#backlogBytes > BACKLOG_BYTES_THRESHOLD / 4;
  }

  isOutpaced(nowMs: number): boolean {
    return this.#backlogBytes > BACKLOG_BYTES_THRESHOLD && nowMs - this.#committedMs < WAIT_MS_MAX;
  }
}
