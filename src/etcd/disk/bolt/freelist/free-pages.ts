/**
 * The free list: tracks which pages of a file are free, and which will become free.
 *
 * Pages that a transaction replaced stay pending while older transactions need them (`pending-pages.ts`). The free list
 * is not stored on disk (NoFreelistSync). Opening a file rebuilds it from the pages that the tree reaches.
 *
 * Allocation is first fit, from the front of the file. That keeps free pages together at the end, where multi-page
 * nodes fit: a file with values of 0.1 to 20 kB is an eighth smaller than with next fit.
 */
import { assert } from "../../../../base/assert.ts";
import { PageBitmap } from "./page-bitmap.ts";
import { PendingPages } from "./pending-pages.ts";

export class FreePages {
  readonly pending: PendingPages = new PendingPages();
  readonly #free: PageBitmap;
  #pageCount: number;
  #freeCount = 0;
  /** The page after the most recent allocation. */
  #next: number;

  constructor(pageCount: number) {
    this.#free = new PageBitmap(pageCount);
    this.#pageCount = pageCount;
    this.#next = pageCount;
  }

  /** The high-water mark: the number of pages in the file. */
  get pageCount(): number {
    return this.#pageCount;
  }

  /** Pages that can be allocated now. */
  get freeCount(): number {
    return this.#freeCount;
  }

  isFree(id: number): boolean {
    return id < this.#pageCount && this.#free.has(id);
  }

  /** Marks pages as free. */
  add(first: number, count: number): void {
    assert(first >= 2 && first + count <= this.#pageCount, "free pages are pages of the file");
    this.#free.set(first, count);
    this.#freeCount += count;
  }

  /**
   * Allocates `count` adjacent pages and returns the first. It prefers the pages right after the previous allocation,
   * so that one write covers both. Otherwise it takes the first free range that fits, or else extends the file.
   */
  allocate(count: number): number {
    const end = this.#pageCount;
    let first = this.#isFreeRun(this.#next, count) ? this.#next : this.#free.firstRun(count);
    if (first < 0) {
      first = end;
      while (this.isFree(first - 1)) first--;
      this.#pageCount = first + count;
      this.#free.reserve(this.#pageCount);
    }
    // Only pages below the old end were in the free list.
    this.#take(first, Math.min(count, end - first));
    this.#next = first + count;
    return first;
  }

  #isFreeRun(first: number, count: number): boolean {
    for (let id = first; id < first + count; id++) if (!this.isFree(id)) return false;
    return true;
  }

  /** Removes these pages from the free list. */
  #take(first: number, count: number): void {
    this.#free.clear(first, count);
    this.#freeCount -= count;
  }

  /**
   * Restores the page count after a rolled-back commit, whose pages must already have been returned with {@link add}.
   */
  shrink(pageCount: number): void {
    for (let id = pageCount; id < this.#pageCount; id++) if (this.isFree(id)) this.#take(id, 1);
    this.#pageCount = pageCount;
  }

  /**
   * Frees the pending pages that no reader and no meta page needs. `oldestTxid` is the oldest transaction that a meta
   * page points to. `freed` is called for each range of pages.
   */
  release(oldestTxid: number, freed: (first: number, count: number) => void): void {
    this.pending.release(oldestTxid, (first, count) => {
      this.add(first, count);
      freed(first, count);
    });
  }
}
