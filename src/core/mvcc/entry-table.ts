/**
 * The entries of the key index by their keys. A Map reads every key that it meets on its way, and all of them when it grows; each is a miss of the processor's
 * cache. This table keeps the hashes (ADR 0010).
 *
 *   slots     [hash 2] [free] [hash 0] [hash 1] [free]     numbers only: the garbage collector does not look here,
 *   entries   [a b c]                                      and finds the entries in the order in which they came
 *
 * Open addressing with linear probing, at most half full, in 64 shards that grow and shrink one by one. A key lies fewer than {@link PROBES_MAX} slots behind
 * its home. Those that find no slot there, and long ones, are in a {@link KeyMap}. V8's hash has a secret, so keys that were made to collide here do not there.
 */
import { ChunkedList } from "../../base/collections/chunked-list.ts";
import type { KeyEntry } from "./key-entry.ts";
import { HASHED_BYTES_MAX, hashOfKey } from "./key-hash.ts";
import { KeyMap } from "./key-map.ts";

const SHARD_BITS = 6;
const SLOTS_MIN = 8;
export const PROBES_MAX = 64;
/** The hash of a free slot. */
const FREE = 0;
const NONE = -1;

export class EntryTable {
  /** A vacant position holds the next vacant one. They are used again, but the list does not shrink. */
  readonly #entries: ChunkedList<KeyEntry | number> = new ChunkedList();
  readonly #shards: Shard[] = Array.from({ length: 1 << SHARD_BITS }, () => new Shard(SLOTS_MIN));
  readonly #overflow: KeyMap<number> = new KeyMap();
  #vacant = NONE;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Until the first deletion, the entries have the positions from 0 on, as they were added. */
  at(position: number): KeyEntry {
    return this.#entries.get(position) as KeyEntry;
  }

  /** `hash`: that of the key, if the caller has it. Its bytes are quicker to read than its string. */
  get(key: string, hash?: number): KeyEntry | undefined {
    if (key.length <= HASHED_BYTES_MAX) {
      hash ??= hashOfKey(key);
      const shard = this.#shards[shardOf(hash)]!;
      const slot = this.#slotOf(shard, hash, key);
      if (slot !== NONE) return this.at(shard.positionIn(slot));
    }
    const position = this.#overflow.get(key);
    return position === undefined ? undefined : this.at(position);
  }

  /** Its key must not be here. */
  add(entry: KeyEntry, hash?: number): void {
    const position = this.#occupy(entry);
    if (entry.key.length > HASHED_BYTES_MAX) {
      this.#overflow.set(entry.key, position);
      return;
    }
    hash ??= hashOfKey(entry.key);
    const shard = this.#shards[shardOf(hash)]!;
    this.#place(shard, hash, position);
    if (2 * shard.size >= shard.slots) this.#resize(shardOf(hash), 2 * shard.slots);
  }

  delete(key: string): void {
    const hash = hashOfKey(key);
    const shard = this.#shards[shardOf(hash)]!;
    const slot = this.#slotOf(shard, hash, key);
    const position = slot === NONE ? this.#overflow.get(key) : shard.positionIn(slot);
    if (position === undefined) return;
    if (slot === NONE) this.#overflow.delete(key);
    else shard.free(slot);
    this.#entries.set(position, this.#vacant);
    this.#vacant = position;
    this.#size--;
    if (shard.slots > SLOTS_MIN && 8 * shard.size < shard.slots) this.#resize(shardOf(hash), shard.slots >>> 1);
  }

  /** Returns its position. */
  #occupy(entry: KeyEntry): number {
    this.#size++;
    const position = this.#vacant;
    if (position === NONE) {
      this.#entries.push(entry);
      return this.#entries.length - 1;
    }
    this.#vacant = this.#entries.get(position) as number;
    this.#entries.set(position, entry);
    return position;
  }

  #slotOf(shard: Shard, hash: number, key: string): number {
    const mask = shard.slots - 1;
    for (let i = 0, slot = hash & mask; i < PROBES_MAX && shard.hashIn(slot) !== FREE; i++, slot = (slot + 1) & mask)
      if (shard.hashIn(slot) === hash && this.at(shard.positionIn(slot)).key === key) return slot;
    return NONE;
  }

  #place(shard: Shard, hash: number, position: number): void {
    if (!shard.put(hash, position)) this.#overflow.set(this.at(position).key, position);
  }

  #resize(at: number, slots: number): void {
    const shard = this.#shards[at]!;
    const resized = new Shard(slots);
    for (let slot = 0; slot < shard.slots; slot++)
      if (shard.hashIn(slot) !== FREE) this.#place(resized, shard.hashIn(slot), shard.positionIn(slot));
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
  size: number;
  /** Hash and position of each slot in turn. */
  readonly #words: Int32Array;

  constructor(slots: number) {
    this.slots = slots;
    this.size = 0;
    this.#words = new Int32Array(2 * slots);
  }

  hashIn(slot: number): number {
    return this.#words[2 * slot]!;
  }

  positionIn(slot: number): number {
    return this.#words[2 * slot + 1]!;
  }

  /** False when no slot near its home is free. */
  put(hash: number, position: number): boolean {
    const mask = this.slots - 1;
    for (let i = 0, slot = hash & mask; i < PROBES_MAX; i++, slot = (slot + 1) & mask) {
      if (this.hashIn(slot) !== FREE) continue;
      this.#write(slot, hash, position);
      this.size++;
      return true;
    }
    return false;
  }

  /** What follows moves up, unless the gap lies before its home: a search ends at the first free slot. */
  free(gap: number): void {
    const mask = this.slots - 1;
    for (let distance = 1; distance < PROBES_MAX; distance++) {
      const slot = (gap + distance) & mask;
      const hash = this.hashIn(slot);
      if (hash === FREE) break;
      if (((slot - hash) & mask) < distance) continue;
      this.#write(gap, hash, this.positionIn(slot));
      gap = slot;
      distance = 0;
    }
    this.#write(gap, FREE, NONE);
    this.size--;
  }

  #write(slot: number, hash: number, position: number): void {
    this.#words[2 * slot] = hash;
    this.#words[2 * slot + 1] = position;
  }
}
