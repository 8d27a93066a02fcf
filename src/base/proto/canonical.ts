/**
 * Recognizes the canonical encodings of a proto3 message, which every protobuf runtime decodes identically. An encoding
 * is canonical if, at every depth, it has:
 *
 * - only known fields, with their declared wire types;
 * - no singular field or oneof twice;
 * - no explicit default outside a oneof;
 * - no padded varint, no bool other than 1, and no enum above 127.
 *
 * Fields may be in any order: order has no meaning without duplicates, and Go's runtimes differ in where they write
 * oneofs.
 */
import { assert } from "../assert.ts";
import type { FieldKind, MessageCodec } from "./message-codec.ts";
import { Reader } from "./reader.ts";

interface FieldRule {
  readonly kind: FieldKind;
  /**
   * The field's bit in the mask of fields seen so far. The members of a oneof share a bit, and a repeated field has
   * none.
   */
  readonly bit: number;
  readonly allowsDefault: boolean;
  readonly nested: MessageRules | undefined;
}

/** The rules for a message's fields, indexed by tag. */
type MessageRules = readonly (FieldRule | undefined)[];

/**
 * Returns a function that passes a canonical encoding through without a copy, and re-encodes any other. That function
 * throws ProtoError for malformed bytes.
 */
export function canonicalizer<M extends object>(codec: MessageCodec<M>): (bytes: Uint8Array) => Uint8Array {
  let rules: MessageRules | undefined;
  return (bytes) => {
    rules ??= rulesOf(codec, new Map());
    return isCanonical(new Reader(bytes, 0, bytes.length), rules) ? bytes : codec.encode(codec.decode(bytes));
  };
}

function rulesOf({ typeName, fields }: MessageCodec<object>, built: Map<string, MessageRules>): MessageRules {
  const known = built.get(typeName);
  if (known !== undefined) return known;
  assert(fields.length <= 32, "each field has a bit");
  const rules: FieldRule[] = [];
  built.set(typeName, rules);
  for (const [index, { number, kind, repeated, oneof, message }] of fields.entries()) {
    const first = oneof === undefined ? index : fields.findIndex((field) => field.oneof === oneof);
    const isDelimited = kind === "bytes" || kind === "string" || kind === "message";
    rules[number * 8 + (isDelimited ? 2 : 0)] = {
      kind,
      bit: repeated ? 0 : 1 << first,
      allowsDefault: repeated || oneof !== undefined || kind === "message",
      nested: message && rulesOf(message(), built),
    };
  }
  return rules;
}

function isCanonical(reader: Reader, rules: MessageRules): boolean {
  let seen = 0;
  while (reader.at < reader.end) {
    const start = reader.at;
    const rule = rules[reader.tag()];
    if (rule === undefined || isPadded(reader, start) || (seen & rule.bit) !== 0) return false;
    seen |= rule.bit;
    if (!rule.allowsDefault && reader.bytes[reader.at] === 0) return false;
    if (!isCanonicalValue(reader, rule)) return false;
  }
  return true;
}

function isCanonicalValue(reader: Reader, { kind, nested }: FieldRule): boolean {
  const start = reader.at;
  if (nested !== undefined) {
    const outer = reader.enter();
    if (isPadded(reader, start) || !isCanonical(reader, nested)) return false;
    reader.leave(outer);
    return true;
  }
  if (kind === "bytes" || kind === "string") {
    const length = reader.length();
    if (isPadded(reader, start)) return false;
    reader.at += length;
    return true;
  }
  const value = reader.uint64();
  if (isPadded(reader, start)) return false;
  return kind === "int64" || kind === "uint64" || value <= (kind === "bool" ? 1 : 127);
}

/** Whether the varint that was just read from `start` is longer than its value needs. */
function isPadded({ bytes, at }: Reader, start: number): boolean {
  return at - start > 1 && bytes[at - 1] === 0;
}
