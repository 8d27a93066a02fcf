/**
 * A read buffer for pages that a tree walk visits once. Nearby pages are fetched in one read, and each load reuses the
 * memory of the previous one. The pages do not enter the cache, which would cost a copy and an object each, and evict
 * pages that are reread.
 *
 *     await window.load([17, 18, 19, 40]);      4: one read of 17..19, one of 40; cached pages are not read
 *     window.page(18);                          valid until the next load
 *
 * Only `page()` verifies a page, because a read-ahead load may outlive its walk and the walk's pinned transaction.
 */

import type { File } from "../../../../base/io/file-system.ts";
import { allocateReadBuffer } from "../../../../base/io/read-buffer.ts";
import { wordsOf } from "../format/layout.ts";
import { NodePage } from "../format/node-page.ts";
import type { Pager } from "./pager.ts";

/** The maximum size of one read, and the largest gap between pages that one read covers. */
const READ_BYTES = 2 << 20;
const BRIDGED_BYTES = 32768;
/** The size of 128 single pages, so that the buffer seldom has to grow. */
const MEMORY_BYTES_MIN = 524288;
/**
 * A load guesses the length of unknown nodes from the previous node. This limits the bytes that it reads in vain if the
 * guess is too high.
 */
const GUESSED_BYTES_MAX = 16 << 20;
/**
 * A load stops once it has read this many bytes of nodes that were longer than expected. If large values follow small
 * ones, its 128 pages could otherwise take hundreds of megabytes.
 */
const LONG_BYTES = 2 << 20;
/**
 * A load with more reads than this uses `ScatteredReads`. Fewer reads go to the thread pool, leaving the event loop
 * free.
 */
const POOLED_READS_MAX = 2;

const MISREAD = -1;

type Source = Pick<File, "read">;

interface Group {
  readonly ids: number[];
  /** The group's offset in the window's buffer. */
  readonly at: number;
  readonly length: number;
}

export class PageWindow {
  readonly #pager: Pager;
  #bytes: Uint8Array = new Uint8Array(0);
  #words: Uint32Array = new Uint32Array(0);
  /** Each page's offset in the buffer, or {@link MISREAD} if the page was truncated or has an invalid header. */
  readonly #offsets = new Map<number, number>();
  /** Multi-page nodes that did not fit in their group's read and were read separately. */
  readonly #long = new Map<number, NodePage>();
  /** The overflow page counts of nodes that still need such a separate read. */
  readonly #unread = new Map<number, number>();
  /**
   * Spare buffers for separately read nodes. Allocating one for each node would trigger repeated full garbage
   * collections.
   */
  readonly #spare: Uint8Array[] = [];
  /** The overflow page count of the last node read. It is the estimate for nodes of unknown length. */
  #overflow = 0;
  #loading: Promise<unknown> = Promise.resolve();

  constructor(pager: Pager) {
    this.#pager = pager;
  }

  /**
   * Discards the previous load and reads those of the pages that are not cached. Resolves to the number of leading
   * `ids` that are available: at least one, but fewer than all if the nodes turn out to be long. Rejects with
   * FileError.
   */
  load(ids: readonly number[]): Promise<number> {
    const loading = this.#load(ids);
    this.#loading = loading;
    return loading;
  }

  /** Releases the buffer for use by other windows, as soon as no read is in flight. Must be the last call. */
  close(): void {
    const giveBack = (): void => {
      if (this.#bytes.length > 0) this.#pager.windowMemory.giveBack(this.#bytes);
    };
    this.#loading.then(giveBack, giveBack);
  }

  async #load(ids: readonly number[]): Promise<number> {
    this.#offsets.clear();
    for (const { bytes } of this.#long.values()) this.#spare.push(bytes);
    this.#long.clear();
    this.#unread.clear();
    const groups = this.#groups(ids);
    if (groups.length === 0) return ids.length;
    const { at, length } = groups.at(-1)!;
    if (at + length > this.#bytes.length) {
      this.#bytes = this.#pager.windowMemory.take(Math.max(at + length, 2 * this.#bytes.length, MEMORY_BYTES_MIN));
      this.#words = wordsOf(this.#bytes);
    }
    const source = this.#sourceFor(groups.length);
    // Read sequentially: each concurrent read would take a core from the event loop and a thread from WAL writes.
    for (const group of groups) await this.#read(source, group);
    return this.#unread.size === 0 ? ids.length : this.#loadLong(ids);
  }

  #sourceFor(reads: number): Source {
    return reads > POOLED_READS_MAX ? this.#pager.scatteredReads : this.#pager.reads;
  }

