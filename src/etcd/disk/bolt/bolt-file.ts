/**
 * One bbolt file: opening and verifying it, committing changes, and pinning transactions for readers.
 *
 * Invariants:
 * - A commit writes only free pages. It never overwrites pages of pinned transactions or of the transactions that the
 *   two meta pages point to. Damage to the newer meta page therefore loses one transaction, never the tree. (bbolt
 *   reuses pages that only the older meta page needs.)
 * - Write order: file length, pages, datasync, meta page, datasync. A crash in between leaves the previous transaction.
 * - After opening and before the first commit, both meta pages are pointed at the newest tree. Another program may have
 *   overwritten parts of the older tree. And a meta page that a killed process wrote may be only in the OS page cache,
 *   while the disk still has an older one.
 * - One commit runs at a time. A commit that runs out of space for a page or its meta page is rolled back completely.
 *
 * Source: bbolt 1.5 db.go, tx.go, bucket.go. Like etcd, this code uses NoFreelistSync.
 */
import { assert } from "../../../base/assert.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { type File, isOutOfSpace } from "../../../base/io/file-system.ts";
import {
  type EntryVisitor,
  type FoundMeta,
  type PageMapSource,
  readMeta,
  walkColdFile,
  walkMappedFile,
} from "./bolt-open.ts";
import { ColdPageReader } from "./cache/cold-pages.ts";
import type { FilePrefetch } from "./cache/file-prefetch.ts";
import { PageCache } from "./cache/page-cache.ts";
import { Pager } from "./cache/pager.ts";
import { EarlySync } from "./commit/early-sync.ts";
import { type BucketChanges, nextTransaction } from "./commit/next-transaction.ts";
import { WriteTransaction } from "./commit/write-transaction.ts";
import { emptyDatabase } from "./empty-database.ts";
import { BackendOutOfSpaceError } from "./errors.ts";
import { PAGE_HEADER_BYTES } from "./format/layout.ts";
import { encodeMeta } from "./format/meta.ts";
import { overflowOf } from "./format/node-page.ts";
import type { FreePages } from "./freelist/free-pages.ts";
import type { PageMap } from "./page-map.ts";
import type { TransactionState } from "./tree/bucket-state.ts";
import { TreeLookup } from "./tree/tree-lookup.ts";

export interface CommitTimes {
  /** Milliseconds spent merging changes into the trees, including time yielded to other work. */
  readonly buildMs: number;
  /** Milliseconds of writing and syncing. */
  readonly writeMs: number;
}

export interface BoltFileOptions {
  readonly clock: Clock;
  /** The size in bytes of a new page cache, or an existing cache to share. */
  readonly cache: number | PageCache;
  /** Disables all fsync calls, and with them durability. */
  readonly unsafeNoFsync?: boolean;
}

/** While a commit builds its tree, it starts writing and syncing pages whenever this many bytes are ready. */
const FLUSH_BYTES = 1 << 20;
const GROW_BYTES_MIN = 65536;
const GROW_BYTES_MAX = 16 << 20;
/** One sector, which every disk and file system writes atomically. */
const META_WRITE_BYTES = 512;

export class BoltFile {
  readonly file: File;
  readonly pager: Pager;
  /** Looks up single keys in the newest transaction. */
  readonly lookup: TreeLookup;
  readonly #clock: Clock;
  readonly #cold: ColdPageReader;
  readonly #free: FreePages;
  #state: TransactionState;
  /** Bytes up to the high-water mark (etcd's dbSize). Stored instead of computed, because every put reads it. */
  sizeBytes: number;
  /** Bytes in the pages of the newest transaction. Excludes free pages and pages kept only for readers. */
  dataBytes: number;
  #fileBytes: number;
  /** Whether commits fsync. False while the file is a copy under construction that nothing relies on yet. */
  sync: boolean;
  #committing = false;
  /** The time at which the running commit last made progress. */
  #lastProgressMs = 0;
  /** True if both meta pages point to the newest tree. */
  #isInBothMetaPages = false;
  /** True if the tree that the older meta page points to, in the OS cache or on disk, may be partly overwritten. */
  #isOlderTreeSuspect = true;
  /** The damage that was found in one meta page when the file was opened, if any. */
  readonly damagedMeta: FoundMeta["damage"];
  /** Set only if the file was opened with a saved page map. */
  readonly #prefetch: FilePrefetch | undefined;

