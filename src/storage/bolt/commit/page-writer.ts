/**
 * Writes the pages that a commit made, off the main thread: sorted into runs of adjacent pages, memory that is adjacent
 * too in one part. The cached page is the write buffer (nothing is copied); it stays pinned until it is written.
 *
 * All runs are handed to the threads at once. Each is a short copy into the system's cache, and a busy event loop
 * notices its end 25 ms later: one after the other, the 50 holes that a compaction leaves for a commit to fill took
 * over a second.
 */
import type { File } from "../../../io/file-system.ts";
import type { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import { KEPT_BYTES_MAX } from "../tree/node-content.ts";

/** Linux takes 1024 parts in one call. */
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
  #pages: CachedPage[];
  #waitingBytes: number;

  constructor(pager: Pager) {
    this.#pager = pager;
    this.#file = pager.file;
    this.#pageSize = pager.pageSize;
    this.#pages = [];
    this.#waitingBytes = 0;
  }

  /** Bytes that wait for {@link flush}. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  add(page: CachedPage): void {
    this.#pages.push(page);
    this.#waitingBytes += page.length;
  }

  /** Writes what waits. Rejects with the first FileError. Not durable before a datasync. */
  async flush(): Promise<void> {
    const pages = this.#pages;
    this.#pages = [];
    this.#waitingBytes = 0;
    // The last large value stays in memory: the next commit puts its values behind it, and looks at its key.
    const last = pages.findLast(isLarge);
    const runs = this.#runs(pages.sort((a, b) => a.id - b.id));
    const written = await Promise.allSettled(runs.map((run) => this.#file.writev(run.parts, run.position)));
    const failed = written.find((outcome) => outcome.status === "rejected");
    // They stay pinned until the commit is undone: read back from the file, they would pass for damage.
    if (failed !== undefined) throw failed.reason;
    for (const page of pages) {
      page.pins--;
      // Its memory serves the next large value. A later read of this one goes to the file.
      if (isLarge(page) && page !== last && page.pins === 0) this.#pager.forget(page.id);
      else this.#pager.cache.putOnProbation(page);
    }
  }

  #runs(pages: readonly CachedPage[]): WriteRun[] {
    const runs: WriteRun[] = [];
    let run: WriteRun | undefined;
    let nextId = -1;
    for (let i = 0; i < pages.length; ) {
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
