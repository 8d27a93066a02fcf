/**
 * A block holds up to 256 adjacent keys of a `KeyTable` in typed arrays, with their common prefix stored once (ADR
 * 0010).
 *
 * A key's *slot* is its number in order of insertion; its *position* is its rank in byte order. After inserting
 * /pods/web, /pods/db and /pods/cache:
 *
 *   bytes     /pods/ web db cache
 *   offsets   6 9 11 16                  by slot: where each suffix starts, and where the last one ends
 *   order     [cac 2] [db 1] [web 0]     by position: the *head* (three bytes of the suffix) and the slot
 *
 * A search compares heads, and reads a suffix only if its head matches. A slot is never reused, so a block and a slot
 * identify the same key forever, even after the key is removed or the block is retired (replaced by new blocks).
 */
import { assert } from "../../../base/assert.ts";
import { compareRanges, copyRange, joinKey, readRange, viewOfKey } from "./key-bytes.ts";

export const BLOCK_KEYS_MAX = 256;
const SLOT_MASK = BLOCK_KEYS_MAX - 1;
const HEAD_BYTES = 3;
/** This bit is flipped in each head, so that signed integer comparison gives byte order. */
const SIGN_BIT = 1 << 31;

export interface BlockShape {
  /** The prefix common to all keys of the block. */
  readonly prefix: string;
  /** Slots and suffix bytes to allocate now. Both grow on demand. */
  readonly slots: number;
  readonly suffixBytes: number;
}

/** Keys are latin1 strings. `Values` is the type of the data that the table's user stores per slot. */
export class KeyBlock<Values = unknown> {
  readonly prefixLength: number;
  #size = 0;
  #usedSlots = 0;
  #order: Int32Array;
  #offsets: Int32Array;
  #bytes: DataView;
  #values: Values | undefined;

