/**
 * The pages of one bbolt file: looks them up in the cache, reads what is missing, checks what it read.
 *
 * A page that entered the cache has passed the verifier (`page-verifier.ts`), so that later reads stay inside of it
 * whatever the file holds. Cold single pages are read synchronously, with their neighbours of the same 16 kB where
 * those are likely to be of use; whoever walks many pages has them read before (`page-window.ts`).
 */

import { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { LOW_WORD } from "../../../codec/bolt/layout.ts";
import { NodePage, overflowOf } from "../../../codec/bolt/node-page.ts";
import type { File } from "../../../io/file-system.ts";
import { readMemory } from "../../../io/read-memory.ts";
import { Slices } from "../../../io/slices.ts";
import type { BoltDamagedError } from "../errors.ts";
import { type PageReads, watchedReads } from "../failed-reads.ts";
import { PageVerifier } from "../page-verifier.ts";
import type { CachedPage, PageOwner } from "./cached-page.ts";
import type { PageCache } from "./page-cache.ts";
import { PageTable } from "./page-table.ts";
import { ScatteredReads } from "./scattered-reads.ts";

/** What one synchronous read takes (64-kB reads cost a cold get 24 us, 16 kB 11 us). */
const SYNC_READ_BYTES = 16384;
/** Pages between two looks at the clock. */
const FORGOTTEN_AT_ONCE = 1024;

export class Pager implements PageOwner {
  readonly pageSize: number;
  readonly cache: PageCache;
  readonly file: File;
  /** Reads of `file` whose failure the verifier hears of. */
  readonly reads: PageReads;
  readonly verifier: PageVerifier;
  /** For pages that walks read past the cache. A compaction begins a walk each second. */
  readonly windowMemory: SpareMemory;
  readonly scatteredReads: ScatteredReads;
  readonly #table: PageTable;
  readonly #passing: PassingLeaves;
  readonly #scratchBytes: Uint8Array;
  readonly #scratchWords: Uint32Array;
  /** The first page of the scratch memory. */
  readonly #scratchPage: Uint8Array;
  /** The page behind the last synchronous read. */
  #nextId: number;
  /** Pages read from the file; for tests and benchmarks. */
  pagesRead: number;
  /** Milliseconds that synchronous reads took. While the cache fills, most of that is the first touch of its memory. */
  waitedMs: number;

  constructor(file: File, cache: PageCache, pageCount: number) {
    this.pageSize = cache.pageSize;
    this.cache = cache;
    this.file = file;
    this.reads = watchedReads(file, (range) => this.verifier.suspect(range));
    this.verifier = new PageVerifier(this.reads, { pageSize: this.pageSize, pageCount });
    this.windowMemory = new SpareMemory(readMemory);
    this.scatteredReads = new ScatteredReads(this.reads, cache.clock);
    this.#table = new PageTable();
    this.#table.reserve(pageCount);
    this.#scratchBytes = new Uint8Array(Math.max(SYNC_READ_BYTES, this.pageSize));
    this.#scratchWords = new Uint32Array(this.#scratchBytes.buffer);
    this.#scratchPage = this.#scratchBytes.subarray(0, this.pageSize);
    this.#passing = new PassingLeaves((leaf) => this.#dropBehind(leaf));
    this.#nextId = 0;
    this.pagesRead = 0;
    this.waitedMs = 0;
  }

  /** Page numbers are below this; grows with commits. */
  get pageCount(): number {
    return this.verifier.pageCount;
  }

  set pageCount(pageCount: number) {
    this.verifier.pageCount = pageCount;
    this.#table.reserve(pageCount);
  }

  /** The page, read now when it is not cached. Throws {@link BoltDamagedError} or FileError. */
  page(id: number): CachedPage {
    const page = this.cached(id) ?? this.#readNow(id);
    this.cache.touch(page);
    return page;
  }

  /**
   * As {@link page}, for look-ups of single keys: a leaf stays in a full cache only if it is read again soon. A result
   * that is no CachedPage is a leaf that the cache's bypass has lent.
   */
  lookUp(id: number): NodePage {
    if (this.#table.slotOf(id) >= 0) return this.page(id);
    const length = (this.spanOf(id) ?? 1) * this.pageSize;
    if (!this.cache.hasRoomFor(length) && !this.#followsLastRead(id)) {
      if (this.#table.pagesSinceBypass(id) * this.pageSize <= this.cache.probationBytes) return this.page(id);
      const lent = this.cache.bypass.lend(id, length);
      if (lent !== undefined && this.#readLeaf(lent)) return lent;
    }
    const page = this.#readNow(id);
    this.cache.touch(page);
    if (page.isLeaf && !this.cache.hasRoomFor(page.length)) this.cache.putOnProbation(page);
    return page;
  }

  /**
   * As {@link page}, for the next leaf of look-ups in order: it stays in a full cache only if the list is repeated and
   * not too long, or if it has overflow pages. Not within a slice of a merge, as {@link PageCache.putOnProbation}.
   */
  nextLeaf(id: number): CachedPage {
    const { cache, pageSize } = this;
    if (this.#table.slotOf(id) >= 0 || cache.hasRoomFor(pageSize)) return this.page(id);
    if (this.#table.pagesSinceBypass(id) * pageSize <= cache.repeatedListBytes) return this.page(id);
    const page = this.#readNow(id, this.#passing);
    cache.touch(page);
    if (page.length === pageSize) this.#passing.add(page);
    return page;
  }

  #dropBehind(leaf: CachedPage): void {
    // A commit may have given its number to a page that is not written yet.
    if (this.cached(leaf.id) !== leaf) return;
    this.forget(leaf.id);
    this.#table.noteBypass(leaf.id, 1);
  }

  /** The page if it is cached, without counting as use. */
  cached(id: number): CachedPage | undefined {
    const slot = this.#table.slotOf(id);
    return slot >= 0 ? this.cache.page(slot) : undefined;
  }

  /** As {@link page}, but does not save the page from eviction later: for walks over everything. */
  peek(id: number): CachedPage {
    const page = this.cached(id) ?? this.#readNow(id);
    this.cache.hold(page);
    return page;
  }

  /** Memory for a page that a commit writes, pinned. Whatever was cached under its numbers before is stale and goes. */
  newPage(id: number, pages: number): CachedPage {
    for (let i = id; i < id + pages; i++) this.forget(i);
    const page = this.cache.allocate(this, id, pages * this.pageSize);
    page.pins = 1;
    this.#table.setSlot(id, page.slot);
    this.#table.setSpan(id, pages);
    return page;
  }

  /** Takes a page that is free now out of the cache. */
  forget(id: number): void {
    const page = this.cached(id);
    if (page === undefined) return;
    this.#table.setSlot(id, -1);
    this.cache.retire(page);
  }

  /** The cache evicted a page. */
  dropSlot(id: number, slot: number): void {
    if (this.#table.slotOf(id) === slot) this.#table.setSlot(id, -1);
  }

  /** Takes all pages out of the cache, once the file is closed. In slices: a full cache takes 10 ms. */
  async forgetAll(): Promise<void> {
    const slices = new Slices(this.cache.clock);
    for (let id = 0; id < this.pageCount; id++) {
      this.forget(id);
      if (id % FORGOTTEN_AT_ONCE === 0 && slices.isOver) await slices.next();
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

  /** False unless the file has a sound leaf of that length there. What else it has is for {@link page} to find out. */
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

  /** `passing` gets the neighbours that came along. */
  #readNow(id: number, passing?: PassingLeaves): CachedPage {
    const { clock } = this.cache;
    const startMs = clock.now();
    const page = this.#readIntoCache(id, passing);
    this.waitedMs += clock.now() - startMs;
    return page;
  }

  #readIntoCache(id: number, passing: PassingLeaves | undefined): CachedPage {
    const pageSize = this.pageSize;
    // In a full cache the neighbours of a page anywhere in the file only push out others that are as likely to be read
    // (ADR 0042).
    const wantsNeighbours =
      this.#followsLastRead(id) || ((this.spanOf(id) ?? 1) === 1 && this.cache.hasRoomFor(pageSize));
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
    // The neighbours came along: keep those that are pages in their own right.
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
        passing?.add(neighbour);
      } else this.cache.drop(neighbour);
    }
    page.pins--;
    return page;
  }

  /** See {@link PageTable.spanOf}. */
  spanOf(id: number): number | undefined {
    return this.#table.spanOf(id);
  }

  /** As {@link PageVerifier.lengthOf}. The length is noted for the next read of the page. */
  lengthOf(words: Uint32Array, at: number, id: number): number | undefined {
    const length = this.verifier.lengthOf(words, at, id);
    if (length !== undefined) this.#table.setSpan(id, length / this.pageSize);
    return length;
  }

  /** Reads a node straight into the cache. Undefined if it is not sound. */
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

/** More than one read brings. */
const LEAVES_MAX = 32;

/**
 * Drop-behind (ADR 0042): leaves that a list in the order of the file has read into a full cache go again right behind
 * it. So they displace nothing, and their objects do not live long enough for the garbage collector to copy them.
 * Probation would not do: the list itself reads each leaf many times.
 */
class PassingLeaves {
  readonly #leave: (leaf: CachedPage) => void;
  /** Oldest first. */
  readonly #leaves: CachedPage[] = [];

  /**
   * `leave` is called for a leaf when {@link LEAVES_MAX} were added after it, unless a commit has pinned it. It may
   * have left the cache already.
   */
  constructor(leave: (leaf: CachedPage) => void) {
    this.#leave = leave;
  }

  /** Branches stay in the cache. */
  add(page: CachedPage): void {
    if (!page.isLeaf || this.#leaves.push(page) <= LEAVES_MAX) return;
    const oldest = this.#leaves.shift()!;
    if (oldest.pins === 0) this.#leave(oldest);
  }
}
