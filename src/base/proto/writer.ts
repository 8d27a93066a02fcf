/**
 * Writes protobuf's wire format back to front: each function writes bytes that end just before `at`, and returns their
 * start offset. A message is thus written in one pass into an array of exactly its size, because a nested message's
 * length is known by the time its prefix is written. Writing forwards would recompute the children's sizes at every
 * level, which is quadratic for nested transactions.
 */
import { setWord, wordHigh, wordLow } from "./word.ts";

/**
 * Returns the varint size for 0 <= value < 2^32: one byte per seven bits, rounded up. It is branch-free, because V8
 * deoptimizes all callers when a branch is first taken, for example when a Raft index first needs three bytes.
 */
export function sizeOfUint32(value: number): number {
  return (352 - 9 * Math.clz32(value)) >>> 6;
}

/**
 * Returns the varint size of an integer. A negative one takes ten bytes, and 2^63 takes nine, as {@link putInt64}
 * clamps it.
 */
export function sizeOfInt64(value: number): number {
  if (value < 0) return 10;
  if (value < 4294967296) return sizeOfUint32(value);
  return value < 34359738368
    ? 5
    : value < 4398046511104
      ? 6
      : value < 562949953421312
        ? 7
        : value < 72057594037927936
          ? 8
          : 9;
}

/** Returns the varint size of a bigint modulo 2^64. */
export function sizeOfBig(value: bigint): number {
  setWord(value);
  const high = wordHigh();
  if (high === 0) return sizeOfUint32(wordLow());
  return high < 8 ? 5 : high < 1024 ? 6 : high < 131072 ? 7 : high < 16777216 ? 8 : high < 2147483648 ? 9 : 10;
}

/** Returns the size of `length` bytes plus their length prefix. */
export function sizeOfDelimited(length: number): number {
  return sizeOfUint32(length) + length;
}

/** Returns the size of a string in UTF-8 plus its length prefix. */
export function sizeOfText(text: string): number {
  return sizeOfDelimited(utf8Length(text));
}

function utf8Length(text: string): number {
  let size = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    if (unit < 0x800) size++;
    else if (unit >= 0xd800 && unit < 0xdc00 && (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00) {
      // A surrogate pair: two UTF-16 code units become four bytes.
      size += 2;
      i++;
    } else size += 2;
  }
  return size;
}

/** Writes a varint for 0 <= value < 2^32, ending before `at`. */
export function putUint32(into: Uint8Array, at: number, value: number): number {
  if (value < 128) {
    into[--at] = value;
    return at;
  }
  const start = at - sizeOfUint32(value);
  let i = start;
  while (value > 127) {
    into[i++] = (value & 127) | 128;
    value >>>= 7;
  }
  into[i] = value;
  return start;
}

/**
 * Writes an integer as a varint, ending before `at`. A negative one is written in 64-bit two's complement. The maximum
 * int64, 2^63-1, rounds to 2^63 as a double and would wrap to the minimum, so it is clamped back to 2^63-1.
 */
export function putInt64(into: Uint8Array, at: number, value: number): number {
  if (value >= 0 && value < 4294967296) return putUint32(into, at, value);
  if (value >= 2 ** 63) return putWord(into, at, 9, 0xffffffff, 0x7fffffff);
  return putWord(into, at, sizeOfInt64(value), value >>> 0, Math.floor(value / 4294967296) >>> 0);
}

/**
 * Returns the exact integer that {@link putInt64} writes, for printing. `String` would round the digits of a number
 * beyond 2^53.
 */
export function exactInt64(value: number | bigint): number | bigint {
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return value;
  return value >= 2 ** 63 ? 2n ** 63n - 1n : BigInt(value);
}

/** Writes a bigint modulo 2^64 as a varint, ending before `at`. */
export function putBig(into: Uint8Array, at: number, value: bigint): number {
  const size = sizeOfBig(value);
  return putWord(into, at, size, wordLow(), wordHigh());
}

function putWord(into: Uint8Array, at: number, size: number, low: number, high: number): number {
  const start = at - size;
  const last = at - 1;
  let i = start;
  while (i < last) {
    into[i++] = (low & 127) | 128;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  into[i] = low;
  return start;
}

/** Writes length-prefixed bytes, ending before `at`. */
export function putBytes(into: Uint8Array, at: number, value: Uint8Array): number {
  const length = value.length;
  const start = at - length;
  if (length < 24) {
    for (let i = 0; i < length; i++) into[start + i] = value[i]!;
  } else {
    into.set(value, start);
  }
  return putUint32(into, start, length);
}

/** Writes a length-prefixed UTF-8 string, ending before `at`. A lone surrogate becomes U+FFFD. */
export function putText(into: Uint8Array, at: number, text: string): number {
  const end = at;
  for (let i = text.length - 1; i >= 0; i--) {
    let unit = text.charCodeAt(i);
    if (unit < 0x80) {
      into[--at] = unit;
      continue;
    }
    if (unit < 0x800) {
      into[--at] = 0x80 | (unit & 63);
      into[--at] = 0xc0 | (unit >>> 6);
      continue;
    }
    if ((unit & 0xfc00) === 0xdc00 && i > 0 && (text.charCodeAt(i - 1) & 0xfc00) === 0xd800) {
      const point = 0x10000 + ((text.charCodeAt(--i) & 0x3ff) << 10) + (unit & 0x3ff);
      into[--at] = 0x80 | (point & 63);
      into[--at] = 0x80 | ((point >>> 6) & 63);
      into[--at] = 0x80 | ((point >>> 12) & 63);
      into[--at] = 0xf0 | (point >>> 18);
      continue;
    }
    if ((unit & 0xf800) === 0xd800) unit = 0xfffd;
    into[--at] = 0x80 | (unit & 63);
    into[--at] = 0x80 | ((unit >>> 6) & 63);
    into[--at] = 0xe0 | (unit >>> 12);
  }
  return putUint32(into, at, end - at);
}
