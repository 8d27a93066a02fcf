/**
 * Estimates, within microseconds, whether a read touches few keys or has a short response. The server uses this to
 * decide the order in which reads are served.
 */
import { latin1 } from "../../../base/bytes.ts";
import type { RangeRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { fetchLimit } from "./range.ts";

const FEW = 32;
/** Maximum number of index entries that one estimate may examine. */
const ENTRIES_MAX = 4 * FEW;
/**
 * The limit of a short response, about one HTTP/2 frame. Each key counts as 1, or more if its value is large
 * (`KeyEntry.weight`).
 */
const SHORT_WEIGHT = 8;

/**
 * Whether a range or read-only transaction touches few keys. Counts the keys that currently exist, whichever revision
 * is requested.
 */
export function readsFewKeys(store: Store, request: RangeRequest | TxnRequest): boolean {
  if ("key" in request) return keysOf(store, request) <= FEW;
  const { compare, success, failure } = request;
  if (compare.some(({ rangeEnd }) => rangeEnd.length > 0)) return false;
  let keys = compare.length;
  for (const { requestRange } of [...success, ...failure]) {
    if (requestRange === undefined || keys > FEW) return false;
    keys += Math.max(1, keysOf(store, requestRange));
  }
  return keys <= FEW;
}

function keysOf(store: Store, request: RangeRequest): number {
  if (request.rangeEnd.length === 0) return 1;
  const limit = fetchLimit(request);
  if (limit > 0 && limit <= FEW) return limit;
  const cursor = new CountCursor(latin1(request.key), latin1(request.rangeEnd), store.revision);
  return store.index.countSome(cursor, ENTRIES_MAX) ? cursor.count : Number.POSITIVE_INFINITY;
}

/** Whether a range or read-only transaction has a short response, judging by the keys' current values. */
export function hasShortResponse({ index, revision }: Store, request: RangeRequest | TxnRequest): boolean {
  const ops = "key" in request ? [{ requestRange: request }] : [...request.success, ...request.failure];
  let weight = 0;
  for (const { requestRange } of ops) {
    const { key, rangeEnd, countOnly } = requestRange!;
    if (!countOnly)
      weight += index.weighCollected(latin1(key), latin1(rangeEnd), revision, fetchLimit(requestRange!), FEW);
    if (weight > SHORT_WEIGHT) return false;
  }
  return true;
}
