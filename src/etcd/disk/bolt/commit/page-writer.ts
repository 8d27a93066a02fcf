/**
 * Writes a commit's new pages in the thread pool. Pages that are adjacent in the file form one writev call, and pages
 * that are also adjacent in memory form one buffer of it. Pages are written directly from the cache, without a copy,
 * and stay pinned until they are written.
 *
 * The calls are issued at once. Each is a short copy into the OS page cache, but a busy event loop notices its
 * completion 25 ms later. Issued sequentially, the writes into the 50 gaps that a compaction leaves for a commit to
 * fill took over a second. Only a commit's first call goes alone. If the file system is stalled, it then blocks one of
 * the pool's four threads instead of all, which logins and large reads need too.
 */
import type { File } from "../../../../base/io/file-system.ts";
import type { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import { KEPT_BYTES_MAX } from "../tree/node-content.ts";

/** Linux accepts at most 1024 buffers in one writev call. */
const PARTS_MAX = 1000;

interface WriteRun {
  readonly position: number;
  readonly parts: Uint8Array[];
}

const isLarge = (page: CachedPage): boolean => page.length > KEPT_BYTES_MAX;

export class PageWriter {
  readonly #pager: Pager;
  readonly #file: File;
  readonly #pageSize: number;
  #pages: CachedPage[] = [];
  #waitingBytes = 0;
  #hasWritten = false;

  constructor(pager: Pager) {
    this.#pager = pager;
    this.#file = pager.file;
    this.#pageSize = pager.pageSize;
  }

  /** The size of the pages that are waiting for {@link flush}. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  add(page: CachedPage): void {
    this.#pages.push(page);
    this.#waitingBytes += page.length;
  }

  /** Writes the waiting pages. Rejects with the first FileError. The pages are not durable until a datasync. */
  async flush(): Promise<void> {
    const pages = this.#pages;
    this.#pages = [];
    this.#waitingBytes = 0;
    // Keep the last large page cached: the next commit appends after it and needs to read its key.
    const last = pages.findLast(isLarge);
    const runs = this.#runs(pages.sort((a, b) => a.id - b.id));
    const first = this.#hasWritten ? undefined : runs.shift();
    if (first !== undefined) await this.#file.writev(first.parts, first.position);
    this.#hasWritten ||= first !== undefined;
    const written = await Promise.allSettled(runs.map((run) => this.#file.writev(run.parts, run.position)));
    const failed = written.find((outcome) => outcome.status === "rejected");
    // Keep the pages pinned until the commit is rolled back. If they were reread from the file, they would look
    // damaged.
    if (failed !== undefined) throw failed.reason;
    for (const page of pages) {
      page.pins--;
      // Evict a large page right away, so that the next large value reuses its memory. A later read goes to the file.
      if (isLarge(page) && page !== last && page.pins === 0) this.#pager.forget(page.id);
      else this.#pager.cache.putOnProbation(page);
    }
  }

  #runs(pages: readonly CachedPage[]): WriteRun[] {
    const runs: WriteRun[] = [];
    let run: WriteRun | undefined;
    let nextId = -1;
    for (let i = 0; i < pages.length;) {
      const first = pages[i++]!;
      let end = first.at + first.length;
      let afterId = first.id + first.length / this.#pageSize;
      while (i < pages.length && pages[i]!.id === afterId && pages[i]!.bytes === first.bytes && pages[i]!.at === end) {
        end += pages[i]!.length;
        afterId += pages[i]!.length / this.#pageSize;
        i++;
      }
      const part = first.bytes.subarray(first.at, end);
      if (run !== undefined && first.id === nextId && run.parts.length < PARTS_MAX) run.parts.push(part);
      else {
        run = { position: first.id * this.#pageSize, parts: [part] };
        runs.push(run);
      }
      nextId = afterId;
    }
    return runs;
  }
}
