/**
 * etcd's backend on its own bbolt file (server/storage/backend): buffered writes, batch commits, snapshots, hash,
 * defragmentation.
 *
 * Writes go to a buffer that reads see at once (`group-commit.ts`); until a commit is durable reads go through: newest
 * buffer, buffer in commit, file.
 *
 *   put/delete -> [ buffer ] --commit--> [ committing ] --merge, write, sync--> file
 *   get/scan   <-----+----------------------+-----------------------------------+
 */
import { assert } from "../../base/assert.ts";
import { parentOf } from "../../base/text/parent-path.ts";
import { type Backend, BUCKET_KEY_BYTES_MAX, Bucket, type SortedEntries } from "../../core/mvcc/backend.ts";
import type { Clock } from "../../io/clock.ts";
import { allTried, closeAfterFailure } from "../../io/closing.ts";
import type { Logger } from "../../io/logger.ts";
import { type HashIgnore, hashOf } from "./backend-hash.ts";
import { type BackendOptions, CACHE_BYTES_MAX } from "./backend-options.ts";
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

/** Of buffered writes that a reader keeps in memory instead of waiting for their commit. */
const KEPT_WRITES_MAX = 20_000;
const KEPT_BYTES_MAX = 4 << 20;

export class BoltBackend implements Backend {
  readonly path: string;
  readonly #options: BackendOptions;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #writes: GroupCommit;
  readonly #defragmenter: Defragmenter;
  readonly #snapshots: Set<BoltSnapshot>;
  /** Another file takes the name of this one. */
  #retired: boolean;
  /** Closed, but for readers that were there when it was retired. */
  #isLeftToReaders: boolean;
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
    this.#snapshots = new Set();
    this.#retired = false;
    this.#isLeftToReaders = false;
    this.#closing = undefined;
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
   * Opens or creates the file, locks it, creates etcd's buckets. Rejects with {@link BoltLockedError},
   * BoltDamagedError, BoltUnsupportedError or FileError. `visit` sees every entry in key order, bucket by bucket: the
   * key index is built in the same pass. It is not kept. With a page map from `maps`, it sees none of the `key` bucket.
   */
  static async open(options: BackendOptions, visit?: EntryVisitor, maps?: PageMapSource): Promise<BoltBackend> {
    const { fileSystem, path } = options;
    const file = await fileSystem.open(path, "write");
    let bolt: BoltFile | undefined;
    try {
      if (!(await file.lock({ flockOnly: true, mayHoldLoop: options.isStart === true })))
        throw new BoltLockedError(path);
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

  /** Commits that changed the file since it was opened. */
  get commits(): number {
    return this.#writes.count;
  }

  get sizeBytes(): number {
    return this.#writes.file.sizeBytes;
  }

  /** The memory of the pages in the cache. */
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
   * The disk or a defragmentation is slower than the writers: what they go on writing fills the memory. Not for a full
   * disk.
   */
  get isBehind(): boolean {
    return this.#writes.isBehind || this.#defragmenter.isOutpaced;
  }

  get defragmentsInFlight(): number {
    return this.#defragmenter.isCopying ? 1 : 0;
  }

  /** See {@link BoltFile.stallMs}. */
  stallMs(): number {
    return this.#writes.file.stallMs();
  }

  /** The last commit found no space; its writes are still buffered. */
  get outOfSpace(): boolean {
    return this.#writes.outOfSpace;
  }

  /** Why the backend takes no more writes. */
  get fatalError(): Error | undefined {
    return this.#writes.fatalError;
  }

  /** Whether every page has a checksum. A file that another program wrote last has none until it is defragmented. */
  get hasChecksums(): boolean {
    return this.#writes.file.state.meta.rootChecksum !== undefined;
  }

  /** The first damage that was found in the file in use. */
  get damage(): BoltDamagedError | undefined {
    return this.#writes.file.pager.verifier.damage;
  }

  /** The file in use; for checks and tests. */
  get file(): BoltFile {
    return this.#writes.file;
  }

  /** Pinned readers of the file in use (etcd's openReadTxN). */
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

  /** Throws when the backend is closed or takes no more writes. */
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

  /** A read failed for those who write: half of their batch may be buffered, and nothing is written any more. */
  fail(cause: unknown): void {
    this.#writes.fail(cause);
  }

  endBatch(): void {
    this.#writes.endBatch();
  }

  /**
   * Resolves when everything written before is durable. Rejects with BackendOutOfSpaceError (it stays buffered) or
   * BackendFatalError. With `bothMetaPages` both meta pages of the file name a transaction that holds it: damage to
   * either does not lose it.
   */
  commit(options: { readonly bothMetaPages?: boolean } = {}): Promise<void> {
    return this.#writes.commit(options.bothMetaPages === true);
  }

  /** On a full disk, where nothing can be committed, the reader has a copy of what is buffered. */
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
   * As {@link pin}, but need not wait for the disk: unless very much is buffered, the reader has a copy of the
   * references to that.
   */
  pinWithBuffers(): Promise<BoltPinnedReader> {
    const { buffer, committing } = this.#writes;
    const writes = buffer.writes + (committing?.writes ?? 0);
    const bytes = buffer.bytes + (committing?.bytes ?? 0);
    if (writes > KEPT_WRITES_MAX || bytes > KEPT_BYTES_MAX || this.#closing !== undefined) return this.pin();
    const buffered = buffer.copy();
    if (committing !== undefined) buffered.mergeUnder(committing.copy());
    return Promise.resolve(this.pinCommitted(buffered));
  }

  /** Pins the newest durable transaction without a commit: of what is buffered only what is given is in it. */
  pinCommitted(buffered?: WriteBuffer): BoltPinnedReader {
    const file = this.#writes.file;
    return new BoltPinnedReader(file, this.#clock, { onRelease: () => this.#closeIfUnused(file), buffered });
  }

  /** Whether the path still names the open file. Undefined while the member itself may be replacing or closing it. */
  async isAtPath(): Promise<boolean | undefined> {
    const { file } = this.#writes;
    const isStable = (): boolean =>
      file === this.#writes.file && !this.#retired && !this.#defragmenter.isCopying && this.#closing === undefined;
    const isAtPath = isStable() ? await file.file.isAtPath() : undefined;
    return isStable() ? isAtPath : undefined;
  }

  /** A file that was replaced lives until its last reader is gone. */
  #closeIfUnused(file: BoltFile): void {
    if ((file === this.#writes.file && !this.#isLeftToReaders) || file.readerCount > 0) return;
    file.close().catch((error: unknown) => {
      this.#log.warn("failed to close the replaced backend file", { path: this.path, error: String(error) });
    });
  }

  /** The database as a stream of known size, consistent as of now; on a full disk with what is buffered. */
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

  /** CRC32C over all buckets (Maintenance.Hash), in slices. */
  async hash(ignores?: HashIgnore): Promise<number> {
    const reader = await this.pin();
    try {
      return await hashOf(reader, ignores);
    } finally {
      reader.release();
    }
  }

  /**
   * Copies everything into a new file while reads, writes and commits go on, then replaces the old one. Rejects and
   * leaves all as it was when that fails before the switch. A call while one is under way has the outcome of that one.
   */
  defragment(restRatio?: RestRatio): Promise<void> {
    return this.#defragmenter.run(restRatio);
  }

  /**
   * Another file is about to take the name of this one: a defragmentation under way is given up, or has ended when this
   * resolves, and later ones are refused, for they would put their copy in its place. Reads, writes and commits go on.
   */
  async retire(): Promise<void> {
    this.#retired = true;
    await this.#defragmenter.stop();
  }

  /**
   * Commits what is buffered and closes the file. Rejects when that commit fails; the file is closed all the same.
   * After {@link retire} its readers may go on to their end.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#writes.stop();
    await this.#defragmenter.stop();
    await allTried([() => this.#writes.finish(), () => this.#leaveFile()]);
  }

  async #leaveFile(): Promise<void> {
    const { file } = this.#writes;
    this.#isLeftToReaders = this.#retired && file.readerCount > 0;
    if (!this.#isLeftToReaders) await file.close();
  }
}
