/**
 * The page cache, shared by the files of one backend (two files during a defragmentation).
 *
 * A single page lives in a fixed-size frame (`frame-memory.ts`). A run, which is a node with overflow pages, gets its
 * own buffer from a second budget.
 *
 * Eviction uses the second-chance algorithm. Two kinds of page are never evicted: pinned pages, which a commit is
 * building or writing, and pages accessed in the current turn, because running code may hold views of them. Turns are
 * counted (through `nextTurn`) only once nearly all frames are in use. If nothing can be evicted, a page gets its own
 * buffer, which the garbage collector reclaims later.
 */

import type { Clock } from "../../../../base/io/clock.ts";
import { uninitializedBuffer } from "../../../../base/platform.ts";
import { wordsOf } from "../format/layout.ts";
import { NodePage } from "../format/node-page.ts";
import { CachedPage, type PageOwner } from "./cached-page.ts";
import { FrameMemory } from "./frame-memory.ts";
import { ProbationQueue } from "./probation-queue.ts";

export interface PageCacheOptions {
  readonly clock: Clock;
  /** The total budget for single pages and multi-page nodes. */
  readonly cacheBytes: number;
  readonly pageSize: number;
}

const FRAMES_MIN = 64;
/**
 * The share of the budget for pages on probation, which stay cached only if they are read again soon
 * (`probation-queue.ts`).
 */
const PROBATION_SHARE = 1 / 32;
/** Every member that writes fills the probation queue. A page that has left it is still in the kernel's cache. */
const PROBATION_BYTES_MAX = 2 << 20;
/** The leaves of a repeated range read stay cached if they fit in this share of the budget. */
const REPEATED_LIST_SHARE = 1 / 4;
/** Above this utilization the cache counts as full, and new pages pass through the probation queue. */
const FULL_SHARE = 7 / 8;
/** The maximum size of the pool of spare buffers for multi-page nodes. */
const POOL_BYTES_MAX = 8 << 20;

/**
 * Multi-page nodes get a quarter of a small budget, and a sixteenth of a large one. The kernel caches the file too, and
 * for a large value a read from there adds little to the copies that a response needs anyway (ADR 0042).
 */
function runBudget(cacheBytes: number): number {
  return Math.floor(Math.max(Math.min(cacheBytes / 4, 16 << 20), cacheBytes / 16));
}

/** Rounds a buffer size up to one of four size classes per power of two, so that the buffer can be reused. */
function capacityFor(length: number, pageSize: number): number {
  const step = Math.max(pageSize, 2 ** Math.floor(Math.log2(length)) / 4);
  return Math.ceil(length / step) * step;
}

export class PageCache {
  readonly pageSize: number;
  readonly clock: Clock;
  /**
   * A page counts as reread soon, and so stays cached, if at most this many bytes of other pages were read in between.
   */
  readonly probationBytes: number;
  /** Like `probationBytes`, for a leaf of a range read that proceeds in file order. */
  readonly repeatedListBytes: number;
  readonly #frameCount: number;
  readonly #runBytesMax: number;
  readonly #frames: FrameMemory;
  readonly #slots: (CachedPage | undefined)[] = [];
  /** The first frame that has never been used. */
  #freshFrame = 0;
  readonly #freeFrames: number[] = [];
  readonly #freeSlots: number[] = [];
  #hand = 0;
  #runHand = 0;
  #runBytes = 0;
  #turn = 0;
  /** The last turn (as counted by `#turn`) in which no frame could be evicted. */
  #exhaustedTurn = -1;
  #isTurnEndScheduled = false;
  #retired: CachedPage[] = [];
  /** Spare buffers for multi-page nodes, by capacity. */
  readonly #pool = new Map<number, ArrayBuffer[]>();
  #poolBytes = 0;
  readonly #probation: ProbationQueue;
  #bypass: CacheBypass | undefined;

