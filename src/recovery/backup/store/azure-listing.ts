/**
 * Lists the Azure blobs after a given key, without rereading all earlier keys each time.
 *
 * Azure can start a listing at `startFrom` (service version 2026-02-06), but Azurite and older services ignore that
 * parameter. Once a store is seen to ignore it, the continuation markers of its listings are kept as bookmarks, and a
 * listing resumes from the last bookmark before the wanted key. Pages start small and grow, so bookmarks become dense
 * around the keys that a member polls.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { StoredObject } from "./object-store.ts";

const PAGE_KEYS_MAX = 1000;
const RESUMED_PAGE_KEYS = 16;
const BOOKMARKS_MAX = 1024;

export interface PageRequest {
  readonly folder: string;
  readonly keysMax: number;
  /** The first key to list, inclusive. */
  readonly startFrom?: string | undefined;
  readonly marker?: string | undefined;
}

/** Reads one page of a listing. A page can be empty and still have a continuation marker. */
export type ReadPage = (
  request: PageRequest,
) => Promise<{ readonly objects: readonly StoredObject[]; readonly marker: string | undefined }>;

/** A saved continuation marker. Listing `folder` from `marker` returns every key from `key` on. */
interface Bookmark {
  readonly folder: string;
  readonly key: string;
  readonly marker: string;
}

export class ResumingListing {
  readonly #readPage: ReadPage;
  /** The bookmarks, ordered from least to most recently used. */
  readonly #bookmarks = new Set<Bookmark>();
  #ignoresStart = false;

  constructor(readPage: ReadPage) {
    this.#readPage = readPage;
  }

  async *list(folder: string, after: string): AsyncGenerator<StoredObject> {
    // The bookmark is removed on use, so that a marker that the store no longer accepts fails only once.
    let marker = this.#takeBookmark(folder, after)?.marker;
    let keysMax = this.#ignoresStart && after !== "" ? RESUMED_PAGE_KEYS : PAGE_KEYS_MAX;
    let last = "";
    do {
      const startFrom = marker === undefined && after > folder ? after : undefined;
      const page = await this.#readPage({ folder, keysMax, startFrom, marker });
      const first = page.objects[0]?.key;
      if (first !== undefined && startFrom !== undefined && first < startFrom) this.#ignoresStart = true;
      if (first !== undefined && marker !== undefined && this.#ignoresStart) this.#keep({ folder, key: first, marker });
      for (const object of page.objects) {
        if (object.key <= last) throw new ToolError("this store does not list objects in key order");
        last = object.key;
        if (object.key > after) yield object;
      }
      marker = page.marker;
      keysMax = Math.min(PAGE_KEYS_MAX, 2 * keysMax);
    } while (marker !== undefined);
  }

  #takeBookmark(folder: string, after: string): Bookmark | undefined {
    let best: Bookmark | undefined;
    for (const each of this.#bookmarks)
      if (each.folder === folder && each.key <= after && each.key > (best?.key ?? "")) best = each;
    if (best !== undefined) this.#bookmarks.delete(best);
    return best;
  }

  #keep(bookmark: Bookmark): void {
    for (const each of this.#bookmarks)
      if (each.folder === bookmark.folder && each.marker === bookmark.marker) this.#bookmarks.delete(each);
    this.#bookmarks.add(bookmark);
    if (this.#bookmarks.size > BOOKMARKS_MAX) this.#bookmarks.delete(this.#bookmarks.values().next().value!);
  }
}
