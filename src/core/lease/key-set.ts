/** The ordered set of one lease's keys. A few are strings; more move to a table outside V8's heap (ADR 0010). */
import { countBelow } from "../../base/collections/sorted-keys.ts";
import { KeyTable } from "../mvcc/key-table.ts";

/** The objects of a table take about as much heap as so many strings. */
const FEW_KEYS_MAX = 16;

const NO_VALUES = { pushFrom: (): void => undefined };
const noValues = (): typeof NO_VALUES => NO_VALUES;

export class KeySet implements Iterable<string> {
  /** An array is replaced, never changed, so it is its own snapshot. */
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

  /** In byte order. The set may change meanwhile: a key that stays throughout is yielded once. */
  [Symbol.iterator](): Iterator<string> {
    return this.#keys instanceof KeyTable ? this.#keys.keys() : this.#keys.values();
  }

  /** The present keys in byte order, unaffected by later changes. */
  snapshot(): Iterable<string> {
    return this.#keys instanceof KeyTable ? this.#keys.snapshot() : this.#keys;
  }
}

/** The keys of two ordered sets, in order. */
export function* mergedKeys(some: Iterable<string>, others: Iterable<string>): Generator<string, void, void> {
  const rest = others[Symbol.iterator]();
  let other = rest.next();
  for (const key of some) {
    for (; other.done !== true && other.value < key; other = rest.next()) yield other.value;
    yield key;
  }
  for (; other.done !== true; other = rest.next()) yield other.value;
}
