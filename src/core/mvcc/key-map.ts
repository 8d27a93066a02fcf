/**
 * A map from keys of the store that may hold millions of them. V8 copies a whole Map when it grows, and again whenever
 * as many entries have come and gone as it holds: with 600,000 keys that stops the event loop for 0.1 to 0.2 s. So the
 * keys are spread over 64 maps.
 */
import { isLongKey, LongKeys } from "./long-keys.ts";

const SHARD_BITS = 6;
/** Of a longer key only the end counts: a million keys that share it are a gigabyte. */
const HASHED_BYTES_MAX = 1024;

/** Which of the maps holds a key. Keys of one store often begin alike and end alike (`/services/ID/status`). */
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

  /** In no useful order, but the same one wherever the same changes were made. */
  *entries(): IterableIterator<[string, Value]> {
    for (const shard of this.#shards) yield* shard;
    yield* this.#long.entries();
  }

  #mapOf(key: string): Map<string, Value> | LongKeys<Value> {
    return isLongKey(key) ? this.#long : this.#shards[shardOf(key)]!;
  }
}
