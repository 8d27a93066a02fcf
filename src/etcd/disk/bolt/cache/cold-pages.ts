/**
 * Loads pages that a commit needs and that are not cached. They are read into a reusable buffer, as in a tree walk.
 * Only the pages that the commit modifies enter the cache. A leaf that loses all its entries, as many do after a
 * compaction, does not.
 */
import type { NodePage } from "../format/node-page.ts";
import { PageWindow } from "./page-window.ts";
import type { Pager } from "./pager.ts";

/** The target size of one read step. A step has fewer pages if they are large. */
const STEP_BYTES = 2 << 20;
const STEP_PAGES_MAX = 32;
/** If the average page was longer than this, the read buffer has grown so large that the next commit gets a new one. */
const LONG_PAGE_BYTES = 1 << 16;

export interface ColdPages {
  readonly ids: readonly number[];
  /** Returns true if the page should enter the cache. `page` is valid only in the current turn. */
  needs(page: NodePage): boolean;
}

export class ColdPageReader {
  readonly #pager: Pager;
  #window: PageWindow;
  /** Moving average of page lengths. */
  #pageBytes = STEP_BYTES / 8;

  constructor(pager: Pager) {
    this.#pager = pager;
    this.#window = new PageWindow(pager);
  }

  /**
   * Reads the pages and caches those that are needed. One call at a time. Rejects with BoltDamagedError or FileError.
   */
  async read(cold: ColdPages): Promise<void> {
    const { ids } = cold;
    for (let at = 0; at < ids.length;) {
      const count = Math.min(STEP_PAGES_MAX, Math.ceil(STEP_BYTES / this.#pageBytes));
      const step = ids.slice(at, at + count);
      const loaded = await this.#window.load(step);
      for (const id of step.slice(0, loaded)) {
        const page = this.#window.page(id);
        this.#pageBytes += (page.length - this.#pageBytes) / 4;
        if (cold.needs(page)) this.#pager.keep(page);
      }
      at += loaded;
    }
  }

  /** Call when the commit has finished. */
  end(): void {
    if (this.#pageBytes > LONG_PAGE_BYTES) this.#window = new PageWindow(this.#pager);
  }
}
