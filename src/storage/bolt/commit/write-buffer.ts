/**
 * Writes that are not in the file yet: per bucket the changed keys in order, null = deleted. Reads go to the newest buffer first.
 *
 * Sorted arrays: the `key` bucket is appended to (one comparison), compaction deletes in ascending order (gathered, and inserted together), the rest
 * is small. A buffer holds at most what gathers during one commit.
 */
import { assert } from "../../../base/assert.ts";
import type { SortedEntries } from "../../../core/mvcc/backend.ts";
import {
  bytesOfKey,
  bytesOfValue,
  compareKey,
  lengthOfValue,
  lowerBoundOf,
  type OpKey,
  type OpValue,
  type TreeOps,
} from "../tree/tree-ops.ts";

/** More are appended with concat(), which is quicker for each but copies all that is here. */
const PUSHED_ENTRIES_MAX = 500;
/** They become the arguments of one call. */
const GATHERED_MAX = 4096;

export class BucketBuffer implements TreeOps {
  #keys: OpKey[];
  #values: OpValue[];
  /** Where the last key went that was not appended. */
  #hint: number;
  /** Ascending, and all to go in at the hint. One by one, a thousand in front of a million others took two seconds. */
  readonly #gatheredKeys: Uint8Array[];
  readonly #gatheredValues: OpValue[];

  constructor(keys: OpKey[] = [], values: OpValue[] = []) {
    this.#keys = keys;
    this.#values = values;
    this.#hint = 0;
    this.#gatheredKeys = [];
    this.#gatheredValues = [];
  }

  get keys(): OpKey[] {
    if (this.#gatheredKeys.length > 0) this.#insertGathered();
    return this.#keys;
  }

  get values(): OpValue[] {
    if (this.#gatheredKeys.length > 0) this.#insertGathered();
    return this.#values;
  }

  /** Returns the bytes by which the buffer grew. */
  set(key: Uint8Array, value: Uint8Array | null): number {
    if (this.#followsGathered(key)) return this.#gather(key, value);
    const { keys, values } = this;
    const size = lengthOfValue(value);
    const last = keys.length - 1;
    if (last < 0 || compareKey(keys[last]!, key) < 0) {
      keys.push(key);
      values.push(value);
      return key.length + size;
    }
    const at = this.#find(key);
    this.#hint = at;
    if (compareKey(keys[at]!, key) !== 0) return this.#gather(key, value);
    const before = values[at]!;
    values[at] = value;
    return size - lengthOfValue(before);
  }

  #followsGathered(key: Uint8Array): boolean {
    const { length } = this.#gatheredKeys;
    if (length === 0 || length === GATHERED_MAX) return false;
    return compareKey(this.#gatheredKeys[length - 1]!, key) < 0 && compareKey(this.#keys[this.#hint]!, key) > 0;
  }

  #gather(key: Uint8Array, value: Uint8Array | null): number {
    this.#gatheredKeys.push(key);
    this.#gatheredValues.push(value);
    return key.length + lengthOfValue(value);
  }

  #insertGathered(): void {
    this.#keys.splice(this.#hint, 0, ...this.#gatheredKeys);
    this.#values.splice(this.#hint, 0, ...this.#gatheredValues);
    this.#hint += this.#gatheredKeys.length;
    this.#gatheredKeys.length = 0;
    this.#gatheredValues.length = 0;
  }

  /** Copies references only. For a million that is the longest turn of their deletion, some 50 ms (bench/stalls.ts). */
  append({ entries }: SortedEntries): void {
    const last = this.keys.at(-1);
    const isBehind = entries.length > 0 && (last === undefined || compareKey(last, bytesOfKey(entries[0]!)) < 0);
    assert(isBehind, "appended keys are behind all others");
    if (entries.length <= PUSHED_ENTRIES_MAX) {
      this.keys.push(...entries);
      this.values.push(...entries);
      return;
    }
    const length = this.keys.length + entries.length;
    // V8 keeps the room that is cut off again. Without it the next put would copy both arrays once more.
    const room = entries.slice(0, entries.length >> 4);
    this.#keys = this.keys.concat(entries, room);
    this.#values = this.values.concat(entries, room);
    this.keys.length = length;
    this.values.length = length;
  }

  /** First index with a key >= `key`. */
  #find(key: Uint8Array): number {
    const { keys } = this;
    const hint = this.#hint;
    if (hint > 0 && hint < keys.length && compareKey(keys[hint - 1]!, key) < 0 && compareKey(keys[hint]!, key) >= 0)
      return hint;
    return lowerBoundOf(keys, key, 0, keys.length);
  }

