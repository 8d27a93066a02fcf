/**
 * Estimates from the index how much memory a write's response would take, before the write is proposed (ADR 0063).
 *
 * The estimate is a lower bound for the current state, so a response that fits is never rejected. It omits what only
 * execution can determine: keys that an earlier operation changes, and ranges that are filtered, read at a past
 * revision, or limited after sorting. `response-limit.ts` bounds those.
 */

import { END_OF_KEYS, latin1 } from "../../../base/bytes.ts";
import { KeyIntervals } from "../../../base/collections/key-intervals.ts";
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import {
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { KeyEntry } from "../mvcc/key-entry.ts";
import type { KeyIndex } from "../mvcc/key-index.ts";
import { FROM_KEY } from "../mvcc/ordered-keys.ts";
import type { Steps } from "../mvcc/staged-write.ts";
import { hasRevisionFilters } from "./range-order.ts";
import { WRITE_ENCODES_BYTES } from "./response-limit.ts";

/** A response with up to this many values always fits, because the memory limit for a response is never set lower. */
export const FEW_VALUES = 4;
/** The minimum size of a KeyValue's tag and length. */
const FIELD_BYTES = 2;
/** The memory for each key of a result that is read later (`large-range-hits.ts`). */
const METADATA_BYTES = 24;

/**
 * Returns false if the transaction's response is certain to fit, as it is for kube-apiserver's transactions. Does not
 * access the store.
 */
export function mayHaveLongResponse({ success, failure }: TxnRequest): boolean {
  return requestsManyValues(success) || requestsManyValues(failure);
}

function requestsManyValues(ops: readonly RequestOp[]): boolean {
  let values = 0;
  for (const op of ops) {
    if (op.requestTxn !== undefined) return true;
    if (!requestsValues(op)) continue;
    if (++values > FEW_VALUES || ((op.requestRange ?? op.requestDeleteRange)?.rangeEnd.length ?? 0) > 0) return true;
  }
  return false;
}

export function requestsValues({ requestRange, requestPut, requestDeleteRange }: RequestOp): boolean {
  return requestRange === undefined ? (requestPut ?? requestDeleteRange)?.prevKv === true : !requestRange.countOnly;
}

/**
 * Estimates the response's memory in steps, and stops once it exceeds `bytesMax`. `ops` is in execution order, with
 * nested transactions flattened. The index may change between steps.
 */
export function* estimateResponse(
  index: KeyIndex,
  ops: readonly RequestOp[],
  { bytesMax, entriesPerStep }: { readonly bytesMax: number; readonly entriesPerStep: number },
): Steps<number> {
  const written = new KeyIntervals();
  let total = 0;
  let work = 0;
  for (const op of ops) {
    const request = op.requestRange ?? op.requestDeleteRange ?? op.requestPut;
    if (request === undefined) continue;
    const key = latin1(request.key);
    const end = "rangeEnd" in request ? latin1(request.rangeEnd) : "";
    const ownEnd = end === "" ? `${key}\0` : end === FROM_KEY ? END_OF_KEYS : end;
    const list = op.requestRange;
    const isChanged = written.overlaps(key, ownEnd);
    const isCounted = requestsValues(op) && (list === undefined || isPredictable(list, isChanged));
    const limit = list !== undefined && list.limit > 0 ? list.limit : Number.POSITIVE_INFINITY;
    let count = 0;
    let bytes = 0;
    const visit = (entry: KeyEntry): boolean => {
      work++;
      if (!entry.isLive || (isChanged && written.covers(entry.key))) return true;
      bytes += FIELD_BYTES + (list?.keysOnly === true ? entry.block.keyLength(entry.slot) : entry.newestBytes);
      return ++count < limit;
    };
    const held = (): number =>
      list === undefined ? bytes : Math.min(bytes, Math.max(WRITE_ENCODES_BYTES, METADATA_BYTES * count));
    work++;
    for (let next: string | undefined = key; isCounted && next !== undefined && count < limit;) {
      next = index.scan(next, end, entriesPerStep, visit);
      if (total + held() > bytesMax) return total + held();
      if (work < entriesPerStep) continue;
      work = 0;
      yield;
    }
    total += held();
    if (list === undefined) written.add(key, ownEnd);
  }
  return total;
}

/**
 * Whether the range's result can be predicted from the index: it returns the keys that currently exist, or the first of
 * them in key order.
 */
function isPredictable(list: RangeRequest, isChanged: boolean): boolean {
  if (list.revision > 0 || hasRevisionFilters(list)) return false;
  const isInKeyOrder = list.sortTarget === SortTarget.KEY && list.sortOrder !== SortOrder.DESCEND;
  return list.limit <= 0 || (isInKeyOrder && !isChanged);
}

/**
 * The error for a write that is rejected before being proposed. Its message starts like gRPC's "message too large"
 * error, which clients recognize.
 */
export function unproposedRefusal(bytes: number, bytesMax: number): EtcdError {
  return textError(
    GrpcCode.ResourceExhausted,
    `grpc: trying to send message larger than max (${bytes} vs. ${bytesMax}): the response does not fit into the member's free memory, so nothing was written`,
  );
}
