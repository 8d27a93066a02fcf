/**
 * Finds one value of an inline bucket in a snapshot while its bytes pass by, without keeping the file.
 *
 * An inline bucket lies in a leaf of the root bucket. That leaf may come before the root page, and free pages hold old
 * versions of it. So every page that has the value is noted, and the root page decides between them at the end.
 */
import { decodeBucketValue } from "./bucket-value.ts";
import { wordsOf } from "./layout.ts";
import { decodeMeta, META_BYTES, type Meta } from "./meta.ts";
import { checkNodePage, NodePage } from "./node-page.ts";

export class StreamedValue {
  readonly #bucket: Uint8Array;
  readonly #key: Uint8Array;
  /** The value that each page would give, by page number. */
  readonly #found: Map<number, Uint8Array> = new Map();
  /** The page that is being received. Until the page size is known, only the start of the first one. */
  #page: Uint8Array = new Uint8Array(META_BYTES);
  #filledBytes = 0;
  #pageId = 0;
  #meta: Meta | undefined = undefined;
  #leafId: number | undefined = undefined;
  #isUnreadable = false;

  constructor({ bucket, key }: Record<"bucket" | "key", Uint8Array>) {
    this.#bucket = bucket;
    this.#key = key;
  }

  /** Undefined if the bytes so far are no database, or do not have the value in an inline bucket. */
  get value(): Uint8Array | undefined {
    return this.#leafId === undefined ? undefined : this.#found.get(this.#leafId);
  }

  take(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length && !this.#isUnreadable;) {
      const part = chunk.subarray(at, at + this.#page.length - this.#filledBytes);
      this.#page.set(part, this.#filledBytes);
      this.#filledBytes += part.length;
      at += part.length;
      if (this.#filledBytes < this.#page.length) return;
      if (this.#meta === undefined) this.#readMeta();
      else this.#readPage(this.#meta);
    }
  }

  /** Both meta pages of a snapshot name the same root. */
  #readMeta(): void {
    const decoded = decodeMeta(this.#page);
    this.#isUnreadable = !decoded.ok;
    if (!decoded.ok) return;
    this.#meta = decoded.meta;
    this.#page = new Uint8Array(decoded.meta.pageSize);
  }

  #readPage({ root, pageCount }: Meta): void {
    const page = new NodePage(this.#pageId++, this.#page, wordsOf(this.#page), 0, this.#page.length);
    this.#filledBytes = 0;
    if (page.id !== root && !page.isBucket(0)) return;
    if (checkNodePage(page, { pageCount, inline: false }) !== undefined) return;
    if (page.id === root) this.#leafId = page.isLeaf ? root : page.child(page.childIndex(this.#bucket));
    const stored = page.isLeaf ? valueIn(page, this.#bucket) : undefined;
    const decoded = stored && decodeBucketValue(stored, pageCount);
    const inline = decoded?.ok === true ? decoded.bucket.inline : undefined;
    const value = inline && valueIn(inline, this.#key);
    if (value !== undefined) this.#found.set(page.id, value);
  }
}

function valueIn(leaf: NodePage, key: Uint8Array): Uint8Array | undefined {
  const index = leaf.lowerBound(key);
  return index < leaf.count && leaf.compareKey(index, key) === 0 ? leaf.value(index) : undefined;
}
