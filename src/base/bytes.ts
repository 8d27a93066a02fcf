/**
 * Byte strings: comparison, concatenation and text forms. Everything here is pure and works on Uint8Array
 * (a Node Buffer is one), so that the pure layers need no Buffer.
 */

import { latin1Slice, nativeCompare } from "./platform.ts";

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

// TextEncoder and TextDecoder, declared here because the pure layers are compiled without Node's types.
const platform = globalThis as unknown as {
  TextEncoder: new () => { encode(text: string): Uint8Array };
  TextDecoder: new (
    label?: string,
    options?: { fatal?: boolean; ignoreBOM: boolean },
  ) => { decode(bytes: Uint8Array): string };
};
const encoder = new platform.TextEncoder();
// `ignoreBOM: true` keeps a leading byte order mark in the decoded text, as Go does.
const decoder = new platform.TextDecoder("utf-8", { ignoreBOM: true });
const strictDecoder = new platform.TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Encodes text as UTF-8. */
export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Decodes UTF-8. Invalid sequences become U+FFFD. */
export function utf8Text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Decodes UTF-8, or returns undefined if the bytes are not valid UTF-8. */
export function utf8TextStrict(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** From this length on, Node's native comparison is faster than a JavaScript loop over equal bytes. */
const NATIVE_COMPARE_BYTES = 256;

/** Lexicographic order of unsigned bytes, as Go's bytes.Compare: negative, 0 or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const n = Math.min(a.length, b.length);
  if (n >= NATIVE_COMPARE_BYTES && nativeCompare !== undefined) return nativeCompare(a, b);
  for (let i = 0; i < n; i++) {
    const d = a[i]! - b[i]!;
    if (d !== 0) return d;
  }
  return a.length - b.length;
}

/** Returns the length of the common prefix of two byte arrays. */
export function sharedPrefixLength(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  // Compare in blocks. The block size doubles until a block differs, and then halves.
  for (let block = NATIVE_COMPARE_BYTES, factor = 2; block >= NATIVE_COMPARE_BYTES; block *= factor) {
    const end = at + block;
    if (end <= length && compareBytes(a.subarray(at, end), b.subarray(at, end)) === 0) at = end;
    else factor = 0.5;
  }
  while (at < length && a[at] === b[at]) at++;
  return at;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Concatenates the parts into a new array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const out = new Uint8Array(totalLength(parts));
  let at = 0;
  for (const part of parts) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

/** Like {@link concatBytes}, but returns a single part without copying it. */
export function contiguous(parts: readonly Uint8Array[]): Uint8Array {
  return parts.length === 1 ? parts[0]! : concatBytes(parts);
}

/**
 * Copies the bytes if they are a view of a much larger buffer. Use it for long-lived bytes, which would otherwise keep
 * that whole buffer alive.
 */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 2 * bytes.length + 256 ? new Uint8Array(bytes) : bytes;
}

/** Returns the sum of the parts' lengths. */
export function totalLength(parts: readonly Uint8Array[]): number {
  let length = 0;
  for (const part of parts) length += part.length;
  return length;
}

/**
 * Converts bytes to a string with one character per byte (code units 0..255), the in-memory form of keys. Such strings
 * compare in byte order with `<`, are compact in V8 (one-byte strings), and work as Map keys.
 */
export function latin1(bytes: Uint8Array): string {
  const n = bytes.length;
  // The native function takes a third of the time for 40-byte keys. For very short keys its call overhead outweighs
  // that.
  if (n >= 8 && latin1Slice !== undefined) return latin1Slice.call(bytes, 0, n);
  if (n <= 4096) return String.fromCharCode.apply(null, bytes as unknown as number[]);
  let out = "";
  for (let i = 0; i < n; i += 4096)
    out += String.fromCharCode.apply(null, bytes.subarray(i, i + 4096) as unknown as number[]);
  return out;
}

/**
 * Like {@link latin1} for the bytes in [start, end), without allocating a view. The range must be within bounds, or
 * Node throws a RangeError.
 */
export function latin1Between(bytes: Uint8Array, start: number, end: number): string {
  return latin1Slice?.call(bytes, start, end) ?? latin1(bytes.subarray(start, end));
}

/** Inverse of {@link latin1}. */
export function latin1Bytes(text: string): Uint8Array {
  const out = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) out[i] = text.charCodeAt(i);
  return out;
}

/** Lowercase hexadecimal of a 64-bit ID without padding, as etcd prints member and cluster IDs. */
export function idHex(id: bigint): string {
  return id.toString(16);
}

/** Returns the smallest key greater than `key`, as a new array. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}

/** A string that sorts after every key in {@link latin1} form. */
export const END_OF_KEYS = "\uffff";

/**
 * Converts a request's `range_end` to an exclusive upper bound for keys in {@link latin1} form. Returns
 * {@link END_OF_KEYS} for `\0`, and undefined if the request is for a single key.
 */
export function endOfRange(rangeEnd: Uint8Array): string | undefined {
  if (rangeEnd.length === 0) return undefined;
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? END_OF_KEYS : latin1(rangeEnd);
}

/**
 * Returns the smallest key after all keys with this prefix (clientv3 GetPrefixRangeEnd). Returns `\0` if there is none,
 * because the prefix is empty or all 0xff.
 */
export function prefixRangeEnd(prefix: Uint8Array): Uint8Array {
  for (let i = prefix.length - 1; i >= 0; i--) {
    if (prefix[i]! < 0xff) {
      // Do not use slice(): on a Buffer it returns a view and not a copy.
      const end = new Uint8Array(prefix.subarray(0, i + 1));
      end[i]!++;
      return end;
    }
  }
  return new Uint8Array(1);
}
