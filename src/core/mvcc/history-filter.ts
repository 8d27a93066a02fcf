/**
 * Which keys may have a history: a Bloom filter with one hash function. A walk over the backend asks it before it looks
 * a key up in the index, which takes a string and several misses of the processor's cache. Between two compactions most
 * keys of a large store do not change (ADR 0010).
 *
 * It is right only if it was shown every entry of an index that knows all puts in the backend. An index does so unless
 * a compaction has begun and not ended. A wrong answer could keep garbage and change a hash, but never deletes.
 */
import type { KeyEntry } from "./key-entry.ts";
import type { KeyValueReader } from "./key-value.ts";
import { isTombstoneKey, mainOf } from "./revision-key.ts";

const BYTES_MAX = 4 << 20;

export class HistoryFilter {
  readonly #bits: Uint8Array;
  /** From a hash to the number of its bit. */
  readonly #shift: number;

  /** Takes one to two bytes for each key of the index, and 4 MiB at most. */
  constructor(keys: number) {
    this.#shift = Math.clz32(8 * Math.min(keys + 1, BYTES_MAX) - 1);
    this.#bits = new Uint8Array(2 ** (32 - this.#shift) / 8);
  }

  /** Before the entry is compacted. */
  note(entry: KeyEntry): void {
    if (!entry.hasHistory) return;
    const bit = hashOfKey(entry.block.keyTail(entry.slot, HASHED_BYTES_MAX)) >>> this.#shift;
    this.#bits[bit >>> 3]! |= 1 << (bit & 7);
  }

  /**
   * True when an entry of the backend is certain to be a put, and the only revision of its key up to the first
   * {@link note}. False says nothing. `kv` has parsed its value.
   */
  isSolePut(revisionKey: Uint8Array, kv: KeyValueReader): boolean {
    // An index leaves out a second tombstone in a row, and entries of revision 0 (`store-restore.ts`).
    if (isTombstoneKey(revisionKey) || mainOf(revisionKey) === 0) return false;
    const bit = hashOfStoredKey(kv) >>> this.#shift;
    return (this.#bits[bit >>> 3]! & (1 << (bit & 7))) === 0;
  }
}

/** Of a longer key only the end counts. */
const HASHED_BYTES_MAX = 256;
const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

/**
 * A hash that is the same for a key's string and for its stored bytes: 32 bits with sign, never 0. It has no secret, so
 * a client can make keys collide.
 */
function hashOfKey(key: string): number {
  let hash = FNV_OFFSET;
  for (let i = Math.max(0, key.length - HASHED_BYTES_MAX); i < key.length; i++) hash = mixed(hash, key.charCodeAt(i));
  return finished(hash);
}

/** Of the key in an entry that was parsed. */
function hashOfStoredKey({ bytes, keyStart, keyEnd }: KeyValueReader): number {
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
