/**
 * Verifies a transaction's pages in file order, for snapshots and scrubbing. It skips free pages, which a commit may be
 * writing.
 */

import { Slices } from "../../../base/io/slices.ts";
import { crc32c } from "../crc32c.ts";
import type { Pager } from "./cache/pager.ts";
import { PAGE_HEADER_BYTES, wordsOf } from "./format/layout.ts";
import { overflowOf } from "./format/node-page.ts";
import { CHECKSUM_BYTES, finishChecksum } from "./format/page-checksum.ts";
import type { BoltPinnedReader } from "./pinned-reader.ts";

export class StreamCheck {
  readonly #pager: Pager;
  /** For each page, 1 if it is the first page of a node in the transaction. */
  readonly #starts: Uint8Array;
  /** The multi-page node that continues past the end of the last chunk, if any. */
  #node: { readonly id: number; pagesLeft: number; crc: number } | undefined;

  private constructor(pager: Pager, starts: Uint8Array) {
    this.#pager = pager;
    this.#starts = starts;
  }

  /**
   * Creates a check, finding the used pages by reading the branch pages. Resolves to undefined if the transaction has
   * no checksums, or if the reader is released in the meantime. Rejects with BoltDamagedError or FileError.
   */
  static async of(reader: BoltPinnedReader): Promise<StreamCheck | undefined> {
    const { meta, buckets } = reader.state;
    if (meta.rootChecksum === undefined) return undefined;
    const { pager } = reader.file;
    const slices = new Slices(pager.cache.clock);
    const starts = new Uint8Array(meta.pageCount);
    const roots = [meta.root, ...[...buckets.values()].map(({ root }) => root).filter((root) => root !== 0)];
    for (const root of roots) {
      for (let level = [root]; level.length > 0;) {
        const below: number[] = [];
        for (const id of level) starts[id] = 1;
        for (const id of level) {
          if (slices.isOver) await slices.next();
          if (reader.isReleased) return undefined;
          const page = pager.peek(id);
          // All leaves are at the same depth, so the rest of this level need not be read.
          if (page.isLeaf) break;
          for (let i = 0; i < page.count; i++) below.push(page.child(i));
        }
        level = below;
      }
    }
    return new StreamCheck(pager, starts);
  }

  /** True if the last chunk did not end in the middle of a node. */
  get isBetweenNodes(): boolean {
    return this.#node === undefined;
  }

  /**
   * Checks the next chunk, which consists of whole pages and starts at file offset `position`. Returns the page numbers
   * of the nodes that failed. The caller must reread those with `PageVerifier.reread`.
   */
  add(chunk: Uint8Array, position: number): number[] {
    const { pageSize, verifier } = this.#pager;
    const suspects: number[] = [];
    for (let at = 0; at < chunk.length;) {
      const id = (position + at) / pageSize;
      if (this.#node === undefined && this.#starts[id] === 1) {
        const pages = this.#pagesOf(id, chunk.subarray(at));
        if (pages === undefined) suspects.push(id);
        else this.#node = { id, pagesLeft: pages, crc: 0 };
      }
      const node = this.#node;
      if (node === undefined) {
        at += pageSize;
        continue;
      }
      const end = Math.min(chunk.length, at + node.pagesLeft * pageSize);
      node.pagesLeft -= (end - at) / pageSize;
      const bodyEnd = node.pagesLeft === 0 ? end - CHECKSUM_BYTES : end;
      node.crc = crc32c(chunk.subarray(at, bodyEnd), node.crc);
      at = end;
      if (node.pagesLeft > 0) continue;
      const checksum = finishChecksum(node.crc, alignedWords(chunk.subarray(bodyEnd, end))[0]!, crc32c);
      if (checksum !== verifier.checksumOf(node.id)) suspects.push(node.id);
      this.#node = undefined;
    }
    return suspects;
  }

  /**
   * Returns the node's length in pages from its header, or undefined if it would overlap the next node or extend past
   * the transaction's last page.
   */
  #pagesOf(id: number, bytes: Uint8Array): number | undefined {
    const pages = overflowOf(alignedWords(bytes.subarray(0, PAGE_HEADER_BYTES)), 0) + 1;
    if (id + pages > this.#starts.length) return undefined;
    return pages > 1 && this.#starts.subarray(id + 1, id + pages).includes(1) ? undefined : pages;
  }
}

/** Copies the bytes, because a chunk may not be 4-byte aligned in its buffer. */
function alignedWords(bytes: Uint8Array): Uint32Array {
  return wordsOf(new Uint8Array(bytes));
}