  private constructor(init: {
    file: File;
    pager: Pager;
    clock: Clock;
    free: FreePages;
    state: TransactionState;
    fileBytes: number;
    sync: boolean;
    damagedMeta: FoundMeta["damage"];
    prefetch: FilePrefetch | undefined;
  }) {
    this.file = init.file;
    this.pager = init.pager;
    this.lookup = new TreeLookup(init.pager);
    this.#clock = init.clock;
    this.#cold = new ColdPageReader(init.pager);
    this.#free = init.free;
    this.#state = init.state;
    this.sizeBytes = init.state.meta.pageCount * init.pager.pageSize;
    this.dataBytes = this.#countDataBytes();
    this.#fileBytes = init.fileBytes;
    this.sync = init.sync;
    this.damagedMeta = init.damagedMeta;
    this.#prefetch = init.prefetch;
  }

  /**
   * Writes a database with empty buckets into an empty file. The contents are durable when this resolves, but the
   * caller must sync the directory entry.
   */
  static async create(file: File, pageSize: number, buckets: readonly string[], sync = true): Promise<void> {
    // Use a single write, as bbolt does: etcd cannot start from a partial file that a killed process left.
    await file.writev([emptyDatabase(pageSize, buckets)], 0);
    if (sync) await file.datasync();
  }

  /**
   * Opens a database: chooses the meta page and walks every page, which rebuilds the free list and passes each entry to
   * `visit`. If `maps` has a page map for the transaction (a saved record of the used pages and their checksums), the
   * `key` bucket is skipped. Rejects with {@link BoltDamagedError}, {@link BoltUnsupportedError} or FileError.
   */
  static async open(
    file: File,
    options: BoltFileOptions,
    visit?: EntryVisitor,
    maps?: PageMapSource,
  ): Promise<BoltFile> {
    const fileBytes = await file.size();
    const found = await readMeta(file, fileBytes);
    const { meta, damage, hasDoubtfulSeal = false } = found;
    const map = await maps?.pageMapOf(found);
    const cache =
      typeof options.cache === "number"
        ? new PageCache({ clock: options.clock, cacheBytes: options.cache, pageSize: meta.pageSize })
        : options.cache;
    assert(cache.pageSize === meta.pageSize, "files that share a cache have one page size");
    cache.expect(meta.pageCount);
    const pager = new Pager(file, cache, meta.pageCount);
    pager.verifier.isCoverageInDoubt = hasDoubtfulSeal;
    const { free, buckets, prefetch } = await (maps === undefined || map === undefined
      ? walkColdFile(pager, options.clock, meta, visit)
      : walkMappedFile(pager, options.clock, meta, visit, { map, prefetchBytesMax: maps.prefetchBytesMax }));
    return new BoltFile({
      file,
      pager,
      clock: options.clock,
      free,
      state: {
        meta: hasDoubtfulSeal && !pager.verifier.isCovered ? { ...meta, rootChecksum: undefined } : meta,
        buckets,
      },
      fileBytes,
      sync: options.unsafeNoFsync !== true,
      damagedMeta: damage,
      prefetch,
    });
  }

  /** True if the file was opened with a saved page map, so that the pages of the `key` bucket were not verified. */
  get wasMapped(): boolean {
    return this.#prefetch !== undefined;
  }

  /** True while the pages that opening skipped are still being prefetched into the OS page cache. */
  get isPrefetching(): boolean {
    return this.#prefetch?.isRunning === true;
  }

  /**
   * True if the newest meta page's seal (`etcd/disk/bolt/format/meta.ts`) was damaged when the file was opened. The
   * pages were then verified without the seal.
   */
  get hadDamagedSeal(): boolean {
    return this.pager.verifier.isCoverageInDoubt;
  }

  /** The newest durable transaction. */
  get state(): TransactionState {
    return this.#state;
  }

  /** Bytes in the pages of the newest transaction and of pinned ones (etcd's dbSizeInUse). */
  get sizeInUseBytes(): number {
    const { pageCount } = this.#state.meta;
    const unused = this.#free.freeCount + this.#free.pending.spareCount;
    return (pageCount - Math.min(pageCount, unused)) * this.pager.pageSize;
  }

