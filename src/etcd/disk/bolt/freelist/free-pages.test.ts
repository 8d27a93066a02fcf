import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../../test/support/prng.ts";
import { FreePages } from "./free-pages.ts";

/**
 * The model of allocation: right after the previous allocation if those pages are free, else the first free range that
 * fits, else starting with the free pages at the end of the file.
 */
function placeFor(count: number, free: ReadonlySet<number>, next: number, pageCount: number): number {
  let isNextFree = true;
  for (let id = next; id < next + count; id++) isNextFree &&= free.has(id);
  if (isNextFree) return next;
  let first = 2;
  for (let id = first; id < pageCount && id < first + count; id++) if (!free.has(id)) first = id + 1;
  return first;
}

test("FreePages matches a model of page-number sets through random allocations, pending pages and readers", () => {
  for (const seed of [1, 2, 3]) {
    const random = new Prng(seed);
    const pages = new FreePages(100);
    pages.add(2, 98);
    const free = new Set<number>(Array.from({ length: 98 }, (_, i) => i + 2));
    const used: [number, number][] = [];
    /** For each page, the transactions that wrote it and that replaced it. */
    const written = new Map<number, number>();
    const replaced = new Map<number, number>();
    const isRead = (id: number): boolean =>
      readers.some((reader) => written.get(id)! <= reader && reader < replaced.get(id)!);
    const readers: number[] = [];
    let txid = 1;
    let pageCount = 100;
    let next = pageCount;
    for (let step = 0; step < 4000; step++) {
      const what = random.next();
      if (what < 0.5) {
        const count = random.chance(0.7) ? 1 : 1 + random.integer(40);
        const first = placeFor(count, free, next, pageCount);
        assert.equal(pages.allocate(count), first, `seed ${seed}, step ${step}`);
        pages.pending.written(txid + 1, first, count);
        for (let id = first; id < first + count; id++) {
          free.delete(id);
          written.set(id, txid + 1);
        }
        next = first + count;
        pageCount = Math.max(pageCount, next);
        // Coalesce ranges, so that pages written by several transactions are replaced as one range.
        const last = used.at(-1);
        if (last !== undefined && last[0] + last[1] === first && random.chance(0.5)) last[1] += count;
        else used.push([first, count]);
      } else if (what < 0.9) {
        txid++;
        const runs: number[] = [];
        for (let i = random.integer(4); i > 0 && used.length > 0; i--)
          runs.push(...used.splice(random.integer(used.length), 1)[0]!);
        for (let i = 0; i < runs.length; i += 2)
          for (let id = runs[i]!; id < runs[i]! + runs[i + 1]!; id++) replaced.set(id, txid);
        pages.pending.add(txid, runs);
        const oldest = txid - random.integer(2);
        pages.release(oldest, () => undefined);
        for (const [id, by] of replaced) if (by <= oldest && !isRead(id) && replaced.delete(id)) free.add(id);
      } else if (what < 0.95) {
        pages.pending.addReader(txid);
        readers.push(txid);
      } else if (readers.length > 0) pages.pending.removeReader(readers.splice(random.integer(readers.length), 1)[0]!);
      assert.equal(pages.freeCount, free.size, `seed ${seed}, step ${step}`);
      assert.equal(pages.pageCount, pageCount);
      assert.equal(pages.pending.readerCount, readers.length);
      assert.equal(pages.pending.spareCount, [...replaced.keys()].filter((id) => !isRead(id)).length);
    }
    for (let id = 0; id < pageCount + 10; id++)
      assert.equal(pages.isFree(id), free.has(id), `seed ${seed}: page ${id}`);
  }
});

test("FreePages allocates first fit, and uses free pages at the end of the file before it grows", () => {
  const pages = new FreePages(1000);
  pages.add(20, 70);
  assert.equal(pages.allocate(65), 20);
  assert.equal(pages.allocate(6), 1000, "only five are left in a row");
  assert.equal(pages.allocate(5), 85);
  pages.add(20, 65);
  assert.equal(pages.allocate(10), 20);
  assert.equal(pages.allocate(55), 30);
  assert.equal(pages.freeCount, 0);
  pages.add(996, 10);
  pages.add(500, 1);
  assert.equal(pages.allocate(12), 996);
  assert.equal(pages.pageCount, 1008);
  pages.add(20, 1);
  assert.deepEqual([pages.allocate(1), pages.allocate(1), pages.allocate(1)], [20, 500, 1008]);
});

test("a page that existed when the file was opened is kept for a reader, even if nothing was written near it", () => {
  const free = new FreePages(100);
  free.pending.addReader(5);
  free.pending.add(6, [90, 1]);
  free.release(7, () => undefined);
  assert.equal(free.isFree(90), false);
  free.pending.removeReader(5);
  free.release(7, () => undefined);
  assert.equal(free.isFree(90), true);
});
