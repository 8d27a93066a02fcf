/**
 * One byte of a header block can stand for a field of 4 KiB, which is checked each time: unpaid, 60 KB of such blocks
 * would hold the loop for seconds.
 */
import { FIELD_OVERHEAD_BYTES } from "../../../codec/http2/hpack-decoder.ts";
import type { RequestHead } from "./request-head.ts";

/** What HPACK's two tables can add to the list of an honest client. */
const LIST_BYTES_FREE = 8192;
const LIST_GROWTH_FREE = 16;
const LIST_BYTES_PER_TOKEN = 128;

/**
 * Fields that are escaped and sent back cost far more than a check, and those of honest clients are short. Huffman's
 * code does not halve a text.
 */
const QUOTED_BYTES_FREE = 512;
const QUOTED_GROWTH_FREE = 2;
const QUOTED_BYTES_PER_TOKEN = 8;

/**
 * Tokens of the flood budget for a header list that came in a block of `blockBytes`; 0 unless the list is many times as
 * large.
 */
export function repetitionCost(head: RequestHead, blockBytes: number): number {
  const cost = listCost(head.ordinaryBytes + head.countedBytes, blockBytes);
  const repeatedBytes = head.quotedBytes - QUOTED_BYTES_FREE - QUOTED_GROWTH_FREE * blockBytes;
  return repeatedBytes > 0 ? cost + repeatedBytes / QUOTED_BYTES_PER_TOKEN : cost;
}

/** The same for the names and values of trailers. */
export function trailersCost(fields: readonly string[], blockBytes: number): number {
  let listBytes = (fields.length / 2) * FIELD_OVERHEAD_BYTES;
  for (const text of fields) listBytes += text.length;
  return listCost(listBytes, blockBytes);
}

function listCost(listBytes: number, blockBytes: number): number {
  const repeatedBytes = listBytes - LIST_BYTES_FREE - LIST_GROWTH_FREE * blockBytes;
  return repeatedBytes > 0 ? repeatedBytes / LIST_BYTES_PER_TOKEN : 0;
}
