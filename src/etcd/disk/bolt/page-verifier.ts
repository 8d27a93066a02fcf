/**
 * Verifies every branch and leaf page that is read from the file into memory (ADR 0057).
 *
 * The verifier keeps the checksum of each page in use, at four bytes per page. It gets the checksum from the page's
 * parent when the file is opened, or from the commit that wrote the page. So a page can be verified without its parent.
 *
 * Callers read bytes in any way they like and then call {@link PageVerifier.isSound}. If that fails they call
 * {@link PageVerifier.reread}, which alone declares a page damaged. A caller may reread only while its transaction is
 * pinned, because otherwise the page may have been overwritten.
 */
import type { ByteRange } from "../../../base/errors/damage-error.ts";
import type { File } from "../../../base/io/file-system.ts";
import { crc32c } from "../crc32c.ts";
import { BoltChecksumError, BoltDamagedError } from "./errors.ts";
import { wordsOf } from "./format/layout.ts";
import type { Meta } from "./format/meta.ts";
import { checkNodePage, type NodeBounds, NodePage, overflowOf } from "./format/node-page.ts";
import { hasLinks, linkedPage, linkWord, NO_CHECKSUM, pageChecksum, sealPage } from "./format/page-checksum.ts";

/** The maximum size of one read. bbolt's values are shorter than this (MaxValueSize). */
const RUN_BYTES_MAX = 2 ** 31 - 1;

export interface DamageListener {
  /** Called when new damage is recorded. It runs within the failing read, so it must not use the database. */
  damaged(error: BoltDamagedError): void;
  /** Called when a page failed verification on the first read and passed on the second. */
  misread(page: number): void;
}

type PageSource = Pick<File, "path" | "readSync">;

export class PageVerifier {
  listener: DamageListener | undefined;
  /**
   * True if the tree may contain pages without checksums, written by another program. That is possible if the meta
   * page's record of the root page's checksum was damaged or missing, and the checksum had to be recovered
   * (`seal-recovery.ts`). Set it before {@link learn}.
   */
  isCoverageInDoubt = false;
  readonly #file: PageSource;
  readonly #pageSize: number;
  #bounds: NodeBounds;
  /** Each node's checksum, indexed by the number of its first page. The entries of free pages are stale. */
  #checksums: Uint32Array;
  /** True if every page in use has a checksum. Otherwise only the pages that this process wrote have one. */
  #isCovered = false;
  #isLearning = false;
  #damage: BoltDamagedError | undefined;
  #suspect: ByteRange | undefined;

  constructor(file: PageSource, size: { readonly pageSize: number; readonly pageCount: number }) {
    this.#file = file;
    this.#pageSize = size.pageSize;
    this.#bounds = { pageCount: size.pageCount, inline: false };
    this.#checksums = new Uint32Array(size.pageCount);
  }

  /** The number of pages in the file. */
  get pageCount(): number {
    return this.#bounds.pageCount;
  }

