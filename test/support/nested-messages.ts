/** Protobuf that nests more deeply than the encoders can write. */
import { sizeOfBytesField, writeBytesField } from "../../src/base/proto/field.ts";

export function delimited(fieldNumber: number, content: Uint8Array): Uint8Array {
  const field = new Uint8Array(sizeOfBytesField(fieldNumber, content.length));
  writeBytesField(fieldNumber, content, field, 0);
  return field;
}

/** Nested groups with field number 15, which no request has. */
export function nestedGroups(levels: number): Uint8Array {
  return new Uint8Array(2 * levels).fill(0x7b, 0, levels).fill(0x7c, levels);
}

/** A TxnRequest nested in `levels` others, each time as the only operation. */
export function nestedTxn(levels: number, innermost: Uint8Array): Uint8Array {
  let txn = innermost;
  for (let i = 0; i < levels; i++) txn = delimited(2, delimited(4, txn));
  return txn;
}
