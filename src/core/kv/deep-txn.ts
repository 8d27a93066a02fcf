/**
 * A transaction that nests more deeply than `NESTING_MAX`. A member of etcd admits up to 4998 levels if its
 * --max-txn-ops allows them, and then all members have to apply it. No stack of calls bears that, so it is read level
 * by level and made flat. Its response would have another shape, but nobody waits for that here.
 */
import { Compare, RequestOp, TxnRequest } from "../../proto/generated/rpc.ts";
import { Reader } from "../../proto/reader.ts";
import type { Store } from "../mvcc/store.ts";
import { pathOf } from "./txn-path.ts";
import { nestedOf } from "./txn-size.ts";

/** Tags of a TxnRequest. */
const COMPARE_TAG = 0x0a;
const SUCCESS_TAG = 0x12;
const FAILURE_TAG = 0x1a;

/** A nested transaction is still encoded. */
type Operation = RequestOp | Uint8Array;

interface Level {
  readonly compare: Compare[];
  readonly success: Operation[];
  readonly failure: Operation[];
}

/** The conditions and operations of all its branches: what needs permission and space. Throws ProtoError. */
export function wholeOfDeepTxn(txn: Uint8Array): TxnRequest {
  const conditions: Compare[][] = [];
  const all = flattened(txn, ({ compare, success, failure }) => {
    conditions.push(compare);
    return [...success, ...failure];
  });
  return TxnRequest.create({ compare: conditions.flat(), success: all });
}

/** A transaction without conditions that makes the same changes to the store as it is now. */
export function pathOfDeepTxn(store: Store, txn: Uint8Array): TxnRequest {
  const taken = flattened(txn, ({ compare, success, failure }) =>
    pathOf(store, TxnRequest.create({ compare })).succeeded ? success : failure,
  );
  return TxnRequest.create({ success: taken });
}

/** The operations that `choose` names at each level, in their order. */
function flattened(txn: Uint8Array, choose: (level: Level) => readonly Operation[]): RequestOp[] {
  const ops: RequestOp[] = [];
  const ahead: Operation[] = [txn];
  for (let op = ahead.pop(); op !== undefined; op = ahead.pop()) {
    if (op instanceof Uint8Array) for (const inner of choose(levelOf(op)).toReversed()) ahead.push(inner);
    else ops.push(op);
  }
  return ops;
}

function levelOf(txn: Uint8Array): Level {
  const level: Level = { compare: [], success: [], failure: [] };
  const reader = new Reader(txn, 0, txn.length);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === COMPARE_TAG) level.compare.push(Compare.decode(reader.bytesView()));
    else if (tag === SUCCESS_TAG) level.success.push(operationOf(reader.bytesView()));
    else if (tag === FAILURE_TAG) level.failure.push(operationOf(reader.bytesView()));
    else reader.skip(tag);
  }
  return level;
}

/** etcd has encoded it anew, so it names one request, once. */
function operationOf(op: Uint8Array): Operation {
  return nestedOf(op)[0] ?? RequestOp.decode(op);
}
