/**
 * The entries of the key index by their keys. A Map reads every key that it meets on its way, and all of them when it grows; each is a miss of the processor's
 * cache. This table keeps the hashes beside the entries (ADR 0010).
 *
 * Open addressing with linear probing, at most half full, in 64 shards that grow and shrink one by one. An entry lies fewer than {@link PROBES_MAX} slots behind
 * its home. Those that find no slot there, and long keys, are in a {@link KeyMap}. V8's hash has a secret, so keys that were made to collide here do not there.
 */
import type { KeyEntry } from "./key-entry.ts";
import { HASHED_BYTES_MAX, hashOfKey } from "./key-hash.ts";
import { KeyMap } from "./key-map.ts";

const SHARD_BITS = 6;
const SLOTS_MIN = 8;
export const PROBES_MAX = 64;
const FREE = 0;
const NO_SLOT = -1;

export class EntryTable {
  readonly #shards: Shard[] = Array.from({ length: 1 << SHARD_BITS }, () => new Shard(SLOTS_MIN));
  readonly #overflow: KeyMap<KeyEntry> = new KeyMap();

  get size(): number {
    return this.#shards.reduce((sum, shard) => sum + shard.size, this.#overflow.size);
  }

  /** `hash`: for who has the bytes of the key, which are quicker to read than its string. */
  get(key: string, hash: number = hashOfKey(key)): KeyEntry | undefined {
    if (key.length > HASHED_BYTES_MAX) return this.#overflow.get(key);
    const shard = this.#shards[shardOf(hash)]!;
    const slot = shard.slotOf(hash, key);
    return slot === NO_SLOT ? this.#overflow.get(key) : shard.entries[slot];
  }

  /** Its key must not be here. */
  add(entry: KeyEntry, hash: number = hashOfKey(entry.key)): void {
    if (entry.key.length > HASHED_BYTES_MAX) {
      this.#overflow.set(entry.key, entry);
      return;
    }
    const shard = this.#shards[shardOf(hash)]!;
    this.#place(shard, hash, entry);
    if (2 * shard.size >= shard.slots) this.#resize(shardOf(hash), 2 * shard.slots);
  }

  delete(key: string): void {
    const hash = hashOfKey(key);
    const shard = this.#shards[shardOf(hash)]!;
    const slot = shard.slotOf(hash, key);
    if (slot === NO_SLOT) this.#overflow.delete(key);
    else shard.free(slot);
    if (shard.slots > SLOTS_MIN && 8 * shard.size < shard.slots) this.#resize(shardOf(hash), shard.slots >>> 1);
  }

  #place(shard: Shard, hash: number, entry: KeyEntry): void {
    if (!shard.put(hash, entry)) this.#overflow.set(entry.key, entry);
  }

  #resize(at: number, slots: number): void {
    const { hashes, entries } = this.#shards[at]!;
    const resized = new Shard(slots);
    for (let slot = 0; slot < hashes.length; slot++)
      if (hashes[slot] !== FREE) this.#place(resized, hashes[slot]!, entries[slot]!);
    this.#shards[at] = resized;
  }
}

/** The upper bits of a hash choose the shard, the lower ones the home in it. */
function shardOf(hash: number): number {
  return hash >>> (32 - SHARD_BITS);
}

class Shard {
  /** A power of two. */
  readonly slots: number;
  readonly hashes: Int32Array;
  readonly entries: (KeyEntry | undefined)[];
  size: number;

  constructor(slots: number) {
    this.slots = slots;
    this.hashes = new Int32Array(slots);
    // oxlint-disable-next-line unicorn/no-new-array -- room for exactly so many
    this.entries = new Array<KeyEntry | undefined>(slots);
    this.size = 0;
  }

  slotOf(hash: number, key: string): number {
    const { hashes } = this;
    const mask = this.slots - 1;
    for (let i = 0, slot = hash & mask; i < PROBES_MAX && hashes[slot] !== FREE; i++, slot = (slot + 1) & mask)
      if (hashes[slot] === hash && this.entries[slot]!.key === key) return slot;
    return NO_SLOT;
  }

  /** False when no slot near its home is free. */
  put(hash: number, entry: KeyEntry): boolean {
    const { hashes } = this;
    const mask = this.slots - 1;
    for (let i = 0, slot = hash & mask; i < PROBES_MAX; i++, slot = (slot + 1) & mask) {
      if (hashes[slot] !== FREE) continue;
      hashes[slot] = hash;
      this.entries[slot] = entry;
      this.size++;
      return true;
    }
    return false;
  }

  /** What follows moves up, unless the gap lies before its home: a search ends at the first free slot. */
  free(gap: number): void {
    const { hashes, entries } = this;
    const mask = this.slots - 1;
    for (let distance = 1; distance < PROBES_MAX; distance++) {
      const slot = (gap + distance) & mask;
      const hash = hashes[slot]!;
      if (hash === FREE) break;
      if (((slot - hash) & mask) < distance) continue;
      hashes[gap] = hash;
      entries[gap] = entries[slot];
      gap = slot;
      distance = 0;
    }
    hashes[gap] = FREE;
    entries[gap] = undefined;
    this.size--;
  }
}
