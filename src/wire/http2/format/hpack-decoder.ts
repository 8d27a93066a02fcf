/**
 * HPACK decoding (RFC 7541). Names and values are strings with one code unit per byte. The tables hold strings, so an
 * indexed field needs no conversion. `generation` changes with the dynamic table. While it is unchanged, a caller may
 * cache the result of a block that only refers to the tables, and reuse it for identical bytes.
 *
 * ```
 * 1xxxxxxx  indexed field             01xxxxxx  literal, added to the table
 * 001xxxxx  table size update         0000xxxx  literal, not added          0001xxxx  literal, never to be added
 * ```
 */
import { latin1 } from "../../../base/bytes.ts";
import { filledArray } from "../../../base/collections/filled-array.ts";
import { STATIC_NAMES, STATIC_TABLE_LENGTH, STATIC_VALUES } from "./hpack-static-table.ts";
import { huffmanDecode } from "./huffman.ts";

/** The overhead that RFC 7541 section 4.1 adds to the lengths of a field's name and value. */
export const FIELD_OVERHEAD_BYTES = 32;

/** The initial capacity of the dynamic table's ring buffer. Most clients send ten recurring fields. */
const RING_SLOTS_MIN = 16;

export const HpackResult = {
  Ok: 0,
  /**
   * The header list exceeded the limit and was truncated. The whole block was decoded, so the connection remains
   * usable.
   */
  ListTooLarge: 1,
  /** A connection error of type COMPRESSION_ERROR. */
  Malformed: 2,
} as const;
export type HpackResult = (typeof HpackResult)[keyof typeof HpackResult];

export class HpackDecoder {
  /** Incremented whenever the dynamic table changes. */
  generation = 0;
  readonly #tableBytesLimit: number;
  #tableBytesMax: number;
  #tableBytes = 0;
  /** The dynamic table as a ring buffer. The newest entry is at `#newest`, and older entries precede it. */
  #names: string[] = filledArray(RING_SLOTS_MIN, "");
  #values: string[] = filledArray(RING_SLOTS_MIN, "");
  #newest = 0;
  #count = 0;
  #scratch: Uint8Array = new Uint8Array(256);
  /** The read position. Like `#text`, it is a field so that decoding allocates no result objects. */
  #at = 0;
  /** The last decoded string. */
  #text = "";

  /** `tableBytesLimit`: the SETTINGS_HEADER_TABLE_SIZE that was announced to the encoder. */
  constructor(tableBytesLimit: number) {
    this.#tableBytesLimit = tableBytesLimit;
    this.#tableBytesMax = tableBytesLimit;
  }

  /** Bytes in the dynamic table, as section 4.1 counts them. */
  get tableBytes(): number {
    return this.#tableBytes;
  }

