/** One byte of a header block can stand for a field of 4 KiB, which is checked each time: unpaid, 60 KB of such blocks would hold the loop for seconds. */
import type { RequestHead } from "./request-head.ts";

/** What HPACK's two tables can add to the list of an honest client. */
const LIST_BYTES_FREE = 8192;
const LIST_GROWTH_FREE = 16;
const LIST_BYTES_PER_TOKEN = 128;

/** Tokens of the flood budget for a header list that came in a block of `blockBytes`; 0 unless the list is many times as large. */
export function repetitionCost(head: RequestHead, blockBytes: number): number {
  const repeatedBytes = head.ordinaryBytes + head.countedBytes - LIST_BYTES_FREE - LIST_GROWTH_FREE * blockBytes;
  return repeatedBytes > 0 ? repeatedBytes / LIST_BYTES_PER_TOKEN : 0;
}
