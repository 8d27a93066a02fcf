/**
 * Chooses the key range for each page of a long scan. etcd walks a request's whole range to count its keys, regardless
 * of the limit, so a scan takes quadratic time if every page extends to the scan's end. To estimate widths, keys are
 * treated as base-256 fractions. The next range is a few times as wide as the last full page, and grows quickly over
 * empty regions. A bad estimate costs only time.
 */
import { compareBytes, END_OF_KEYS, endOfRange, keyAfter } from "../../base/bytes.ts";
import type { RangeResponse } from "../../base/proto/generated/rpc.ts";

/** Ranges with fewer keys are not narrowed, because counting them is cheaper than the extra requests. */
const LONG_SCAN_KEYS = 10_000;
const WIDENING_BITS = 3n;
const PRECISION_BYTES = 512;

export class PageWindow {
  key: Uint8Array;
  rangeEnd: Uint8Array;
  readonly #scanEnd: Uint8Array;
  /** The width of a page's key range. It is 0 while pages extend to the scan's end. */
  #width = 0n;
  #wideningBits = WIDENING_BITS;

  constructor({ key, rangeEnd }: Record<"key" | "rangeEnd", Uint8Array>) {
    this.key = key;
    this.rangeEnd = rangeEnd;
    this.#scanEnd = rangeEnd;
  }

  /** Moves the window past a response. Returns false when the scan is complete. */
  advance({ kvs, more, count }: Pick<RangeResponse, "kvs" | "more" | "count">): boolean {
    const last = kvs.at(-1);
    const isToEnd = this.rangeEnd === this.#scanEnd;
    if (more && last !== undefined) {
      this.key = keyAfter(last.key);
      // The rest of this range is cheap to count.
      if (count < LONG_SCAN_KEYS) return true;
      this.#width = fractionOf(last.key) - fractionOf(kvs[0]!.key);
      this.#wideningBits = WIDENING_BITS;
    } else if (isToEnd) return false;
    else {
      this.key = this.rangeEnd;
      this.#wideningBits = last === undefined ? 2n * this.#wideningBits : WIDENING_BITS;
    }
    this.#width <<= this.#wideningBits;
    this.rangeEnd = this.#nextEnd();
    return true;
  }

  #nextEnd(): Uint8Array {
    const hex = (fractionOf(this.key) + this.#width).toString(16).padStart(2 * PRECISION_BYTES, "0");
    if (this.#width <= 0n || hex.length > 2 * PRECISION_BYTES) return this.#scanEnd;
    const padded = Buffer.from(hex, "hex");
    const end = padded.subarray(0, padded.findLastIndex((byte) => byte !== 0) + 1);
    return endOfRange(this.#scanEnd) === END_OF_KEYS || compareBytes(end, this.#scanEnd) < 0 ? end : this.#scanEnd;
  }
}

function fractionOf(key: Uint8Array): bigint {
  return BigInt(`0x${Buffer.concat([key], PRECISION_BYTES).toString("hex")}`);
}
