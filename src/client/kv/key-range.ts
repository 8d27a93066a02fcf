/**
 * Which keys a request is about, and how a namespace moves them: its prefix goes before every key on the way out and
 * off again on the way in.
 *
 *   "k"                     one key
 *   { prefix: "a/" }        all that begin with it; "" is every key
 *   { from: "a", to: "c" }  a <= key < c
 *   { from: "a" }           a <= key
 */
import { EMPTY_BYTES, equalBytes, prefixRangeEnd } from "../../base/bytes.ts";
import { type Bytes, kept, keptBytes, toBytes } from "./key-value.ts";

/**
 * One key, all keys that begin with `prefix`, or those from `from` up to but not including `to` (without `to`, or with
 * a zero byte: to the last key).
 */
export type KeySelector =
  | Bytes
  | { readonly prefix: Bytes }
  | { readonly from: Bytes; readonly to?: Bytes | undefined };

/** A copy, for what is sent later: the caller may change its object and fill its buffers anew. */
export function keptSelector(selector: KeySelector): KeySelector {
  if (isOneKey(selector)) return kept(selector);
  checkWords(selector);
  if ("prefix" in selector) return { prefix: kept(selector.prefix) };
  return { from: kept(selector.from), to: selector.to === undefined ? undefined : kept(selector.to) };
}

/** Also what is no selector at all: the key's check says so. */
function isOneKey(selector: KeySelector): selector is Bytes {
  return typeof selector !== "object" || selector === null || ArrayBuffer.isView(selector);
}

/**
 * A bound that is misspelt, or stands beside a prefix, would be passed over: a deletion would then take more than it
 * was meant to.
 */
function checkWords(selector: object): void {
  const hasPrefix = "prefix" in selector;
  for (const [word, value] of Object.entries(selector)) {
    const isKnown = hasPrefix ? word === "prefix" : word === "from" || word === "to";
    if (!isKnown && value !== undefined)
      throw new TypeError(`a range has either prefix, or from and to: ${word} does not belong`);
  }
}

/** As requests carry it: an empty end for one key, a zero byte for no end. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const NO_END: Uint8Array = new Uint8Array(1);

/** A prefix before all keys of a client; empty for none. */
export class KeyPrefix {
  readonly bytes: Uint8Array;
  readonly #end: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = keptBytes(bytes);
    this.#end = bytes.length === 0 ? NO_END : prefixRangeEnd(bytes);
  }

  /** A prefix below this one. */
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

  /** The key as the user of this prefix knows it. */
  strip(key: Uint8Array): Uint8Array {
    return this.bytes.length === 0 ? key : key.subarray(this.bytes.length);
  }

  /** Whether a key as the server knows it is one of those below this prefix. */
  covers(key: Uint8Array): boolean {
    return equalBytes(key.subarray(0, this.bytes.length), this.bytes);
  }

  range(selector: KeySelector): KeyRange {
    if (isOneKey(selector)) return { key: this.key(selector), rangeEnd: EMPTY_BYTES };
    checkWords(selector);
    if ("prefix" in selector) {
      const prefix = this.key(selector.prefix);
      return prefix.length === 0
        ? { key: NO_END, rangeEnd: NO_END }
        : { key: prefix, rangeEnd: prefixRangeEnd(prefix) };
    }
    const from = toBytes(selector.from);
    // The server takes no empty key: a zero byte is the first there is.
    const key = from.length === 0 && this.bytes.length === 0 ? NO_END : this.key(from);
    return { key, rangeEnd: selector.to === undefined ? this.#end : this.upperBound(toBytes(selector.to)) };
  }

  /** The end of a range as the server knows it. A zero byte, for no end, becomes the end of the prefix. */
  protected upperBound(end: Uint8Array): Uint8Array {
    return equalBytes(end, NO_END) ? this.#end : this.key(end);
  }
}
