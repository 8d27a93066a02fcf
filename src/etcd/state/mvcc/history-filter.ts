/**
 * A Bloom filter, with one hash function, of the keys that have a tombstone or more than one revision. The backend scan
 * of a compaction or a hash checks it before looking a key up in the index, which costs a string allocation and several
 * CPU cache misses. Most keys of a large store do not change between two compactions (ADR 0010).
 *
 * The filter is correct only if it has seen every entry of an index that contains all puts in the backend. The index
 * does, except during an unfinished compaction. A wrong result could keep an obsolete revision and change a hash, but
 * never causes a deletion.
 */
import type { KeyEntry } from "./key-entry.ts";
import type { KeyValueReader } from "./key-value.ts";
import { isTombstoneKey, mainOf } from "./revision-key.ts";

const BYTES_MAX = 4 << 20;

export class HistoryFilter {
  readonly #bits: Uint8Array;
  /** The right shift that turns a hash into a bit index. */
  readonly #shift: number;

  /** The filter takes one to two bytes per key of the index, and at most 4 MiB. */
  constructor(keys: number) {
    this.#shift = Math.clz32(8 * Math.min(keys + 1, BYTES_MAX) - 1);
    this.#bits = new Uint8Array(2 ** (32 - this.#shift) / 8);
  }

  /** Adds the entry's key if it has a tombstone or more than one revision. Call this before the entry is compacted. */
  note(entry: KeyEntry): void {
    if (!entry.hasHistory) return;
    const bit = hashOfKey(entry.block.keyTail(entry.slot, HASHED_BYTES_MAX)) >>> this.#shift;
    this.#bits[bit >>> 3]! |= 1 << (bit & 7);
  }

  /**
   * Returns true if a backend entry is certainly a put, and was its key's only revision when {@link note} was first
   * called. False means unknown. `kv` must have parsed the entry's value.
   */
  isSolePut(revisionKey: Uint8Array, kv: KeyValueReader): boolean {
    // The index omits a second consecutive tombstone and entries of revision 0 (`store-restore.ts`), so the filter
    // cannot vouch for those.
    if (isTombstoneKey(revisionKey) || mainOf(revisionKey) === 0) return false;
    const bit = hashOfStoredKey(kv) >>> this.#shift;
    return (this.#bits[bit >>> 3]! & (1 << (bit & 7))) === 0;
  }
}

/** Only the last this many bytes of a key are hashed. */
const HASHED_BYTES_MAX = 256;
const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

/** Hashes a key to a signed 32-bit integer that is never 0. The hash is unseeded, so a client can make keys collide. */
function hashOfKey(key: string): number {
  let hash = FNV_OFFSET;
  for (let i = Math.max(0, key.length - HASHED_BYTES_MAX); i < key.length; i++) hash = mixed(hash, key.charCodeAt(i));
  return finished(hash);
}

/** The same hash as {@link hashOfKey}, computed from the key bytes of a parsed entry. */
function hashOfStoredKey({ bytes, keyStart, keyEnd }: KeyValueReader): number {
  let hash = FNV_OFFSET;
  for (let i = Math.max(keyStart, keyEnd - HASHED_BYTES_MAX); i < keyEnd; i++) hash = mixed(hash, bytes[i]!);
  return finished(hash);
}

/** A step of FNV-1a. */
function mixed(hash: number, byte: number): number {
  return Math.imul(hash ^ byte, FNV_PRIME);
}

/**
 * The final mixing step. In plain FNV-1a the last bytes barely affect the upper bits, and upper bits never affect lower
 * ones.
 */
function finished(hash: number): number {
  const spread = Math.imul(hash ^ (hash >>> 16), 0x9e3779b1);
  return spread ^ (spread >>> 16) || 1;
}
