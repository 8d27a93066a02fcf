/**
 * Writes that are not in the file yet. Each bucket has its changed keys in sorted order; a null value is a deletion.
 * Reads check the newest buffer first.
 *
 * Sorted arrays are fast enough: the `key` bucket is appended to (one comparison), compaction deletes in ascending
 * order (those keys are collected and inserted together), and the other buckets are small. A buffer holds at most the
 * writes that arrive during one commit.
 */

import { assert } from "../../../../base/assert.ts";
import { itemsOf, type Sequence } from "../../../../base/collections/sequence.ts";
import type { SortedEntries } from "../../../state/mvcc/backend.ts";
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
import { type EntryRun, entryRun, flattened, runAround } from "./entry-runs.ts";

/**
 * An appended list that is longer than this is kept as a "run", a sequence that creates its entries on demand
 * (`entry-runs.ts`), instead of being copied into the arrays.
 */
const PUSHED_ENTRIES_MAX = 64;
/** Limits the keys that are inserted together, because they become the arguments of one `splice` call. */
const GATHERED_MAX = 4096;

export class BucketBuffer implements TreeOps {
  #keys: OpKey[];
  #values: OpValue[];
  /** The position of the last key that was inserted rather than appended. */
  #hint = 0;
  /**
   * Ascending keys that are waiting to be inserted together at `#hint`. Inserting a thousand keys one by one in front
   * of a million others took two seconds.
   */
  readonly #gatheredKeys: Uint8Array[] = [];
  readonly #gatheredValues: OpValue[] = [];

  /** The runs of appended entries (`entry-runs.ts`), in key order. */
  #runs: EntryRun[];
  /** A cached view of the single changes and the runs together. Reset to undefined by each change. */
  #flattened: TreeOps | undefined;

  constructor(keys: OpKey[] = [], values: OpValue[] = [], runs: EntryRun[] = []) {
    this.#keys = keys;
    this.#values = values;
    this.#runs = runs;
  }

  /** All changed keys in order. Valid until the next change. */
  get keys(): Sequence<OpKey> {
    this.#insertGathered();
    return this.#runs.length === 0 ? this.#keys : this.#all().keys;
  }

  get values(): Sequence<OpValue> {
    this.#insertGathered();
    return this.#runs.length === 0 ? this.#values : this.#all().values;
  }

  #all(): TreeOps {
    return (this.#flattened ??= flattened({ keys: this.#keys, values: this.#values }, this.#runs));
  }