  /**
   * Decodes the complete header block `bytes[start, end)`, and appends alternating names and values to `into`. Fields
   * beyond `listBytesMax` (counted as for SETTINGS_MAX_HEADER_LIST_SIZE) are dropped.
   */
  decode(bytes: Uint8Array, start: number, end: number, listBytesMax: number, into: string[]): HpackResult {
    this.#at = start;
    let listBytes = 0;
    let sawField = false;
    while (this.#at < end) {
      const first = bytes[this.#at]!;
      let name: string;
      let value: string;
      if ((first & 0x80) !== 0) {
        const index = this.#integer(bytes, end, 7);
        if (index <= 0) return HpackResult.Malformed;
        if (index <= STATIC_TABLE_LENGTH) {
          name = STATIC_NAMES[index]!;
          value = STATIC_VALUES[index]!;
        } else {
          const slot = this.#slot(index - STATIC_TABLE_LENGTH);
          if (slot < 0) return HpackResult.Malformed;
          name = this.#names[slot]!;
          value = this.#values[slot]!;
        }
      } else if ((first & 0xe0) === 0x20) {
        // Section 4.2: a table size update is only allowed at the start of a block.
        const size = this.#integer(bytes, end, 5);
        if (size < 0 || size > this.#tableBytesLimit || sawField) return HpackResult.Malformed;
        this.#tableBytesMax = size;
        this.#evict(size);
        this.generation++;
        continue;
      } else {
        const indexed = (first & 0x40) !== 0;
        const index = this.#integer(bytes, end, indexed ? 6 : 4);
        if (index < 0) return HpackResult.Malformed;
        if (index === 0) {
          if (!this.#string(bytes, end)) return HpackResult.Malformed;
          name = this.#text;
        } else if (index <= STATIC_TABLE_LENGTH) {
          name = STATIC_NAMES[index]!;
        } else {
          const slot = this.#slot(index - STATIC_TABLE_LENGTH);
          if (slot < 0) return HpackResult.Malformed;
          name = this.#names[slot]!;
        }
        if (!this.#string(bytes, end)) return HpackResult.Malformed;
        value = this.#text;
        if (indexed) this.#insert(name, value);
      }
      sawField = true;
      listBytes += name.length + value.length + FIELD_OVERHEAD_BYTES;
      if (listBytes <= listBytesMax) into.push(name, value);
    }
    return listBytes <= listBytesMax ? HpackResult.Ok : HpackResult.ListTooLarge;
  }

  /** Returns the ring buffer index of dynamic entry number `age` (1 is the newest), or -1 if there is no such entry. */
  #slot(age: number): number {
    if (age > this.#count) return -1;
    const at = this.#newest - age + 1;
    return at < 0 ? at + this.#names.length : at;
  }

  #insert(name: string, value: string): void {
    this.generation++;
    const size = name.length + value.length + FIELD_OVERHEAD_BYTES;
    if (size > this.#tableBytesMax) {
      this.#evict(0);
      return;
    }
    this.#evict(this.#tableBytesMax - size);
    if (this.#count === this.#names.length) this.#grow();
    this.#newest = this.#newest + 1 === this.#names.length ? 0 : this.#newest + 1;
    this.#names[this.#newest] = name;
    this.#values[this.#newest] = value;
    this.#count++;
    this.#tableBytes += size;
  }

  /** Doubles the ring buffer's capacity, and moves the oldest entry to index 0. */
  #grow(): void {
    const capacity = this.#names.length;
    const names = filledArray(2 * capacity, "");
    const values = filledArray(2 * capacity, "");
    for (let i = 0; i < capacity; i++) {
      const slot = this.#slot(capacity - i);
      names[i] = this.#names[slot]!;
      values[i] = this.#values[slot]!;
    }
    this.#names = names;
    this.#values = values;
    this.#newest = capacity - 1;
  }

  /** Evicts the oldest entries until the table holds at most `bytes`. */
  #evict(bytes: number): void {
    while (this.#tableBytes > bytes) {
      const slot = this.#slot(this.#count);
      this.#tableBytes -= this.#names[slot]!.length + this.#values[slot]!.length + FIELD_OVERHEAD_BYTES;
      this.#names[slot] = "";
      this.#values[slot] = "";
      this.#count--;
    }
  }

  /** Reads an integer with a prefix of `prefixBits` (section 5.1). Returns -1 if it is malformed or above 2^28. */
  #integer(bytes: Uint8Array, end: number, prefixBits: number): number {
    const mask = (1 << prefixBits) - 1;
    let value = bytes[this.#at++]! & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      if (this.#at >= end) return -1;
      const byte = bytes[this.#at++]!;
      value += (byte & 0x7f) << shift;
      if ((byte & 0x80) === 0) return value;
    }
    return -1;
  }

  /** Reads a string literal (section 5.2) into `#text`. Returns false if it is malformed. */
  #string(bytes: Uint8Array, end: number): boolean {
    if (this.#at >= end) return false;
    const huffman = (bytes[this.#at]! & 0x80) !== 0;
    const length = this.#integer(bytes, end, 7);
    if (length < 0 || length > end - this.#at) return false;
    const start = this.#at;
    this.#at += length;
    if (!huffman) {
      this.#text = latin1(bytes.subarray(start, start + length));
      return true;
    }
    if (this.#scratch.length < 2 * length) this.#scratch = new Uint8Array(4 * length);
    const decoded = huffmanDecode(bytes, start, start + length, this.#scratch);
    if (decoded < 0) return false;
    this.#text = latin1(this.#scratch.subarray(0, decoded));
    if (this.#scratch.length > 65536) this.#scratch = new Uint8Array(256);
    return true;
  }
}
