/** Measures a transaction: whether it has more operations than allowed, and how much memory they take. */
import type { RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { Reader } from "../../../base/proto/reader.ts";

/** Protobuf tags of a TxnRequest's fields. */
const COMPARE_TAG = 0x0a;
export const SUCCESS_TAG = 0x12;
export const FAILURE_TAG = 0x1a;
/** Tag of the nested transaction in a RequestOp. */
const REQUEST_TXN_TAG = 0x22;

/** Heap size of one decoded operation or compare, as measured. */
const OPERATION_BYTES = 336;

/** The memory of a decoded transaction, excluding its keys and values, which are views into the message. */
export function decodedTxnBytes(txn: TxnRequest): number {
  return operationCount(txn) * OPERATION_BYTES;
}

/** Counts operations and compares, at every depth. */
export function operationCount({ compare, success, failure }: TxnRequest): number {
  return compare.length + branchCount(success) + branchCount(failure);
}

function branchCount(ops: readonly RequestOp[]): number {
  let count = ops.length;
  for (const { requestTxn } of ops) if (requestTxn !== undefined) count += operationCount(requestTxn);
  return count;
}

/**
 * Whether an encoded transaction exceeds the operation limit of `checkTxnRequest`. This is checked before decoding,
 * because decoding a million empty operations takes a fifth of a second. Returns false for malformed bytes, which the
 * decoder reports later.
 */
export function hasTooManyOps(txn: Uint8Array, opsMax: number): boolean {
  try {
    return exceeds(new Reader(txn, 0, txn.length), opsMax);
  } catch (error) {
    if (error instanceof ProtoError) return false;
    throw error;
  }
}

/**
 * Makes two passes over a transaction without allocating, because it may contain half a million nested transactions.
 */
function exceeds(reader: Reader, opsMax: number): boolean {
  const start = reader.at;
  let compares = 0;
  let successes = 0;
  let failures = 0;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === COMPARE_TAG) compares++;
    else if (tag === SUCCESS_TAG) successes++;
    else if (tag === FAILURE_TAG) failures++;
    if (Math.max(compares, successes, failures) > opsMax) return true;
    reader.skip(tag);
  }
  const opsLeft = opsMax - Math.max(compares, successes, failures);
  reader.at = start;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag !== SUCCESS_TAG && tag !== FAILURE_TAG) reader.skip(tag);
    else if (nestedExceeds(reader, opsLeft)) return true;
  }
  return false;
}

/**
 * Whether a transaction nested in this RequestOp exceeds the limit. The reader must be just after the RequestOp's tag.
 */
function nestedExceeds(reader: Reader, opsMax: number): boolean {
  const txnEnd = reader.enter();
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag !== REQUEST_TXN_TAG) {
      reader.skip(tag);
      continue;
    }
    const opEnd = reader.enter();
    if (exceeds(reader, opsMax)) return true;
    reader.leave(opEnd);
  }
  reader.leave(txnEnd);
  return false;
}

/** The transactions that an encoded RequestOp holds. */
export function nestedOf(op: Uint8Array): Uint8Array[] {
  const nested: Uint8Array[] = [];
  const reader = new Reader(op, 0, op.length);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === REQUEST_TXN_TAG) nested.push(reader.bytesView());
    else reader.skip(tag);
  }
  return nested;
}
