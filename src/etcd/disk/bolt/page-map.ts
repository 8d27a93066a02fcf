/**
 * A page map holds what the tree walk at open learns about a transaction: which pages are free, and the checksums of
 * the others. With a map that an earlier process saved, the `key` bucket need not be walked (ADR 0064).
 */
import type { ChunkSteps, RecordReader, RecordWriter } from "../../../base/chunked-records.ts";

/** The number of pages that one saved record describes. */
const RECORD_PAGES = 16_384;

export interface PageMap {
  /** For each page, 1 if the transaction reaches it or it is a meta page, otherwise 0. */
  readonly used: Uint8Array;
  /** Each node's checksum, indexed by the number of its first page. */
  readonly checksums: Uint32Array;
}

export function* writePageMap({ used, checksums }: PageMap, out: RecordWriter): ChunkSteps {
  for (let first = 0; first < used.length; first += RECORD_PAGES) {
    if (out.isFull) yield;
    out.bytes(used.subarray(first, first + RECORD_PAGES));
    out.bytes(bytesOf(checksums.subarray(first, first + RECORD_PAGES)));
  }
}

export function* readPageMap(input: RecordReader, pageCount: number): ChunkSteps<PageMap> {
  const map = { used: new Uint8Array(pageCount), checksums: new Uint32Array(pageCount) };
  for (let first = 0; first < pageCount; first += RECORD_PAGES) {
    if (input.isEmpty) yield;
    map.used.set(input.bytes(), first);
    bytesOf(map.checksums.subarray(first)).set(input.bytes());
  }
  return map;
}

function bytesOf(words: Uint32Array): Uint8Array {
  return new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
}