  /** Bytes in replaced pages that cannot be reused only because pinned readers need them. */
  get pinnedBytes(): number {
    const { pending } = this.#free;
    return (pending.count - pending.spareCount) * this.pager.pageSize;
  }

  /** Computes `dataBytes`. Valid only while no running commit has allocated pages. */
  #countDataBytes(): number {
    return (this.#state.meta.pageCount - this.#free.freeCount - this.#free.pending.count) * this.pager.pageSize;
  }

  /** True if both meta pages point to the newest tree, so that damage to one of them loses nothing. */
  get isInBothMetaPages(): boolean {
    return this.#isInBothMetaPages;
  }

  get readerCount(): number {
    return this.#free.pending.readerCount;
  }

  /** The free list, for the consistency checker. */
  get freePages(): FreePages {
    return this.#free;
  }

  /**
   * Returns the page map (used pages and checksums) of the newest transaction, to be saved for the next process. Pages
   * that only readers or the older meta page need count as free.
   */
  pageMap(): PageMap {
    assert(!this.#committing, "pages are mapped between commits");
    const { pageCount } = this.#state.meta;
    const used = new Uint8Array(pageCount);
    const checksums = new Uint32Array(pageCount);
    for (let id = 0; id < pageCount; id++) {
      used[id] = this.#free.isFree(id) ? 0 : 1;
      checksums[id] = this.pager.verifier.checksumOf(id);
    }
    for (const [first, count] of this.#free.pending.runs()) used.fill(0, first, first + count);
    return { used, checksums };
  }

  /** Protects the pages of the newest transaction from reuse until {@link unpin}. */
  pin(): TransactionState {
    this.#free.pending.addReader(this.#state.meta.txid);
    return this.#state;
  }

  unpin(state: TransactionState): void {
    this.#free.pending.removeReader(state.meta.txid);
    if (!this.#committing) this.#release();
  }

  #release(): void {
    const { txid } = this.#state.meta;
    this.#free.release(this.#isInBothMetaPages ? txid : txid - 1, (first, count) => {
      for (let id = first; id < first + count; id++) this.pager.forget(id);
    });
  }

