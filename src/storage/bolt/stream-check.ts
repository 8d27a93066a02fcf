/**
 * Verifies a transaction's pages in the order of the file, for snapshots and scrubbing. Free pages, which a commit may
 * be writing, are passed over.
 */
import { PAGE_HEADER_BYTES, wordsOf } from "../../codec/bolt/layout.ts";
import { overflowOf } from "../../codec/bolt/node-page.ts";
import { CHECKSUM_BYTES, finishChecksum } from "../../codec/bolt/page-checksum.ts";
import { Slices } from "../../io/slices.ts";
import { crc32c } from "../crc32c.ts";
import type { Pager } from "./cache/pager.ts";
import type { BoltPinnedReader } from "./pinned-reader.ts";

export class StreamCheck {
  readonly #pager: Pager;
  /** 1 for the first page of each node of the transaction. */
  readonly #starts: Uint8Array;
  /** The node that the last chunk ended in. */
  #node: { readonly id: number; pagesLeft: number; crc: number } | undefined;

  private constructor(pager: Pager, starts: Uint8Array) {
    this.#pager = pager;
    this.#starts = starts;
    this.#node = undefined;
  }

  /**
   * Finds the pages in use by reading the branches. Undefined if the transaction has no checksums, or the reader is
   * released meanwhile. Rejects with BoltDamagedError or FileError.
   */
  static async of(reader: BoltPinnedReader): Promise<StreamCheck | undefined> {
    const { meta, buckets } = reader.state;
    if (meta.rootChecksum === undefined) return undefined;
    const { pager } = reader.file;
    const slices = new Slices(pager.cache.clock);
    const starts = new Uint8Array(meta.pageCount);
    const roots = [meta.root, ...[...buckets.values()].map(({ root }) => root).filter((root) => root !== 0)];
    for (const root of roots) {
      for (let level = [root]; level.length > 0; ) {
        const below: number[] = [];
        for (const id of level) starts[id] = 1;
        for (const id of level) {
          if (slices.isOver) await slices.next();
          if (reader.isReleased) return undefined;
          const page = pager.peek(id);
          // All leaves are on one level.
          if (page.isLeaf) break;
          for (let i = 0; i < page.count; i++) below.push(page.child(i));
        }
        level = below;
      }
    }
    return new StreamCheck(pager, starts);
  }

  /** The last chunk ended with a whole node, or in free pages. */
  get isBetweenNodes(): boolean {
    return this.#node === undefined;
  }

  /**
   * Takes the next whole pages of the file, which begin at `position`. Returns the nodes that ended in them and are not
   * what was written: the caller is to read those again (`PageVerifier.reread`).
   */
  add(chunk: Uint8Array, position: number): number[] {
    const { pageSize, verifier } = this.#pager;
    const suspects: number[] = [];
    for (let at = 0; at < chunk.length; ) {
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

  /** As its header says; undefined if the node would reach into the next one, or beyond the transaction. */
  #pagesOf(id: number, bytes: Uint8Array): number | undefined {
    const pages = overflowOf(alignedWords(bytes.subarray(0, PAGE_HEADER_BYTES)), 0) + 1;
    if (id + pages > this.#starts.length) return undefined;
    return pages > 1 && this.#starts.subarray(id + 1, id + pages).includes(1) ? undefined : pages;
  }
}

/** A chunk may lie anywhere in its buffer. */
function alignedWords(bytes: Uint8Array): Uint32Array {
  return wordsOf(new Uint8Array(bytes));
}
