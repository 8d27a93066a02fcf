/**
 * What the walk at an opening finds out about the pages of a transaction: which are free, and the checksums of the
 * others. With a map from an earlier process, the `key` bucket need not be walked (ADR 0064).
 */
import type { ChunkSteps, RecordReader, RecordWriter } from "../../codec/chunked-records.ts";

/** Of one record. */
const RECORD_PAGES = 16_384;

export interface PageMap {
  /** By page: 1 if the transaction reaches it, or it is a meta page. */
  readonly used: Uint8Array;
  /** By the first page of a node. */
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
