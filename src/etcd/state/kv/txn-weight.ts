/**
 * Decides whether a transaction's operations fit into one turn, using only the index. Work is measured as weight: one
 * per key, and more for large values (`KeyEntry.weight`).
 */
import { latin1 } from "../../../base/bytes.ts";
import type { PutRequest, RangeRequest, RequestOp } from "../../../base/proto/generated/rpc.ts";
import { BYTES_PER_WEIGHT } from "../mvcc/key-entry.ts";
import { SCANNED_PER_LIVE_KEY } from "../mvcc/live-entries.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { deletionWeight } from "./delete-range.ts";
import { fetchLimit } from "./range.ts";

/**
 * True if the operations' total weight exceeds `keysPerStep`. `ops` are the validated operations of the branches taken,
 * with nested transactions flattened. A write weighs as much as the values it replaces, which the response or a watcher
 * may need. Ranges count only if `respond` is true.
 */
export function isHeavy(store: Store, ops: readonly RequestOp[], respond: boolean, keysPerStep: number): boolean {
  // An operation on a single key cannot be split. kube-apiserver's transactions are of this kind.
  if (ops.length === 1 && isOnOneKey(ops[0]!)) return false;
  if (ops.length > keysPerStep) return true;
  let weight = 0;
  // The weight of the values put so far. They are not in the index yet, and any later range may return them.
  let putWeight = 0;
  for (const { requestRange, requestPut, requestDeleteRange } of ops) {
    if (requestPut !== undefined) {
      weight += replacedWeight(store, requestPut);
      putWeight += requestPut.value.length / BYTES_PER_WEIGHT;
    } else if (requestDeleteRange !== undefined) weight += deletionWeight(store, requestDeleteRange, keysPerStep);
    else if (requestRange !== undefined && respond) weight += putWeight + rangeWeight(store, requestRange, keysPerStep);
    if (weight > keysPerStep) return true;
  }
  return false;
}

/** The weight of the value that a put replaces, or 1 for a new key. */
export function replacedWeight(store: Store, request: PutRequest): number {
  return store.index.get(latin1(request.key))?.weight ?? 1;
}

function isOnOneKey({ requestRange, requestDeleteRange }: RequestOp): boolean {
  const ranged = requestRange ?? requestDeleteRange;
  return ranged === undefined || ranged.rangeEnd.length === 0;
}

/**
 * The weight of the keys that a range reads or sorts. Returns Infinity if finding or counting them takes more than one
 * step.
 */
function rangeWeight(store: Store, request: RangeRequest, keysPerStep: number): number {
  const atRevision = store.resolveRevision(request.revision);
  const key = latin1(request.key);
  const end = latin1(request.rangeEnd);
  const entriesMax = keysPerStep * SCANNED_PER_LIVE_KEY;
  if (end !== "" && !store.index.countSome(new CountCursor(key, end, atRevision), entriesMax))
    return Number.POSITIVE_INFINITY;
  return request.countOnly ? 0 : store.index.weighCollected(key, end, atRevision, fetchLimit(request), entriesMax);
}
