/** How large a transaction is: whether it has more operations than allowed, and what they take in memory. */
import type { RequestOp, TxnRequest } from "../../proto/generated/rpc.ts";
import { ProtoError } from "../../proto/proto-error.ts";
import { Reader } from "../../proto/reader.ts";

/** Of the fields of a TxnRequest. */
const COMPARE_TAG = 0x0a;
export const SUCCESS_TAG = 0x12;
export const FAILURE_TAG = 0x1a;
/** Tag of the nested transaction in a RequestOp. */
const REQUEST_TXN_TAG = 0x22;

/** A decoded operation or condition, measured on Node 20. */
const OPERATION_BYTES = 336;

/** The memory of a decoded transaction, beside its keys and values, which are views of the message. */
export function decodedTxnBytes(txn: TxnRequest): number {
  return operationCount(txn) * OPERATION_BYTES;
}

/** Operations and conditions, at every depth. */
export function operationCount({ compare, success, failure }: TxnRequest): number {
  return compare.length + branchCount(success) + branchCount(failure);
}

function branchCount(ops: readonly RequestOp[]): number {
  let count = ops.length;
  for (const { requestTxn } of ops) if (requestTxn !== undefined) count += operationCount(requestTxn);
  return count;
}

/**
 * As `checkTxnRequest` counts, but told from the bytes: to decode a million empty operations takes a fifth of a second.
 * False for malformed bytes too: decoding says what is wrong with them.
 */
export function hasTooManyOps(txn: Uint8Array, opsMax: number): boolean {
  try {
    return exceeds(new Reader(txn, 0, txn.length), opsMax);
  } catch (error) {
    if (error instanceof ProtoError) return false;
    throw error;
  }
}

/** Reads a transaction twice, and makes nothing: there may be half a million within it. */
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

/** The reader is behind the tag of a RequestOp. */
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
