/**
 * An ordered set of keys outside V8's heap: a two-level B+ tree whose leaves are `KeyBlock`s (ADR 0010). It stores the
 * key index and the keys of leases.
 *
 *   bounds   [""            "k"             "t"]
 *   blocks   [[a c d e h]   [kl lo o p r]   [tu u x y]]
 *
 * Block i holds the keys from bound i up to bound i + 1. There is always at least one block, and a block may be empty
 * only if it is the only one. To split, merge or shrink blocks, or to shorten a prefix, the table copies the keys to
 * new blocks and retires (stops using) the old ones.
 */
import { assert } from "../../../base/assert.ts";
import { latin1, latin1Bytes } from "../../../base/bytes.ts";
import { commonLength } from "../../../base/collections/sorted-keys.ts";
import { BLOCK_KEYS_MAX, KeyBlock } from "./key-block.ts";

/**
 * Maximum key bytes per block, which bounds the time to copy a block of long keys. A block's first two keys may exceed
 * it.
 */
const BLOCK_KEY_BYTES_MAX = 128 << 10;
/**
 * Maximum length of a block's prefix. Each inserted key that shortens the prefix costs a copy of the block, and this
 * bounds how often that can happen.
 */
const PREFIX_BYTES_MAX = 256;
/** A new block's capacity relative to its contents. */
const HEADROOM = 1.5;
/** Heap overhead of the objects for one block and its values. */
const BLOCK_OBJECTS_BYTES = 1000;
/** Number of blocks that `weigh` measures per step. */
const WEIGHED_BLOCKS_MAX = 4096;

/**
 * The data that a table's user stores for each slot of a block. A slot is a key's number within its block
 * (`key-block.ts`).
 */
export interface BlockValues<Self> {
  /** Fills the next slot from a block that is about to be retired. */
  pushFrom(source: Self, slot: number): void;
}

/** A "run": a subset of one block's keys, in key order. */
interface Run<Values> {
  readonly block: KeyBlock<Values>;
  readonly slots: Uint8Array;
}

export class KeyTable<Values extends BlockValues<Values>> {
  readonly #newValues: (capacity: number) => Values;
  readonly #blocks: KeyBlock<Values>[];
  readonly #bounds: string[] = [""];
  #size = 0;
  /**
   * Caches the last key searched for, with its block and `KeyBlock.search` result. One write seeks its key several
   * times.
   */
  #sought: string | undefined;
  #at = 0;
  #found = ~0;
  /** True if the last two searches ended in the same block. The next search then tries that block first. */
  #isSequential = false;

  constructor(newValues: (capacity: number) => Values) {
    this.#newValues = newValues;
    this.#blocks = [this.#emptyBlock()];
  }

  get size(): number {
    return this.#size;
  }

  get blocks(): readonly KeyBlock<Values>[] {
    return this.#blocks;
  }

  get bounds(): readonly string[] {
    return this.#bounds;
  }

  /** The block of the key that {@link seek} just found, or that was just passed to {@link add}. */
  get block(): KeyBlock<Values> {
    return this.#blocks[this.#at]!;
  }