  set pageCount(pageCount: number) {
    this.#bounds = { pageCount, inline: false };
    if (pageCount <= this.#checksums.length) return;
    const checksums = new Uint32Array(pageCount + (pageCount >> 1));
    checksums.set(this.#checksums);
    this.#checksums = checksums;
  }

  /** True if every page in use has a checksum. Valid after {@link learn}. */
  get isCovered(): boolean {
    return this.#isCovered;
  }

  /** The first damage that was found in the file. Corrupt bytes take precedence over an unreadable range. */
  get damage(): BoltDamagedError | undefined {
    return this.#damage;
  }

  /**
   * The range of a failed read that should be retried (`failed-reads.ts`). Undefined once corrupt bytes have been
   * found.
   */
  get failedRead(): ByteRange | undefined {
    return this.#damage === undefined ? this.#suspect : this.#damage.failedRead;
  }

  /** Records that a read of this range has failed once. */
  suspect(range: ByteRange): void {
    this.#suspect ??= range;
  }

  /** Records that a second read has failed too, and returns the error to throw. */
  unreadable(range: ByteRange): BoltDamagedError {
    const page = Math.floor(range.position / this.#pageSize);
    return this.record(new BoltDamagedError(this.#file.path, page, range.position, "the disk cannot read it", range));
  }

  /** Clears {@link failedRead} after a successful reread. Its pages are verified later, whenever they are used. */
  readAgain(range: ByteRange): void {
    if (this.#suspect === range) this.#suspect = undefined;
    if (this.#damage?.failedRead === range) this.#damage = undefined;
  }

  /** Runs the first walk over a transaction. During it, each verified page supplies the checksums of its children. */
  async learn<T>({ root, rootChecksum }: Meta, walk: () => Promise<T>): Promise<T> {
    this.#isCovered = rootChecksum !== undefined;
    this.#isLearning = this.#isCovered;
    this.#checksums[root] = rootChecksum ?? NO_CHECKSUM;
    try {
      return await walk();
    } finally {
      this.#isLearning = false;
    }
  }

  /** Loads saved checksums for the pages that the first walk will skip. Call before {@link learn}. */
  adopt(checksums: Uint32Array): void {
    this.#checksums.set(checksums);
  }

  checksumOf(id: number): number {
    return this.#checksums[id] ?? NO_CHECKSUM;
  }

  /**
   * Stores the children's checksums and the page's own checksum in a page that is about to be written. Call this for
   * its children first. Its data ends at `dataEnd` in `page.bytes`.
   */
  seal(page: NodePage, dataEnd: number): void {
    if (hasLinks(page))
      for (let i = 0; i < page.count; i++) page.words[linkWord(page, i)] = this.checksumOf(linkedPage(page, i));
    this.#checksums[page.id] = sealPage(page, dataEnd, crc32c);
  }

  /**
   * Returns the size in bytes of the node whose header is at `at`, including overflow pages. Undefined if the header is
   * invalid.
   */
  lengthOf(words: Uint32Array, at: number, id: number): number | undefined {
    const overflow = overflowOf(words, at);
    return this.#overflowFault(id, overflow) === undefined ? (overflow + 1) * this.#pageSize : undefined;
  }

  /** True if the page matches its checksum and all its elements lie within its bounds. */
  isSound(page: NodePage): boolean {
    return this.#fault(page) === undefined;
  }

  /** Reads a page a second time, into a new buffer, and verifies it. Throws BoltDamagedError or FileError. */
  reread(id: number, source: PageSource = this.#file): NodePage {
    let page = this.#read(source, id, 1);
    const overflow = overflowOf(page.words, 0);
    const wrongLength = this.#overflowFault(id, overflow);
    if (wrongLength !== undefined) throw this.damaged(id, wrongLength);
    if (overflow > 0) page = this.#read(source, id, overflow + 1);
    const fault = this.#fault(page);
    if (fault !== undefined) {
      const kind = checkNodePage(page, this.#bounds) === undefined ? BoltChecksumError : BoltDamagedError;
      throw this.record(new kind(this.#file.path, id, id * this.#pageSize, fault));
    }
    this.listener?.misread(id);
    return page;
  }

  /** Records that a page is damaged, and returns the error to throw. */
  damaged(id: number, reason: string): BoltDamagedError {
    return this.record(new BoltDamagedError(this.#file.path, id, id * this.#pageSize, reason));
  }

  /** Records damage in this file, including damage that other code detected. Returns `error`. */
  record(error: BoltDamagedError): BoltDamagedError {
    const known = this.#damage;
    if (known !== undefined && (known.failedRead === undefined || error.failedRead !== undefined)) return error;
    this.#damage = error;
    this.listener?.damaged(error);
    return error;
  }

  #read(source: PageSource, id: number, pages: number): NodePage {
    const bytes = new Uint8Array(pages * this.#pageSize);
    const got = source.readSync(bytes, id * this.#pageSize);
    if (got < bytes.length) throw this.damaged(id, `the file ends at ${id * this.#pageSize + got}`);
    return new NodePage(id, bytes, wordsOf(bytes), 0, bytes.length);
  }

  #overflowFault(id: number, overflow: number): string | undefined {
    if (id + overflow >= this.pageCount) return `${overflow} overflow pages go beyond the page count ${this.pageCount}`;
    if ((overflow + 1) * this.#pageSize > RUN_BYTES_MAX)
      return `${overflow} overflow pages are more than any value takes`;
    return undefined;
  }

  #fault(page: NodePage): string | undefined {
    const malformed = checkNodePage(page, this.#bounds);
    if (malformed !== undefined) return malformed;
    const expected = this.checksumOf(page.id);
    if (expected === NO_CHECKSUM) {
      if (this.#isLearning && this.isCoverageInDoubt) this.#isCovered = false;
      if (!this.#isCovered) return undefined;
    }
    const found = pageChecksum(page, crc32c);
    if (found !== expected) return mismatchText(page, { found, expected });
    if (this.#isLearning && hasLinks(page)) this.#learnLinks(page);
    return undefined;
  }

  #learnLinks(page: NodePage): void {
    for (let i = 0; i < page.count; i++) {
      const id = linkedPage(page, i);
      if (id !== 0) this.#checksums[id] = page.words[linkWord(page, i)]!;
    }
  }
}

function mismatchText(page: NodePage, { found, expected }: { found: number; expected: number }): string {
  const hex = (checksum: number): string => checksum.toString(16).padStart(8, "0");
  const isIntact = page.words[((page.at + page.length) >>> 2) - 1] === found;
  const cause = isIntact ? ": the page is an older version, so a write was lost" : "";
  return `checksum is ${hex(found)}, not ${hex(expected)}${cause}`;
}
