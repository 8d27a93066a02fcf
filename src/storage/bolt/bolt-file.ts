/**
 * One bbolt file: opening and checking it, committing changes, pinning transactions.
 *
 * Invariants:
 * - Pages of the transactions that the two meta pages name, and of pinned ones, are never written: a commit takes free
 *   pages only. So damage to the newer meta page costs one transaction and never the tree. (bbolt reuses what only the
 *   older one needs.)
 * - Order on disk: file length, pages, datasync, meta page, datasync. A crash in between leaves the transaction before.
 * - When a file is opened both meta pages are made to name the newest tree before the first commit: another program may
 *   have overwritten parts of the older one, and what a killed process wrote into a meta page can be read, but may not
 *   be on the disk, where an older one still counts.
 * - One commit at a time. A commit that finds no space for a page or its meta page is undone without a trace.
 *
 * Source: bbolt 1.5 db.go, tx.go, bucket.go; etcd opens it with NoFreelistSync, as does this.
 */
import { assert } from "../../base/assert.ts";
import { PAGE_HEADER_BYTES } from "../../codec/bolt/layout.ts";
import { encodeMeta } from "../../codec/bolt/meta.ts";
import { overflowOf } from "../../codec/bolt/node-page.ts";
import type { Clock } from "../../io/clock.ts";
import { type File, isOutOfSpace } from "../../io/file-system.ts";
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
import type { FreePages } from "./freelist/free-pages.ts";
import type { PageMap } from "./page-map.ts";
import type { TransactionState } from "./tree/bucket-state.ts";
import { TreeLookup } from "./tree/tree-lookup.ts";

export interface CommitTimes {
  /** Milliseconds of merging trees, waits for other work included. */
  readonly buildMs: number;
  /** Milliseconds of writing and syncing. */
  readonly writeMs: number;
}

export interface BoltFileOptions {
  readonly clock: Clock;
  /** Bytes of memory for pages, or a cache to share. */
  readonly cache: number | PageCache;
  /** Gives up durability: no sync at all. */
  readonly unsafeNoFsync?: boolean;
}

/** A commit writes and syncs while it builds when this much waits. */
const FLUSH_BYTES = 1 << 20;
const GROW_BYTES_MIN = 65536;
const GROW_BYTES_MAX = 16 << 20;
/** A sector: every disk and file system writes it whole or not at all. */
const META_WRITE_BYTES = 512;

