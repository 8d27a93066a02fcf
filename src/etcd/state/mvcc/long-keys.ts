/**
 * A map for keys that are too long for a `Map` or a `Set`. V8 hashes such a string by its length alone, so each lookup
 * would compare it with all other keys of that length: attaching 8000 keys of 17 kB to one lease took a minute. A
 * sorted array is fast enough, because few such keys fit in a database.
 */
import { countBelow } from "../../../base/collections/sorted-keys.ts";

/** V8's `String::kMaxHashCalcLength`. */
const HASHED_LENGTH_MAX = 16_383;

export function isLongKey(key: string): boolean {
  return key.length > HASHED_LENGTH_MAX;
}

export class LongKeys<Value> {
  readonly #keys: string[] = [];
  readonly #values: Value[] = [];

  get size(): number {
    return this.#keys.length;
  }

  get(key: string): Value | undefined {
    const at = countBelow(this.#keys, key);
    return this.#keys[at] === key ? this.#values[at] : undefined;
  }

  set(key: string, value: Value): this {
    const at = countBelow(this.#keys, key);
    if (this.#keys[at] === key) this.#values[at] = value;
    else {
      this.#keys.splice(at, 0, key);
      this.#values.splice(at, 0, value);
    }
    return this;
  }

  delete(key: string): boolean {
    const at = countBelow(this.#keys, key);
    if (this.#keys[at] !== key) return false;
    this.#keys.splice(at, 1);
    this.#values.splice(at, 1);
    return true;
  }

  /** Returns a copy of the entries, in key order. */
  entries(): [string, Value][] {
    return this.#keys.map((key, at) => [key, this.#values[at]!]);
  }
}
