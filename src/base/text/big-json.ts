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
  | { readonly ok: false; readonly reason: string; readonly offset: number };

/** The maximum nesting depth that the parser accepts. */
export const JSON_DEPTH_MAX = 500;

/**
 * Parses one JSON document; integers beyond 2^53 are bigint. The last of several equal keys wins, as in Go.
 * `onValue` is called with the depth of each value before it is built, and may throw to enforce a limit.
 */
export function parseBigJson(text: string, onValue?: (depth: number) => void): JsonResult {
  const reader = new JsonReader(text, onValue);
  try {
    return { ok: true, value: reader.document() };
  } catch (error) {
    if (error instanceof JsonSyntaxError) return { ok: false, reason: error.message, offset: error.offset };
    throw error;
  }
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

class JsonSyntaxError extends Error {
  readonly offset: number;

  constructor(reason: string, offset: number) {
    super(reason);
    this.offset = offset;
  }
}

const NUMBER = /-?(?:0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?/y;
// Matches a run of string characters other than quotation marks, backslashes and control characters.
const PLAIN = /[ !#-[\]-\uffff]*/y;

class JsonReader {
  readonly #text: string;
  readonly #onValue: ((depth: number) => void) | undefined;
  #at: number;
  #depth: number;

  constructor(text: string, onValue: ((depth: number) => void) | undefined) {
    this.#text = text;
    this.#onValue = onValue;
    this.#at = 0;
    this.#depth = 0;
  }

  document(): ParsedJson {
    this.#space();
    const value = this.#value();
    this.#space();
    if (this.#at < this.#text.length) this.#fail("characters after the value");
    return value;
  }

  #value(): ParsedJson {
    this.#onValue?.(this.#depth);
    switch (this.#text[this.#at]) {
      case "{":
        return this.#object();
      case "[":
        return this.#array();
      case '"':
        return this.#string();
      case "t":
        return this.#word("true", true);
      case "f":
        return this.#word("false", false);
      case "n":
        return this.#word("null", null);
      case undefined:
        return this.#fail("unexpected end");
      default:
        return this.#number();
    }
  }

  #object(): ParsedJsonObject {
    this.#descend();
    const object = Object.create(null) as Record<string, ParsedJson>;
    this.#at++;
    this.#space();
    if (this.#text[this.#at] === "}") this.#at++;
    else {
      for (;;) {
        if (this.#text[this.#at] !== '"') this.#fail("expected a key");
        const key = this.#string();
        this.#space();
        if (this.#text[this.#at] !== ":") this.#fail("expected ':'");
        this.#at++;
        this.#space();
        object[key] = this.#value();
        if (this.#closes("}")) break;
      }
    }
    this.#depth--;
    return object;
  }

  #array(): readonly ParsedJson[] {
    this.#descend();
    const items: ParsedJson[] = [];
    this.#at++;
    this.#space();
    if (this.#text[this.#at] === "]") this.#at++;
    else {
      for (;;) {
        items.push(this.#value());
        if (this.#closes("]")) break;
      }
    }
    this.#depth--;
    return items;
  }

  /** Consumes the delimiter after an item. Returns true for the closing bracket, and false for a comma. */
  #closes(bracket: "}" | "]"): boolean {
    this.#space();
    const next = this.#text[this.#at];
    if (next !== "," && next !== bracket) this.#fail(`expected ',' or '${bracket}'`);
    this.#at++;
    if (next === bracket) return true;
    this.#space();
    return false;
  }

  /** Validates a string, and lets JSON.parse build it. Appending each escape would cost 30 to 60 bytes for each. */
  #string(): string {
    const start = this.#at++;
    for (let hasEscapes = false; ; hasEscapes = true) {
      PLAIN.lastIndex = this.#at;
      PLAIN.test(this.#text);
      this.#at = PLAIN.lastIndex;
      const stop = this.#text[this.#at];
      if (stop === '"') {
        const literal = this.#text.slice(start, ++this.#at);
        return hasEscapes ? (JSON.parse(literal) as string) : literal.slice(1, -1);
      }
      if (stop !== "\\") this.#fail(stop === undefined ? "unterminated string" : "control character in a string");
      this.#skipEscape();
    }
  }

  #skipEscape(): void {
    const letter = this.#text[this.#at + 1];
    if (letter === "u") {
      if (!/^[0-9a-fA-F]{4}$/.test(this.#text.slice(this.#at + 2, this.#at + 6))) this.#fail("malformed \\u escape");
    } else if (letter === undefined || !'"\\/bfnrt'.includes(letter)) this.#fail("unknown escape");
    this.#at += letter === "u" ? 6 : 2;
  }

  #number(): number | bigint {
    NUMBER.lastIndex = this.#at;
    const match = NUMBER.exec(this.#text);
    if (match === null) return this.#fail("unexpected character");
    const value = Number(match[0]);
    const isInteger = match[1] === undefined && match[2] === undefined;
    if (!Number.isFinite(value)) this.#fail("number out of range");
    this.#at = NUMBER.lastIndex;
    return isInteger && !Number.isSafeInteger(value) ? BigInt(match[0]) : value;
  }

  #word<T>(word: string, value: T): T {
    if (!this.#text.startsWith(word, this.#at)) this.#fail("unexpected character");
    this.#at += word.length;
    return value;
  }

  #space(): void {
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return;
      this.#at++;
    }
  }

  #descend(): void {
    if (++this.#depth > JSON_DEPTH_MAX) this.#fail("nested too deeply");
  }

  #fail(reason: string): never {
    throw new JsonSyntaxError(reason, this.#at);
  }
}
