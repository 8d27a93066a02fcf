/**
 * Hand-written codec for `mvccpb.KeyValue`. The bytes are encoded once per put and used for the database, range
 * responses, watch events and HashKV. So they must equal what Go's protobuf writes: fields in ascending order, zero
 * fields omitted.
 *
 *   0a len key | 10 create_revision | 18 mod_revision | 20 version | 2a len value | 30 lease (int64 as 64-bit varint)
 */

import { latin1Between } from "../../../base/bytes.ts";
import type { ByteSlab } from "../../../base/memory/byte-slab.ts";
import { signedWord } from "../../../base/proto/word.ts";
import {
  putBig,
  putBytes,
  putInt64,
  putUint32,
  sizeOfBig,
  sizeOfDelimited,
  sizeOfInt64,
} from "../../../base/proto/writer.ts";
import type { KeyBlock } from "./key-block.ts";

/** The size of {@link encodeKeyValue}'s output. */
export function keyValueSize(
  keyBytes: number,
  createRevision: number,
  modRevision: number,
  version: number,
  valueBytes: number,
  lease: bigint,
): number {
  let size = keyBytes === 0 ? 0 : 1 + sizeOfDelimited(keyBytes);
  if (createRevision !== 0) size += 1 + sizeOfInt64(createRevision);
  if (modRevision !== 0) size += 1 + sizeOfInt64(modRevision);
  if (version !== 0) size += 1 + sizeOfInt64(version);
  if (valueBytes !== 0) size += 1 + sizeOfDelimited(valueBytes);
  if (lease !== 0n) size += 1 + sizeOfBig(lease);
  return size;
}

/** Writes fields 2 to 4 so that they end at offset `at`. Returns their start offset. */
export function putRevisions(
  out: Uint8Array,
  at: number,
  createRevision: number,
  modRevision: number,
  version: number,
): number {
  if (version !== 0) {
    at = putInt64(out, at, version);
    out[--at] = 0x20;
  }
  if (modRevision !== 0) {
    at = putInt64(out, at, modRevision);
    out[--at] = 0x18;
  }
  if (createRevision !== 0) {
    at = putInt64(out, at, createRevision);
    out[--at] = 0x10;
  }
  return at;
}

/** Writes the lease (field 6) so that it ends at offset `at`. Returns its start offset. */
export function putLease(out: Uint8Array, at: number, lease: bigint): number {
  if (lease === 0n) return at;
  at = putBig(out, at, lease);
  out[--at] = 0x30;
  return at;
}

/**
 * Writes a KeyValue without value and lease so that it ends at offset `at`. `key` is a latin1 string. Returns the start
 * offset.
 */
function putKeyOnly(
  out: Uint8Array,
  at: number,
  key: string,
  createRevision: number,
  modRevision: number,
  version: number,
): number {
  at = putRevisions(out, at, createRevision, modRevision, version);
  const { length } = key;
  if (length === 0) return at;
  at -= length;
  for (let i = 0; i < length; i++) out[at + i] = key.charCodeAt(i);
  at = putUint32(out, at, length);
  out[--at] = 0x0a;
  return at;
}

/** Writes the key (field 1) from an index block so that it ends at offset `at`. Returns its start offset. */
export function putIndexedKey(out: Uint8Array, at: number, block: KeyBlock, slot: number): number {
  const length = block.keyLength(slot);
  if (length === 0) return at;
  block.writeKey(slot, out, at - length);
  at = putUint32(out, at - length, length);
  out[--at] = 0x0a;
  return at;
}

/** Encodes a KeyValue. The memory comes from `slab`, an allocator that cuts up larger buffers, if one is given. */
export function encodeKeyValue(
  slab: ByteSlab | undefined,
  key: Uint8Array,
  createRevision: number,
  modRevision: number,
  version: number,
  value: Uint8Array,
  lease: bigint,
): Uint8Array {
  const keyBytes = key.length;
  const valueBytes = value.length;
  const size = keyValueSize(keyBytes, createRevision, modRevision, version, valueBytes, lease);
  const out = slab === undefined ? new Uint8Array(size) : slab.take(size);
  let at = putLease(out, size, lease);
  if (valueBytes !== 0) {
    at = putBytes(out, at, value);
    out[--at] = 0x2a;
  }
  at = putRevisions(out, at, createRevision, modRevision, version);
  if (keyBytes !== 0) {
    at = putBytes(out, at, key);
    out[--at] = 0x0a;
  }
  return out;
}

