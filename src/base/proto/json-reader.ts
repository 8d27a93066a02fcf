/**
 * Parses protobuf's JSON mapping like Go's protojson with unknown fields ignored, so it accepts what etcd's gateway
 * accepts: proto or JSON field names, integers as numbers or strings, either base64 alphabet, and enums by name or
 * number. Errors have protojson's wording and positions, because gateway clients see them: `proto: (line 1:8): invalid
 * value for bytes field key: "!!"`.
 *
 * Fields are parsed in input order, so the first of several errors is reported. The input is held as a string with one
 * character per byte, so that invalid UTF-8 is reported at its position. Columns count UTF-8 characters.
 */
import { latin1, latin1Bytes, utf8Text, utf8TextStrict } from "../bytes.ts";
import { goQuote } from "../go/go-quote.ts";
import { trimEnd } from "../text/trim-end.ts";
import { base64Bytes } from "./base64.ts";
import type { FieldInfo, MessageCodec } from "./message-codec.ts";
import { ProtoError } from "./proto-error.ts";

/**
 * The maximum nesting depth of messages. Go allows 10,000, which our call stack cannot hold. No etcd message comes
 * close.
 */
const NESTING_MAX = 1000;

/** The bytes parsed between two yields, which take a few milliseconds at most. */
const SLICE_BYTES = 16_384;

/**
 * Parses a JSON value into a message. The generator yields periodically so that other work can run, because a request
 * of several megabytes may hold a million messages. Throws ProtoError.
 * Precondition: `json` is syntactically valid (`json-scanner.ts`), except that the contents of its strings are
 * unchecked.
 */
export function readJsonMessage<M extends object>(codec: MessageCodec<M>, json: Uint8Array): Generator<void, M, void> {
  return new JsonReader(latin1(json)).message(codec, 0);
}

type Properties = Record<string, unknown>;

/** The range of one token: a complete scalar value, or a bracket. */
interface Token {
  readonly start: number;
  readonly end: number;
}

const WORD = /[-+.\w]+/y;

class JsonReader {
  readonly #text: string;
  #at = 0;
  #sliceEnd: number = SLICE_BYTES;

  constructor(text: string) {
    this.#text = text;
  }

  /**
   * Whether the parser has read `SLICE_BYTES` since it last yielded, and should yield again. If so, it resets the
   * count.
   */
  #endsSlice(): boolean {
    if (this.#at < this.#sliceEnd) return false;
    this.#sliceEnd = this.#at + SLICE_BYTES;
    return true;
  }