  /** Returns the bytes by which the buffer grew. */
  set(key: Uint8Array, value: Uint8Array | null): number {
    if (this.#runs.length > 0) {
      this.#flattened = undefined;
      const run = runAround(this.#runs, key);
      if (run !== undefined) this.#dissolve(run);
    }
    if (this.#followsGathered(key)) return this.#gather(key, value);
    this.#insertGathered();
    const keys = this.#keys;
    const values = this.#values;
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
    if (this.#gatheredKeys.length === 0) return;
    this.#keys.splice(this.#hint, 0, ...this.#gatheredKeys);
    this.#values.splice(this.#hint, 0, ...this.#gatheredValues);
    this.#hint += this.#gatheredKeys.length;
    this.#gatheredKeys.length = 0;
    this.#gatheredValues.length = 0;
  }

  append({ entries }: SortedEntries): void {
    assert(entries.length > 0, "something is appended");
    this.#insertGathered();
    const run = entryRun(entries);
    for (const last of [this.#keys.at(-1), this.#runs.at(-1)?.lastKey])
      assert(last === undefined || compareKey(last, run.firstKey) < 0, "appended keys are behind all others");
    this.#flattened = undefined;
    if (entries.length > PUSHED_ENTRIES_MAX) {
      this.#runs.push(run);
      return;
    }
    const items = itemsOf(entries);
    this.#keys.push(...items);
    this.#values.push(...items);
  }

  /**
   * Expands a run into single changes, so that a key can be inserted within its range. A member never needs this,
   * because it compacts only committed revisions.
   */
  #dissolve(run: EntryRun): void {
    this.#insertGathered();
    const at = lowerBoundOf(this.#keys, run.firstKey, 0, this.#keys.length);
    const items = itemsOf(run.entries);
    this.#keys = this.#keys.slice(0, at).concat(items, this.#keys.slice(at));
    this.#values = this.#values.slice(0, at).concat(items, this.#values.slice(at));
    this.#runs = this.#runs.filter((other) => other !== run);
    this.#flattened = undefined;
  }

  /** Returns the first index with a key >= `key`. */
  #find(key: Uint8Array): number {
    const keys = this.#keys;
    const hint = this.#hint;
    if (hint > 0 && hint < keys.length && compareKey(keys[hint - 1]!, key) < 0 && compareKey(keys[hint]!, key) >= 0)
      return hint;
    return lowerBoundOf(keys, key, 0, keys.length);
  }

  /** Returns the buffered value, null if the key is deleted, or undefined if the buffer does not have the key. */
  get(key: Uint8Array): Uint8Array | null | undefined {
    this.#insertGathered();
    const entries = this.#runs.length === 0 ? undefined : runAround(this.#runs, key)?.entries;
    const keys: Sequence<OpKey> = entries ?? this.#keys;
    const last = keys.length - 1;
    if (last < 0) return undefined;
    if (compareKey(keys.at(0)!, key) > 0 || compareKey(keys.at(last)!, key) < 0) return undefined;
    const at = lowerBoundOf(keys, key, 0, last);
    return compareKey(keys.at(at)!, key) === 0 ? bytesOfValue((entries ?? this.#values).at(at)!) : undefined;
  }

  /** True if the buffer has a key with from <= key < to. */
  hasKeyIn(from: Uint8Array, to: Uint8Array | undefined): boolean {
    const first = this.keys.at(this.lowerBound(from));
    return first !== undefined && (to === undefined || compareKey(first, to) < 0);
  }

  lowerBound(key: Uint8Array): number {
    return lowerBoundOf(this.keys, key, 0, this.keys.length);
  }

  clear(): void {
    this.#insertGathered();
    this.#keys.length = 0;
    this.#values.length = 0;
    this.#runs = [];
    this.#flattened = undefined;
  }

  copy(): BucketBuffer {
    this.#insertGathered();
    return new BucketBuffer(this.#keys.slice(), this.#values.slice(), this.#runs.slice());
  }

  /** Returns this buffer merged with the newer buffer `above`. If both change a key, `above` wins. */
  under(above: BucketBuffer): BucketBuffer {
    this.#dissolveAround(above);
    above.#dissolveAround(this);
    const { keys, values } = merged(
      { keys: this.#keys, values: this.#values },
      { keys: above.#keys, values: above.#values },
    );
    const runs = [...this.#runs, ...above.#runs].sort((a, b) => compareKey(a.firstKey, b.firstKey));
    return new BucketBuffer(keys, values, runs);
  }

  /** Expands every run whose key range contains a key of `other`. */
  #dissolveAround(other: BucketBuffer): void {
    this.#insertGathered();
    for (const run of this.#runs) {
      const next = other.keys.at(other.lowerBound(run.firstKey));
      if (next !== undefined && compareKey(next, run.lastKey) <= 0) this.#dissolve(run);
    }
  }
}

export class WriteBuffer {
  readonly buckets: Map<string, BucketBuffer> = new Map();
  /** The number of writes to this buffer. Like etcd's `pending`, it counts a repeated key each time. */
  writes = 0;
  /** Bytes of keys and values. */
  bytes = 0;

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
   * Empties the buffer after its commit. V8 may have allocated the commit's objects directly in the old generation.
   * Although they are dead, each scavenge would copy all the keys that they reference: 15 ms instead of 2 during a
   * compaction of a million keys.
   */
  clear(): void {
    for (const bucket of this.buckets.values()) bucket.clear();
    this.writes = 0;
    this.bytes = 0;
  }

  /**
   * Returns a shallow copy, which shares the key and value bytes. Later writes to one buffer do not affect the other.
   */
  copy(): WriteBuffer {
    const copy = new WriteBuffer();
    for (const [name, bucket] of this.buckets) copy.buckets.set(name, bucket.copy());
    copy.writes = this.writes;
    copy.bytes = this.bytes;
    return copy;
  }

  /** Merges in an older buffer whose commit was rolled back. This buffer's changes win. */
  mergeUnder(older: WriteBuffer): void {
    for (const [name, below] of older.buckets) {
      const above = this.buckets.get(name);
      if (above === undefined) {
        this.buckets.set(name, below);
        continue;
      }
      this.buckets.set(name, below.under(above));
    }
    this.writes += older.writes;
    this.bytes += older.bytes;
  }
}

interface SingleChanges {
  readonly keys: OpKey[];
  readonly values: OpValue[];
}

/**
 * Merges two sorted lists; `above` wins on equal keys. Comparison stops at the last key of `below`, since most keys of
 * `above` sort after it.
 */
function merged(below: SingleChanges, above: SingleChanges): SingleChanges {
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
  const out = {
    keys: keys.concat(below.keys.slice(b), above.keys.slice(a)),
    values: values.concat(below.values.slice(b), above.values.slice(a)),
  };
  assert(out.keys.length >= above.keys.length, "merging loses no key");
  return out;
}
