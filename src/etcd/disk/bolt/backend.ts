/**
 * etcd's backend (server/storage/backend) on a bbolt file: buffered writes, batch commits, snapshots, hashing and
 * defragmentation.
 *
 * Writes go to a buffer, where reads see them immediately (`group-commit.ts`). Until a commit is durable, a read checks
 * the newest buffer, then the buffer being committed, then the file.
 *
 *   put/delete -> [ buffer ] --commit--> [ committing ] --merge, write, sync--> file
 *   get/scan   <-----+----------------------+-----------------------------------+
 */

import { assert } from "../../../base/assert.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { closeAfterFailure, runAllSteps } from "../../../base/io/closing.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { parentOf } from "../../../base/text/parent-path.ts";
import { type Backend, BUCKET_KEY_BYTES_MAX, Bucket, type SortedEntries } from "../../state/mvcc/backend.ts";
import { type HashIgnore, hashOf } from "./backend-hash.ts";
import { type BackendOptions, CACHE_BYTES_MAX, type CommitGate } from "./backend-options.ts";
import { BoltFile } from "./bolt-file.ts";
import type { EntryVisitor, PageMapSource } from "./bolt-open.ts";
import { GroupCommit } from "./commit/group-commit.ts";
import { mergedScan } from "./commit/merged-scan.ts";
import { committedInMemory } from "./commit/unwritten-pages.ts";
import type { WriteBuffer } from "./commit/write-buffer.ts";
import { removeLeftovers, wasNeverCreated } from "./database-path.ts";
import type { RestRatio } from "./defrag/defragment.ts";
import { Defragmenter } from "./defrag/defragmenter.ts";
import { DEFAULT_PAGE_BYTES } from "./empty-database.ts";
import { BackendOutOfSpaceError, type BoltDamagedError, BoltLockedError } from "./errors.ts";
import { BoltPinnedReader } from "./pinned-reader.ts";
import { BoltSnapshot } from "./snapshot.ts";
import type { Visit } from "./tree/tree-read.ts";

/**
 * The limits on the buffered writes that `pinWithBuffers()` copies into a reader. Above them, it waits for a commit.
 */
const KEPT_WRITES_MAX = 20_000;
const KEPT_BYTES_MAX = 4 << 20;

export class BoltBackend implements Backend {
  readonly path: string;
  readonly #options: BackendOptions;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #writes: GroupCommit;
  readonly #defragmenter: Defragmenter;
  readonly #snapshots = new Set<BoltSnapshot>();
  /** True once another file is about to be renamed over this database. See {@link retire}. */
  #retired = false;
  /** True if the backend is closed, but its file stays open for readers that existed when it was retired. */
  #isKeptOpenForReaders = false;
  #closing: Promise<void> | undefined;

