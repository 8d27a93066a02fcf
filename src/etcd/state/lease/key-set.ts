/**
 * The ordered set of one lease's keys. A small set is an array of strings. A larger one is a table outside V8's heap
 * (ADR 0010).
 */
import { countBelow } from "../../../base/collections/sorted-keys.ts";
import { KeyTable } from "../mvcc/key-table.ts";

/** Maximum size of the array form. A table's own objects take about as much heap as this many strings. */
const FEW_KEYS_MAX = 16;

const NO_VALUES = { pushFrom: (): void => undefined };
const noValues = (): typeof NO_VALUES => NO_VALUES;

export class KeySet implements Iterable<string> {
  /** The array form is replaced and never mutated, so it can serve as its own snapshot. */
  #keys: readonly string[] | KeyTable<typeof NO_VALUES> = [];

  get size(): number {
    return this.#keys instanceof KeyTable ? this.#keys.size : this.#keys.length;
  }

  has(key: string): boolean {
    return this.#keys instanceof KeyTable ? this.#keys.seek(key) : this.#keys.includes(key);
  }

  add(key: string): void {
    const keys = this.#keys;
    if (keys instanceof KeyTable) keys.add(key);
    else if (keys.includes(key)) return;
    else if (keys.length < FEW_KEYS_MAX) this.#keys = keys.toSpliced(countBelow(keys, key), 0, key);
    else {
      this.#keys = new KeyTable(noValues);
      for (const each of [...keys, key]) this.#keys.add(each);
    }
  }

  delete(key: string): void {
    const keys = this.#keys;
    if (keys instanceof KeyTable) keys.delete(key);
    else if (keys.includes(key)) this.#keys = keys.toSpliced(keys.indexOf(key), 1);
  }

  /**
   * Iterates in byte order. The set may change during the iteration: a key that is present throughout is yielded once.
   */
  [Symbol.iterator](): Iterator<string> {
    return this.#keys instanceof KeyTable ? this.#keys.keys() : this.#keys.values();
  }

  /** The current keys in byte order, unaffected by later changes. */
  snapshot(): Iterable<string> {
    return this.#keys instanceof KeyTable ? this.#keys.snapshot() : this.#keys;
  }
}

/** Merges two sorted key sequences. */
export function* mergedKeys(some: Iterable<string>, others: Iterable<string>): Generator<string, void, void> {
  const rest = others[Symbol.iterator]();
  let other = rest.next();
  for (const key of some) {
    for (; other.done !== true && other.value < key; other = rest.next()) yield other.value;
    yield key;
  }
  for (; other.done !== true; other = rest.next()) yield other.value;
}
