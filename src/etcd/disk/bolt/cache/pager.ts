/**
 * Page access for one bbolt file: looks pages up in the cache, reads missing ones, and verifies what it reads. A time
 * slice is the millisecond or so that a long job runs before it yields to the event loop.
 *
 * Every cached page has passed the verifier (`page-verifier.ts`), so accesses stay within the page's bounds whatever
 * the file contains. An uncached single page is read synchronously, together with its neighbours in the same 16 kB if
 * they are likely to be useful. Code that walks many pages prefetches them instead (`page-window.ts`).
 */

import type { File } from "../../../../base/io/file-system.ts";
import { allocateReadBuffer } from "../../../../base/io/read-buffer.ts";
import { Slices } from "../../../../base/io/slices.ts";
import { SpareMemory } from "../../../../base/memory/spare-memory.ts";
import type { BoltDamagedError } from "../errors.ts";
import { type PageReads, watchedReads } from "../failed-reads.ts";
import { LOW_WORD } from "../format/layout.ts";
import { NodePage, overflowOf } from "../format/node-page.ts";
import { PageVerifier } from "../page-verifier.ts";
import type { CachedPage, PageOwner } from "./cached-page.ts";
import type { PageCache } from "./page-cache.ts";
import { PageTable } from "./page-table.ts";
import { ScatteredReads } from "./scattered-reads.ts";

/** The size of one synchronous read. An uncached get costs 24 us with 64-kB reads, and 11 us with 16 kB. */
const SYNC_READ_BYTES = 16384;
/** The number of pages that `forgetAll()` drops between two checks of its time slice. */
const PAGES_PER_TIME_CHECK = 1024;

export class Pager implements PageOwner {
  readonly pageSize: number;
  readonly cache: PageCache;
  readonly file: File;
  /** Reads `file`, and reports failed reads to the verifier. */
  readonly reads: PageReads;
  readonly verifier: PageVerifier;
  /** Reusable buffers for tree walks, which bypass the cache. A compaction starts a new walk every second. */
  readonly windowMemory: SpareMemory = new SpareMemory(allocateReadBuffer);
  readonly scatteredReads: ScatteredReads;
  readonly #table = new PageTable();
  readonly #dropBehindQueue: DropBehindQueue;
  readonly #scratchBytes: Uint8Array;
  readonly #scratchWords: Uint32Array;
  /** A view of the first page of the buffer for synchronous reads. */
  readonly #scratchPage: Uint8Array;
  /** The number of the page that follows the last synchronous read. */
  #nextId = 0;
  /** The number of pages read from the file, for tests and benchmarks. */
  pagesRead = 0;
  /**
   * Total milliseconds spent in synchronous reads. While the cache fills, most of that is page faults on its fresh
   * memory.
   */
  waitedMs = 0;

  constructor(file: File, cache: PageCache, pageCount: number) {
    this.pageSize = cache.pageSize;
    this.cache = cache;
    this.file = file;
    this.reads = watchedReads(file, (range) => this.verifier.suspect(range));
    this.verifier = new PageVerifier(this.reads, { pageSize: this.pageSize, pageCount });
    this.scatteredReads = new ScatteredReads(this.reads, cache.clock);
    this.#table.reserve(pageCount);
    this.#scratchBytes = new Uint8Array(Math.max(SYNC_READ_BYTES, this.pageSize));
    this.#scratchWords = new Uint32Array(this.#scratchBytes.buffer);
    this.#scratchPage = this.#scratchBytes.subarray(0, this.pageSize);
    this.#dropBehindQueue = new DropBehindQueue((leaf) => this.#dropBehind(leaf));
  }

  /** The number of pages in the file. Commits increase it. */
  get pageCount(): number {
    return this.verifier.pageCount;
  }

  set pageCount(pageCount: number) {
    this.verifier.pageCount = pageCount;
    this.#table.reserve(pageCount);
  }

  /** Returns the page, reading it synchronously if it is not cached. Throws {@link BoltDamagedError} or FileError. */
  page(id: number): CachedPage {
    const page = this.cached(id) ?? this.#readNow(id);
    this.cache.touch(page);
    return page;
  }