  /** undefined: not here; null: deleted. */
  get(key: Uint8Array): Uint8Array | null | undefined {
    const { keys } = this;
    const last = keys.length - 1;
    if (last < 0) return undefined;
    if (compareKey(keys[0]!, key) > 0 || compareKey(keys[last]!, key) < 0) return undefined;
    const at = lowerBoundOf(keys, key, 0, last);
    return compareKey(keys[at]!, key) === 0 ? bytesOfValue(this.values[at]!) : undefined;
  }

  /** Whether a key with from <= key < to is here. */
  hasKeyIn(from: Uint8Array, to: Uint8Array | undefined): boolean {
    const first = this.keys[this.lowerBound(from)];
    return first !== undefined && (to === undefined || compareKey(first, to) < 0);
  }

  lowerBound(key: Uint8Array): number {
    return lowerBoundOf(this.keys, key, 0, this.keys.length);
  }
}

export class WriteBuffer {
  readonly buckets: Map<string, BucketBuffer>;
  /** Writes since the last commit took the buffer (etcd's pending: repeated keys count again). */
  writes: number;
  /** Bytes of keys and values. */
  bytes: number;

  constructor() {
    this.buckets = new Map();
    this.writes = 0;
    this.bytes = 0;
  }

  get isEmpty(): boolean {
    return this.writes === 0;
  }

  bucket(name: string): BucketBuffer | undefined {
    return this.buckets.get(name);
  }

  set(name: string, key: Uint8Array, value: Uint8Array | null): void {
    this.bytes += this.#bucket(name).set(key, value);
    this.writes++;
  }

  append(name: string, sorted: SortedEntries): void {
    this.#bucket(name).append(sorted);
    this.bytes += sorted.bytes;
    this.writes += sorted.entries.length;
  }

  #bucket(name: string): BucketBuffer {
    let bucket = this.buckets.get(name);
    if (bucket === undefined) {
      bucket = new BucketBuffer();
      this.buckets.set(name, bucket);
    }
    return bucket;
  }

  /**
   * After its commit. V8 may have put objects of the commit straight into the old generation. Dead as they are, each scavenge would copy all keys that they
   * lead to: 15 ms instead of 2 during a compaction of a million keys.
   */
  clear(): void {
    for (const { keys, values } of this.buckets.values()) {
      keys.length = 0;
      values.length = 0;
    }
    this.writes = 0;
    this.bytes = 0;
  }

  /** With the same bytes; later writes change only one of the two. */
  copy(): WriteBuffer {
    const copy = new WriteBuffer();
    for (const [name, bucket] of this.buckets)
      copy.buckets.set(name, new BucketBuffer(bucket.keys.slice(), bucket.values.slice()));
    copy.writes = this.writes;
    copy.bytes = this.bytes;
    return copy;
  }

  /** Puts an older buffer, whose commit was undone, below this one. */
  mergeUnder(older: WriteBuffer): void {
    for (const [name, below] of older.buckets) {
      const above = this.buckets.get(name);
      if (above === undefined) {
        this.buckets.set(name, below);
        continue;
      }
      this.buckets.set(name, merged(below, above));
    }
    this.writes += older.writes;
    this.bytes += older.bytes;
  }
}

/** Keys are compared only up to the last one of `below`: what lies above it is mostly behind it. */
function merged(below: BucketBuffer, above: BucketBuffer): BucketBuffer {
  const keys: OpKey[] = [];
  const values: OpValue[] = [];
  let a = 0;
  let b = 0;
  for (; a < above.keys.length && b < below.keys.length; a++) {
    const key = bytesOfKey(above.keys[a]!);
    for (const end = lowerBoundOf(below.keys, key, b, below.keys.length); b < end; b++) {
      keys.push(below.keys[b]!);
      values.push(below.values[b]!);
    }
    if (b < below.keys.length && compareKey(below.keys[b]!, key) === 0) b++;
    keys.push(above.keys[a]!);
    values.push(above.values[a]!);
  }
  const out = new BucketBuffer(
    keys.concat(below.keys.slice(b), above.keys.slice(a)),
    values.concat(below.values.slice(b), above.values.slice(a)),
  );
  assert(out.keys.length >= above.keys.length, "merging loses no key");
  return out;
}
