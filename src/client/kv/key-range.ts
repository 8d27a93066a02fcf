/**
 * Key selectors, and namespace prefixes. A namespace adds its prefix to keys in requests and strips it from keys in
 * responses.
 *
 *   "k"                     one key
 *   { prefix: "a/" }        all keys with this prefix; "" selects every key
 *   { from: "a", to: "c" }  a <= key < c
 *   { from: "a" }           a <= key
 */
import { EMPTY_BYTES, equalBytes, prefixRangeEnd } from "../../base/bytes.ts";
import { type Bytes, copied, copiedBytes, toBytes } from "./key-value.ts";

/**
 * Selects one key, all keys that start with `prefix`, or the keys from `from` up to but not including `to`. If `to` is
 * absent or a zero byte, the range has no upper bound.
 */
export type KeySelector =
  Bytes | { readonly prefix: Bytes } | { readonly from: Bytes; readonly to?: Bytes | undefined };

/** Copies a selector that will be sent later, because the caller may change the object or reuse its buffers. */
export function copiedSelector(selector: KeySelector): KeySelector {
  if (isOneKey(selector)) return copied(selector);
  checkFields(selector);
  if ("prefix" in selector) return { prefix: copied(selector.prefix) };
  return { from: copied(selector.from), to: selector.to === undefined ? undefined : copied(selector.to) };
}

/** Also true for invalid selectors such as null. `toBytes` then throws for them. */
function isOneKey(selector: KeySelector): selector is Bytes {
  return typeof selector !== "object" || selector === null || ArrayBuffer.isView(selector);
}

/**
 * Rejects a misspelled bound, or a bound next to `prefix`. If it were ignored, a delete would remove more keys than
 * intended.
 */
function checkFields(selector: object): void {
  const hasPrefix = "prefix" in selector;
  for (const [word, value] of Object.entries(selector)) {
    const isKnown = hasPrefix ? word === "prefix" : word === "from" || word === "to";
    if (!isKnown && value !== undefined)
      throw new TypeError(`a range has either prefix, or from and to: ${word} does not belong`);
  }
}

/** A range as it appears in requests. An empty `rangeEnd` means a single key, and a zero byte means no upper bound. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const NO_END: Uint8Array = new Uint8Array(1);

/** The namespace prefix of a client's keys. It is empty if there is no namespace. */
export class KeyPrefix {
  readonly bytes: Uint8Array;
  readonly #end: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = copiedBytes(bytes);
    this.#end = bytes.length === 0 ? NO_END : prefixRangeEnd(bytes);
  }

  /** Returns a nested namespace: this prefix followed by the given one. */
  below(prefix: Uint8Array): KeyPrefix {
    return new KeyPrefix(this.key(prefix));
  }

  key(key: Bytes): Uint8Array {
    const bytes = toBytes(key);
    const { length } = this.bytes;
    if (length === 0) return bytes;
    const whole = new Uint8Array(length + bytes.length);
    whole.set(this.bytes);
    whole.set(bytes, length);
    return whole;
  }

  /** Removes the prefix from a key that came from the server. */
  strip(key: Uint8Array): Uint8Array {
    return this.bytes.length === 0 ? key : key.subarray(this.bytes.length);
  }

  /** True if a key from the server starts with this prefix. */
  covers(key: Uint8Array): boolean {
    return equalBytes(key.subarray(0, this.bytes.length), this.bytes);
  }

  range(selector: KeySelector): KeyRange {
    if (isOneKey(selector)) return { key: this.key(selector), rangeEnd: EMPTY_BYTES };
    checkFields(selector);
    if ("prefix" in selector) {
      const prefix = this.key(selector.prefix);
      return prefix.length === 0
        ? { key: NO_END, rangeEnd: NO_END }
        : { key: prefix, rangeEnd: prefixRangeEnd(prefix) };
    }
    const from = toBytes(selector.from);
    // The server rejects an empty key, so use a zero byte, the smallest valid key.
    const key = from.length === 0 && this.bytes.length === 0 ? NO_END : this.key(from);
    return { key, rangeEnd: selector.to === undefined ? this.#end : this.upperBound(toBytes(selector.to)) };
  }

  /** Adds the prefix to a range end. A zero byte (no upper bound) becomes the end of the prefix's range. */
  protected upperBound(end: Uint8Array): Uint8Array {
    return equalBytes(end, NO_END) ? this.#end : this.key(end);
  }
}
