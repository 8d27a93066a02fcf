/**
 * One object in place of many equal ones. What each of a hundred connections holds for itself has left the processor's
 * cache by its next request; what they share is still there (docs/internals/tuning.md).
 */
const ITEMS_MAX = 1024;
/** Longer ones are not shared: strangers may choose them. */
const KEY_LENGTH_MAX = 2048;

export class Interned<Item> {
  readonly #items: Map<string, Item>;

  constructor() {
    this.#items = new Map();
  }

  /** The item of a key that says all there is in it. */
  get(key: string, make: () => Item): Item {
    if (key.length > KEY_LENGTH_MAX) return make();
    let item = this.#items.get(key);
    if (item === undefined) {
      // They differ after all.
      if (this.#items.size === ITEMS_MAX) this.#items.clear();
      item = make();
      this.#items.set(key, item);
    }
    return item;
  }
}