export class BoltFile {
  readonly file: File;
  readonly pager: Pager;
  /** Reads single keys of the newest transaction. */
  readonly lookup: TreeLookup;
  readonly #clock: Clock;
  readonly #cold: ColdPageReader;
  readonly #free: FreePages;
  #state: TransactionState;
  /** Bytes up to the high-water mark (etcd's dbSize). Kept with the state, as every put asks for it. */
  sizeBytes: number;
  /** Bytes of the pages that the newest transaction holds: neither free nor kept for a reader. */
  dataBytes: number;
  #fileBytes: number;
  /** No sync while a copy is made that nobody relies on yet. */
  sync: boolean;
  #committing: boolean;
  /** When the commit under way last came a step further. */
  #steppedMs: number;
  /** Both meta pages name the newest tree. */
  #isInBothMetaPages: boolean;
  /** What the older meta page names, here or on the disk, may be gone in part. */
  #olderIsUnsure: boolean;
  /** What was wrong with a meta page when the file was opened. */
  readonly damagedMeta: FoundMeta["damage"];
  /** Only of a file that was opened with a page map. */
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
    this.#committing = false;
    this.#steppedMs = 0;
    this.#isInBothMetaPages = false;
    this.#olderIsUnsure = true;
    this.damagedMeta = init.damagedMeta;
    this.#prefetch = init.prefetch;
  }

  /**
   * Writes a database with empty buckets into an empty file. Durable when it resolves (but for the name in the folder).
   */
  static async create(file: File, pageSize: number, buckets: readonly string[], sync = true): Promise<void> {
    // In one write, as bbolt does it: etcd does not start with a part of it that a kill has left.
    await file.writev([emptyDatabase(pageSize, buckets)], 0);
    if (sync) await file.datasync();
  }

  /**
   * Reads a database: chooses the meta page, walks every page (which rebuilds the free pages and shows each entry to
   * the visitor). If `maps` has the transaction's page map, the `key` bucket is left out.
   * Rejects with {@link BoltDamagedError}, {@link BoltUnsupportedError} or FileError.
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

  /** It was opened with a page map, so the pages of the `key` bucket were not verified. */
  get wasMapped(): boolean {
    return this.#prefetch !== undefined;
  }

  /** The pages that the opening left out are still being read into the system's cache. */
  get isPrefetching(): boolean {
    return this.#prefetch?.isRunning === true;
  }

  /** The seal of the newest meta page was damaged when the file was opened. The pages were verified without it. */
  get hadDamagedSeal(): boolean {
    return this.pager.verifier.isCoverageInDoubt;
  }

  /** The newest durable transaction. */
  get state(): TransactionState {
    return this.#state;
  }

  /** Bytes of pages that the newest transaction or a pinned one holds (etcd's dbSizeInUse). */
  get sizeInUseBytes(): number {
    const { pageCount } = this.#state.meta;
    const unused = this.#free.freeCount + this.#free.pending.spareCount;
    return (pageCount - Math.min(pageCount, unused)) * this.pager.pageSize;
  }

  /** Bytes of replaced pages that only pinned readers keep from reuse. */
  get pinnedBytes(): number {
    const { pending } = this.#free;
    return (pending.count - pending.spareCount) * this.pager.pageSize;
  }

  /** Valid only while no commit has taken pages that its transaction does not name yet. */
  #countDataBytes(): number {
    return (this.#state.meta.pageCount - this.#free.freeCount - this.#free.pending.count) * this.pager.pageSize;
  }

  /** Both meta pages name the newest transaction's tree: damage to one of them costs nothing. */
  get isInBothMetaPages(): boolean {
    return this.#isInBothMetaPages;
  }

  get readerCount(): number {
    return this.#free.pending.readerCount;
  }

  /** The free pages; for the checker. */
  get freePages(): FreePages {
    return this.#free;
  }

  /** Of the newest transaction, for the next process: pages that only readers or the older meta page need are free. */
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

  /** Keeps the pages of the newest transaction until {@link unpin}. */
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
   * Merges the changes into the file and makes them durable. Rejects with {@link BackendOutOfSpaceError} when they have
   * to be committed again for want of space; any other rejection leaves the file in a state that must not be written to
   * again. With `bothMetaPages` both meta pages name the outcome.
   */
  async commit(changes: BucketChanges, options: { readonly bothMetaPages?: boolean } = {}): Promise<CommitTimes> {
    assert(!this.#committing, "one commit at a time");
    this.#committing = true;
    const startMs = this.#clock.now();
    this.#steppedMs = startMs;
    let buildMs = 0;
    try {
      if (this.#olderIsUnsure && changes.size > 0) await this.#publishToOtherMetaPage();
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
        if (foundNoSpace(error)) transaction.undo();
        throw error;
      }
      if (options.bothMetaPages === true && !this.#isInBothMetaPages) await this.#publishToOtherMetaPage();
    } catch (error) {
      throw foundNoSpace(error) ? new BackendOutOfSpaceError(this.file.path, error) : error;
    } finally {
      this.#committing = false;
      // For readers that left meanwhile: their pages may be the room that this commit lacked.
      this.#release();
      this.pager.cache.trim();
    }
    return { buildMs, writeMs: this.#clock.now() - startMs - buildMs };
  }

  /** For how long the commit under way has waited for one step of the disk, milliseconds. 0 without a commit. */
  stallMs(): number {
    return this.#committing ? this.#clock.now() - this.#steppedMs : 0;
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

  /** Writes the next transaction, which changes nothing: then both meta pages name the newest tree. */
  async #publishToOtherMetaPage(): Promise<void> {
    const meta = { ...this.#state.meta, txid: this.#state.meta.txid + 1 };
    await this.#writeMeta(meta);
    this.#state = { ...this.#state, meta };
    this.#isInBothMetaPages = true;
    this.#olderIsUnsure = false;
    this.#release();
  }

  /**
   * A file system that writes nothing in place may have no room for it: then the old one must still be there, for the
   * pages that the new one names are written again. So the write and the sync are two steps, and the write is a sector.
   * Nobody reads the rest of the page.
   */
  async #writeMeta(meta: TransactionState["meta"]): Promise<void> {
    this.#steppedMs = this.#clock.now();
    const sector = new Uint8Array(META_WRITE_BYTES);
    encodeMeta(meta, sector);
    await this.file.writev([sector], (meta.txid % 2) * this.pager.pageSize);
    if (this.sync) await this.file.datasync();
  }

  /** Pages of the persisted freelist that another program left. */
  async #freelistPages(id: number): Promise<number> {
    const head = new Uint32Array(PAGE_HEADER_BYTES / 4);
    await this.file.read(new Uint8Array(head.buffer), id * this.pager.pageSize);
    return overflowOf(head, 0) + 1;
  }

  /**
   * The file is as long as its pages before a meta page says so (Go maps it). In steps: lengths cost a journal entry
   * each.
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
        this.#steppedMs = this.#clock.now();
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
        // Awaited before the next flush or at the end.
        writing.catch(() => undefined);
      }
    } catch (error) {
      // Nothing may be under way when the commit is undone. A failed write goes before other errors.
      const [written] = await Promise.allSettled([writing]);
      throw written.status === "rejected" ? written.reason : error;
    } finally {
      this.#cold.end();
      // Its failure is final, and so goes before a want of space.
      await earlySync.ended();
      this.#steppedMs = this.#clock.now();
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

/** Of a write: after a sync that failed, what is on disk is unknown. */
function foundNoSpace(error: unknown): boolean {
  return isOutOfSpace(error) && error.operation !== "datasync";
}
