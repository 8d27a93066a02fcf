/**
 * Big-endian unsigned 64-bit integers, as etcd encodes them in its database, in ReadIndex contexts and between peers.
 */

/** Writes a safe integer and returns the offset after it. */
export function putUint64(bytes: Uint8Array, at: number, value: number): number {
  const high = Math.floor(value / 4294967296);
  bytes[at] = high >>> 24;
  bytes[at + 1] = high >>> 16;
  bytes[at + 2] = high >>> 8;
  bytes[at + 3] = high;
  const low = value >>> 0;
  bytes[at + 4] = low >>> 24;
  bytes[at + 5] = low >>> 16;
  bytes[at + 6] = low >>> 8;
  bytes[at + 7] = low;
  return at + 8;
}

/** Encodes a safe integer as eight bytes. */
export function uint64Bytes(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  putUint64(bytes, 0, value);
  return bytes;
}

/** Reads the integer at offset `at`. The result is exact up to 2^53. */
export function uint64At(bytes: Uint8Array, at: number): number {
  return uint32At(bytes, at) * 4294967296 + uint32At(bytes, at + 4);
}

function uint32At(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}
