/** The changes to one bucket, sorted by key, that a commit merges into the bucket's tree. */

import { compareBytes } from "../../../../base/bytes.ts";
import type { Sequence } from "../../../../base/collections/sequence.ts";
import type { LazyEntry } from "../../../state/mvcc/backend.ts";

export type OpKey = Uint8Array | LazyEntry;
/** A new value, or null for a deletion. */
export type OpValue = Uint8Array | LazyEntry | null;

/**
 * Parallel lists of keys and values. A `LazyEntry`, which encodes its key and value on demand, supplies both, so it is
 * in both lists until its value is replaced.
 */
export interface TreeOps {
  readonly keys: Sequence<OpKey>;
  readonly values: Sequence<OpValue>;
}

/** Fewer bytes than this are copied in a loop, which is faster than a call to `set`. */
const SHORT_BYTES = 24;

/** Returns the key's bytes. For a `LazyEntry` they are allocated and encoded on every call. */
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

/** Returns 0 for a deletion. */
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

/** Copies `n` bytes, and returns their end offset in `into`. */
export function copyRange(into: Uint8Array, at: number, source: Uint8Array, start: number, n: number): number {
  if (n < SHORT_BYTES) for (let i = 0; i < n; i++) into[at + i] = source[start + i]!;
  else if (into === source) into.copyWithin(at, start, start + n);
  else into.set(source.subarray(start, start + n), at);
  return at + n;
}

/** Returns a negative number, 0 or a positive number if `key` is less than, equal to or greater than `other`. */
export function compareKey(key: OpKey, other: Uint8Array): number {
  return compareBytes(bytesOfKey(key), other);
}

/**
 * Binary search: returns the first index from `low` up to `high` with keys[index] >= key, or `high` if there is none.
 */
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
