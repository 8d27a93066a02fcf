/**
 * A hash table of items keyed by an increasing integer `id`, such as the streams of a connection or the proposals that
 * wait to be applied. It avoids a garbage collection problem of Map. As items are added and deleted, V8 keeps
 * reallocating a Map's table, and each discarded table points to the next. Once one of them is in the old generation,
 * minor collections retain every item that was ever in the later tables.
 *
 * The table uses open addressing with linear probing, and is at most half full. Consecutive ids leave a free slot
 * between them, so that a probe stops there instead of scanning a long run. An attacker who chooses the ids could cause
 * collisions, so each block of 65536 ids can be offset by a secret.
 */

import { filledArray } from "./filled-array.ts";

const SLOTS_MIN = 16;

export class IdTable<Item extends { readonly id: number }> {
  #slots: (Item | undefined)[] = filledArray(SLOTS_MIN, undefined);
  readonly #secret: number;
  /** The number of items in the table. */
  size = 0;

  /** Pass an odd random number as `secret` if untrusted clients choose the ids. */
  constructor(secret = 0) {
    this.#secret = secret;
  }

  get(id: number): Item | undefined {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let at = this.#homeOf(id, mask); ; at = (at + 1) & mask) {
      const item = slots[at];
      if (item === undefined || item.id === id) return item;
    }
  }

  /** Adds an item. Its id must not be in the table yet. */
  add(item: Item): void {
    if (2 * (this.size + 1) > this.#slots.length) this.#grow();
    this.#put(this.#slots, item);
    this.size++;
  }

  /** Removes and returns the item with this id, if there is one. */
  delete(id: number): Item | undefined {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let gap = this.#homeOf(id, mask);
    let found = slots[gap];
    while (found !== undefined && found.id !== id) {
      gap = (gap + 1) & mask;
      found = slots[gap];
    }
    if (found === undefined) return undefined;
    slots[gap] = undefined;
    this.size--;
    // Backward-shift deletion. A probe stops at the first free slot, so move each following item into the gap, unless
    // the gap is before that item's home slot.
    for (let at = (gap + 1) & mask; ; at = (at + 1) & mask) {
      const item = slots[at];
      if (item === undefined) return found;
      if (((at - this.#homeOf(item.id, mask)) & mask) < ((at - gap) & mask)) continue;
      slots[gap] = item;
      slots[at] = undefined;
      gap = at;
    }
  }

  clear(): void {
    this.#slots = filledArray(SLOTS_MIN, undefined);
    this.size = 0;
  }

  /** Returns a new array of all items, in no particular order. */
  all(): Item[] {
    return this.#slots.filter((item) => item !== undefined);
  }

  #grow(): void {
    const larger: (Item | undefined)[] = filledArray(2 * this.#slots.length, undefined);
    for (const item of this.#slots) if (item !== undefined) this.#put(larger, item);
    this.#slots = larger;
  }

  #homeOf(id: number, mask: number): number {
    return ((id + Math.imul(id >>> 16, this.#secret)) << 1) & mask;
  }

  #put(slots: (Item | undefined)[], item: Item): void {
    const mask = slots.length - 1;
    let at = this.#homeOf(item.id, mask);
    while (slots[at] !== undefined) at = (at + 1) & mask;
    slots[at] = item;
  }
}