  async #loadLong(ids: readonly number[]): Promise<number> {
    const source = this.#sourceFor(this.#unread.size);
    let bytes = 0;
    for (const [i, id] of ids.entries()) {
      const overflow = this.#unread.get(id);
      if (overflow === undefined) continue;
      if (bytes >= LONG_BYTES) return i;
      const page = await this.#readLong(source, id, overflow);
      if (page === undefined) this.#offsets.set(id, MISREAD);
      else this.#long.set(id, page);
      bytes += page?.length ?? 0;
    }
    return ids.length;
  }

  /** Verifies and returns one of the loaded pages. Throws BoltDamagedError or FileError. */
  page(id: number): NodePage {
    const { verifier } = this.#pager;
    const at = this.#offsets.get(id);
    const page = at === undefined ? this.#long.get(id) : this.#pageAt(at, id);
    // The page was cached at the time of the load. If it has been evicted since, `peek` reads it.
    if (at === undefined && page === undefined) return this.#pager.peek(id);
    return page !== undefined && verifier.isSound(page) ? page : verifier.reread(id);
  }

  #pageAt(at: number, id: number): NodePage | undefined {
    const length = at === MISREAD ? undefined : this.#pager.verifier.lengthOf(this.#words, at, id);
    return length === undefined ? undefined : new NodePage(id, this.#bytes, this.#words, at, length);
  }

  #groups(ids: readonly number[]): Group[] {
    const { pageSize, pageCount } = this.#pager;
    const missing = ids.filter((id) => this.#pager.cached(id) === undefined).sort((a, b) => a - b);
    // A node that is expected to fill a whole read is fetched separately, once its header has given its length.
    const spanMax = Math.min(READ_BYTES, GUESSED_BYTES_MAX / missing.length) / pageSize;
    const endOf = (id: number): number => {
      const span = this.#pager.spanOf(id) ?? this.#overflow + 1;
      return Math.min(id + (span < spanMax ? span : 1), pageCount);
    };
    const groups: Group[] = [];
    let at = 0;
    for (let i = 0; i < missing.length;) {
      const first = missing[i]!;
      const members = [first];
      let end = endOf(first);
      for (i++; i < missing.length; i++) {
        const id = missing[i]!;
        const nextEnd = endOf(id);
        if ((id - end) * pageSize >= BRIDGED_BYTES || (nextEnd - first) * pageSize > READ_BYTES) break;
        members.push(id);
        end = nextEnd;
      }
      const length = end - first;
      groups.push({ ids: members, at, length: length * pageSize });
      at += length * pageSize;
    }
    return groups;
  }

  async #read(source: Source, { ids, at, length }: Group): Promise<void> {
    const { pageSize } = this.#pager;
    const first = ids[0]!;
    const got = await source.read(this.#bytes.subarray(at, at + length), first * pageSize);
    for (const id of ids) {
      const offset = (id - first) * pageSize;
      const nodeBytes = offset + pageSize > got ? undefined : this.#pager.lengthOf(this.#words, at + offset, id);
      if (nodeBytes === undefined) {
        this.#offsets.set(id, MISREAD);
        continue;
      }
      this.#overflow = nodeBytes / pageSize - 1;
      if (offset + nodeBytes <= got) this.#offsets.set(id, at + offset);
      else this.#unread.set(id, this.#overflow);
    }
  }

  async #readLong(source: Source, id: number, overflow: number): Promise<NodePage | undefined> {
    const { pageSize } = this.#pager;
    const length = (overflow + 1) * pageSize;
    let bytes = this.#spare.pop();
    if (bytes === undefined || bytes.length < length) bytes = allocateReadBuffer(length);
    const got = await source.read(bytes.subarray(0, length), id * pageSize);
    return got < length ? undefined : new NodePage(id, bytes, wordsOf(bytes), 0, length);
  }
}
