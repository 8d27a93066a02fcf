/** The type of decoded documents, functions to access their fields, and the decoding limits. */
import { utf8TextStrict } from "../../base/bytes.ts";
import { isJsonObject, type ParsedJson } from "../../base/text/big-json.ts";
import { lineFeeds } from "../../base/text/line-feeds.ts";

/** JSON data. An integer beyond 2^53 is a bigint. */
export type Document = ParsedJson;

/**
 * A value that exceeds one of these limits is not decoded. `items` counts fields and list elements. `indentation` is
 * the sum of the nesting depths of all printed lines: within the other limits, that alone could fill a gigabyte.
 *
 * The API server accepts 3 MiB. Prometheus Operator's CustomResourceDefinitions without their descriptions, scaled to
 * that size, have up to 27 levels, 212,000 items and an indentation of 4.3 million.
 */
export const DECODE_LIMITS: Readonly<Record<"bytes" | "depth" | "items" | "indentation", number>> = Object.freeze({
  bytes: 8 << 20,
  depth: 128,
  items: 500_000,
  indentation: 10_000_000,
});

/** Thrown when a value is damaged or exceeds a limit. `decodeValue()` catches it and returns the message as a note. */
export class DecodeError extends Error {}

/** Enforces {@link DECODE_LIMITS} while one value is decoded. */
export class Budget {
  #items = 0;

  /** Counts items at the given nesting depth. Throws DecodeError if a limit is exceeded. */
  spend(depth: number, items: number = 1): void {
    requireDepth(depth);
    this.#items += items;
    if (this.#items > DECODE_LIMITS.items) throw new DecodeError(`more than ${DECODE_LIMITS.items} items`);
  }
}

export function requireDepth(depth: number): void {
  if (depth > DECODE_LIMITS.depth) throw new DecodeError(`nested deeper than ${DECODE_LIMITS.depth} levels`);
}

/**
 * Checks a decoded document against the limits, which bound the cost of printing it. It can be larger than what was
 * parsed, because protobuf omits empty fields. Throws DecodeError.
 */
export function requireWithinLimits(document: Document): void {
  const budget = new Budget();
  let indentation = 0;
  const walk = (value: Document, depth: number): void => {
    budget.spend(depth);
    indentation += depth * (typeof value === "string" ? 1 + lineFeeds(value) : 1);
    if (indentation > DECODE_LIMITS.indentation) throw new DecodeError("too many deeply nested lines");
    if (typeof value === "object" && value !== null) for (const item of Object.values(value)) walk(item, depth + 1);
  };
  walk(document, 0);
}

/** The value at a path of field names; undefined if there is none. */
export function valueAt(document: Document | undefined, ...path: readonly string[]): Document | undefined {
  let value = document;
  for (const name of path) value = isJsonObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  return value;
}

/** The string at a path; empty if there is none. */
export function textAt(document: Document | undefined, ...path: readonly string[]): string {
  const value = valueAt(document, ...path);
  return typeof value === "string" ? value : "";
}

/** The list at a path; empty if there is none. */
export function listAt(document: Document | undefined, ...path: readonly string[]): readonly Document[] {
  const value = valueAt(document, ...path);
  return Array.isArray(value) ? value : [];
}

/**
 * Returns a copy without the field at a path. If the path passes through a list, the field is removed from every
 * element.
 */
export function without(document: Document, [name, ...rest]: readonly string[]): Document {
  if (Array.isArray(document)) return document.map((item) => without(item, [name!, ...rest]));
  if (!isJsonObject(document) || !Object.hasOwn(document, name!)) return document;
  const { [name!]: inner, ...others } = document;
  return rest.length === 0 ? others : { ...document, [name!]: without(inner!, rest) };
}

/**
 * Returns the bytes as text if they are UTF-8 without control characters other than tabs and line breaks. Otherwise
 * returns undefined.
 */
export function printableText(bytes: Uint8Array): string | undefined {
  const text = utf8TextStrict(bytes);
  return text === undefined || /(?![\t\n\r])\p{Cc}/u.test(text) ? undefined : text;
}

export function exactInteger(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
