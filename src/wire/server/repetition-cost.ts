/**
 * Charges HPACK amplification to the connection's flood budget, a token bucket that closes the connection when it is
 * empty. One byte of a header block can expand to a 4 KiB field, which is validated each time. Without a charge, 60 KB
 * of such blocks would block the event loop for seconds.
 */
import { FIELD_OVERHEAD_BYTES } from "../http2/format/hpack-decoder.ts";
import type { RequestHead } from "./request-head.ts";

/** Free allowance for the expansion that HPACK's static and dynamic tables cause in a legitimate client's headers. */
const LIST_BYTES_FREE = 8192;
const LIST_GROWTH_FREE = 16;
const LIST_BYTES_PER_TOKEN = 128;

/**
 * Lower allowances for fields that an error response escapes and quotes. Quoting costs far more than validation, and
 * legitimate clients keep these fields short. Huffman coding alone saves less than half of a text's size.
 */
const QUOTED_BYTES_FREE = 512;
const QUOTED_GROWTH_FREE = 2;
const QUOTED_BYTES_PER_TOKEN = 8;

/**
 * The flood-budget tokens for a header list that was decoded from `blockBytes` bytes. Zero unless the list is many
 * times larger than its encoding.
 */
export function repetitionCost(head: RequestHead, blockBytes: number): number {
  const cost = listCost(head.ordinaryBytes + head.countedBytes, blockBytes);
  const repeatedBytes = head.quotedBytes - QUOTED_BYTES_FREE - QUOTED_GROWTH_FREE * blockBytes;
  return repeatedBytes > 0 ? cost + repeatedBytes / QUOTED_BYTES_PER_TOKEN : cost;
}

/** Like {@link repetitionCost}, for trailers. `fields` alternates names and values. */
export function trailersCost(fields: readonly string[], blockBytes: number): number {
  let listBytes = (fields.length / 2) * FIELD_OVERHEAD_BYTES;
  for (const text of fields) listBytes += text.length;
  return listCost(listBytes, blockBytes);
}

function listCost(listBytes: number, blockBytes: number): number {
  const repeatedBytes = listBytes - LIST_BYTES_FREE - LIST_GROWTH_FREE * blockBytes;
  return repeatedBytes > 0 ? repeatedBytes / LIST_BYTES_PER_TOKEN : 0;
}