  /** The slot in {@link block} of the key that was just found or added. */
  get slot(): number {
    return this.block.slotAt(this.#found);
  }

  /** The index of the block whose range contains the key. */
  blockIndexOf(key: string): number {
    const bounds = this.#bounds;
    let low = 1;
    let high = bounds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (bounds[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Searches for a key, and returns whether it is present. If so, {@link block} and {@link slot} locate it. */
  seek(key: string): boolean {
    if (key !== this.#sought) {
      const at = this.#isSequential && this.#covers(this.#at, key) ? this.#at : this.blockIndexOf(key);
      this.#isSequential = at === this.#at;
      this.#sought = key;
      this.#at = at;
      this.#found = this.block.search(key);
    }
    return this.#found >= 0;
  }

  /**
   * Adds a key unless it is present. Returns true if the key is new: the caller must then fill the next slot of the
   * block's values.
   */
  add(key: string): boolean {
    if (this.seek(key)) return false;
    while (!hasSpace(this.block, key) || !this.block.sharesPrefix(~this.#found, key)) {
      this.#makeSpace(key);
      this.seek(key);
    }
    this.#found = ~this.#found;
    this.block.insert(this.#found, key);
    this.#size++;
    return true;
  }

  /**
   * Appends a non-empty block. `bound` must be greater than all keys in the table, and at most the block's first key.
   */
  appendBlock(block: KeyBlock<Values>, bound: string): void {
    if (this.#size === 0) this.#replace(0, block);
    else this.#insertBlock(this.#blocks.length, block, bound);
    this.#size += block.size;
  }

  delete(key: string): void {
    if (this.seek(key)) this.remove(this.#at, [this.#found]);
  }

  /**
   * Removes the keys at the given ascending positions from block `at`. A block that has lost half of its keys is
   * shrunk, or merged into the previous block. Later blocks are unchanged. Returns the new index of the first later
   * block.
   */
  remove(at: number, positions: readonly number[]): number {
    const block = this.#blocks[at]!;
    for (let i = positions.length - 1; i >= 0; i--) block.remove(positions[i]!);
    this.#size -= positions.length;
    this.#sought = undefined;
    if (2 * block.size > block.usedSlots) return at + 1;
    if (this.#size === 0) {
      this.#replace(at, this.#emptyBlock());
      return at + 1;
    }
    if (block.size > 0) {
      const previous = at > 0 ? this.#blocks[at - 1] : undefined;
      if (previous === undefined || !fitHalfBlock(previous, block)) {
        this.#replace(at, this.#pack([runOf(block)]));
        return at + 1;
      }
      this.#replace(at - 1, this.#pack([runOf(previous), runOf(block)]));
    }
    this.#dropBlock(at);
    return at;
  }

  /**
   * Iterates over the keys in order. The table may change during the iteration: a key that is present throughout is
   * yielded once.
   */
  *keys(): Generator<string, void, void> {
    for (let from: string | undefined = ""; from !== undefined;) {
      const at = this.blockIndexOf(from);
      const block = this.#blocks[at]!;
      const slots = block.slots().subarray(block.lowerBound(from));
      from = this.#bounds[at + 1];
      for (const slot of slots) yield block.key(slot);
    }
  }

  /** The current keys in order, unaffected by later changes. Copies one byte per key. */
  snapshot(): Iterable<string> {
    const runs = this.#blocks.map(runOf);
    return {
      *[Symbol.iterator](): Iterator<string> {
        for (const { block, slots } of runs) for (const slot of slots) yield block.key(slot);
      },
    };
  }

  /** Estimates the table's memory in bytes, in steps. The table may change between steps. */
  *weigh(bytesOf: (values: Values) => number): Generator<void, number, void> {
    let bytes = 0;
    for (let at = 0; at < this.#blocks.length; at++) {
      const block = this.#blocks[at]!;
      bytes += BLOCK_OBJECTS_BYTES + block.heldBytes + bytesOf(block.values) + this.#bounds[at]!.length;
      if (at % WEIGHED_BLOCKS_MAX === WEIGHED_BLOCKS_MAX - 1) yield;
    }
    return bytes;
  }

  /** Frees the table's memory even if references to the table remain. Every later search or iteration throws. */
  release(): void {
    this.#blocks.length = 0;
    this.#bounds.length = 1;
    this.#sought = undefined;
    this.#isSequential = false;
  }

  /** For tests: describes a broken invariant, or returns undefined if all hold. Reads every key. */
  check(): string | undefined {
    let size = 0;
    let last: string | undefined;
    for (const [at, block] of this.#blocks.entries()) {
      if (block.isRetired || (block.size === 0 && this.#blocks.length > 1)) return `block ${at} is unused`;
      for (let position = 0; position < block.size; position++, size++) {
        const key = block.key(block.slotAt(position));
        if (last !== undefined && last >= key) return `order at ${key}`;
        if (!this.#covers(at, key) || block.search(key) !== position) return `a search misses ${key}`;
        last = key;
      }
    }
    return size === this.#size ? undefined : `size ${this.#size}, counted ${size}`;
  }

  #covers(at: number, key: string): boolean {
    const bounds = this.#bounds;
    return bounds[at]! <= key && (at + 1 === bounds.length || key < bounds[at + 1]!);
  }

  /**
   * Repacks, appends or splits a block to make space for an absent key that was just sought. It may take several calls.
   */
  #makeSpace(key: string): void {
    const at = this.#at;
    const { block, slots } = runOf(this.block);
    if (hasSpace(block, key) || 4 * block.size <= 3 * block.usedSlots) {
      this.#replace(at, this.#pack([{ block, slots }], key));
    } else if (at === this.#blocks.length - 1 && ~this.#found === block.size) {
      // Start a new block instead of splitting, so that keys inserted in order fill their blocks. Size it like the
      // current block.
      const prefix = commonPrefix(block.key(slots[0]!), key);
      const suffixBytes = Math.max(0, block.usedKeyBytes - block.usedSlots * prefix.length);
      const next = new KeyBlock({ prefix, slots: block.size, suffixBytes }, this.#newValues(block.size));
      this.#insertBlock(at + 1, next, separator(block.key(slots.at(-1)!), key));
    } else {
      const half = block.size >>> 1;
      const upper = this.#pack([{ block, slots: slots.subarray(half) }]);
      this.#replace(at, this.#pack([{ block, slots: slots.subarray(0, half) }]));
      this.#insertBlock(at + 1, upper, separator(block.key(slots[half - 1]!), block.key(slots[half]!)));
    }
  }

  /** Builds a new block from the keys and values of non-empty runs. Its prefix is also a prefix of `newKey`. */
  #pack(runs: readonly Run<Values>[], newKey?: string): KeyBlock<Values> {
    const [first, last] = [runs[0]!, runs.at(-1)!];
    assert(first.slots.length > 0 && last.slots.length > 0, "a packed run has keys");
    const shared = commonPrefix(first.block.key(first.slots[0]!), last.block.key(last.slots.at(-1)!));
    const prefix = commonPrefix(shared, newKey ?? shared);
    let keys = 0;
    let bytes = 0;
    for (const { block, slots } of runs)
      for (let i = 0; i < slots.length; i++, keys++) bytes += block.keyLength(slots[i]!) - prefix.length;
    const capacity = Math.min(Math.floor(keys * HEADROOM), BLOCK_KEYS_MAX);
    const values = this.#newValues(capacity);
    const packed = new KeyBlock({ prefix, slots: capacity, suffixBytes: Math.ceil((bytes * capacity) / keys) }, values);
    for (const { block, slots } of runs) {
      for (let i = 0; i < slots.length; i++) {
        packed.pushFrom(block, slots[i]!);
        values.pushFrom(block.values, slots[i]!);
      }
    }
    return packed;
  }

  #emptyBlock(): KeyBlock<Values> {
    return new KeyBlock({ prefix: "", slots: 0, suffixBytes: 0 }, this.#newValues(0));
  }

  #replace(at: number, block: KeyBlock<Values>): void {
    this.#blocks[at]!.retire();
    this.#blocks[at] = block;
    this.#sought = undefined;
  }

  #insertBlock(at: number, block: KeyBlock<Values>, bound: string): void {
    this.#blocks.splice(at, 0, block);
    this.#bounds.splice(at, 0, bound);
    this.#sought = undefined;
  }

  /** Removes a block. The previous block takes over its key range, or the second block if the first is removed. */
  #dropBlock(at: number): void {
    this.#blocks.splice(at, 1)[0]!.retire();
    this.#bounds.splice(Math.max(at, 1), 1);
    this.#sought = undefined;
    this.#at = 0;
  }
}

function runOf<Values>(block: KeyBlock<Values>): Run<Values> {
  return { block, slots: block.slots() };
}

function hasSpace({ usedSlots, usedKeyBytes }: KeyBlock, key: string): boolean {
  return usedSlots < 2 || (usedSlots < BLOCK_KEYS_MAX && usedKeyBytes + key.length <= BLOCK_KEY_BYTES_MAX);
}

function fitHalfBlock(a: KeyBlock, b: KeyBlock): boolean {
  return a.size + b.size <= BLOCK_KEYS_MAX / 2 && a.usedKeyBytes + b.usedKeyBytes <= BLOCK_KEY_BYTES_MAX;
}

function commonPrefix(a: string, b: string): string {
  return a.slice(0, commonLength(a.slice(0, PREFIX_BYTES_MAX), b));
}

/** The shortest string that is greater than `lower` and at most `upper`. */
function separator(lower: string, upper: string): string {
  // Copy the string. A V8 string slice would keep the whole key alive, and is slower to compare.
  return latin1(latin1Bytes(upper.slice(0, commonLength(lower, upper) + 1)));
}
