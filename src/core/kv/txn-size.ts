/** How large a transaction is: whether it has more operations than allowed, and what they take in memory. */
import type { TxnRequest } from "../../proto/generated/rpc.ts";
import { ProtoError } from "../../proto/proto-error.ts";
import { NESTING_MAX, Reader } from "../../proto/reader.ts";

const DELIMITED = 2;
/** Fields of a TxnRequest. */
const COMPARE = 1;
const FAILURE = 3;
/** Tag of the nested transaction in a RequestOp. */
const REQUEST_TXN_TAG = 0x22;

/** A decoded operation or condition, measured on Node 20. */
const OPERATION_BYTES = 336;

/** The memory of a decoded transaction, beside its keys and values, which are views of the message. */
export function decodedTxnBytes({ compare, success, failure }: TxnRequest): number {
  let bytes = (compare.length + success.length + failure.length) * OPERATION_BYTES;
  for (const { requestTxn } of [...success, ...failure])
    if (requestTxn !== undefined) bytes += decodedTxnBytes(requestTxn);
  return bytes;
}

/**
 * As `checkTxnRequest` counts, but told from the bytes: to decode a million empty operations takes a fifth of a second. False for malformed bytes too: decoding
 * says what is wrong with them.
 */
export function hasTooManyOps(txn: Uint8Array, opsMax: number): boolean {
  try {
    return exceeds(txn, opsMax, 0);
  } catch (error) {
    if (error instanceof ProtoError) return false;
    throw error;
  }
}

/** `depth`: messages around it. */
function exceeds(txn: Uint8Array, opsMax: number, depth: number): boolean {
  if (depth > NESTING_MAX) throw new ProtoError("message is nested too deeply");
  const counts = [0, 0, 0, 0];
  const ops: Uint8Array[] = [];
  const reader = new Reader(txn, 0, txn.length);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    const field = tag >>> 3;
    if (field > FAILURE || (tag & 7) !== DELIMITED) reader.skip(tag);
    else {
      if (++counts[field]! > opsMax) return true;
      const content = reader.bytesView();
      if (field !== COMPARE) ops.push(content);
    }
  }
  const opsLeft = opsMax - Math.max(...counts);
  return ops.some((op) => nestedOf(op).some((nested) => exceeds(nested, opsLeft, depth + 2)));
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
