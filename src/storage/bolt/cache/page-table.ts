/**
 * What a pager knows of each page of its file, in five bytes: where the cache has it or when it was read past the
 * cache, and how long it was when last seen.
 */

const PAGES_MIN = 1024;
const SPAN_MAX = 255;
const TIME_MASK = 2 ** 30 - 1;

export class PageTable {
  /** Above 0: the slot plus 1. Below 0: the complement of the time at which the page was read past the cache. */
  #slots: Int32Array = new Int32Array(PAGES_MIN);
  #spans: Uint8Array = new Uint8Array(PAGES_MIN);
  /** Counts the pages that were read past the cache, and wraps around. */
  #time: number = 0;

  /** Makes room for page numbers below `pageCount`. */
  reserve(pageCount: number): void {
    if (pageCount <= this.#slots.length) return;
    const slots = new Int32Array(pageCount + (pageCount >> 1));
    const spans = new Uint8Array(slots.length);
    slots.set(this.#slots);
    spans.set(this.#spans);
    this.#slots = slots;
    this.#spans = spans;
  }

  /** Negative when the page is not cached. */
  slotOf(id: number): number {
    return this.#slots[id]! - 1;
  }

  setSlot(id: number, slot: number): void {
    this.#slots[id] = slot + 1;
  }

  /** The page, which is not cached, was read past the cache. These notes take the place of S3-FIFO's ghost queue. */
  noteBypass(id: number, pages: number): void {
    this.#slots[id] = ~this.#time;
    this.#time = (this.#time + pages) & TIME_MASK;
  }

  /** Pages that were read past the cache from this one on; infinitely many if it was not, or has been cached since. */
  pagesSinceBypass(id: number): number {
    const noted = this.#slots[id]!;
    return noted < 0 ? (this.#time - ~noted) & TIME_MASK : Number.POSITIVE_INFINITY;
  }

  /**
   * How many pages to read for a node, its overflow pages included; undefined when it was never seen, or is very long.
   * A hint: the node's header decides.
   */
  spanOf(id: number): number | undefined {
    return this.#spans[id] || undefined;
  }

  setSpan(id: number, pages: number): void {
    this.#spans[id] = pages > SPAN_MAX ? 0 : pages;
  }
}
