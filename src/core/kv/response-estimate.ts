/**
 * How much memory the response of a write would take, judged by the index before the write is proposed (ADR 0063).
 *
 * The estimate is never too high for the state that it sees, so a response that fits is not refused. It leaves out what
 * only the execution can tell: keys that an earlier operation changes, and lists that are filtered, read at a past
 * revision, or cut after sorting. `response-limit.ts` bounds those.
 */
import { END_OF_KEYS, latin1 } from "../../base/bytes.ts";
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import {
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from "../../proto/generated/rpc.ts";
import type { KeyEntry } from "../mvcc/key-entry.ts";
import type { KeyIndex } from "../mvcc/key-index.ts";
import { FROM_KEY } from "../mvcc/ordered-keys.ts";
import type { Steps } from "../mvcc/staged-write.ts";
import { notesBytesMin } from "./large-range-hits.ts";
import { hasRevisionFilters } from "./range-order.ts";

/** The values of so many keys always fit. */
export const FEW_VALUES = 4;
/** The tag and the length of a KeyValue, at least. */
const FIELD_BYTES = 2;

/** key <= k < end. */
interface Interval {
  readonly key: string;
  readonly end: string;
}

/** False for transactions whose response is certain to fit, such as those of kube-apiserver. Looks at no key. */
export function mayHaveLongResponse({ success, failure }: TxnRequest): boolean {
  return asksForMany(success) || asksForMany(failure);
}

function asksForMany(ops: readonly RequestOp[]): boolean {
  let values = 0;
  for (const op of ops) {
    if (op.requestTxn !== undefined) return true;
    if (!asksForValues(op)) continue;
    if (++values > FEW_VALUES || ((op.requestRange ?? op.requestDeleteRange)?.rangeEnd.length ?? 0) > 0) return true;
  }
  return false;
}

export function asksForValues({ requestRange, requestPut, requestDeleteRange }: RequestOp): boolean {
  return requestRange === undefined ? (requestPut ?? requestDeleteRange)?.prevKv === true : !requestRange.countOnly;
}

/**
 * `ops`: in their order, without nested transactions. Stops once `bytesMax` is exceeded. The index may change between
 * steps.
 */
export function* estimateResponse(
  index: KeyIndex,
  ops: readonly RequestOp[],
  { bytesMax, entriesPerStep }: { readonly bytesMax: number; readonly entriesPerStep: number },
): Steps<number> {
  const written: Interval[] = [];
  let total = 0;
  let work = 0;
  for (const op of ops) {
    const request = op.requestRange ?? op.requestDeleteRange ?? op.requestPut;
    if (request === undefined) continue;
    const key = latin1(request.key);
    const end = "rangeEnd" in request ? latin1(request.rangeEnd) : "";
    const own = { key, end: end === "" ? `${key}\0` : end === FROM_KEY ? END_OF_KEYS : end };
    const changed = asksForValues(op)
      ? written.filter((other) => other.key < own.end && own.key < other.end)
      : undefined;
    const list = op.requestRange;
    if (list === undefined) written.push(own);
    if (changed === undefined || (list !== undefined && !isPredictable(list, changed))) continue;
    const limit = list !== undefined && list.limit > 0 ? list.limit : Number.POSITIVE_INFINITY;
    let count = 0;
    let bytes = 0;
    const visit = (entry: KeyEntry): boolean => {
      work += 1 + changed.length;
      if (!entry.isLive || changed.some((other) => other.key <= entry.key && entry.key < other.end)) return true;
      bytes += FIELD_BYTES + (list?.keysOnly === true ? entry.block.keyLength(entry.slot) : entry.newestBytes);
      return ++count < limit;
    };
    const held = (): number => (list === undefined ? bytes : Math.min(bytes, notesBytesMin(count)));
    work += written.length;
    for (let next: string | undefined = key; next !== undefined && count < limit; ) {
      next = index.scan(next, end, Math.ceil(entriesPerStep / (1 + changed.length)), visit);
      if (total + held() > bytesMax) return total + held();
      if (work < entriesPerStep) continue;
      work = 0;
      yield;
    }
    total += held();
  }
  return total;
}

/** Whether it returns the first keys that exist now. */
function isPredictable(list: RangeRequest, changed: readonly Interval[]): boolean {
  if (list.revision > 0 || hasRevisionFilters(list)) return false;
  const isInKeyOrder = list.sortTarget === SortTarget.KEY && list.sortOrder !== SortOrder.DESCEND;
  return list.limit <= 0 || (isInKeyOrder && changed.length === 0);
}

/** Begins as gRPC's refusal of a long response does, which clients know. */
export function unproposedRefusal(bytes: number, bytesMax: number): EtcdError {
  return textError(
    GrpcCode.ResourceExhausted,
    `grpc: trying to send message larger than max (${bytes} vs. ${bytesMax}): the response does not fit into the member's free memory, so nothing was written`,
  );
}