/** The size of a stored tombstone, which is a KeyValue with only the key. */
export function tombstoneSize(keyLength: number): number {
  return keyValueSize(keyLength, 0, 0, 0, 0, 0n);
}

/** Writes a stored tombstone at offset `start`. */
export function writeTombstone(into: Uint8Array, start: number, key: string): void {
  putKeyOnly(into, start + tombstoneSize(key.length), key, 0, 0, 0);
}

/** Encodes the KeyValue of a delete event: {key, mod_revision}. */
export function encodeDeletion(key: string, modRevision: number): Uint8Array {
  const out = new Uint8Array(keyValueSize(key.length, 0, modRevision, 0, 0, 0n));
  putKeyOnly(out, out.length, key, 0, modRevision, 0);
  return out;
}

/**
 * Parses a stored KeyValue without allocating: call `parse`, then read the fields. One instance is reused for many
 * entries. Unknown fields are skipped, as protobuf requires.
 */
export class KeyValueReader {
  bytes: Uint8Array = new Uint8Array(0);
  keyStart = 0;
  keyEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  #leaseAt = -1;
  #at = 0;

  /** Returns false if the bytes from `start` to `end` are not a valid KeyValue. The fields are then meaningless. */
  parse(bytes: Uint8Array, start: number = 0, end: number = bytes.length): boolean {
    this.bytes = bytes;
    this.keyStart = 0;
    this.keyEnd = 0;
    this.valueStart = 0;
    this.valueEnd = 0;
    this.createRevision = 0;
    this.modRevision = 0;
    this.version = 0;
    this.#leaseAt = -1;
    this.#at = start;
    while (this.#at < end) {
      const tag = this.#varint();
      switch (tag) {
        case 0x0a: {
          const size = this.#varint();
          this.keyStart = this.#at;
          this.keyEnd = this.#at += size;
          break;
        }
        case 0x10:
          this.createRevision = this.#varint();
          break;
        case 0x18:
          this.modRevision = this.#varint();
          break;
        case 0x20:
          this.version = this.#varint();
          break;
        case 0x2a: {
          const size = this.#varint();
          this.valueStart = this.#at;
          this.valueEnd = this.#at += size;
          break;
        }
        case 0x30:
          this.#leaseAt = this.#at;
          this.#varint();
          break;
        default:
          if (tag < 8 || !this.#skip(tag & 7)) return false;
      }
    }
    return this.#at === end;
  }

  /**
   * Values beyond the safe integer range, including negative int64s, are returned as large doubles. Callers check if it
   * matters.
   */
  #varint(): number {
    const bytes = this.bytes;
    let byte = bytes[this.#at++]!;
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    let scale = 128;
    for (let i = 1; i < 10; i++) {
      byte = bytes[this.#at++]!;
      if (byte < 0x80) return value + byte * scale;
      value += (byte & 0x7f) * scale;
      scale *= 128;
    }
    // The varint is overlong or truncated. Move past the end, so that the parse loop exits and its length check fails.
    this.#at = Number.POSITIVE_INFINITY;
    return 0;
  }

  #skip(wireType: number): boolean {
    switch (wireType) {
      case 0:
        this.#varint();
        return true;
      case 1:
        this.#at += 8;
        return true;
      case 2: {
        const size = this.#varint();
        this.#at += size;
        return true;
      }
      case 5:
        this.#at += 4;
        return true;
      default:
        return false;
    }
  }

  get key(): string {
    return latin1Between(this.bytes, this.keyStart, this.keyEnd);
  }

  /** The key, as a view into the parsed bytes. */
  get keyBytes(): Uint8Array {
    return this.bytes.subarray(this.keyStart, this.keyEnd);
  }

  /** The value, as a view into the parsed bytes. */
  get value(): Uint8Array {
    return this.bytes.subarray(this.valueStart, this.valueEnd);
  }

  get lease(): bigint {
    if (this.#leaseAt < 0) return 0n;
    let low = 0;
    let high = 0;
    for (let at = this.#leaseAt, shift = 0; shift < 64; at++, shift += 7) {
      const byte = this.bytes[at]!;
      const bits = byte & 0x7f;
      if (shift < 32) low |= bits << shift;
      else high |= bits << (shift - 32);
      // The fifth byte spans both 32-bit halves.
      if (shift === 28) high = bits >>> 4;
      if (byte < 0x80) break;
    }
    return signedWord(low, high);
  }
}
