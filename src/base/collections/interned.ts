/**
 * An interning cache, which lets connections share one object instead of each holding an equal copy. With a hundred
 * connections, a per-connection copy has left the CPU cache by the next request, while a shared object is still in it
 * (docs/internals/tuning.md).
 */
const ITEMS_MAX = 1024;
/** Items with longer keys are not cached, because untrusted clients may choose the keys. */
const KEY_LENGTH_MAX = 2048;

export class Interned<Item> {
  readonly #items = new Map<string, Item>();

  /**
   * Returns the shared item for `key`, and creates it with `make` if needed. The key must fully determine the item's
   * contents.
   */
  get(key: string, make: () => Item): Item {
    if (key.length > KEY_LENGTH_MAX) return make();
    let item = this.#items.get(key);
    if (item === undefined) {
      // Too many distinct keys: clear the cache to bound its memory.
      if (this.#items.size === ITEMS_MAX) this.#items.clear();
      item = make();
      this.#items.set(key, item);
    }
    return item;
  }
}
