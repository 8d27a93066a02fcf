/** A map from keys to the IDs of their leases, outside V8's heap (ADR 0010). */
import { BLOCK_KEYS_MAX } from "../mvcc/key-block.ts";
import { type BlockValues, KeyTable } from "../mvcc/key-table.ts";
import { FROM_KEY } from "../mvcc/ordered-keys.ts";

export class KeyLeases {
  readonly #table: KeyTable<LeaseIds> = new KeyTable((capacity) => new LeaseIds(capacity));

  /** Returns the key's lease ID, or 0n if it has no lease. */
  get(key: string): bigint {
    const table = this.#table;
    return table.size > 0 && table.seek(key) ? table.block.values.get(table.slot) : 0n;
  }

  /** Whether any key in [key, end) has a lease. See `LeaseHooks.hasKeysIn`. */
  hasKeysIn(key: string, end: string): boolean {
    const { blocks } = this.#table;
    for (let at = this.#table.blockIndexOf(key); at < blocks.length; at++) {
      const block = blocks[at]!;
      const position = block.lowerBound(key);
      if (position < block.size) return end === FROM_KEY || block.key(block.slotAt(position)) < end;
    }
    return false;
  }

  /** Iterates in key order. The map must not change during the iteration. */
  *entries(): Generator<[key: string, lease: bigint], void, void> {
    for (const block of this.#table.blocks)
      for (const slot of block.slots()) yield [block.key(slot), block.values.get(slot)];
  }

  /** `lease` is a signed 64-bit ID. */
  set(key: string, lease: bigint): void {
    const table = this.#table;
    if (table.add(key)) table.block.values.push(lease);
    else table.block.values.set(table.slot, lease);
  }

  delete(key: string): void {
    if (this.#table.size > 0) this.#table.delete(key);
  }

  /** Estimates the map's memory in bytes. See {@link KeyTable.weigh}. */
  weigh(): Generator<void, number, void> {
    return this.#table.weigh((ids) => ids.heldBytes);
  }

  /** Frees the map's memory. See {@link KeyTable.release}. */
  release(): void {
    this.#table.release();
  }
}

class LeaseIds implements BlockValues<LeaseIds> {
  #ids: BigInt64Array;
  #length = 0;

  constructor(capacity: number) {
    this.#ids = new BigInt64Array(capacity);
  }

  get heldBytes(): number {
    return this.#ids.byteLength;
  }

  get(slot: number): bigint {
    return this.#ids[slot]!;
  }

  set(slot: number, lease: bigint): void {
    this.#ids[slot] = lease;
  }

  push(lease: bigint): void {
    if (this.#length === this.#ids.length) {
      const ids = new BigInt64Array(Math.min(2 * this.#length + 1, BLOCK_KEYS_MAX));
      ids.set(this.#ids);
      this.#ids = ids;
    }
    this.#ids[this.#length++] = lease;
  }

  pushFrom(source: LeaseIds, slot: number): void {
    this.push(source.get(slot));
  }
}
