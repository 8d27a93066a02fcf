/**
 * Reads and writes single protobuf fields, front to back (unlike `writer.ts`). It serves code that builds messages by
 * hand, for example to splice encoded bytes into a message without decoding them:
 *
 *   const kv = ...encoded KeyValue...;
 *   size  = sizeOfBytesField(2, kv.length);                       // RangeResponse.kvs = 2
 *   at    = writeBytesField(2, kv, into, at);
 *
 * The read functions iterate over a message's fields without decoding the message:
 *
 *   for (let at = 0; at < bytes.length; at = fieldEnd(bytes, at, bytes.length)) if (tagAt(bytes, at) === ...) ...
 */
import { ProtoError } from "./proto-error.ts";
import { Reader } from "./reader.ts";
import { setWord, wordHigh, wordLow } from "./word.ts";
import { sizeOfBig, sizeOfInt64, sizeOfUint32 } from "./writer.ts";

const WireType = { Varint: 0, Fixed64: 1, Delimited: 2, StartGroup: 3, Fixed32: 5 } as const;

/** Returns the size of a length-delimited field with `length` bytes of content, including its tag and length prefix. */
export function sizeOfBytesField(fieldNumber: number, length: number): number {
  return sizeOfUint32(fieldNumber << 3) + sizeOfUint32(length) + length;
}

/**
 * Writes the tag and length of a length-delimited field (bytes, string or message). Returns the offset at which the
 * caller must write the content.
 */
export function writeBytesFieldHeader(fieldNumber: number, length: number, into: Uint8Array, at: number): number {
  return writeUint32(length, into, writeUint32(((fieldNumber << 3) | WireType.Delimited) >>> 0, into, at));
}

/** Writes a complete length-delimited field from encoded bytes. Returns the offset after it. */
export function writeBytesField(fieldNumber: number, bytes: Uint8Array, into: Uint8Array, at: number): number {
  const start = writeBytesFieldHeader(fieldNumber, bytes.length, into, at);
  into.set(bytes, start);
  return start + bytes.length;
}

/**
 * Returns the size of an integer field, including its tag. A zero value is counted too: the caller must omit zero
 * fields.
 */
export function sizeOfVarintField(fieldNumber: number, value: number | bigint): number {
  return sizeOfUint32(fieldNumber << 3) + (typeof value === "bigint" ? sizeOfBig(value) : sizeOfInt64(value));
}

/** Writes an integer field's tag and varint. Returns the offset after it. */
export function writeVarintField(fieldNumber: number, value: number | bigint, into: Uint8Array, at: number): number {
  const start = writeUint32((fieldNumber << 3) >>> 0, into, at);
  return typeof value === "bigint" ? writeBig(value, into, start) : writeInt64(value, into, start);
}

/** Writes a varint for 0 <= value < 2^32. Returns the offset after it. */
export function writeUint32(value: number, into: Uint8Array, at: number): number {
  while (value > 127) {
    into[at++] = (value & 127) | 128;
    value >>>= 7;
  }
  into[at++] = value;
  return at;
}

/** Writes an integer as a varint; a negative one takes ten bytes. Returns the offset after it. */
function writeInt64(value: number, into: Uint8Array, at: number): number {
  if (value >= 0 && value < 4294967296) return writeUint32(value, into, at);
  // The maximum int64 rounds up to 2^63 as a double. Clamp it, as putInt64 does.
  if (value >= 2 ** 63) return writeHalves(0xffffffff, 0x7fffffff, into, at);
  return writeHalves(value >>> 0, Math.floor(value / 4294967296) >>> 0, into, at);
}

/** Writes a bigint modulo 2^64 as a varint. Returns the offset after it. */
function writeBig(value: bigint, into: Uint8Array, at: number): number {
  setWord(value);
  return writeHalves(wordLow(), wordHigh(), into, at);
}

function writeHalves(low: number, high: number, into: Uint8Array, at: number): number {
  while (high !== 0 || low > 127) {
    into[at++] = (low & 127) | 128;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  into[at++] = low;
  return at;
}

/**
 * Returns the length of the varint at `at`, 1 to 10 bytes. Throws ProtoError if it runs past `end` or exceeds 64 bits.
 */
export function varintLengthAt(bytes: Uint8Array, at: number, end: number): number {
  const most = Math.min(end - at, 10);
  for (let length = 1; length <= most; length++) {
    if (bytes[at + length - 1]! < 128) {
      if (length === 10 && bytes[at + 9]! > 1) break;
      return length;
    }
  }
  throw new ProtoError("varint is truncated or has more than 64 bits");
}

/** The unsigned value of the varint at `at` as the nearest double. Precondition: {@link varintLengthAt} accepts it. */
export function varintAt(bytes: Uint8Array, at: number): number {
  let byte = bytes[at]!;
  if (byte < 128) return byte;
  let value = byte & 127;
  // Sums of up to 53 bits are exact. Beyond that each addition would round, so the high bits are summed separately and
  // added once.
  let scale = 128;
  for (let i = 1; i < 7; i++) {
    byte = bytes[at + i]!;
    value += (byte & 127) * scale;
    if (byte < 128) return value;
    scale *= 128;
  }
  let high = 0;
  scale = 1;
  for (let i = 7; i < 10; i++) {
    byte = bytes[at + i]!;
    high += (byte & 127) * scale;
    if (byte < 128) break;
    scale *= 128;
  }
  return high * 562949953421312 + value;
}

/** The tag (field number << 3 | wire type) at `at`. */
export function tagAt(bytes: Uint8Array, at: number): number {
  return varintAt(bytes, at);
}

/**
 * Returns the offset after the field (tag and value) that starts at `at`. Throws ProtoError if the field is malformed
 * or runs past `end`.
 */
export function fieldEnd(bytes: Uint8Array, at: number, end: number): number {
  const tagLength = varintLengthAt(bytes, at, end);
  const tag = varintAt(bytes, at);
  if (tag < 8 || tag >= 4294967296) throw new ProtoError("field number is out of range");
  let next = at + tagLength;
  switch (tag % 8) {
    case WireType.Varint:
      return next + varintLengthAt(bytes, next, end);
    case WireType.Fixed64:
      next += 8;
      break;
    case WireType.Delimited: {
      const lengthSize = varintLengthAt(bytes, next, end);
      next += lengthSize + varintAt(bytes, next);
      break;
    }
    case WireType.StartGroup: {
      const reader = new Reader(bytes, next, end);
      reader.skip(tag);
      return reader.at;
    }
    case WireType.Fixed32:
      next += 4;
      break;
    default:
      throw new ProtoError("unknown wire type or unexpected end of group");
  }
  if (next > end) throw new ProtoError("value is truncated");
  return next;
}
