/**
 * HPACK encoding (RFC 7541) with a dynamic table. A recurring header list is held in a {@link PreparedBlock}. Once all
 * its fields are in the tables, its encoded bytes are cached and reused until the dynamic table changes.
 */
import type { Interned } from "../../../base/collections/interned.ts";
import { FIELD_OVERHEAD_BYTES } from "./hpack-decoder.ts";
import { STATIC_TABLE_LENGTH, staticFieldIndex, staticNameIndex } from "./hpack-static-table.ts";
import { huffmanEncode, huffmanLength } from "./huffman.ts";

/**
 * A header list (alternating names and values) that is sent repeatedly on one connection. Each encoder needs its own
 * instance.
 */
export class PreparedBlock {
  readonly fields: readonly string[];
  /** The cached encoding. It is valid while `generation` equals the encoder's generation. */
  bytes: Uint8Array = new Uint8Array(0);
  generation = -1;
  readonly #shared: Interned<Uint8Array> | undefined;

  /** `shared` deduplicates cached encodings across encoders, most of which produce the same bytes. */
  constructor(fields: readonly string[], shared?: Interned<Uint8Array>) {
    this.fields = fields;
    this.#shared = shared;
  }

  keep(bytes: Uint8Array, generation: number): void {
    this.bytes = this.#shared?.get(bytes.join(), () => bytes.slice()) ?? bytes.slice();
    this.generation = generation;
  }
}

/**
 * Fields whose non-empty values differ from call to call. Adding them to the dynamic table would only evict useful
 * entries.
 */
const VOLATILE_NAMES: ReadonlySet<string> = new Set([
  "grpc-timeout",
  "grpc-message",
  "content-length",
  "date",
  "etag",
  "location",
  "last-modified",
]);

/** A field that would take more than this fraction of the dynamic table is not added to it. */
const FIELD_SHARE_MAX = 0.25;

interface TableEntry {
  readonly name: string;
  readonly value: string;
  readonly bytes: number;
}

export class HpackEncoder {
  /** Incremented whenever the dynamic table changes. */
  generation = 0;
  readonly #tableBytesLimit: number;
  #tableBytesMax: number;
  #tableBytes = 0;
  /**
   * The smallest table size since the last block, to be sent as a size update in the next block. It is -1 if no update
   * is pending.
   */
  #announceMin: number;
  /** The latest table size, to be sent as a size update after `#announceMin`. */
  #announceLast: number;
  /**
   * The dynamic table, oldest entry first, starting at `#head`. It is searched linearly, as it rarely has more than ten
   * entries.
   */
  #entries: TableEntry[] = [];
  #head = 0;
  #out: Uint8Array = new Uint8Array(256);
  #at = 0;

  /** `tableBytesLimit`: this side's limit on the dynamic table size, even if the peer allows more. */
  constructor(tableBytesLimit: number) {
    this.#tableBytesLimit = tableBytesLimit;
    this.#tableBytesMax = Math.min(4096, tableBytesLimit);
    this.#announceMin = this.#tableBytesMax < 4096 ? this.#tableBytesMax : -1;
    this.#announceLast = this.#tableBytesMax;
  }

