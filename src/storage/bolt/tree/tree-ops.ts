/** Changes of one bucket, sorted by key: what a commit merges into the bucket's tree. */

import { compareBytes } from "../../../base/bytes.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import type { LazyEntry } from "../../../core/mvcc/backend.ts";

export type OpKey = Uint8Array | LazyEntry;
/** Null deletes. */
export type OpValue = Uint8Array | LazyEntry | null;

/** A lazy entry is in both lists, until its value is replaced. */
export interface TreeOps {
  readonly keys: Sequence<OpKey>;
  readonly values: Sequence<OpValue>;
}

/** Keys shorter than this are copied byte by byte: quicker than a call. */
const SHORT_BYTES = 24;

/** Those of a lazy entry are made anew. */
export function bytesOfKey(key: OpKey): Uint8Array {
  if (ArrayBuffer.isView(key)) return key;
  const bytes = new Uint8Array(key.keyBytes);
  key.writeKey(bytes, 0);
  return bytes;
}

export function bytesOfValue(value: OpValue): Uint8Array | null {
  if (value === null || ArrayBuffer.isView(value)) return value;
  if (value.value !== undefined) return value.value;
  const bytes = new Uint8Array(value.valueBytes);
  value.writeValue(bytes, 0);
  return bytes;
}

export function lengthOfKey(key: OpKey): number {
  return ArrayBuffer.isView(key) ? key.length : key.keyBytes;
}

/** 0 for a deletion. */
export function lengthOfValue(value: OpValue): number {
  if (value === null) return 0;
  return ArrayBuffer.isView(value) ? value.length : value.valueBytes;
}

export function writeKey(into: Uint8Array, at: number, key: OpKey): void {
  if (ArrayBuffer.isView(key)) copy(into, at, key);
  else key.writeKey(into, at);
}

export function writeValue(into: Uint8Array, at: number, value: NonNullable<OpValue>): void {
  if (ArrayBuffer.isView(value)) copy(into, at, value);
  else value.writeValue(into, at);
}

function copy(into: Uint8Array, at: number, bytes: Uint8Array): void {
  const n = bytes.length;
  if (n < SHORT_BYTES) for (let i = 0; i < n; i++) into[at + i] = bytes[i]!;
  else into.set(bytes, at);
}

/** Copies `n` bytes; returns where they end. */
export function copyRange(into: Uint8Array, at: number, source: Uint8Array, start: number, n: number): number {
  if (n < SHORT_BYTES) for (let i = 0; i < n; i++) into[at + i] = source[start + i]!;
  else if (into === source) into.copyWithin(at, start, start + n);
  else into.set(source.subarray(start, start + n), at);
  return at + n;
}

/** Negative, 0 or positive. */
export function compareKey(key: OpKey, other: Uint8Array): number {
  return compareBytes(bytesOfKey(key), other);
}

/** First index in sorted keys with keys[index] >= key, from `low` to `high`. */
export function lowerBoundOf(keys: Sequence<OpKey>, key: Uint8Array, low: number, high: number): number {
  let from = low;
  let to = high;
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (compareKey(keys.at(middle)!, key) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}
