/**
 * JSON with 64-bit integers, as Go's encoding/json reads and writes it.
 *
 * Member IDs exceed 2^53 and appear as plain numbers in etcd's JSON (bucket `members`, `/members`, ConfChange.context,
 * confState), where JSON.parse would round them. Here an integer outside the safe range becomes a bigint, and a bigint
 * prints as a plain number.
 *
 * The output matches Go's: no spaces; `<`, `>`, `&`, U+2028 and U+2029 escaped; fields in the caller's order. Undefined
 * fields are omitted, which lets the caller implement Go's omitempty. Use a Map where keys may look like array indexes,
 * because JavaScript objects move those to the front.
 */
import { convertInSlices } from "./slices.ts";

export type JsonValue = null | boolean | number | bigint | string | JsonStructure;
type JsonStructure = readonly JsonValue[] | LazyJsonList | JsonObject | JsonMap;
export interface JsonObject {
  readonly [key: string]: JsonValue | undefined;
}
export type JsonMap = ReadonlyMap<string, JsonValue | undefined>;

/**
 * A list whose items are created one at a time during serialization, because a long list would not fit into the heap.
 */
export class LazyJsonList {
  readonly length: number;
  readonly at: (index: number) => JsonValue;

  constructor(length: number, at: (index: number) => JsonValue) {
    this.length = length;
    this.at = at;
  }

  static of<T>(items: readonly T[], convert: (item: T) => JsonValue): LazyJsonList {
    return new LazyJsonList(items.length, (index) => convert(items[index]!));
  }
}

/**
 * A value returned by {@link parseBigJson}. It never contains a Map. Objects have no prototype, so `__proto__` is a
 * plain key.
 */
export type ParsedJson = null | boolean | number | bigint | string | readonly ParsedJson[] | ParsedJsonObject;
export interface ParsedJsonObject {
  readonly [key: string]: ParsedJson;
}

export type JsonResult =
  | { readonly ok: true; readonly value: ParsedJson }
  /** `reason` never quotes the text, which may be a secret. JSON.parse gives no offset for some errors. */
  | { readonly ok: false; readonly reason: string; readonly offset?: number };

/** The maximum nesting depth that is accepted. */
export const JSON_DEPTH_MAX = 500;

/**
 * Parses one JSON document; integers beyond 2^53 are bigint. The last of several equal keys wins, as in Go.
 * `onValue` is called with the depth of each value before it is built, and may throw to enforce a limit.
 */
