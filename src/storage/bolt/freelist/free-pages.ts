/**
 * Which pages of a file are free, and which will be.
 *
 * Pages that a transaction replaced are pending while older ones need them (`pending-pages.ts`). Nothing of this is on
 * disk (NoFreelistSync): opening a file rebuilds it from what the tree reaches.
 *
 * New pages come from the front of the file. That keeps free pages together at its end, where long runs fit: a file of
 * values of 0.1 to 20 kB is an eighth smaller than when the search goes on behind the last find.
 */
import { assert } from "../../../base/assert.ts";
import { PageBitmap } from "./page-bitmap.ts";
import { PendingPages } from "./pending-pages.ts";

export class FreePages {
  readonly pending: PendingPages;
  readonly #free: PageBitmap;
  #pageCount: number;
  #freeCount: number;
  /** Behind the pages that were taken last. */
  #next: number;

  constructor(pageCount: number) {
    this.pending = new PendingPages();
    this.#free = new PageBitmap(pageCount);
    this.#pageCount = pageCount;
    this.#freeCount = 0;
    this.#next = pageCount;
  }

  /** High-water mark: pages in the file. */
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

  /** Makes pages free. */
  add(first: number, count: number): void {
    assert(first >= 2 && first + count <= this.#pageCount, "free pages are pages of the file");
    this.#free.set(first, count);
    this.#freeCount += count;
  }

  /**
   * Takes `count` adjacent pages: those behind the last ones when they are free, for one write takes them all; else the
   * first that are free, or the end of the file with as many new ones as it needs.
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
    // New pages were never free.
    this.#take(first, Math.min(count, end - first));
    this.#next = first + count;
    return first;
  }

  #isFreeRun(first: number, count: number): boolean {
    for (let id = first; id < first + count; id++) if (!this.isFree(id)) return false;
    return true;
  }

  /** Takes these free pages. */
  #take(first: number, count: number): void {
    this.#free.clear(first, count);
    this.#freeCount -= count;
  }

  /** Back to the page count before a commit that is given up; its pages were given back with {@link add}. */
  shrink(pageCount: number): void {
    for (let id = pageCount; id < this.#pageCount; id++) if (this.isFree(id)) this.#take(id, 1);
    this.#pageCount = pageCount;
  }

  /**
   * Frees the pending pages that neither the oldest transaction of a meta page nor a reader needs; `freed` is called
   * for each run.
   */
  release(oldestTxid: number, freed: (first: number, count: number) => void): void {
    this.pending.release(oldestTxid, (first, count) => {
      this.add(first, count);
      freed(first, count);
    });
  }
}
