/**
 * Pages that a commit needs and the cache does not have: read as by a walk, into memory that is used again. Only pages
 * that the commit changes enter the cache, but not a leaf that loses all its entries, as many do after a compaction.
 */
import type { NodePage } from "../../../codec/bolt/node-page.ts";
import { PageWindow } from "./page-window.ts";
import type { Pager } from "./pager.ts";

/** What one step reads: fewer pages when they are long. */
const STEP_BYTES = 2 << 20;
const STEP_PAGES_MAX = 32;
/** After pages of this length the window holds so much memory that the next commit gets a new one. */
const LONG_PAGE_BYTES = 1 << 16;

export interface ColdPages {
  readonly ids: readonly number[];
  /** Whether the page is to enter the cache; looks at it in this turn only. */
  needs(page: NodePage): boolean;
}

export class ColdPageReader {
  readonly #pager: Pager;
  #window: PageWindow;
  /** Moving average of page lengths. */
  #pageBytes: number;

  constructor(pager: Pager) {
    this.#pager = pager;
    this.#window = new PageWindow(pager);
    this.#pageBytes = STEP_BYTES / 8;
  }

  /** One call at a time. Rejects with BoltDamagedError or FileError. */
  async read(cold: ColdPages): Promise<void> {
    const { ids } = cold;
    for (let at = 0; at < ids.length; ) {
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

  /** The commit is over. */
  end(): void {
    if (this.#pageBytes > LONG_PAGE_BYTES) this.#window = new PageWindow(this.#pager);
  }
}
