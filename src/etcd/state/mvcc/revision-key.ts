/**
 * Keys of the `key` bucket: one per change, in order of revision (etcd server/storage/mvcc/revision.go).
 *
 *   0        8   9        17  18
 *   +--------+---+--------+---+
 *   | main   | _ | sub    | t |     main, sub: uint64 big-endian; `t` only for a tombstone
 *   +--------+---+--------+---+
 *
 * Main is the revision of the transaction, sub the position within it. Both are checked to be safe integers when read
 * from disk.
 */
import { putUint64, uint64At } from "../../../base/uint64.ts";

export const REVISION_KEY_BYTES = 17;
export const TOMBSTONE_KEY_BYTES = 18;

const UNDERSCORE = 0x5f;
const TOMBSTONE_MARK = 0x74;

/** Writes the 17 bytes of (main, sub) at an offset. */
export function writeRevisionKey(into: Uint8Array, at: number, main: number, sub: number): void {
  into[putUint64(into, at, main)] = UNDERSCORE;
  putUint64(into, at + 9, sub);
}

/** Writes the tombstone mark after the revision key that starts at offset `at`. */
export function markTombstone(into: Uint8Array, at: number): void {
  into[at + REVISION_KEY_BYTES] = TOMBSTONE_MARK;
}

/** Allocates the 17-byte backend key of a revision. */
export function revisionKey(main: number, sub: number): Uint8Array {
  const key = new Uint8Array(REVISION_KEY_BYTES);
  writeRevisionKey(key, 0, main, sub);
  return key;
}

/** Allocates the 18-byte backend key of a deletion. */
export function tombstoneKey(main: number, sub: number): Uint8Array {
  const key = new Uint8Array(TOMBSTONE_KEY_BYTES);
  writeRevisionKey(key, 0, main, sub);
  markTombstone(key, 0);
  return key;
}

/** True if the bytes have the format of a revision key, and main and sub are both safe integers. */
export function isRevisionKey(key: Uint8Array, start: number = 0, end: number = key.length): boolean {
  if (end - start !== REVISION_KEY_BYTES && end - start !== TOMBSTONE_KEY_BYTES) return false;
  return key[start + 8] === UNDERSCORE && isSafeAt(key, start) && isSafeAt(key, start + 9);
}

/** Whether the big-endian uint64 at `at` is below 2^53. */
function isSafeAt(key: Uint8Array, at: number): boolean {
  return key[at] === 0 && key[at + 1]! < 0x20;
}

export function mainOf(key: Uint8Array, start: number = 0): number {
  return uint64At(key, start);
}

export function subOf(key: Uint8Array, start: number = 0): number {
  return uint64At(key, start + 9);
}

/** True for the key of a deletion. */
export function isTombstoneKey(key: Uint8Array, start: number = 0, end: number = key.length): boolean {
  return end - start === TOMBSTONE_KEY_BYTES && key[start + REVISION_KEY_BYTES] === TOMBSTONE_MARK;
}