  /**
   * Merges the changes into the file and makes them durable. Rejects with {@link BackendOutOfSpaceError} if the disk is
   * full; the changes must then be committed again. After any other rejection the file must not be written again. With
   * `bothMetaPages`, both meta pages point to the result.
   */
  async commit(changes: BucketChanges, options: { readonly bothMetaPages?: boolean } = {}): Promise<CommitTimes> {
    assert(!this.#committing, "one commit at a time");
    this.#committing = true;
    const startMs = this.#clock.now();
    this.#lastProgressMs = startMs;
    let buildMs = 0;
    try {
      if (this.#isOlderTreeSuspect && changes.size > 0) await this.#publishToOtherMetaPage();
      const transaction = new WriteTransaction(this.#state.meta.txid + 1, this.pager, this.#free, this.#clock);
      try {
        const next = await this.#build(transaction, changes);
        buildMs = this.#clock.now() - startMs;
        if (next !== undefined) {
          await this.#grow(next.meta.pageCount);
          await transaction.writer.flush();
          await this.#publish(transaction, next);
        }
      } catch (error) {
        if (isWriteOutOfSpace(error)) transaction.undo();
        throw error;
      }
      if (options.bothMetaPages === true && !this.#isInBothMetaPages) await this.#publishToOtherMetaPage();
    } catch (error) {
      throw isWriteOutOfSpace(error) ? new BackendOutOfSpaceError(this.file.path, error) : error;
    } finally {
      this.#committing = false;
      // Free the pages of readers that were released during the commit. A retry after a full disk may need that space.
      this.#release();
      this.pager.cache.trim();
    }
    return { buildMs, writeMs: this.#clock.now() - startMs - buildMs };
  }

  /** Milliseconds for which the running commit has waited on a single disk operation, or 0 if no commit is running. */
  stallMs(): number {
    return this.#committing ? this.#clock.now() - this.#lastProgressMs : 0;
  }

  async #publish(transaction: WriteTransaction, next: TransactionState): Promise<void> {
    if (this.sync) await this.file.datasync();
    await this.#writeMeta(next.meta);
    const oldFreelist = this.#state.meta.freelist;
    if (oldFreelist !== undefined) transaction.freed.push(oldFreelist, await this.#freelistPages(oldFreelist));
    this.#state = next;
    this.sizeBytes = next.meta.pageCount * this.pager.pageSize;
    this.#isInBothMetaPages = false;
    this.#free.pending.add(next.meta.txid, transaction.freed);
    this.dataBytes = this.#countDataBytes();
    this.#release();
  }

  /** Writes an empty transaction, so that both meta pages point to the newest tree. */
  async #publishToOtherMetaPage(): Promise<void> {
    const meta = { ...this.#state.meta, txid: this.#state.meta.txid + 1 };
    await this.#writeMeta(meta);
    this.#state = { ...this.#state, meta };
    this.#isInBothMetaPages = true;
    this.#isOlderTreeSuspect = false;
    this.#release();
  }

  /**
   * Writes and syncs a meta page. On a copy-on-write file system the write may run out of space. The commit is then
   * rolled back and its pages are reused, so no part of the new meta page may have replaced the old one. Therefore the
   * write and the sync are separate steps, and only one sector is written. The rest of the page is never read.
   */
  async #writeMeta(meta: TransactionState["meta"]): Promise<void> {
    this.#lastProgressMs = this.#clock.now();
    const sector = new Uint8Array(META_WRITE_BYTES);
    encodeMeta(meta, sector);
    await this.file.writev([sector], (meta.txid % 2) * this.pager.pageSize);
    if (this.sync) await this.file.datasync();
  }

  /** Returns the length in pages of a freelist that another program persisted. */
  async #freelistPages(id: number): Promise<number> {
    const head = new Uint32Array(PAGE_HEADER_BYTES / 4);
    await this.file.read(new Uint8Array(head.buffer), id * this.pager.pageSize);
    return overflowOf(head, 0) + 1;
  }

  /**
   * Extends the file to cover all pages before a meta page counts them, because Go's bbolt memory-maps the file. Grows
   * in large steps, since each length change costs a file-system journal entry.
   */
  async #grow(pageCount: number): Promise<void> {
    const bytes = pageCount * this.pager.pageSize;
    if (bytes <= this.#fileBytes) return;
    const step = Math.max(GROW_BYTES_MIN, Math.min(GROW_BYTES_MAX, Math.floor(bytes / 4)));
    const length = Math.ceil((bytes + step) / this.pager.pageSize) * this.pager.pageSize;
    await this.file.truncate(length);
    this.#fileBytes = length;
  }

  async #build(transaction: WriteTransaction, changes: BucketChanges): Promise<TransactionState | undefined> {
    const steps = nextTransaction(transaction, this.#state, changes);
    const earlySync = new EarlySync(this.file);
    let writing: Promise<void> | undefined;
    try {
      for (;;) {
        this.#lastProgressMs = this.#clock.now();
        transaction.slices.restart();
        const step = steps.next();
        if (step.done === true) {
          await writing;
          return step.value;
        }
        if (step.value !== undefined) await this.#cold.read(step.value);
        else await transaction.slices.next();
        if (transaction.writer.waitingBytes < FLUSH_BYTES) continue;
        await writing;
        await this.#grow(this.#free.pageCount);
        writing = transaction.writer.flush();
        if (this.sync) writing = writing.then(() => earlySync.begin());
        // Avoid an unhandled rejection. `writing` is awaited before the next flush or at the end.
        writing.catch(() => undefined);
      }
    } catch (error) {
      // No write may be in flight when the commit is rolled back. A write error takes precedence over other errors.
      const [written] = await Promise.allSettled([writing]);
      throw written.status === "rejected" ? written.reason : error;
    } finally {
      this.#cold.end();
      // A failed fsync is fatal, so its error takes precedence over an out-of-space error.
      await earlySync.ended();
      this.#lastProgressMs = this.#clock.now();
    }
  }

  async close(): Promise<void> {
    try {
      await this.#prefetch?.stop();
      await this.file.close();
    } finally {
      await this.pager.forgetAll();
    }
  }
}

/** True if a write ran out of space. A failed fsync does not count, because the state on disk is unknown after it. */
function isWriteOutOfSpace(error: unknown): boolean {
  return isOutOfSpace(error) && error.operation !== "datasync";
}
