/**
 * Pages that stay in the cache only if they are read soon, oldest first (the small queue of S3-FIFO):
 *
 * - What a commit wrote. Most of it is never read: values go to watchers and readers from the write buffer.
 * - What a look-up read into a full cache, where it could not go past it (`CacheBypass`). A list of all keys reads
 *   each page of a large file, and none of them soon again.
 *
 * They get a small part of the cache, and the memory of the oldest serves the next. So a server that is only written to
 * does not fill its cache, and what is read often stays in it.
 */
import type { CachedPage } from "./cached-page.ts";

export class ProbationQueue {
  readonly #bytesMax: number;
  readonly #leave: (page: CachedPage) => void;
  #pages: CachedPage[];
  /** Index of the oldest. */
  #first: number;
  #bytes: number;

  /** `leave` takes a page out of the cache that was not read while `bytesMax` were added after it. */
  constructor(bytesMax: number, leave: (page: CachedPage) => void) {
    this.#bytesMax = bytesMax;
    this.#leave = leave;
    this.#pages = [];
    this.#first = 0;
    this.#bytes = 0;
  }

  add(page: CachedPage): void {
    page.referenced = false;
    this.#pages.push(page);
    this.#bytes += page.length;
    while (this.#bytes > this.#bytesMax) {
      const oldest = this.#pages[this.#first++]!;
      if (oldest.pins > 0) {
        // The commit still takes keys from it.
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