  private constructor(file: BoltFile, options: BackendOptions) {
    this.path = options.path;
    this.#options = options;
    this.#clock = options.clock;
    this.#log = options.logger;
    this.#writes = new GroupCommit(file, options, (buffer) => this.#defragmenter.note(buffer));
    this.#defragmenter = new Defragmenter(this.#writes, options, (old) => {
      old.pager.verifier.listener = undefined;
      this.#listenForDamage();
      this.#closeIfUnused(old);
    });
    this.#listenForDamage();
  }

  #listenForDamage(): void {
    const { path } = this;
    this.#writes.file.pager.verifier.listener = {
      damaged: (error) => this.#options.onDamage?.(error),
      misread: (page) =>
        this.#log.warn("a database page was wrong when read, and right when read again", { path, page }),
    };
  }

  /**
   * Opens or creates the file, locks it, and creates etcd's buckets. Rejects with {@link BoltLockedError},
   * BoltDamagedError, BoltUnsupportedError or FileError. `visit` is called for every entry in key order, bucket by
   * bucket, so that the key index can be built in the same pass. It is not called after opening. If `maps` supplies a
   * saved record of the used pages and their checksums (`page-map.ts`), the `key` bucket is not read.
   */
  static async open(options: BackendOptions, visit?: EntryVisitor, maps?: PageMapSource): Promise<BoltBackend> {
    const { fileSystem, path } = options;
    const file = await fileSystem.open(path, "write");
    let bolt: BoltFile | undefined;
    try {
      if (!(await file.lock())) throw new BoltLockedError(path);
      await removeLeftovers(fileSystem, path);
      const sync = options.unsafeNoFsync !== true;
      if (await wasNeverCreated(file, options.pageSize)) {
        await BoltFile.create(file, options.pageSize ?? DEFAULT_PAGE_BYTES, Object.values(Bucket), sync);
        if (sync) await fileSystem.syncDirectory(parentOf(path));
      }
      const settings = { clock: options.clock, cache: options.cacheBytes ?? CACHE_BYTES_MAX, unsafeNoFsync: !sync };
      bolt = await BoltFile.open(file, settings, visit, maps);
      const { buckets } = bolt.state;
      if (bolt.damagedMeta !== undefined)
        options.logger.warn("a meta page of the database is damaged: the other one counts", {
          path,
          ...bolt.damagedMeta,
        });
      if (bolt.hadDamagedSeal)
        options.logger.warn("the seal of a meta page is damaged: the checksums of the pages count without it", {
          path,
        });
      const missing = Object.values(Bucket).filter((bucket) => !buckets.has(bucket));
      if (missing.length > 0) await bolt.commit(new Map(missing.map((bucket) => [bucket, { keys: [], values: [] }])));
      else if (bolt.damagedMeta !== undefined || bolt.hadDamagedSeal)
        await bolt.commit(new Map(), { bothMetaPages: true });
      return new BoltBackend(bolt, options);
    } catch (error) {
      await closeAfterFailure(bolt ?? file);
      throw error;
    }
  }

  /** The number of commits that have changed the file since it was opened. */
  get commits(): number {
    return this.#writes.count;
  }

  get sizeBytes(): number {
    return this.#writes.file.sizeBytes;
  }

  /** The memory used by the page cache. */
  get cachedBytes(): number {
    return this.#writes.file.pager.cache.usedBytes;
  }

  get sizeInUseBytes(): number {
    return this.#writes.file.sizeInUseBytes;
  }

  get dataBytes(): number {
    return this.#writes.file.dataBytes;
  }

  /** Snapshots that are still being read, oldest first. */
  get openSnapshots(): ReadonlySet<BoltSnapshot> {
    return this.#snapshots;
  }

  get waitedMs(): number {
    return this.#writes.file.pager.waitedMs;
  }

  /**
   * True if writers should pause, because commits or a defragmentation cannot keep up and further writes would pile up
   * in memory. A full disk does not count.
   */
  get isBehind(): boolean {
    return this.#writes.isBehind || this.#defragmenter.isOutpaced;
  }

  /** See {@link GroupCommit.borrowedBytes}. */
  get borrowedBytes(): number {
    return this.#writes.borrowedBytes;
  }

  /** Makes every later commit wait for `gate`. */
  stayBehind(gate: CommitGate): void {
    this.#writes.gate = gate;
  }

  /**
   * Resolves when the WAL has the entries of all writes so far, and rejects if it has failed. Undefined if it has them
   * already. Wait for this before recording anything about the applied state outside the database.
   */
  get whenLogged(): Promise<unknown> | undefined {
    return this.#writes.gate?.pending;
  }

  get defragmentsInFlight(): number {
    return this.#defragmenter.isCopying ? 1 : 0;
  }

  /** Stands for the file in use. It is another object after each defragmentation. */
  get fileToken(): object {
    return this.#writes.file;
  }

  /** Milliseconds for which the running commit has waited on one disk operation. See {@link BoltFile.stallMs}. */
  stallMs(): number {
    return this.#writes.file.stallMs();
  }

  /** True if the last commit failed because the disk is full. Its writes are still buffered. */
  get outOfSpace(): boolean {
    return this.#writes.outOfSpace;
  }

  /** The error after which the backend stopped accepting writes, if any. */
  get fatalError(): Error | undefined {
    return this.#writes.fatalError;
  }

  /** Whether every page has a checksum. A file that another program wrote last has none until it is defragmented. */
  get hasChecksums(): boolean {
    return this.#writes.file.state.meta.rootChecksum !== undefined;
  }

  /** The first damage that was found in the current database file. */
  get damage(): BoltDamagedError | undefined {
    return this.#writes.file.pager.verifier.damage;
  }

  /** The current database file, for integrity checks and tests. */
  get file(): BoltFile {
    return this.#writes.file;
  }

  /** The number of pinned readers of the current file (etcd's openReadTxN). */
  get openReaders(): number {
    return this.#writes.file.readerCount;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    const { buffer, committing } = this.#writes;
    let found = buffer.isEmpty ? undefined : buffer.bucket(bucket)?.get(key);
    if (found === undefined && committing !== undefined) found = committing.bucket(bucket)?.get(key);
    if (found !== undefined) return found ?? undefined;
    const tree = this.#writes.file.state.buckets.get(bucket);
    return tree === undefined ? undefined : this.#writes.file.lookup.get(tree, key);
  }

  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: Visit): boolean {
    const source = {
      pager: this.#writes.file.pager,
      tree: this.#writes.file.state.buckets.get(bucket),
      buffers: [this.#writes.buffer.bucket(bucket), this.#writes.committing?.bucket(bucket)],
    };
    return mergedScan(source, from, to, visit);
  }

  /** Throws if the backend is closed or has failed. */
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    assert(key.length > 0 && key.length <= BUCKET_KEY_BYTES_MAX, "a key has 1 to 32768 bytes");
    this.#writes.write(bucket, key, value);
  }

  append(bucket: Bucket, entries: SortedEntries): void {
    this.#writes.append(bucket, entries);
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    this.#writes.write(bucket, key, null);
  }

  /**
   * Stops all further writes. Call when a read fails in the middle of a group of writes that must be committed
   * together, because only some of them may have been buffered.
   */
  fail(cause: unknown): void {
    this.#writes.fail(cause);
  }

  endBatch(): void {
    this.#writes.endBatch();
  }

  /**
   * Resolves when all earlier writes are durable. Rejects with BackendOutOfSpaceError (the writes stay buffered) or
   * BackendFatalError. With `bothMetaPages`, both meta pages point to a transaction that contains the writes, so damage
   * to either page does not lose them.
   */
  commit(options: { readonly bothMetaPages?: boolean } = {}): Promise<void> {
    return this.#writes.commit(options.bothMetaPages === true);
  }

  /**
   * Commits, and returns a reader of the resulting transaction. If the disk is too full to commit, the reader gets a
   * copy of the write buffer instead.
   */
  async pin(): Promise<BoltPinnedReader> {
    try {
      await this.commit();
    } catch (error) {
      if (!(error instanceof BackendOutOfSpaceError)) throw error;
      return this.pinCommitted(this.#writes.buffer.copy());
    }
    return this.pinCommitted();
  }

  /**
   * Like {@link pin}, but usually does not wait for the disk: the reader gets a shallow copy of the write buffers,
   * unless they are very large and the WAL keeps up.
   */
  pinWithBuffers(): Promise<BoltPinnedReader> {
    const { buffer, committing } = this.#writes;
    const writes = buffer.writes + (committing?.writes ?? 0);
    const bytes = buffer.bytes + (committing?.bytes ?? 0);
    const isLarge = writes > KEPT_WRITES_MAX || bytes > KEPT_BYTES_MAX;
    if ((isLarge && !this.#writes.isWaitingForLog) || this.#closing !== undefined) return this.pin();
    const buffered = buffer.copy();
    if (committing !== undefined) buffered.mergeUnder(committing.copy());
    return Promise.resolve(this.pinCommitted(buffered));
  }

  /** Pins the newest durable transaction without committing. The reader sees no buffered writes except `buffered`. */
  pinCommitted(buffered?: WriteBuffer): BoltPinnedReader {
    const file = this.#writes.file;
    return new BoltPinnedReader(file, this.#clock, { onRelease: () => this.#closeIfUnused(file), buffered });
  }

  /**
   * True if the path still refers to the open file. Undefined while the member itself may be replacing or closing the
   * file.
   */
  async isAtPath(): Promise<boolean | undefined> {
    const { file } = this.#writes;
    const isStable = (): boolean =>
      file === this.#writes.file && !this.#retired && !this.#defragmenter.isCopying && this.#closing === undefined;
    const isAtPath = isStable() ? await file.file.isAtPath() : undefined;
    return isStable() ? isAtPath : undefined;
  }

  /** Closes a replaced file once its last reader has been released. */
  #closeIfUnused(file: BoltFile): void {
    if ((file === this.#writes.file && !this.#isKeptOpenForReaders) || file.readerCount > 0) return;
    file.close().catch((error: unknown) => {
      this.#log.warn("failed to close database", { path: this.path, error: reasonOf(error) });
    });
  }

  /**
   * Returns a consistent snapshot of the database as a stream of known size. On a full disk it includes the buffered
   * writes that could not be committed.
   */
  async snapshot(): Promise<BoltSnapshot> {
    const startMs = this.#clock.now();
    let reader = await this.pin();
    if (reader.buffered !== undefined) reader = await committedInMemory(reader, reader.buffered, this.#clock);
    const snapshot = new BoltSnapshot(reader, () => {
      this.#snapshots.delete(snapshot);
      this.#options.observer?.snapshot?.((this.#clock.now() - startMs) / 1000);
    });
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  /** Computes the CRC32C of all buckets (Maintenance.Hash), yielding to the event loop regularly. */
  async hash(ignores?: HashIgnore): Promise<number> {
    const reader = await this.pin();
    try {
      return await hashOf(reader, ignores);
    } finally {
      reader.release();
    }
  }

  /**
   * Copies all data into a new file while reads, writes and commits continue, then replaces the old file. A failure
   * before the switch rejects and changes nothing. A call during a running defragmentation shares its result.
   */
  defragment(restRatio?: RestRatio): Promise<void> {
    return this.#defragmenter.run(restRatio);
  }

  /**
   * Call before another file is renamed over this database. Cancels a running defragmentation, waits for it to stop,
   * and rejects later ones, because they would overwrite the new file with their copy. Reads, writes and commits
   * continue.
   */
  async retire(): Promise<void> {
    this.#retired = true;
    await this.#defragmenter.stop();
  }

  /**
   * Commits the buffered writes and closes the file. Rejects if that commit fails, but still closes the file. After
   * {@link retire}, the file stays open until its existing readers finish.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#writes.stop();
    await this.#defragmenter.stop();
    await runAllSteps([() => this.#writes.finish(), () => this.#leaveFile()]);
  }

  async #leaveFile(): Promise<void> {
    const { file } = this.#writes;
    this.#isKeptOpenForReaders = this.#retired && file.readerCount > 0;
    if (!this.#isKeptOpenForReaders) await file.close();
  }
}
