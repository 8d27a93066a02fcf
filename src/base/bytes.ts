/**
 * Byte strings: comparison, concatenation and text forms. Everything here is pure and works on Uint8Array
 * (a Node Buffer is one), so that the pure layers need no Buffer.
 */

import { latin1Slice, nativeCompare } from "./platform.ts";

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

// The Encoding Standard's classes, typed here because the pure layers are checked without platform types.
const platform = globalThis as unknown as {
  TextEncoder: new () => { encode(text: string): Uint8Array };
  TextDecoder: new (
    label?: string,
    options?: { fatal?: boolean; ignoreBOM: boolean },
  ) => { decode(bytes: Uint8Array): string };
};
const encoder = new platform.TextEncoder();
// `ignoreBOM` keeps a byte order mark: it belongs to the text, as in Go.
const decoder = new platform.TextDecoder("utf-8", { ignoreBOM: true });
const strictDecoder = new platform.TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** UTF-8 bytes of a text. */
export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Text of UTF-8 bytes; invalid sequences become U+FFFD. */
export function utf8Text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Text of UTF-8 bytes, or undefined when they are not valid UTF-8. */
export function utf8TextStrict(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** From this length on, a call into Node is quicker than a loop over equal bytes. */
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

/** How many bytes at their beginnings are the same. */
export function sharedPrefixLength(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  // Blocks double until one differs, and are halved from then on.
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

/** A fresh array with the parts in order. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const out = new Uint8Array(totalLength(parts));
  let at = 0;
  for (const part of parts) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

/** As {@link concatBytes}, but a single part is returned itself. */
export function contiguous(parts: readonly Uint8Array[]): Uint8Array {
  return parts.length === 1 ? parts[0]! : concatBytes(parts);
}

/** For bytes that are kept: a view of a much larger buffer, which it would keep too, is copied out of it. */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 2 * bytes.length + 256 ? new Uint8Array(bytes) : bytes;
}

/** Bytes of all parts. */
export function totalLength(parts: readonly Uint8Array[]): number {
  let length = 0;
  for (const part of parts) length += part.length;
  return length;
}

/**
 * One character per byte (code units 0..255): the in-memory form of keys. Its order under `<` is the byte order,
 * it is compact in V8 (one-byte strings) and works as a Map key.
 */
export function latin1(bytes: Uint8Array): string {
  const n = bytes.length;
  // A third of the time for keys of 40 bytes; short ones cost more to hand over than to read.
  if (n >= 8 && latin1Slice !== undefined) return latin1Slice.call(bytes, 0, n);
  if (n <= 4096) return String.fromCharCode.apply(null, bytes as unknown as number[]);
  let out = "";
  for (let i = 0; i < n; i += 4096)
    out += String.fromCharCode.apply(null, bytes.subarray(i, i + 4096) as unknown as number[]);
  return out;
}

/**
 * {@link latin1} of a part of the bytes, without the cost of a view. The part must lie within them: Node throws a
 * RangeError.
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

/** The smallest key behind this one: a fresh array. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}

/** Behind every key in its {@link latin1} form. */
export const END_OF_KEYS = "\uffff";

/**
 * The end (exclusive) of a range as requests name it, as a string to compare keys with: {@link END_OF_KEYS} for `\0`,
 * undefined for a single key.
 */
export function endOfRange(rangeEnd: Uint8Array): string | undefined {
  if (rangeEnd.length === 0) return undefined;
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? END_OF_KEYS : latin1(rangeEnd);
}

/**
 * The key after every key with this prefix (clientv3 GetPrefixRangeEnd); `\0` when there is none (prefix of 0xff or
 * empty).
 */
export function prefixRangeEnd(prefix: Uint8Array): Uint8Array {
  for (let i = prefix.length - 1; i >= 0; i--) {
    if (prefix[i]! < 0xff) {
      // Not slice(): that of a Buffer makes no copy.
      const end = new Uint8Array(prefix.subarray(0, i + 1));
      end[i]!++;
      return end;
    }
  }
  return new Uint8Array(1);
}
