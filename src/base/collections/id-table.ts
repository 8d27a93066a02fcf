/**
 * A hash table of items by their integer `id`, for ids that count upwards: the streams of a connection, the proposals
 * that wait to be applied. A Map would do, but it allocates a new table again and again while items come and go, and a
 * table that it gave up still points to the next: once one of them is in the old generation, young collections keep
 * everything that was ever in the later ones.
 *
 * Open addressing with linear probing, at most half full. Consecutive ids leave a slot free between them, so that a
 * search ends there instead of scanning a thousand in a row. A stranger who chooses the ids could make them collide:
 * then each run of 65536 ids begins at a slot that depends on a secret.
 */

import { filledArray } from "./filled-array.ts";

const PLACES_MIN = 16;

export class IdTable<Item extends { readonly id: number }> {
  #places: (Item | undefined)[];
  readonly #secret: number;
  /** Items in the table. */
  size: number;

  /** `secret`: an odd random number where strangers choose the ids. */
  constructor(secret = 0) {
    this.#places = filledArray(PLACES_MIN, undefined);
    this.#secret = secret;
    this.size = 0;
  }

  get(id: number): Item | undefined {
    const places = this.#places;
    const mask = places.length - 1;
    for (let at = this.#homeOf(id, mask); ; at = (at + 1) & mask) {
      const item = places[at];
      if (item === undefined || item.id === id) return item;
    }
  }

  /** The item's id must not be in the table. */
  add(item: Item): void {
    if (2 * (this.size + 1) > this.#places.length) this.#grow();
    this.#put(this.#places, item);
    this.size++;
  }

  /** Takes an item out and returns it. */
  delete(id: number): Item | undefined {
    const places = this.#places;
    const mask = places.length - 1;
    let gap = this.#homeOf(id, mask);
    let found = places[gap];
    while (found !== undefined && found.id !== id) {
      gap = (gap + 1) & mask;
      found = places[gap];
    }
    if (found === undefined) return undefined;
    places[gap] = undefined;
    this.size--;
    // What follows moves up, unless the gap lies before its home: a search ends at the first free place.
    for (let at = (gap + 1) & mask; ; at = (at + 1) & mask) {
      const item = places[at];
      if (item === undefined) return found;
      if (((at - this.#homeOf(item.id, mask)) & mask) < ((at - gap) & mask)) continue;
      places[gap] = item;
      places[at] = undefined;
      gap = at;
    }
  }

  clear(): void {
    this.#places = filledArray(PLACES_MIN, undefined);
    this.size = 0;
  }

  /** The items as they are now, in no order: the list stays when the table changes. */
  all(): Item[] {
    return this.#places.filter((item) => item !== undefined);
  }

  #grow(): void {
    const larger: (Item | undefined)[] = filledArray(2 * this.#places.length, undefined);
    for (const item of this.#places) if (item !== undefined) this.#put(larger, item);
    this.#places = larger;
  }

  #homeOf(id: number, mask: number): number {
    return ((id + Math.imul(id >>> 16, this.#secret)) << 1) & mask;
  }

  #put(places: (Item | undefined)[], item: Item): void {
    const mask = places.length - 1;
    let at = this.#homeOf(item.id, mask);
    while (places[at] !== undefined) at = (at + 1) & mask;
    places[at] = item;
  }
}