  /**
   * Like {@link page}, for single-key lookups: in a full cache, a leaf stays only if it is reread soon. A result that
   * is not a CachedPage is a leaf in the cache's temporary bypass buffer.
   */
  lookUp(id: number): NodePage {
    if (this.#table.slotOf(id) >= 0) return this.page(id);
    const length = (this.spanOf(id) ?? 1) * this.pageSize;
    if (!this.cache.hasSpaceFor(length) && !this.#followsLastRead(id)) {
      if (this.#table.pagesSinceBypass(id) * this.pageSize <= this.cache.probationBytes) return this.page(id);
      const lent = this.cache.bypass.lend(id, length);
      if (lent !== undefined && this.#readLeaf(lent)) return lent;
    }
    const page = this.#readNow(id);
    this.cache.touch(page);
    if (page.isLeaf && !this.cache.hasSpaceFor(page.length)) this.cache.putOnProbation(page);
    return page;
  }

  /**
   * Like {@link page}, for the next leaf of a range read (lookups in key order). In a full cache, the leaf stays only
   * if the range read is repeated and not too long, or if the leaf has overflow pages. Like
   * {@link PageCache.putOnProbation}, it must not be called by the code that merges a commit into the tree.
   */
  nextLeaf(id: number): CachedPage {
    const { cache, pageSize } = this;
    if (this.#table.slotOf(id) >= 0 || cache.hasSpaceFor(pageSize)) return this.page(id);
    if (this.#table.pagesSinceBypass(id) * pageSize <= cache.repeatedListBytes) return this.page(id);
    const page = this.#readNow(id, this.#dropBehindQueue);
    cache.touch(page);
    if (page.length === pageSize) this.#dropBehindQueue.add(page);
    return page;
  }

  #dropBehind(leaf: CachedPage): void {
    // A commit may have reused this page number for a page that is not written yet, which must stay cached.
    if (this.cached(leaf.id) !== leaf) return;
    this.forget(leaf.id);
    this.#table.noteBypass(leaf.id, 1);
  }

  /** Returns the page if it is cached, without marking it as recently used. */
  cached(id: number): CachedPage | undefined {
    const slot = this.#table.slotOf(id);
    return slot >= 0 ? this.cache.page(slot) : undefined;
  }

  /** Like {@link page}, but does not mark the page as recently used. For full scans. */
  peek(id: number): CachedPage {
    const page = this.cached(id) ?? this.#readNow(id);
    this.cache.hold(page);
    return page;
  }

  /** Allocates a pinned page for a commit to write. Drops any stale cached pages with the same page numbers. */
  newPage(id: number, pages: number): CachedPage {
    for (let i = id; i < id + pages; i++) this.forget(i);
    const page = this.cache.allocate(this, id, pages * this.pageSize);
    page.pins = 1;
    this.#table.setSlot(id, page.slot);
    this.#table.setSpan(id, pages);
    return page;
  }

  /** Removes a page from the cache, typically because it has been freed. */
  forget(id: number): void {
    const page = this.cached(id);
    if (page === undefined) return;
    this.#table.setSlot(id, -1);
    this.cache.retire(page);
  }

  /** Called by the cache when it evicts a page. */
  dropSlot(id: number, slot: number): void {
    if (this.#table.slotOf(id) === slot) this.#table.setSlot(id, -1);
  }

  /**
   * Removes all of this file's pages from the cache, after the file is closed. Yields to the event loop, because a full
   * cache takes 10 ms.
   */
  async forgetAll(): Promise<void> {
    const slices = new Slices(this.cache.clock);
    for (let id = 0; id < this.pageCount; id++) {
      this.forget(id);
      if (id % PAGES_PER_TIME_CHECK === 0 && slices.isOver) await slices.next();
    }
  }

  damaged(page: number, reason: string): BoltDamagedError {
    return this.verifier.damaged(page, reason);
  }

  /** Copies a page that was read and verified elsewhere into the cache. */
  keep(page: NodePage): void {
    if (this.#table.slotOf(page.id) < 0) this.#install(page);
  }

  #readSync(into: Uint8Array, position: number): number {
    const got = this.reads.readSync(into, position);
    this.#nextId = (position + into.length) / this.pageSize;
    return got;
  }

  #followsLastRead(id: number): boolean {
    return id >= this.#nextId && (id - this.#nextId) * this.pageSize < SYNC_READ_BYTES;
  }

  /**
   * Reads a leaf into `leaf`. Returns false unless the file has a valid leaf of that length there; {@link page} then
   * handles whatever is there instead.
   */
  #readLeaf(leaf: NodePage): boolean {
    const { clock } = this.cache;
    const pages = leaf.length / this.pageSize;
    const startMs = clock.now();
    const got = this.#readSync(leaf.bytes.subarray(0, leaf.length), leaf.id * this.pageSize);
    this.waitedMs += clock.now() - startMs;
    this.pagesRead += pages;
    this.#table.noteBypass(leaf.id, pages);
    if (got < leaf.length || overflowOf(leaf.words, 0) !== pages - 1) return false;
    return this.verifier.isSound(leaf) && leaf.isLeaf;
  }

  /** Reads the page into the cache. Neighbours that were cached by the same read are added to `queue`. */
  #readNow(id: number, queue?: DropBehindQueue): CachedPage {
    const { clock } = this.cache;
    const startMs = clock.now();
    const page = this.#readIntoCache(id, queue);
    this.waitedMs += clock.now() - startMs;
    return page;
  }

  #readIntoCache(id: number, queue: DropBehindQueue | undefined): CachedPage {
    const pageSize = this.pageSize;
    // In a full cache, the neighbours of a randomly accessed page would only evict pages that are just as likely to be
    // read (ADR 0042).
    const wantsNeighbours =
      this.#followsLastRead(id) || ((this.spanOf(id) ?? 1) === 1 && this.cache.hasSpaceFor(pageSize));
    const scratch = wantsNeighbours ? this.#scratchBytes : this.#scratchPage;
    const perRead = scratch.length / pageSize;
    const first = id - (id % perRead);
    const got = this.#readSync(scratch, first * pageSize);
    const at = (id - first) * pageSize;
    const length = at + pageSize > got ? undefined : this.lengthOf(this.#scratchWords, at, id);
    let page: CachedPage | undefined;
    if (length !== undefined && at + length > got) page = this.#readLong(id, length);
    else if (length !== undefined) {
      const read = new NodePage(id, this.#scratchBytes, this.#scratchWords, at, length);
      if (this.verifier.isSound(read)) page = this.#install(read);
    }
    if (page === undefined) return this.#install(this.verifier.reread(id));
    // Cache the neighbours from the same read, if they are valid single-page nodes.
    page.pins++;
    for (let other = first; other < first + perRead && other < this.pageCount; other++) {
      const otherAt = (other - first) * pageSize;
      if (other < 2 || other === id || otherAt + pageSize > got || this.#table.slotOf(other) >= 0) continue;
      const head = otherAt >>> 2;
      if (this.#scratchWords[head + LOW_WORD] !== other || this.#scratchWords[head + 3] !== 0) continue;
      const neighbour = this.cache.tryAllocate(this, other);
      if (neighbour === undefined) break;
      neighbour.bytes.set(this.#scratchBytes.subarray(otherAt, otherAt + pageSize), neighbour.at);
      if (this.verifier.isSound(neighbour)) {
        this.#table.setSlot(other, neighbour.slot);
        queue?.add(neighbour);
      } else this.cache.drop(neighbour);
    }
    page.pins--;
    return page;
  }

  /** See {@link PageTable.spanOf}. */
  spanOf(id: number): number | undefined {
    return this.#table.spanOf(id);
  }

  /** Like {@link PageVerifier.lengthOf}, and also records the length for the next read of the page. */
  lengthOf(words: Uint32Array, at: number, id: number): number | undefined {
    const length = this.verifier.lengthOf(words, at, id);
    if (length !== undefined) this.#table.setSpan(id, length / this.pageSize);
    return length;
  }

  /** Reads a multi-page node directly into the cache. Returns undefined if it fails verification. */
  #readLong(id: number, length: number): CachedPage | undefined {
    const page = this.cache.allocate(this, id, length);
    let isSound = false;
    try {
      const got = this.#readSync(page.bytes.subarray(page.at, page.at + length), id * this.pageSize);
      isSound = got === length && this.verifier.isSound(page);
    } finally {
      if (!isSound) this.cache.drop(page);
    }
    return isSound ? this.#admit(page) : undefined;
  }

  #install({ id, bytes, at, length }: NodePage): CachedPage {
    const page = this.cache.allocate(this, id, length);
    page.bytes.set(bytes.subarray(at, at + length), page.at);
    page.readHeader();
    return this.#admit(page);
  }

  #admit(page: CachedPage): CachedPage {
    this.#table.setSlot(page.id, page.slot);
    this.pagesRead += page.length / this.pageSize;
    return page;
  }
}

/** The queue's capacity, which exceeds the number of leaves that a single read loads. */
const LEAVES_MAX = 32;

/**
 * Drop-behind (ADR 0042): when a range read loads leaves in file order into a full cache, they are evicted as soon as
 * it has passed them. They therefore displace nothing, and their objects do not live long enough for the garbage
 * collector to copy them. The probation queue would not work here, because the range read itself reads each leaf many
 * times.
 */
class DropBehindQueue {
  readonly #leave: (leaf: CachedPage) => void;
  /** The most recently added leaves, oldest first. */
  readonly #leaves: CachedPage[] = [];

  /**
   * `leave` is called for a leaf once {@link LEAVES_MAX} newer leaves have been added, unless a commit has pinned it.
   * The leaf may already have been evicted by then.
   */
  constructor(leave: (leaf: CachedPage) => void) {
    this.#leave = leave;
  }

  /** Ignores branch pages, which stay in the cache. */
  add(page: CachedPage): void {
    if (!page.isLeaf || this.#leaves.push(page) <= LEAVES_MAX) return;
    const oldest = this.#leaves.shift()!;
    if (oldest.pins === 0) this.#leave(oldest);
  }
}
