/**
 * A pager's metadata for each page of its file, in five bytes: the page's cache slot or the time when it was read
 * bypassing the cache, and its last known length.
 */

const PAGES_MIN = 1024;
const SPAN_MAX = 255;
const TIME_MASK = 2 ** 30 - 1;

export class PageTable {
  /**
   * If positive, the cache slot plus 1. If negative, the bitwise complement of the `#time` when the page bypassed the
   * cache.
   */
  #slots: Int32Array = new Int32Array(PAGES_MIN);
  #spans: Uint8Array = new Uint8Array(PAGES_MIN);
  /** A logical clock that counts the pages that bypassed the cache. It wraps around. */
  #time: number = 0;

  /** Grows the table to hold page numbers below `pageCount`. */
  reserve(pageCount: number): void {
    if (pageCount <= this.#slots.length) return;
    const slots = new Int32Array(pageCount + (pageCount >> 1));
    const spans = new Uint8Array(slots.length);
    slots.set(this.#slots);
    spans.set(this.#spans);
    this.#slots = slots;
    this.#spans = spans;
  }

  /** Returns the page's cache slot, or a negative number if the page is not cached. */
  slotOf(id: number): number {
    return this.#slots[id]! - 1;
  }

  setSlot(id: number, slot: number): void {
    this.#slots[id] = slot + 1;
  }

  /** Records that an uncached page was read bypassing the cache. These records replace S3-FIFO's ghost queue. */
  noteBypass(id: number, pages: number): void {
    this.#slots[id] = ~this.#time;
    this.#time = (this.#time + pages) & TIME_MASK;
  }

  /**
   * The number of pages that have bypassed the cache since this page did. Infinity if this page never did, or has been
   * cached since.
   */
  pagesSinceBypass(id: number): number {
    const noted = this.#slots[id]!;
    return noted < 0 ? (this.#time - ~noted) & TIME_MASK : Number.POSITIVE_INFINITY;
  }

  /**
   * The length of a node in pages, including overflow pages. Undefined if the node was never seen or is very long. This
   * is only a hint: the node's header is authoritative.
   */
  spanOf(id: number): number | undefined {
    return this.#spans[id] || undefined;
  }

  setSpan(id: number, pages: number): void {
    this.#spans[id] = pages > SPAN_MAX ? 0 : pages;
  }
}
