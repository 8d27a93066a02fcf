/** Parses protobuf messages without a schema into fields by number, and formats unknown fields for display. */
import { base64 } from "../../base/proto/base64.ts";
import { ProtoError } from "../../base/proto/proto-error.ts";
import { Reader } from "../../base/proto/reader.ts";
import { type Budget, type Document, exactInteger, printableText } from "./document.ts";

/**
 * A field value: a varint, length-delimited bytes, or the hex text of a fixed-width field (which no built-in kind has).
 */
export type WireValue = bigint | Uint8Array | string;
export type WireFields = Map<number, WireValue[]>;

/**
 * Splits a message into its fields. The bytes in the result are views of the input. Throws ProtoError or DecodeError.
 */
export function wireFields(bytes: Uint8Array, budget: Budget, depth: number): WireFields {
  const reader = new Reader(bytes, 0, bytes.length);
  const fields: WireFields = new Map();
  while (reader.at < reader.end) {
    budget.spend(depth);
    const tag = reader.tag();
    const number = tag >>> 3;
    if (number === 0) throw new ProtoError("field number 0");
    const values = fields.get(number) ?? [];
    values.push(wireValue(reader, tag));
    fields.set(number, values);
  }
  return fields;
}

function wireValue(reader: Reader, tag: number): WireValue {
  const wireType = tag & 7;
  if (wireType === 0) return reader.int64Big();
  if (wireType === 2) return reader.bytesView();
  if (wireType !== 1 && wireType !== 5) throw new ProtoError(`unsupported wire type ${wireType}`);
  const start = reader.at;
  reader.skip(tag);
  return `0x${Buffer.from(reader.bytes.subarray(start, reader.at)).reverse().toString("hex")}`;
}

/** Decodes a packed repeated field of varints. */
export function packedVarints(bytes: Uint8Array, budget: Budget): bigint[] {
  const reader = new Reader(bytes, 0, bytes.length);
  const values: bigint[] = [];
  while (reader.at < reader.end) {
    budget.spend(0);
    values.push(reader.int64Big());
  }
  return values;
}

/**
 * Formats unknown fields under the names `#NUMBER`. Bytes are shown as text or as a nested message if they parse as
 * one, and otherwise as base64.
 */
export function numberedFields(fields: WireFields, budget: Budget, depth: number): Record<string, Document> {
  const object: Record<string, Document> = {};
  for (const [number, values] of fields) {
    const shown = values.map((value) => guessValue(value, budget, depth + 1));
    object[`#${number}`] = shown.length === 1 ? shown[0]! : shown;
  }
  return object;
}

function guessValue(value: WireValue, budget: Budget, depth: number): Document {
  if (typeof value === "string") return value;
  if (typeof value === "bigint") return exactInteger(value);
  const text = printableText(value);
  // Text that starts with a newline may be a nested message, because the tag of field 1 is the byte 0x0A.
  if (text !== undefined && !text.startsWith("\n")) return text;
  try {
    return numberedFields(wireFields(value, budget, depth), budget, depth);
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
    return text ?? { base64: base64(value) };
  }
}
