/**
 * Decodes the two formats that need no schema: JSON, and CBOR as Kubernetes writes it. In that CBOR, text and field
 * names are byte strings, and actual binary data carries the tag "expected conversion to base64" (RFC 8949, section
 * 3.4.5.2).
 */
import { decode, type TagDecoder, Tokenizer } from "cborg";
import { utf8Text, utf8TextStrict } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { base64 } from "../../base/proto/base64.ts";
import { parseBigJson } from "../../base/text/big-json.ts";
import { type Budget, DECODE_LIMITS, DecodeError, type Document, requireDepth } from "./document.ts";

const TAG_BASE64 = 22;
const TAG_SELF_DESCRIBED = 55799;
const TAGS: Record<number, TagDecoder> = {
  [TAG_SELF_DESCRIBED]: (content) => content(),
  [TAG_BASE64]: (content) => {
    const value = content();
    return value instanceof Uint8Array ? base64(value) : value;
  },
};

export function isCbor(bytes: Uint8Array): boolean {
  return bytes[0] === 0xd9 && bytes[1] === 0xd9 && bytes[2] === 0xf7;
}

/** Decodes a JSON or CBOR value. Throws DecodeError. */
export function decodeJsonOrCbor(bytes: Uint8Array, budget: Budget): Document {
  return toDocument(isCbor(bytes) ? parseCbor(bytes, budget) : parseJson(bytes, budget), 0);
}

function parseJson(bytes: Uint8Array, budget: Budget): unknown {
  const text = utf8TextStrict(bytes);
  if (text === undefined) throw new DecodeError("invalid JSON: not UTF-8");
  const result = parseBigJson(text, (depth) => budget.spend(depth));
  if (result.ok) return result.value;
  const place = result.offset === undefined ? "" : ` at offset ${result.offset}`;
  throw new DecodeError(`invalid JSON${place}: ${result.reason}`);
}

function parseCbor(bytes: Uint8Array, budget: Budget): unknown {
  const options = { tags: TAGS, useMaps: true, allowUndefined: false, allowIndefinite: true, allowBigInt: true };
  const tokens = new Tokenizer(bytes, options);
  const next = (): ReturnType<Tokenizer["next"]> => {
    // A field has two tokens: its name and its value.
    budget.spend(0, 0.5);
    return tokens.next();
  };
  try {
    return decode(bytes, { ...options, tokenizer: { next, done: () => tokens.done(), pos: () => tokens.pos() } });
  } catch (error) {
    // The CBOR library is recursive and has no depth limit, so a RangeError is a stack overflow from deep nesting.
    throw new DecodeError(
      error instanceof RangeError ? `nested deeper than ${DECODE_LIMITS.depth} levels` : reasonOf(error),
    );
  }
}

function toDocument(value: unknown, depth: number): Document {
  requireDepth(depth);
  if (typeof value === "number" && !Number.isFinite(value)) throw new DecodeError("a number is out of range");
  if (typeof value !== "object" || value === null) return value as Document;
  if (value instanceof Uint8Array) return utf8Text(value);
  if (Array.isArray(value)) return value.map((item) => toDocument(item, depth + 1));
  const entries: [unknown, unknown][] = value instanceof Map ? [...value] : Object.entries(value);
  return Object.fromEntries(entries.map(([name, item]) => [fieldName(name), toDocument(item, depth + 1)]));
}

function fieldName(name: unknown): string {
  if (name instanceof Uint8Array) return utf8Text(name);
  if (typeof name !== "string") throw new DecodeError("a CBOR map key is not a string");
  return name;
}
