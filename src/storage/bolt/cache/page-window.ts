/**
 * Pages that a walk sees once: read in pieces as large as their places allow, into memory that the next ones use again.
 * They do not enter the cache: that would cost a copy and an object each, and push out what others read again.
 *
 *     await window.load([17, 18, 19, 40]);      4: one read of 17..19, one of 40; cached pages are not read
 *     window.page(18);                          good until the next load
 *
 * Only `page()` verifies: a load that reads ahead may outlast its walk, and the pinned transaction with it.
 */
import { wordsOf } from "../../../codec/bolt/layout.ts";
import { NodePage } from "../../../codec/bolt/node-page.ts";
import type { File } from "../../../io/file-system.ts";
import { readMemory } from "../../../io/read-memory.ts";
import type { Pager } from "./pager.ts";

/** Longest read, and the largest hole that one read bridges. */
const READ_BYTES = 2 << 20;
const BRIDGED_BYTES = 32768;
/** What 128 short pages take, so that the memory seldom grows. */
const MEMORY_BYTES_MIN = 524288;
/** Most bytes in all that are read for nothing when pages are shorter than the last ones. */
const GUESSED_BYTES_MAX = 16 << 20;
/**
 * With so many bytes of runs that were longer than expected, a load takes no further one: behind small values, its 128
 * pages may be hundreds of megabytes.
 */
const LONG_BYTES = 2 << 20;
/** A load with more reads than this is scattered. Fewer are left to the thread pool, beside which the loop can work. */
const POOLED_READS_MAX = 2;

const MISREAD = -1;

type Source = Pick<File, "read">;

interface Group {
  readonly ids: number[];
  /** Where it begins in the window's memory. */
  readonly at: number;
  readonly length: number;
}

export class PageWindow {
  readonly #pager: Pager;
  #bytes: Uint8Array;
  #words: Uint32Array;
  /** Where each page begins in the memory; {@link MISREAD} if it was cut, or its header is wrong. */
  readonly #offsets: Map<number, number>;
  /** Runs that were longer than the read that met them. */
  readonly #long: Map<number, NodePage>;
  /** Overflow pages of such runs, until they are read. */
  readonly #unread: Map<number, number>;
  /** Memory of such runs that is free: fresh one for each makes V8 collect the whole heap again and again. */
  readonly #spare: Uint8Array[];
  /** Overflow pages of the run that was met last: those of unknown length are likely as long. */
  #overflow: number;
  #loading: Promise<unknown>;

  constructor(pager: Pager) {
    this.#pager = pager;
    this.#bytes = new Uint8Array(0);
    this.#words = new Uint32Array(0);
    this.#offsets = new Map();
    this.#long = new Map();
    this.#unread = new Map();
    this.#spare = [];
    this.#overflow = 0;
    this.#loading = Promise.resolve();
  }

  /**
   * Forgets what was loaded and reads those of the pages that are not cached. Resolves to how many of them are loaded,
   * from the first on: fewer than all, but at least one, when they turn out to be long. Rejects with FileError.
   */
  load(ids: readonly number[]): Promise<number> {
    const loading = this.#load(ids);
    this.#loading = loading;
    return loading;
  }

  /** The last call. The memory goes to other windows as soon as no read is under way. */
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
    // One at a time: each more at once takes a processor from the loop, and a thread from the writes of the log.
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

  /** One of the pages that were loaded. Throws BoltDamagedError or FileError. */
  page(id: number): NodePage {
    const { verifier } = this.#pager;
    const at = this.#offsets.get(id);
    const page = at === undefined ? this.#long.get(id) : this.#pageAt(at, id);
    // Cached when the window was loaded; if not any more it is read now.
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
    // A run that fills a read is read by itself, once its length is known.
    const spanMax = Math.min(READ_BYTES, GUESSED_BYTES_MAX / missing.length) / pageSize;
    const endOf = (id: number): number => {
      const span = this.#pager.spanOf(id) ?? this.#overflow + 1;
      return Math.min(id + (span < spanMax ? span : 1), pageCount);
    };
    const groups: Group[] = [];
    let at = 0;
    for (let i = 0; i < missing.length; ) {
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
    if (bytes === undefined || bytes.length < length) bytes = readMemory(length);
    const got = await source.read(bytes.subarray(0, length), id * pageSize);
    return got < length ? undefined : new NodePage(id, bytes, wordsOf(bytes), 0, length);
  }
}