  constructor({ prefix, slots, suffixBytes }: BlockShape, values: Values) {
    this.prefixLength = prefix.length;
    [this.#order, this.#offsets, this.#bytes] = allocate(slots, prefix.length + suffixBytes);
    this.#values = values;
    this.#offsets[0] = prefix.length;
    copyRange(this.#bytes, 0, viewOfKey(prefix), 0, prefix.length);
  }

  get size(): number {
    return this.#size;
  }

  /** Number of slots assigned so far, including those of removed keys. */
  get usedSlots(): number {
    return this.#usedSlots;
  }

  /** The total length of the keys in all used slots, each with its prefix. */
  get usedKeyBytes(): number {
    return this.#offsets[this.#usedSlots]! + (this.#usedSlots - 1) * this.prefixLength;
  }

  /** Memory used by the block's keys, excluding its values. */
  get heldBytes(): number {
    return this.#bytes.buffer.byteLength;
  }

  get values(): Values {
    assert(this.#values !== undefined, "a retired block has no values");
    return this.#values;
  }

  /** True once the block's keys and values have been moved to other blocks. */
  get isRetired(): boolean {
    return this.#values === undefined;
  }

  retire(): void {
    this.#values = undefined;
  }

  slotAt(position: number): number {
    return this.#order[position]! & SLOT_MASK;
  }

  /** A copy of the slots in key order. */
  slots(): Uint8Array {
    // Converting to Uint8Array keeps the low byte, which is the slot.
    return new Uint8Array(this.#order.subarray(0, this.#size));
  }

  keyLength(slot: number): number {
    return this.prefixLength + this.#offsets[slot + 1]! - this.#offsets[slot]!;
  }

  key(slot: number): string {
    return joinKey(this.#bytes, this.prefixLength, this.#offsets[slot]!, this.#offsets[slot + 1]!);
  }

  /**
   * Returns at least the last `length` bytes of a key, or the whole key if it is shorter. This avoids copying keys of
   * megabytes.
   */
  keyTail(slot: number, length: number): string {
    const end = this.#offsets[slot + 1]!;
    return end - this.#offsets[slot]! < length ? this.key(slot) : joinKey(this.#bytes, 0, end - length, end);
  }

  writeKey(slot: number, into: Uint8Array, at: number): void {
    const start = this.#offsets[slot]!;
    readRange(into, at, this.#bytes, 0, this.prefixLength);
    readRange(into, at + this.prefixLength, this.#bytes, start, this.#offsets[slot + 1]! - start);
  }

  get prefix(): string {
    return joinKey(this.#bytes, this.prefixLength, 0, 0);
  }

  /** Copies the key's suffix, the part after the block's prefix. */
  writeSuffix(slot: number, into: DataView, at: number): void {
    const start = this.#offsets[slot]!;
    copyRange(into, at, this.#bytes, start, this.#offsets[slot + 1]! - start);
  }

  /** Appends the key with this suffix in the next slot. It must sort after all keys in the block. */
  pushSuffix(source: DataView, start: number, length: number): void {
    const slot = this.#takeSlot(this.prefixLength + length);
    copyRange(this.#bytes, this.#offsets[slot]!, source, start, length);
    this.#place(this.#size, slot);
  }

  /** The key's position; if it is absent, the complement (`~`) of the position that it would take. */
  search(key: string): number {
    const view = viewOfKey(key);
    const side = this.#comparePrefix(view, key.length);
    if (side !== 0) return side < 0 ? ~0 : ~this.#size;
    const order = this.#order;
    const head = headOf(view, this.prefixLength, key.length);
    let low = 0;
    let high = this.#size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = order[middle]!;
      let isBelow = head < other;
      if ((other & ~SLOT_MASK) === head) {
        const sign = this.#compareSuffix(view, key.length, other & SLOT_MASK);
        if (sign === 0) return middle;
        isBelow = sign < 0;
      }
      if (isBelow) high = middle;
      else low = middle + 1;
    }
    return ~low;
  }

  /** The position of the first key at or after this one. */
  lowerBound(key: string): number {
    const found = this.search(key);
    return found < 0 ? ~found : found;
  }

  /**
   * Whether a key that sorts at `position` starts with the block's prefix. One that sorts between two of the block's
   * keys always does.
   */
  sharesPrefix(position: number, key: string): boolean {
    return (position > 0 && position < this.#size) || this.#comparePrefix(viewOfKey(key), key.length) === 0;
  }

  /** Inserts a key in the next slot. The key must start with the block's prefix. */
  insert(position: number, key: string): void {
    const slot = this.#takeSlot(key.length);
    copyRange(this.#bytes, this.#offsets[slot]!, viewOfKey(key), this.prefixLength, key.length - this.prefixLength);
    this.#place(position, slot);
  }

  /** Like {@link insert}, but copies the key from another block. It must sort after all keys in this block. */
  pushFrom(source: KeyBlock, sourceSlot: number): void {
    const slot = this.#takeSlot(source.keyLength(sourceSlot));
    const at = this.#offsets[slot]!;
    // If this block's prefix is shorter than the source's, the difference joins the suffix. If it is longer, the suffix
    // shrinks.
    const moved = Math.max(0, source.prefixLength - this.prefixLength);
    const start = source.#offsets[sourceSlot]! + Math.max(0, this.prefixLength - source.prefixLength);
    copyRange(this.#bytes, at, source.#bytes, this.prefixLength, moved);
    copyRange(this.#bytes, at + moved, source.#bytes, start, source.#offsets[sourceSlot + 1]! - start);
    this.#place(this.#size, slot);
  }

  remove(position: number): void {
    this.#order.copyWithin(position, position + 1, this.#size--);
  }

  #takeSlot(keyLength: number): number {
    assert(this.#usedSlots < BLOCK_KEYS_MAX, "a block that takes a key has a free slot");
    const slot = this.#usedSlots++;
    const end = this.#offsets[slot]! + keyLength - this.prefixLength;
    if (slot === this.#order.length || end > this.#bytes.byteLength) this.#grow(end);
    this.#offsets[slot + 1] = end;
    return slot;
  }

  #grow(usedBytes: number): void {
    const used = this.#usedSlots;
    const slots = Math.min(2 * used, BLOCK_KEYS_MAX);
    // Reserve space for two extra keys of average length, to absorb variation in key length.
    const [order, offsets, bytes] = allocate(slots, Math.ceil(usedBytes * Math.min(2, (slots + 2) / used)));
    order.set(this.#order.subarray(0, this.#size));
    offsets.set(this.#offsets.subarray(0, used));
    copyRange(bytes, 0, this.#bytes, 0, offsets[used - 1]!);
    this.#order = order;
    this.#offsets = offsets;
    this.#bytes = bytes;
  }

  #place(position: number, slot: number): void {
    if (position < this.#size) this.#order.copyWithin(position + 1, position, this.#size);
    this.#order[position] = headOf(this.#bytes, this.#offsets[slot]!, this.#offsets[slot + 1]!) | slot;
    this.#size++;
  }

  /**
   * Returns 0 if the key starts with the block's prefix. Otherwise the sign says whether it sorts before or after all
   * keys that do.
   */
  #comparePrefix(key: DataView, keyLength: number): number {
    const length = Math.min(keyLength, this.prefixLength);
    return compareRanges(key, 0, this.#bytes, 0, length) || length - this.prefixLength;
  }

  #compareSuffix(key: DataView, keyLength: number, slot: number): number {
    const start = this.#offsets[slot]!;
    const stored = this.#offsets[slot + 1]! - start;
    const given = keyLength - this.prefixLength;
    return compareRanges(key, this.prefixLength, this.#bytes, start, Math.min(given, stored)) || given - stored;
  }
}

/**
 * Allocates all three arrays in one buffer. Each buffer costs an allocation and an object that the garbage collector
 * must track.
 */
function allocate(slots: number, bytes: number): [order: Int32Array, offsets: Int32Array, bytes: DataView] {
  const bytesStart = 4 * (2 * slots + 1);
  const buffer = new ArrayBuffer(bytesStart + bytes);
  return [
    new Int32Array(buffer, 0, slots),
    new Int32Array(buffer, 4 * slots, slots + 1),
    new DataView(buffer, bytesStart),
  ];
}

/**
 * Packs the first three bytes into an integer. Short suffixes are zero-padded, so equal heads require a full
 * comparison.
 */
function headOf(bytes: DataView, start: number, end: number): number {
  let head = 0;
  for (let i = start; i < start + HEAD_BYTES; i++) head = (head | (i < end ? bytes.getUint8(i) : 0)) << 8;
  return head ^ SIGN_BIT;
}
