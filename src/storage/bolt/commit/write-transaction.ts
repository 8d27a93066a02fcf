/**
 * The pages of one commit: takes free pages for new ones, notes which the new transaction does not use, undoes all of
 * it.
 */
import type { NodePage } from "../../../codec/bolt/node-page.ts";
import type { Clock } from "../../../io/clock.ts";
import { Slices } from "../../../io/slices.ts";
import type { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import type { FreePages } from "../freelist/free-pages.ts";
import { PageWriter } from "./page-writer.ts";

/** Everything that one commit takes and gives back. */
export class WriteTransaction {
  readonly pager: Pager;
  readonly writer: PageWriter;
  /** Runs (first page, count) that the new transaction does not use. */
  readonly freed: number[];
  readonly slices: Slices;
  readonly #txid: number;
  readonly #free: FreePages;
  readonly #allocated: number[];
  readonly #pageCountBefore: number;

  constructor(txid: number, pager: Pager, free: FreePages, clock: Clock) {
    this.pager = pager;
    this.writer = new PageWriter(pager);
    this.freed = [];
    this.slices = new Slices(clock);
    this.#txid = txid;
    this.#free = free;
    this.#allocated = [];
    this.#pageCountBefore = free.pageCount;
  }

  /** Of the file, with the new pages. */
  get pageCount(): number {
    return this.#free.pageCount;
  }

  /** A fresh pinned page of so many adjacent pages, which will be written with this commit. */
  newPage(pages: number): CachedPage {
    const id = this.#free.allocate(pages);
    this.#free.pending.written(this.#txid, id, pages);
    this.#allocated.push(id, pages);
    if (this.#free.pageCount > this.pager.pageCount) this.pager.pageCount = this.#free.pageCount;
    const page = this.pager.newPage(id, pages);
    this.writer.add(page);
    return page;
  }

  /** The pages are not part of the new tree. */
  freePage(page: NodePage): void {
    const { freed } = this;
    const pages = page.length / this.pager.pageSize;
    const last = freed.length - 2;
    // Old revisions lie side by side. A backup that is read slowly keeps all of its own that compactions free
    // meanwhile, and then that is given free in one turn.
    if (last >= 0 && freed[last]! + freed[last + 1]! === page.id) freed[last + 1]! += pages;
    else freed.push(page.id, pages);
  }

  /** As if the commit had never begun. */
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
