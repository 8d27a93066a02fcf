/** Half-open ranges of keys. */
import { compareBytes, EMPTY_BYTES, keyAfter, prefixRangeEnd } from "../../base/bytes.ts";
import { rawBytes } from "../../base/text/raw-text.ts";

/** `from <= key < to`; without `to`, up to the last key. The client takes it as a selector. */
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

/** From the form of requests and permissions: an empty end means one key, and a zero byte means no end. */
export function requestSpan(range: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array | undefined }): KeySpan {
  const { key, rangeEnd = EMPTY_BYTES } = range;
  if (rangeEnd.length === 0) return keySpan(key);
  return { from: key, to: rangeEnd.length === 1 && rangeEnd[0] === 0 ? undefined : rangeEnd };
}

/** The parts of `span` that `others` cover, in order and without overlap. */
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
