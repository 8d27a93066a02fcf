/**
 * Whether the operations of a transaction fit into one turn of the event loop, judged by the index alone
 * (`KeyEntry.weight`).
 */
import { latin1 } from "../../base/bytes.ts";
import type { PutRequest, RangeRequest, RequestOp } from "../../proto/generated/rpc.ts";
import { BYTES_PER_WEIGHT } from "../mvcc/key-entry.ts";
import { PASSED_PER_ENTRY } from "../mvcc/live-entries.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { deletionWeight } from "./delete-range.ts";
import { fetchLimit } from "./range.ts";

/**
 * True when they weigh more than `keysPerStep` together. `ops`: all on the path, checked, with nested transactions
 * flattened. Writes weigh what they replace, which the response or a watcher may want. Ranges count only with
 * `respond`.
 */
export function isHeavy(store: Store, ops: readonly RequestOp[], respond: boolean, keysPerStep: number): boolean {
  // One value cannot be divided. These are the transactions of kube-apiserver.
  if (ops.length === 1 && isOnOneKey(ops[0]!)) return false;
  if (ops.length > keysPerStep) return true;
  let weight = 0;
  // Of the values put so far. The index lacks them, and any range may find them.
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

/** Of the value that a put replaces; 1 for a new key. */
export function replacedWeight(store: Store, request: PutRequest): number {
  return store.index.get(latin1(request.key))?.weight ?? 1;
}

function isOnOneKey({ requestRange, requestDeleteRange }: RequestOp): boolean {
  const ranged = requestRange ?? requestDeleteRange;
  return ranged === undefined || ranged.rangeEnd.length === 0;
}

/** Of the keys that it reads or sorts; infinite when it takes more than a step to find or to count them. */
function rangeWeight(store: Store, request: RangeRequest, keysPerStep: number): number {
  const atRevision = store.resolveRevision(request.revision);
  const key = latin1(request.key);
  const end = latin1(request.rangeEnd);
  const entriesMax = keysPerStep * PASSED_PER_ENTRY;
  if (end !== "" && !store.index.countSome(new CountCursor(key, end, atRevision), entriesMax))
    return Number.POSITIVE_INFINITY;
  return request.countOnly ? 0 : store.index.weighCollected(key, end, atRevision, fetchLimit(request), entriesMax);
}