  /** Applies a change of the peer's SETTINGS_HEADER_TABLE_SIZE (section 4.2). */
  setPeerTableBytes(bytes: number): void {
    const size = Math.min(bytes, this.#tableBytesLimit);
    if (size === this.#tableBytesMax) return;
    this.#tableBytesMax = size;
    this.#evict(size);
    this.generation++;
    this.#announceMin = this.#announceMin < 0 ? size : Math.min(this.#announceMin, size);
    this.#announceLast = size;
  }

  /**
   * Encodes a recurring header list. The result must not be modified, and is valid until the next call to this encoder.
   */
  encodePrepared(block: PreparedBlock): Uint8Array {
    if (block.generation === this.generation) return block.bytes;
    const before = this.generation;
    const bytes = this.encode(block.fields);
    if (this.generation === before) block.keep(bytes, before);
    return bytes;
  }

  /** Like {@link encodePrepared}, but appends one more field, which is not added to the dynamic table. */
  encodePreparedWith(block: PreparedBlock, name: string, value: string): Uint8Array {
    const bytes = this.encodePrepared(block);
    if (bytes === block.bytes) {
      this.#at = 0;
      this.#reserve(bytes.length);
      this.#out.set(bytes, 0);
      this.#at = bytes.length;
    }
    this.#literal(name, value);
    return this.#out.subarray(0, this.#at);
  }

  #literal(name: string, value: string): void {
    const nameIndex = staticNameIndex(name);
    this.#integer(0x00, 4, nameIndex);
    if (nameIndex === 0) this.#string(name);
    this.#string(value);
  }

  /**
   * Encodes alternating names and values as a header block. The result is valid until the next call to this encoder.
   */
  encode(fields: readonly string[]): Uint8Array {
    this.#at = 0;
    if (this.#announceMin >= 0) {
      if (this.#announceMin < this.#announceLast) this.#integer(0x20, 5, this.#announceMin);
      this.#integer(0x20, 5, this.#announceLast);
      this.#announceMin = -1;
      // A block that contains a table size update must not be cached.
      this.generation++;
    }
    for (let i = 0; i + 1 < fields.length; i += 2) this.#field(fields[i]!, fields[i + 1]!);
    return this.#out.subarray(0, this.#at);
  }

  #field(name: string, value: string): void {
    let index = staticFieldIndex(name, value);
    if (index === 0) index = this.#dynamicIndex(name, value);
    if (index > 0) {
      this.#integer(0x80, 7, index);
      return;
    }
    const size = name.length + value.length + FIELD_OVERHEAD_BYTES;
    const recurs = value === "" || !VOLATILE_NAMES.has(name);
    const add = recurs && size <= this.#tableBytesMax * FIELD_SHARE_MAX;
    let nameIndex = staticNameIndex(name);
    if (nameIndex === 0) nameIndex = this.#dynamicIndex(name);
    if (add) this.#integer(0x40, 6, nameIndex);
    else this.#integer(0x00, 4, nameIndex);
    if (nameIndex === 0) this.#string(name);
    this.#string(value);
    if (add) this.#insert(name, value, size);
  }

  /**
   * Returns the index of the newest entry with this name, and with this value if one is given. Returns 0 if none
   * matches.
   */
  #dynamicIndex(name: string, value?: string): number {
    const entries = this.#entries;
    for (let i = entries.length - 1; i >= this.#head; i--) {
      const entry = entries[i]!;
      if (entry.name === name && (value === undefined || entry.value === value))
        return STATIC_TABLE_LENGTH + entries.length - i;
    }
    return 0;
  }

  #insert(name: string, value: string, bytes: number): void {
    this.generation++;
    this.#evict(this.#tableBytesMax - bytes);
    this.#entries.push({ name, value, bytes });
    this.#tableBytes += bytes;
  }

  #evict(bytes: number): void {
    while (this.#tableBytes > bytes) {
      this.#tableBytes -= this.#entries[this.#head]!.bytes;
      this.#head++;
    }
    if (this.#head > 64) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  #integer(pattern: number, prefixBits: number, value: number): void {
    this.#reserve(6);
    const mask = (1 << prefixBits) - 1;
    if (value < mask) {
      this.#out[this.#at++] = pattern | value;
      return;
    }
    this.#out[this.#at++] = pattern | mask;
    let rest = value - mask;
    while (rest >= 0x80) {
      this.#out[this.#at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.#out[this.#at++] = rest;
  }

  #string(text: string): void {
    const huffmanBytes = huffmanLength(text);
    if (huffmanBytes < text.length) {
      this.#integer(0x80, 7, huffmanBytes);
      this.#reserve(huffmanBytes);
      this.#at = huffmanEncode(text, this.#out, this.#at);
      return;
    }
    this.#integer(0x00, 7, text.length);
    this.#reserve(text.length);
    for (let i = 0; i < text.length; i++) this.#out[this.#at++] = text.charCodeAt(i);
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#out.length) return;
    const larger = new Uint8Array(Math.max(2 * this.#out.length, this.#at + bytes));
    larger.set(this.#out.subarray(0, this.#at), 0);
    this.#out = larger;
  }
}
