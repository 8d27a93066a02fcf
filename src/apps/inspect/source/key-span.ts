/** Half-open ranges of keys. */
import { compareBytes, EMPTY_BYTES, keyAfter, prefixRangeEnd } from "../../../base/bytes.ts";
import { rawBytes } from "../../../base/text/raw-text.ts";

/**
 * The key range `from <= key < to`. Without `to`, it extends to the last key. The client accepts a span as a key
 * selector.
 */
export interface KeySpan {
  readonly from: Uint8Array;
  readonly to?: Uint8Array | undefined;
}

export const ALL_KEYS: KeySpan = { from: EMPTY_BYTES };

export function keySpan(key: Uint8Array): KeySpan {
  return { from: key, to: keyAfter(key) };
}

export function prefixSpan(prefix: Uint8Array | string): KeySpan {
  const from = typeof prefix === "string" ? rawBytes(prefix) : prefix;
  return from.length === 0 ? ALL_KEYS : requestSpan({ key: from, rangeEnd: prefixRangeEnd(from) });
}

/**
 * Converts the key and range end of a request or permission to a span. An empty range end means a single key, and a
 * zero byte means no upper bound.
 */
export function requestSpan(range: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined }): KeySpan {
  const { key, rangeEnd = EMPTY_BYTES } = range;
  if (rangeEnd.length === 0) return keySpan(key);
  return { from: key, to: rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : rangeEnd };
}

/** Returns the parts of `span` that are covered by `others`, in key order and without overlap. */
export function coveredParts(span: KeySpan, others: readonly KeySpan[]): KeySpan[] {
  const parts: KeySpan[] = [];
  let next = span.from;
  for (const other of others.toSorted((a, b) => compareBytes(a.from, b.from))) {
    const from = compareBytes(other.from, next) > 0 ? other.from : next;
    const to = other.to !== undefined && isBefore(other.to, span.to) ? other.to : span.to;
    if (!isBefore(from, to)) continue;
    parts.push({ from, to });
    if (to === undefined) break;
    next = to;
  }
  return parts;
}

function isBefore(key: Uint8Array, end: Uint8Array | undefined): boolean {
  return end === undefined || compareBytes(key, end) < 0;
}

/** Returns the ranges of all keys that the spans do not cover. */
export function gapsBetween(spans: readonly KeySpan[]): KeySpan[] {
  const taken = coveredParts(ALL_KEYS, spans);
  const starts = [ALL_KEYS.from, ...taken.flatMap(({ to }) => (to === undefined ? [] : [to]))];
  return starts.map((from, i) => ({ from, to: taken[i]?.from }));
}
