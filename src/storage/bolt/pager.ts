/**
 * The pages of one bbolt file: looks them up in the cache, reads what is missing, checks what it read.
 *
 * A page that entered the cache has passed `checkNodePage`, so that later reads stay inside of it whatever the file holds.
 * Cold single pages are read synchronously, with their neighbours of the same 16 kB where those are likely to be of use; whoever walks many
 * pages has them read off the main thread before (`page-window.ts`).
 */

import { SpareMemory } from "../../base/spare-memory.ts";
import { LOW_WORD } from "../../codec/bolt/layout.ts";
import { checkNodePage, type NodeBounds, type NodePage, overflowOf } from "../../codec/bolt/node-page.ts";
import type { File } from "../../io/file-system.ts";
import { readMemory } from "../../io/read-memory.ts";
import { Slices } from "../../io/slices.ts";
import type { CachedPage, PageOwner } from "./cached-page.ts";
import { BoltDamagedError } from "./errors.ts";
import type { PageCache } from "./page-cache.ts";

/** What one synchronous read takes (64-kB reads cost a cold get 24 us, 16 kB 11 us). */
const SYNC_READ_BYTES = 16384;
/** What one read takes; bbolt's values are shorter (MaxValueSize). */
const RUN_BYTES_MAX = 2 ** 31 - 1;
/** Pages between two looks at the clock. */
const FORGOTTEN_AT_ONCE = 1024;

export class Pager implements PageOwner {
  readonly pageSize: number;
  readonly cache: PageCache;
  readonly file: File;
  /** For pages that walks read past the cache. A compaction begins a walk each second. */
  readonly windowMemory: SpareMemory;
  /** Slot of each cached page plus 1; 0 = not cached. */
  #slotOf: Int32Array;
  /** Page numbers are below this; grows with commits. */
  #bounds: NodeBounds;
  readonly #scratchBytes: Uint8Array;
  readonly #scratchWords: Uint32Array;
  /** The first page of the scratch memory. */
  readonly #scratchPage: Uint8Array;
  /** The page behind the last synchronous read. */
  #nextId: number;
  /** Bytes of the page that was read last, with its overflow pages: the next one is likely to be alike. */
  #lastLength: number;
  /** Pages read from the file; for tests and benchmarks. */
  pagesRead: number;
  /** Milliseconds that synchronous reads took. While the cache fills, most of that is the first touch of its memory. */
  waitedMs: number;

  constructor(file: File, cache: PageCache, pageCount: number) {
    this.pageSize = cache.pageSize;
    this.cache = cache;
    this.file = file;
    this.windowMemory = new SpareMemory(readMemory);
    this.#slotOf = new Int32Array(Math.max(1024, pageCount + (pageCount >> 1)));
    this.#bounds = { pageCount, inline: false };
    this.#scratchBytes = new Uint8Array(Math.max(SYNC_READ_BYTES, this.pageSize));
    this.#scratchWords = new Uint32Array(this.#scratchBytes.buffer);
    this.#scratchPage = this.#scratchBytes.subarray(0, this.pageSize);
    this.#nextId = 0;
    this.#lastLength = 0;
    this.pagesRead = 0;
    this.waitedMs = 0;
  }

  get pageCount(): number {
    return this.#bounds.pageCount;
  }

