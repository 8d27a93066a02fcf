/**
 * Combines the pages of an S3 listing into one listing in key order.
 *
 * Not every store sorts by key. rclone 1.73 lists by modification time, looks up `start-after` in that list, and starts
 * from the beginning if the key is not there. So an existing key is never sent as `start-after`, and pages are streamed
 * only from a store that is proven to compare keys. For any other store, the whole listing is read and sorted.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { StoredObject } from "./object-store.ts";

export interface ObjectPage {
  readonly objects: readonly StoredObject[];
  readonly isLast: boolean;
}

/** Yields the pages of a listing. An empty `startAfter` starts from the beginning. */
export type Pages = (folder: string, startAfter: string) => AsyncIterable<ObjectPage>;

export class OrderedListing {
  readonly #pages: Pages;
  #comparesKeys = false;

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  async *list(folder: string, after: string): AsyncGenerator<StoredObject> {
    let pending: StoredObject[] = [];
    let last = after;
    let canStream: boolean | undefined;
    for await (const { objects, isLast } of this.#pages(folder, after && justAfter(after))) {
      for (const object of objects) if (object.key > after) pending.push(object);
      if (!isLast && objects.length > 0) canStream ??= await this.#isOrdered(folder, objects);
      if (!isLast && !canStream) continue;
      for (const object of pending.sort((a, b) => (a.key < b.key ? -1 : 1))) {
        if (object.key < last) throw new ToolError("this store does not list objects in key order");
        if (object.key !== last) yield object;
        last = object.key;
      }
      pending = [];
    }
  }

  /** Tests whether the store lists in key order. For a store that does, this costs one extra request in total. */
  async #isOrdered(folder: string, firstPage: readonly StoredObject[]): Promise<boolean> {
    if (firstPage.some(({ key }, i) => i > 0 && firstPage[i - 1]!.key > key)) return false;
    if (this.#comparesKeys) return true;
    // Test with the page's last key, because retention is least likely to remove that key meanwhile.
    const marker = justAfter(firstPage.at(-1)!.key);
    for await (const { objects } of this.#pages(folder, marker)) {
      this.#comparesKeys = objects.length > 0 && objects.every(({ key }) => key > marker);
      break;
    }
    return this.#comparesKeys;
  }
}

/** Returns a string that sorts directly after `key`. "!" sorts before every character in an archive's keys. */
function justAfter(key: string): string {
  return `${key}!`;
}