export function parseBigJson(text: string, onValue?: (depth: number) => void): JsonResult {
  // JSON.parse has no limits and rounds integers, so first count the values, and put the large integers in quotes.
  let [depth, copied, quoted] = [0, 0, ""];
  for (let offset = 0, end = 1; offset < text.length; offset = end++) {
    const first = text[offset]!;
    if (first === "]" || first === "}") depth--;
    else if (first === "[" || first === "{") {
      onValue?.(depth);
      if (++depth > JSON_DEPTH_MAX) return { ok: false, reason: "nested too deeply", offset };
    } else if (first === '"') {
      end = stringEnd(text, offset);
      if (onValue !== undefined && matchEnd(COLON, text, end) === 0) onValue(depth);
    } else if (!",: \t\r\n".includes(first)) {
      onValue?.(depth);
      end = matchEnd(LITERAL, text, offset);
      if (end === 0) return { ok: false, reason: "unexpected character", offset };
      const literal = text.slice(offset, end);
      if (Math.abs(Number(literal)) === Infinity) return { ok: false, reason: "number out of range", offset };
      if (Math.abs(Number(literal)) > Number.MAX_SAFE_INTEGER && /^-?\d+$/.test(literal)) {
        quoted += `${text.slice(copied, offset)}"${literal}"`;
        copied = end;
      }
    }
  }
  try {
    const rounded: unknown = JSON.parse(text);
    return { ok: true, value: exact(rounded, copied === 0 ? rounded : JSON.parse(quoted + text.slice(copied))) };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const [, reason, offset] = /^([^"]*?)(?: in JSON)? at position (\d+)/.exec(error.message) ?? [];
    if (reason === undefined) return { ok: false, reason: "a value is missing" };
    return { ok: false, reason: reason[0]!.toLowerCase() + reason.slice(1), offset: Number(offset) };
  }
}

const LITERAL = /true|false|null|-?\d[\d.eE+-]*/y;
const COLON = /[ \t\r\n]*:/y;

/** The offset after the pattern's match at `offset`, or 0 if there is none. */
function matchEnd(pattern: RegExp, text: string, offset: number): number {
  pattern.lastIndex = offset;
  return pattern.test(text) ? pattern.lastIndex : 0;
}

/** The offset after the string that opens at `start`. */
function stringEnd(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at + 1;
}

/** Removes the prototypes in `rounded`, and makes a bigint of each number that is a string in `quoted`. */
function exact(rounded: unknown, quoted: unknown): ParsedJson {
  if (typeof rounded === "number" && typeof quoted === "string") return BigInt(quoted);
  if (typeof rounded !== "object" || rounded === null) return rounded as ParsedJson;
  const keys = Array.isArray(rounded) ? rounded.keys() : Object.keys(Object.setPrototypeOf(rounded, null));
  const [items, others] = [rounded as Record<string, ParsedJson>, quoted as Record<string, unknown>];
  for (const key of keys) items[key] = exact(items[key], others[key]);
  return items;
}

/** Serializes a value without whitespace. Throws RangeError for a number that is not finite. */
export function stringifyBigJson(value: JsonValue): string {
  switch (typeof value) {
    case "string":
      return quoteJson(value);
    case "number":
      if (!Number.isFinite(value)) throw new RangeError("JSON has no form for a number that is not finite");
      return String(value);
    case "bigint":
    case "boolean":
      return String(value);
    default:
      return stringifyStructure(value);
  }
}

/**
 * Yields the output of {@link stringifyBigJson} in chunks, followed by `end`. For results that may be too long for one
 * string.
 */
export function* bigJsonChunks(value: JsonValue, end: string): Generator<string> {
  let separator = "";
  if (isList(value)) {
    yield "[";
    for (let i = 0; i < value.length; i++) {
      yield separator;
      yield* bigJsonChunks(value.at(i)!, "");
      separator = ",";
    }
    yield `]${end}`;
  } else if (value instanceof Map) {
    yield "{";
    for (const [name, item] of value as JsonMap) {
      if (item === undefined) continue;
      yield `${separator}${quoteJson(name)}:`;
      yield* bigJsonChunks(item, "");
      separator = ",";
    }
    yield `}${end}`;
  } else yield stringifyBigJson(value) + end;
}

function stringifyStructure(value: null | JsonStructure): string {
  if (value === null) return "null";
  let out = "";
  if (isList(value)) {
    for (let i = 0; i < value.length; i++) out += (i === 0 ? "" : ",") + stringifyBigJson(value.at(i)!);
    return `[${out}]`;
  }
  const entries = value instanceof Map ? (value as JsonMap) : Object.entries(value as JsonObject);
  for (const [key, item] of entries) {
    if (item === undefined) continue;
    out += `${out === "" ? "" : ","}${quoteJson(key)}:${stringifyBigJson(item)}`;
  }
  return `{${out}}`;
}

function isList(value: JsonValue): value is readonly JsonValue[] | LazyJsonList {
  return isArray(value) || value instanceof LazyJsonList;
}

function isArray(value: unknown): value is readonly JsonValue[] {
  return Array.isArray(value);
}

/** True for a parsed object (not null, not an array). */
export function isJsonObject(value: ParsedJson | undefined): value is ParsedJsonObject {
  return typeof value === "object" && value !== null && !isArray(value);
}

/** A parsed non-negative integer below 2^64 as bigint; undefined for anything else. */
export function jsonUint64(value: ParsedJson | undefined): bigint | undefined {
  if (typeof value === "number") return Number.isSafeInteger(value) && value >= 0 ? BigInt(value) : undefined;
  if (typeof value === "bigint") return value >= 0n && value < 1n << 64n ? value : undefined;
  return undefined;
}

// Everything that Go's encoder escapes (its HTML-safe default), lone surrogates included.
const ESCAPED =
  /["\\<>&\u2028\u2029]|[^ -\uffff]|[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/g;
const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

/** A JSON string literal as Go's encoder writes it. */
export function quoteJson(text: string): string {
  return `"${convertInSlices(text, escapeCharacters)}"`;
}

function escapeCharacters(text: string): string {
  return text.replace(ESCAPED, escapeCharacter);
}

function escapeCharacter(character: string): string {
  const short = SHORT_ESCAPES[character];
  if (short !== undefined) return short;
  const code = character.charCodeAt(0);
  if (code >= 0xd800 && code <= 0xdfff) return "\\ufffd";
  return `\\u${code.toString(16).padStart(4, "0")}`;
}