  set pageCount(pageCount: number) {
    this.#bounds = { pageCount, inline: false };
    if (pageCount > this.#slotOf.length) {
      const larger = new Int32Array(pageCount + (pageCount >> 1));
      larger.set(this.#slotOf);
      this.#slotOf = larger;
    }
  }

  /** The page, read now when it is not cached. Throws {@link BoltDamagedError} or FileError. */
  page(id: number): CachedPage {
    const slot = this.#slotOf[id]!;
    const page = slot > 0 ? this.cache.page(slot - 1) : this.#readNow(id);
    this.cache.touch(page);
    return page;
  }

  /** As {@link page}, for look-ups of single keys: what they read into a full cache stays only if it is read again soon. */
  lookUp(id: number): CachedPage {
    if (this.#slotOf[id]! > 0) return this.page(id);
    const page = this.#readNow(id);
    this.cache.touch(page);
    if (page.isLeaf && !this.cache.hasRoomFor(page.length)) this.cache.putOnProbation(page);
    return page;
  }

  /** The page if it is cached, without counting as use. */
  cached(id: number): CachedPage | undefined {
    const slot = this.#slotOf[id]!;
    return slot > 0 ? this.cache.page(slot - 1) : undefined;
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
    this.#slotOf[id] = page.slot + 1;
    return page;
  }

  /** Takes a page that is free now out of the cache. */
  forget(id: number): void {
    const slot = this.#slotOf[id]!;
    if (slot === 0) return;
    this.#slotOf[id] = 0;
    const page = this.cache.page(slot - 1);
    this.cache.retire(page);
  }

  /** The cache evicted a page. */
  dropSlot(id: number, slot: number): void {
    if (this.#slotOf[id] === slot + 1) this.#slotOf[id] = 0;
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
    return new BoltDamagedError(this.file.path, page, page * this.pageSize, reason);
  }

  /** Copies a page that was read elsewhere into the cache. */
  keep(page: NodePage): void {
    if (this.#slotOf[page.id] === 0) this.#install(page.bytes, page.at, page.id, page.length / this.pageSize - 1);
  }

  #readSync(into: Uint8Array, position: number): number {
    const got = this.file.readSync(into, position);
    this.#nextId = (position + into.length) / this.pageSize;
    return got;
  }

  #readNow(id: number): CachedPage {
    const { clock } = this.cache;
    const startMs = clock.now();
    const page = this.#readIntoCache(id);
    this.waitedMs += clock.now() - startMs;
    return page;
  }

  #readIntoCache(id: number): CachedPage {
    const pageSize = this.pageSize;
    // In a full cache the neighbours of a page anywhere in the file only push out others that are as likely to be read (ADR 0042).
    const goesOn = id >= this.#nextId && (id - this.#nextId) * pageSize < SYNC_READ_BYTES;
    const scratch = goesOn || this.cache.hasRoomFor(this.#lastLength) ? this.#scratchBytes : this.#scratchPage;
    const perRead = scratch.length / pageSize;
    const first = id - (id % perRead);
    const got = this.#readSync(scratch, first * pageSize);
    const at = (id - first) * pageSize;
    if (at + pageSize > got) throw this.damaged(id, `the file ends at ${first * pageSize + got}`);
    const overflow = this.overflowOf(this.#scratchWords, at, id);
    let page: CachedPage;
    if (at + (overflow + 1) * pageSize <= got) page = this.#install(this.#scratchBytes, at, id, overflow);
    else {
      page = this.cache.allocate(this, id, (overflow + 1) * pageSize);
      const view = page.bytes.subarray(page.at, page.at + page.length);
      let read: number;
      try {
        read = this.#readSync(view, id * pageSize);
      } catch (error) {
        this.cache.drop(page);
        throw error;
      }
      if (read < page.length) {
        this.cache.drop(page);
        throw this.damaged(id, `the file ends at ${id * pageSize + read}`);
      }
      this.#admit(page);
    }
    this.#lastLength = page.length;
    // The neighbours came along: keep those that are pages in their own right.
    page.pins++;
    for (let other = first; other < first + perRead && other < this.pageCount; other++) {
      const otherAt = (other - first) * pageSize;
      if (other < 2 || other === id || otherAt + pageSize > got || this.#slotOf[other] !== 0) continue;
      const head = otherAt >>> 2;
      if (this.#scratchWords[head + LOW_WORD] !== other || this.#scratchWords[head + 3] !== 0) continue;
      const neighbour = this.cache.tryAllocate(this, other);
      if (neighbour === undefined) break;
      neighbour.bytes.set(this.#scratchBytes.subarray(otherAt, otherAt + pageSize), neighbour.at);
      if (checkNodePage(neighbour, this.#bounds) === undefined) this.#slotOf[other] = neighbour.slot + 1;
      else this.cache.drop(neighbour);
    }
    page.pins--;
    return page;
  }

  /** What a sound page of the file keeps to. */
  get bounds(): NodeBounds {
    return this.#bounds;
  }

  /** Overflow pages as the header says, checked against the file. */
  overflowOf(words: Uint32Array, at: number, id: number): number {
    const overflow = overflowOf(words, at);
    if (overflow >= this.pageCount || id + overflow >= this.pageCount)
      throw this.damaged(id, `${overflow} overflow pages go beyond the page count ${this.pageCount}`);
    if ((overflow + 1) * this.pageSize > RUN_BYTES_MAX)
      throw this.damaged(id, `${overflow} overflow pages are more than any value takes`);
    return overflow;
  }

  #install(from: Uint8Array, at: number, id: number, overflow: number): CachedPage {
    const length = (overflow + 1) * this.pageSize;
    const page = this.cache.allocate(this, id, length);
    page.bytes.set(from.subarray(at, at + length), page.at);
    this.#admit(page);
    return page;
  }

  #admit(page: CachedPage): void {
    const reason = checkNodePage(page, this.#bounds);
    if (reason !== undefined) {
      this.cache.drop(page);
      throw this.damaged(page.id, reason);
    }
    this.#slotOf[page.id] = page.slot + 1;
    this.pagesRead += page.length / this.pageSize;
  }
}