  *message<M extends object>(codec: MessageCodec<M>, depth: number): Generator<void, M, void> {
    if (depth >= NESTING_MAX) throw new ProtoError("proto: exceeded max recursion depth");
    this.#open("{");
    const message = codec.create();
    const seen = new Set<FieldInfo>();
    let oneofs: Set<string> | undefined;
    while (!this.#closes("}")) {
      const nameToken = this.#token();
      const name = this.#string(nameToken);
      const field = codec.fields.find((each) => each.jsonName === name || each.name === name);
      if (field === undefined) {
        yield* this.#skip();
        continue;
      }
      if (seen.has(field)) throw this.#error(nameToken, `duplicate field ${this.#raw(nameToken)}`);
      seen.add(field);
      if (this.#peek() === "n") {
        this.#token();
        continue;
      }
      if (field.oneof !== undefined) {
        oneofs ??= new Set();
        const { typeName } = codec;
        if (oneofs.has(field.oneof))
          throw this.#error(
            nameToken,
            `error parsing ${this.#raw(nameToken)}, oneof ${typeName}.${field.oneof} is already set`,
          );
        oneofs.add(field.oneof);
      }
      let value: unknown;
      if (field.repeated) value = yield* this.#list(field, depth);
      else if (field.kind === "message") value = yield* this.message(field.message!(), depth + 1);
      else value = this.#scalar(field);
      if (value !== undefined) (message as Properties)[field.property] = value;
    }
    return message;
  }

  *#list(field: FieldInfo, depth: number): Generator<void, unknown[], void> {
    this.#open("[");
    const list: unknown[] = [];
    while (!this.#closes("]")) {
      const value = field.kind === "message" ? yield* this.message(field.message!(), depth + 1) : this.#scalar(field);
      if (value !== undefined) list.push(value);
      if (this.#endsSlice()) yield;
    }
    return list;
  }

  /** Parses a scalar value. Returns undefined for an unknown enum name. */
  #scalar(field: FieldInfo): unknown {
    const token = this.#token();
    const first = this.#text[token.start]!;
    const text = first === '"' ? this.#string(token) : this.#text.slice(token.start, token.end);
    if (field.kind === "enum" && first === '"') return field.enum!.valueByName.get(text);
    const value = first === '"' ? fromString(field, text) : fromWord(field, text);
    if (value !== undefined) return value;
    throw this.#error(token, `invalid value for ${field.kind} field ${field.jsonName}: ${this.#raw(token)}`);
  }

  /** Skips the value of an unknown field. Its strings are still validated. */
  *#skip(): Generator<void, void, void> {
    let depth = 0;
    do {
      if (this.#endsSlice()) yield;
      const token = this.#token();
      const first = this.#text[token.start]!;
      if (first === "{" || first === "[") depth++;
      else if (first === "}" || first === "]") depth--;
      else if (first === '"') this.#string(token);
    } while (depth > 0);
  }

  /**
   * Skips white space, commas and colons, whose placement the scanner has already validated, and returns the next
   * character.
   */
  #peek(): string {
    while (" \n\r\t,:".includes(this.#text[this.#at]!)) this.#at++;
    return this.#text[this.#at]!;
  }

  #token(): Token {
    const first = this.#peek();
    const start = this.#at;
    WORD.lastIndex = start;
    this.#at = first === '"' ? this.#endOfString(start) : WORD.test(this.#text) ? WORD.lastIndex : start + 1;
    return { start, end: this.#at };
  }

  /**
   * Finds the end of a string with indexOf, because a regular expression copes badly with values of several megabytes.
   */
  #endOfString(start: number): number {
    for (let quote = start; ;) {
      quote = this.#text.indexOf('"', quote + 1);
      let slashes = 0;
      while (this.#text[quote - 1 - slashes] === "\\") slashes++;
      if (slashes % 2 === 0) return quote + 1;
    }
  }

  #open(bracket: "{" | "["): void {
    const token = this.#token();
    const first = this.#text[token.start];
    if (first === bracket) return;
    // If the token is a malformed string, report that error instead of "unexpected token".
    if (first === '"') this.#string(token);
    throw this.#syntaxError(token, `unexpected token ${this.#raw(token)}`);
  }

  #closes(bracket: "}" | "]"): boolean {
    if (this.#peek() !== bracket) return false;
    this.#at++;
    return true;
  }

  /** Validates and unescapes a string token. */
  #string(token: Token): string {
    const raw = this.#text.slice(token.start + 1, token.end - 1);
    if (/^[ -[\]-~]*$/.test(raw)) return raw;
    const text = utf8TextStrict(latin1Bytes(raw));
    if (text === undefined) throw this.#syntaxError(token, "invalid UTF-8 in string");
    if (!raw.includes("\\")) return text;
    this.#checkSurrogates(token, raw);
    return JSON.parse(`"${text}"`) as string;
  }

  /**
   * Rejects unpaired surrogate escapes, which have no UTF-8 encoding. Like protojson, it reads the six bytes after a
   * surrogate escape even if they lie beyond the closing quote.
   */
  #checkSurrogates(token: Token, raw: string): void {
    for (let at = 0; at < raw.length; at++) {
      if (raw[at] !== "\\" || raw[++at] !== "u" || (raw[at + 1] !== "d" && raw[at + 1] !== "D")) continue;
      const escapeEnd = at + 5;
      const unit = Number.parseInt(raw.slice(at + 1, escapeEnd), 16);
      if (unit < 0xd800) continue;
      const next = this.#text.slice(token.start + 1 + escapeEnd, token.start + 7 + escapeEnd);
      if (next.length < 6) throw new ProtoError("proto: unexpected EOF");
      if (unit >= 0xdc00 || !/^\\u[dD][c-fC-F][0-9a-fA-F]{2}$/.test(next))
        throw this.#syntaxError(token, `invalid escape code ${goQuote(utf8Text(latin1Bytes(next)))} in string`);
      at = escapeEnd + 5;
    }
  }

  #raw(token: Token): string {
    return utf8Text(latin1Bytes(this.#text.slice(token.start, token.end)));
  }

  #error(token: Token, reason: string): ProtoError {
    return new ProtoError(`proto: ${this.#position(token)}: ${reason}`);
  }

  #syntaxError(token: Token, reason: string): ProtoError {
    return new ProtoError(`proto: syntax error ${this.#position(token)}: ${reason}`);
  }

  /** Formats a token's position for an error message. Lines and columns count from 1. */
  #position({ start }: Token): string {
    let line = 1;
    let column = 1;
    for (let at = 0; at < start; at++) {
      const byte = this.#text.charCodeAt(at);
      if (byte === 0x0a) {
        line++;
        column = 1;
      } else if (byte < 0x80 || byte > 0xbf) column++;
    }
    return `(line ${line}:${column})`;
  }
}

