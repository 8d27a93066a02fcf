/**
 * A hash that is the same for a key's string and for its stored bytes: 32 bits with sign, never 0. It has no secret, so
 * a client can make keys collide.
 */
import type { KeyValueReader } from "./key-value.ts";

/** Of a longer key only the end counts. */
export const HASHED_BYTES_MAX = 256;
const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

export function hashOfKey(key: string): number {
  let hash = FNV_OFFSET;
  for (let i = Math.max(0, key.length - HASHED_BYTES_MAX); i < key.length; i++) hash = mixed(hash, key.charCodeAt(i));
  return finished(hash);
}

/** Of the key in an entry that was parsed. */
export function hashOfStoredKey({ bytes, keyStart, keyEnd }: KeyValueReader): number {
  let hash = FNV_OFFSET;
  for (let i = Math.max(keyStart, keyEnd - HASHED_BYTES_MAX); i < keyEnd; i++) hash = mixed(hash, bytes[i]!);
  return finished(hash);
}

/** A step of FNV-1a. */
function mixed(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, FNV_PRIME);
}

/** By themselves, the last bytes hardly reach the upper bits, and upper bits never reach the lower ones. */
function finished(hash: number): number {
  const spread = Math.imul(hash ^ (hash >>> 16), 0x9e3779b1);
  return spread ^ (spread >>> 16) || 1;
}
