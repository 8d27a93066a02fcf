/**
 * Page bookkeeping for one commit: allocates free pages, records the pages that the new transaction no longer uses, and
 * can roll all of that back.
 */

import type { Clock } from "../../../../base/io/clock.ts";
import { Slices } from "../../../../base/io/slices.ts";
import type { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import type { NodePage } from "../format/node-page.ts";
import type { FreePages } from "../freelist/free-pages.ts";
import { PageWriter } from "./page-writer.ts";

/** The pages that one commit allocates and frees. */
export class WriteTransaction {
  readonly pager: Pager;
  readonly writer: PageWriter;
  /** The page ranges that the new transaction no longer uses, as flat (first page, count) pairs. */
  readonly freed: number[] = [];
  readonly slices: Slices;
  readonly #txid: number;
  readonly #free: FreePages;
  readonly #allocated: number[] = [];
  readonly #pageCountBefore: number;

  constructor(txid: number, pager: Pager, free: FreePages, clock: Clock) {
    this.pager = pager;
    this.writer = new PageWriter(pager);
    this.slices = new Slices(clock);
    this.#txid = txid;
    this.#free = free;
    this.#pageCountBefore = free.pageCount;
  }

  /** The number of pages in the file, including the new ones. */
  get pageCount(): number {
    return this.#free.pageCount;
  }

  /** Allocates a pinned node of `pages` adjacent pages, which this commit will write. */
  newPage(pages: number): CachedPage {
    const id = this.#free.allocate(pages);
    this.#free.pending.written(this.#txid, id, pages);
    this.#allocated.push(id, pages);
    if (this.#free.pageCount > this.pager.pageCount) this.pager.pageCount = this.#free.pageCount;
    const page = this.pager.newPage(id, pages);
    this.writer.add(page);
    return page;
  }

  /** Records that the node's pages are not part of the new tree. */
  freePage(page: NodePage): void {
    const { freed } = this;
    const pages = page.length / this.pager.pageSize;
    const last = freed.length - 2;
    // Coalesce adjacent ranges, which are common because old revisions are adjacent in the file. That keeps the lists
    // short: a slowly read snapshot retains all of its pages that compactions free meanwhile, and they are then all
    // released in one turn.
    if (last >= 0 && freed[last]! + freed[last + 1]! === page.id) freed[last + 1]! += pages;
    else freed.push(page.id, pages);
  }

  /** Rolls the commit back, as if it had never started. */
  undo(): void {
    this.pager.cache.unpinAll(this.pager);
    for (let i = 0; i < this.#allocated.length; i += 2) {
      const first = this.#allocated[i]!;
      const count = this.#allocated[i + 1]!;
      for (let id = first; id < first + count; id++) this.pager.forget(id);
      this.#free.add(first, count);
    }
    this.#free.shrink(this.#pageCountBefore);
    this.pager.pageCount = this.#pageCountBefore;
  }
}