  constructor(options: PageCacheOptions) {
    this.pageSize = options.pageSize;
    this.clock = options.clock;
    this.#frameCount = Math.max(FRAMES_MIN, Math.floor((options.cacheBytes * 0.75) / options.pageSize));
    this.#runBytesMax = Math.max(FRAMES_MIN * options.pageSize, runBudget(options.cacheBytes));
    this.#frames = new FrameMemory(this.#frameCount, options.pageSize);
    this.probationBytes = options.cacheBytes * PROBATION_SHARE;
    this.repeatedListBytes = options.cacheBytes * REPEATED_LIST_SHARE;
    this.#probation = new ProbationQueue(Math.min(this.probationBytes, PROBATION_BYTES_MAX), (page) => {
      page.owner.dropSlot(page.id, page.slot);
      this.retire(page);
    });
  }

  /** Created on first use, because most caches never fill. */
  get bypass(): CacheBypass {
    this.#bypass ??= new CacheBypass(this.clock);
    return this.#bypass;
  }

  /** Memory that pages occupy, in bytes. */
  get usedBytes(): number {
    return (this.#freshFrame - this.#freeFrames.length) * this.pageSize + this.#runBytes;
  }

  /** Reserves memory for a file of `pages` pages that is about to be opened. */
  expect(pages: number): void {
    this.#frames.expect(pages);
  }

  /** True if pages of `length` bytes can be added without soon evicting others. */
  hasSpaceFor(length: number): boolean {
    if (length > this.pageSize) return this.#runBytes < this.#runBytesMax * FULL_SHARE;
    return this.#freshFrame - this.#freeFrames.length < this.#frameCount * FULL_SHARE;
  }

  /** The number of pages that a commit has pinned. Zero between commits. */
  get pinnedPages(): number {
    let count = 0;
    for (const page of this.#slots) if (page !== undefined && page.pins > 0) count++;
    return count;
  }

  /** Returns the page in an occupied slot. */
  page(slot: number): CachedPage {
    return this.#slots[slot]!;
  }

  /** Marks a page as recently used. Its views stay valid for the current turn. */
  touch(page: CachedPage): void {
    page.turn = this.#turn;
    page.referenced = true;
  }

  /** Keeps views of the page valid for the current turn, without marking it as recently used. */
  hold(page: CachedPage): void {
    page.turn = this.#turn;
  }

  /**
   * Allocates a page of `length` bytes with arbitrary contents. The caller fills it and records `page.slot` in its
   * table.
   */
  allocate(owner: PageOwner, id: number, length: number): CachedPage {
    if (length === this.pageSize) {
      const page = this.tryAllocate(owner, id);
      if (page !== undefined) return page;
    }
    return this.#allocateOwnBuffer(owner, id, length);
  }

  /** Like {@link allocate}, for a single page that is optional to cache. Returns undefined if no frame is available. */
  tryAllocate(owner: PageOwner, id: number): CachedPage | undefined {
    const frame = this.#takeFrame();
    if (frame < 0) return undefined;
    const page = new CachedPage(owner, id, this.#frames.frame(frame), frame, this.#turn);
    this.#slots[frame] = page;
    return page;
  }

  /** Removes a page from its slot and frees its memory for reuse. No view of the page may still be in use. */
  drop(page: CachedPage): void {
    const slot = page.slot;
    if (slot < 0) return;
    page.slot = -1;
    this.#slots[slot] = undefined;
    if (slot < this.#frameCount) this.#freeFrames.push(slot);
    else {
      this.#runBytes -= page.length;
      this.#freeSlots.push(slot);
      if (page.turn !== this.#turn) this.#keepBuffer(page.bytes.buffer as ArrayBuffer);
    }
  }

  #takeBuffer(capacity: number): ArrayBuffer {
    const buffer = this.#pool.get(capacity)?.pop();
    if (buffer === undefined) return uninitializedBuffer(capacity);
    this.#poolBytes -= capacity;
    return buffer;
  }

  /**
   * Pools a buffer that is no longer referenced. Allocating new external memory would trigger V8's garbage collector.
   */
  #keepBuffer(buffer: ArrayBuffer): void {
    const capacity = buffer.byteLength;
    if (this.#poolBytes + capacity > POOL_BYTES_MAX) {
      // The pool is full. Drop the buffers of other sizes, since this size is the one in use now.
      const same = this.#pool.get(capacity);
      this.#pool.clear();
      if (same !== undefined) this.#pool.set(capacity, same);
      this.#poolBytes = (same?.length ?? 0) * capacity;
      if (this.#poolBytes + capacity > POOL_BYTES_MAX) return;
    }
    const buffers = this.#pool.get(capacity);
    if (buffers === undefined) this.#pool.set(capacity, [buffer]);
    else buffers.push(buffer);
    this.#poolBytes += capacity;
  }

  /** Drops a page after the current turn, when no code can hold a view of it. */
  retire(page: CachedPage): void {
    this.#retired.push(page);
    this.#scheduleTurnEnd();
  }

  /**
   * Caches the page briefly, and keeps it only if it is read in that time. Older unpinned pages may be dropped for it
   * at the end of this turn, even if they get pinned before then. A commit pins pages while it merges changes into the
   * tree, so the code of that merge must not call this.
   */
  putOnProbation(page: CachedPage): void {
    this.#probation.add(page);
  }

  /** Evicts multi-page nodes down to their budget. Call after a commit has unpinned its pages. */
  trim(): void {
    if (this.#runBytes > this.#runBytesMax) this.#evictRuns(0);
  }

  /** Unpins all pages of an owner whose commit was rolled back. */
  unpinAll(owner: PageOwner): void {
    for (const page of this.#slots) if (page !== undefined && page.owner === owner) page.pins = 0;
  }

  #takeFrame(): number {
    const free = this.#freeFrames.pop();
    if (free !== undefined) return free;
    if (this.#freshFrame < this.#frameCount) {
      if (this.#freshFrame * 8 > this.#frameCount * 7) this.#scheduleTurnEnd();
      this.#slots[this.#freshFrame] = undefined;
      return this.#freshFrame++;
    }
    this.#scheduleTurnEnd();
    if (this.#exhaustedTurn === this.#turn) return -1;
    const limit = this.#frameCount * 2;
    for (let step = 0; step < limit; step++) {
      const frame = this.#hand;
      this.#hand = frame + 1 === this.#frameCount ? 0 : frame + 1;
      const page = this.#slots[frame];
      // #freeFrames was empty, so a frame without a page is one that is being allocated right now.
      if (page === undefined) continue;
      if (page.pins > 0 || page.turn === this.#turn) continue;
      if (page.referenced) {
        page.referenced = false;
        continue;
      }
      page.owner.dropSlot(page.id, frame);
      page.slot = -1;
      this.#slots[frame] = undefined;
      return frame;
    }
    // Searching again is useless until the next turn.
    this.#exhaustedTurn = this.#turn;
    return -1;
  }

  #allocateOwnBuffer(owner: PageOwner, id: number, length: number): CachedPage {
    this.#scheduleTurnEnd();
    if (this.#runBytes + length > this.#runBytesMax) this.#evictRuns(length);
    let slot = this.#freeSlots.pop();
    if (slot === undefined) {
      // Slots for pages with their own buffer come after the frames' slots, so first pad the array for unused frames.
      while (this.#slots.length < this.#frameCount) this.#slots.push(undefined);
      slot = this.#slots.length;
      this.#slots.push(undefined);
    }
    const buffer = this.#takeBuffer(capacityFor(length, this.pageSize));
    const memory = { bytes: new Uint8Array(buffer), words: new Uint32Array(buffer), at: 0, length };
    const page = new CachedPage(owner, id, memory, slot, this.#turn);
    this.#slots[slot] = page;
    this.#runBytes += length;
    return page;
  }

  #evictRuns(length: number): void {
    const first = this.#frameCount;
    const count = this.#slots.length - first;
    for (let step = 0; step < count * 2 && this.#runBytes + length > this.#runBytesMax; step++) {
      if (this.#runHand >= count) this.#runHand = 0;
      const page = this.#slots[first + this.#runHand++];
      if (page === undefined || page.pins > 0) continue;
      if (page.referenced) {
        page.referenced = false;
        continue;
      }
      // This is safe even for a page accessed in this turn: its buffer is then left to the garbage collector instead of
      // being reused.
      page.owner.dropSlot(page.id, page.slot);
      this.drop(page);
    }
  }

  #scheduleTurnEnd(): void {
    if (this.#isTurnEndScheduled) return;
    this.#isTurnEndScheduled = true;
    this.clock.nextTurn(() => {
      this.#isTurnEndScheduled = false;
      this.#turn++;
      const retired = this.#retired;
      this.#retired = [];
      for (const page of retired) this.drop(page);
    });
  }
}

const LEAF_BYTES_MAX = 65536;
/** The buffer size for all values that are read in one turn. */
const VALUES_BYTES = 2 << 20;

/**
 * Lets a single-key lookup bypass a full cache (ADR 0042). The leaf is read into a buffer that the next lookup reuses,
 * and only the value is kept, for the current turn. That buffer stays in the CPU cache, and no object lives long enough
 * for the garbage collector to copy it.
 */
class CacheBypass {
  readonly #clock: Clock;
  readonly #leafBytes: Uint8Array = new Uint8Array(LEAF_BYTES_MAX);
  readonly #leafWords: Uint32Array = wordsOf(this.#leafBytes);
  readonly #values: Uint8Array = new Uint8Array(VALUES_BYTES);
  #valuesEnd = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns memory to read a page into, valid until the next call. Returns undefined if the page is too long, or if the
   * value buffer may be too full for its value.
   */
  lend(id: number, length: number): NodePage | undefined {
    if (length > LEAF_BYTES_MAX || this.#valuesEnd + length > VALUES_BYTES) return undefined;
    return new NodePage(id, this.#leafBytes, this.#leafWords, 0, length);
  }

  /** Copies a value out of the page from {@link lend}. The copy is valid for the current turn. */
  keep(value: Uint8Array): Uint8Array {
    const at = this.#valuesEnd;
    if (at === 0) this.#clock.nextTurn(() => void (this.#valuesEnd = 0));
    this.#values.set(value, at);
    this.#valuesEnd += value.length;
    return this.#values.subarray(at, this.#valuesEnd);
  }
}
