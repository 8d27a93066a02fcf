/**
 * Handles a transaction nested more deeply than `NESTING_MAX`. An etcd member accepts up to 4998 levels if its
 * --max-txn-ops allows it, and all members must then apply the entry. Recursion would overflow the stack, so the
 * transaction is decoded level by level and flattened. Flattening changes the response's shape, which is harmless: this
 * server rejects such a request from its own clients, so no caller here is waiting for the response.
 */
import { Compare, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { Reader } from "../../../base/proto/reader.ts";
import type { Store } from "../mvcc/store.ts";
import { pathOf } from "./txn-path.ts";
import { nestedOf } from "./txn-size.ts";

/** Tags of a TxnRequest. */
const COMPARE_TAG = 0x0a;
const SUCCESS_TAG = 0x12;
const FAILURE_TAG = 0x1a;

/** A decoded operation, or a nested transaction that is still encoded. */
type Operation = RequestOp | Uint8Array;

interface Level {
  readonly compare: Compare[];
  readonly success: Operation[];
  readonly failure: Operation[];
}

/**
 * Flattens the compares and operations of all branches into one transaction, for the permission and quota checks.
 * Throws ProtoError.
 */
export function allBranchesOfDeepTxn(txn: Uint8Array): TxnRequest {
  const conditions: Compare[][] = [];
  const all = flattened(txn, ({ compare, success, failure }) => {
    conditions.push(compare);
    return [...success, ...failure];
  });
  return TxnRequest.create({ compare: conditions.flat(), success: all });
}

/** Returns a flat transaction without compares that makes the same changes to the store in its current state. */
export function pathOfDeepTxn(store: Store, txn: Uint8Array): TxnRequest {
  const taken = flattened(txn, ({ compare, success, failure }) =>
    pathOf(store, TxnRequest.create({ compare })).succeeded ? success : failure,
  );
  return TxnRequest.create({ success: taken });
}

/** Returns the operations that `choose` selects at each level, in execution order. */
function flattened(txn: Uint8Array, choose: (level: Level) => readonly Operation[]): RequestOp[] {
  const ops: RequestOp[] = [];
  const stack: Operation[] = [txn];
  for (let op = stack.pop(); op !== undefined; op = stack.pop()) {
    if (op instanceof Uint8Array) for (const inner of choose(levelOf(op)).toReversed()) stack.push(inner);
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

/** etcd re-encodes requests before proposing them, so a RequestOp contains exactly one request. */
function operationOf(op: Uint8Array): Operation {
  return nestedOf(op)[0] ?? RequestOp.decode(op);
}
