/**
 * A map for up to millions of store keys, sharded over 64 Maps. V8 copies a whole Map when it grows, and also once the
 * number of entries added and deleted since the last copy reaches its size. With 600,000 keys in one Map, that blocks
 * the event loop for 0.1 to 0.2 s.
 */
import { isLongKey, LongKeys } from "./long-keys.ts";

const SHARD_BITS = 6;
/**
 * Only the last this many bytes of a key are hashed. Keys that share such a suffix fall into one shard, but a million
 * of them would already take a gigabyte.
 */
const HASHED_BYTES_MAX = 1024;

/**
 * Returns the shard that holds a key. It hashes the middle too, because keys often share both prefix and suffix
 * (`/services/ID/status`).
 */
export function shardOf(key: string): number {
  let hash = 0;
  for (let i = Math.max(0, key.length - HASHED_BYTES_MAX); i < key.length; i++)
    hash = (hash * 33 + key.charCodeAt(i)) | 0;
  return Math.imul(hash, 0x9e3779b1) >>> (32 - SHARD_BITS);
}

export class KeyMap<Value> {
  readonly #shards: Map<string, Value>[] = Array.from({ length: 1 << SHARD_BITS }, () => new Map());
  readonly #long: LongKeys<Value> = new LongKeys();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: string): Value | undefined {
    return this.#size === 0 ? undefined : this.#mapOf(key).get(key);
  }

  set(key: string, value: Value): void {
    const shard = this.#mapOf(key);
    const before = shard.size;
    this.#size += shard.set(key, value).size - before;
  }

  delete(key: string): void {
    if (this.#size > 0 && this.#mapOf(key).delete(key)) this.#size--;
  }

  /** Iterates in an arbitrary but deterministic order: the same sequence of changes gives the same order. */
  *entries(): IterableIterator<[string, Value]> {
    for (const shard of this.#shards) yield* shard;
    yield* this.#long.entries();
  }

  #mapOf(key: string): Map<string, Value> | LongKeys<Value> {
    return isLongKey(key) ? this.#long : this.#shards[shardOf(key)]!;
  }
}
