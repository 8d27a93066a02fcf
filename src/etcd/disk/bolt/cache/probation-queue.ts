/**
 * A FIFO queue of pages that stay cached only if they are read soon (the small queue of S3-FIFO). It holds:
 *
 * - Pages that a commit wrote. Most are never read, because watchers and readers get new values from the write buffer.
 * - Pages that a lookup read into a full cache when it could not bypass the cache (`CacheBypass` in `page-cache.ts`). A
 *   range read over all keys reads each page of a large file, and none of them again soon.
 *
 * These pages get a small part of the cache, and a new one reuses the memory of the oldest. So a write-only workload
 * does not fill the cache, and frequently read pages stay in it.
 */
import type { CachedPage } from "./cached-page.ts";

export class ProbationQueue {
  readonly #bytesMax: number;
  readonly #leave: (page: CachedPage) => void;
  #pages: CachedPage[] = [];
  /** The index in `#pages` of the oldest queued page. */
  #first = 0;
  #bytes = 0;

  /** `leave` is called to evict a page that was not read before another `bytesMax` bytes of pages were added. */
  constructor(bytesMax: number, leave: (page: CachedPage) => void) {
    this.#bytesMax = bytesMax;
    this.#leave = leave;
  }

  add(page: CachedPage): void {
    page.referenced = false;
    this.#pages.push(page);
    this.#bytes += page.length;
    while (this.#bytes > this.#bytesMax) {
      const oldest = this.#pages[this.#first++]!;
      if (oldest.pins > 0) {
        // Requeue the page: the commit that pinned it still reads keys from it.
        this.#pages.push(oldest);
        break;
      }
      this.#bytes -= oldest.length;
      if (oldest.slot >= 0 && !oldest.referenced) this.#leave(oldest);
    }
    if (this.#first > this.#pages.length / 2) {
      this.#pages = this.#pages.slice(this.#first);
      this.#first = 0;
    }
  }
}