function fromString(field: FieldInfo, text: string): unknown {
  switch (field.kind) {
    case "string":
      return text;
    case "bytes":
      return base64Bytes(text);
    case "int32":
    case "uint32":
    case "int64":
    case "uint64":
      return /\s$/.test(text) ? undefined : integer(field, text);
    default:
      return undefined;
  }
}

function fromWord(field: FieldInfo, word: string): unknown {
  if (field.kind === "bool") return word === "true" ? true : word === "false" ? false : undefined;
  return field.kind === "string" || field.kind === "bytes" ? undefined : integer(field, word);
}

const RANGES: Readonly<Record<string, readonly [min: bigint, max: bigint]>> = {
  enum: [-(2n ** 31n), 2n ** 31n - 1n],
  int32: [-(2n ** 31n), 2n ** 31n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
};

function integer(field: FieldInfo, text: string): number | bigint | undefined {
  const value = wholeNumber(text);
  const [min, max] = RANGES[field.kind]!;
  if (value === undefined || value < min || value > max) return undefined;
  return field.big ? value : Number(value);
}

/**
 * Matches a JSON number up to the end of its token. More text may follow, because protojson reads only the first token
 * of a quoted number (`"7, or so"` is 7).
 */
const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE](?=.)([+-](?=.))?(\d*))?(?![-+.\w])/s;
const DIGITS_MAX = 20;

/** Parses a JSON number (`12`, `1.2e1`) as an integer. Returns undefined if it is not one. */
function wholeNumber(text: string): bigint | undefined {
  const match = NUMBER.exec(text);
  if (match === null) return undefined;
  const whole = match[2] === "0" ? "" : match[2]!;
  const fraction = trimEnd(match[3] ?? "", "0");
  if (whole === "" && fraction === "") return 0n;
  if (match[4] !== undefined && match[5] === "") return undefined;
  const exponent = Number(`${match[4] ?? ""}${match[5] || "0"}`);
  if (fraction.length > Math.max(exponent, 0) || whole.length + exponent > DIGITS_MAX) return undefined;
  let digits = whole + fraction + "0".repeat(Math.max(exponent - fraction.length, 0));
  if (exponent < 0) {
    const cut = whole.length + exponent;
    // Reject a value that is not whole, such as 10e-2, which has no digits before the decimal point.
    if (cut <= 0 || /[^0]/.test(digits.slice(cut))) return undefined;
    digits = digits.slice(0, cut);
  }
  return BigInt(match[1]! + digits);
}
