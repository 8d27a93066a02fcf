/**
 * All keys of the store in byte order, with their revisions (etcd server/storage/mvcc/index.go). They are kept outside
 * V8's heap (ADR 0010): the keys in `key-table.ts`, the revisions in `block-revisions.ts`.
 *
 * Ranges are given as on the wire: `end` empty = the single key, `"\0"` = everything from the key on, else key <= k <
 * end.
 */
import { assert } from "../../base/assert.ts";
import { BlockRevisions, type KeyRevision, TOMBSTONE } from "./block-revisions.ts";
import type { KeyBlock } from "./key-block.ts";
import { FoundRevision, KeyEntry } from "./key-entry.ts";
import { KeyTable } from "./key-table.ts";
import { CountCursor, compactBlocks, countBlocks, type IndexCompaction, scanBlocks } from "./ordered-keys.ts";

/** Takes what {@link KeyIndex.collect} finds; `found` is reused for the next key. */
export interface HitSink {
  add(entry: KeyEntry, found: FoundRevision): void;
}

export class KeyIndex {
  readonly #table: KeyTable<BlockRevisions> = new KeyTable((capacity) => new BlockRevisions(capacity));
  /** Of the key that a range has come to. */
  readonly #found: FoundRevision = new FoundRevision();
  #liveKeys = 0;

  /** Known keys, including deleted ones that are not compacted yet. */
  get size(): number {
    return this.#table.size;
  }

  /** Keys that exist now. */
  get liveKeys(): number {
    return this.#liveKeys;
  }

  get(key: string): KeyEntry | undefined {
    const table = this.#table;
    return table.seek(key) ? new KeyEntry(table, table.block, table.slot, key) : undefined;
  }

  /** Records a put of a key that {@link get} did not know. */
  create(key: string, revision: Readonly<KeyRevision>, newestBytes: number): void {
    this.#add(key).push(revision, newestBytes);
    this.#liveKeys++;
  }

  /** Records a key whose first known revision is a tombstone, as a restart after a compaction may find it. */
  createDeleted(key: string, main: number, sub: number): void {
    this.#add(key).push({ main, sub, created: 0, version: TOMBSTONE }, 0);
  }

  #add(key: string): BlockRevisions {
    assert(this.#table.add(key), "a created key is new to the index");
    return this.#table.block.values;
  }

  /** Records a put of a known key. */
  put(entry: KeyEntry, main: number, sub: number, newestBytes: number): void {
    const wasLive = entry.isLive;
    entry.locate().put(entry.slot, main, sub, newestBytes);
    if (!wasLive) this.#liveKeys++;
  }

  /** Records a deletion; false when the key does not exist. */
  tombstone(entry: KeyEntry, main: number, sub: number): boolean {
    if (!entry.isLive) return false;
    entry.locate().tombstone(entry.slot, main, sub);
    this.#liveKeys--;
    return true;
  }

  /**
   * Visits the entries of a range in key order, live or not, at most `entriesMax` of them and none after the visitor
   * returned false. Returns the key to go on from, undefined at the end. The visitor must not change the index.
   * `atRevision`: those that do not exist then may be left out.
   */
  scan(
    key: string,
    end: string,
    entriesMax: number,
    visit: (entry: KeyEntry) => unknown,
    atRevision?: number,
  ): string | undefined {
    if (end !== "") return scanBlocks(this.#table, key, end, entriesMax, visit, atRevision);
    const entry = this.get(key);
    if (entry !== undefined) visit(entry);
    return undefined;
  }

  /**
   * Collects the keys of a range that exist at a revision into `hits`, up to `limit` (0: all), looking at no more than
   * `entriesMax` entries. Returns the key to go on from when it stopped early for either reason, undefined at the end
   * of the range.
   */
  collect(
    key: string,
    end: string,
    atRevision: number,
    limit: number,
    hits: HitSink,
    entriesMax: number = Number.POSITIVE_INFINITY,
  ): string | undefined {
    const found = this.#found;
    let hitsLeft = limit > 0 ? limit : Number.POSITIVE_INFINITY;
    const visit = (entry: KeyEntry): boolean => {
      if (entry.find(atRevision, found)) {
        hits.add(entry, found);
        hitsLeft--;
      }
      return hitsLeft > 0;
    };
    return this.scan(key, end, entriesMax, visit, atRevision);
  }

  /**
   * The weight of the keys that {@link collect} would find; infinite when it would have to look at more than
   * `entriesMax` entries.
   */
  weighCollected(key: string, end: string, atRevision: number, limit: number, entriesMax: number): number {
    let count = 0;
    let weight = 0;
    const add = (entry: KeyEntry): void => {
      count++;
      weight += entry.weight;
    };
    const rest = this.collect(key, end, atRevision, limit, { add }, entriesMax);
    return rest === undefined || (limit > 0 && count === limit) ? weight : Number.POSITIVE_INFINITY;
  }

  /** How many keys of a range exist at a revision. */
  count(key: string, end: string, atRevision: number): number {
    if (end === "") return this.get(key)?.existsAt(atRevision) ? 1 : 0;
    const counting = new CountCursor(key, end, atRevision);
    const done = this.countSome(counting, Number.POSITIVE_INFINITY);
    assert(done, "an unbounded count ends");
    return counting.count;
  }

  /**
   * The same in slices: looks at about `entriesMax` entries or blocks; true when the range is counted. `end` is not
   * empty here.
   */
  countSome(cursor: CountCursor, entriesMax: number): boolean {
    return countBlocks(this.#table, cursor, entriesMax);
  }

  /**
   * Compacts the keys from one on until about `entriesMax` entries were seen. Returns the key to go on from, undefined
   * at the end, and adds to `result`.
   */
  compactSome(from: string, atRevision: number, entriesMax: number, result: IndexCompaction): string | undefined {
    return compactBlocks(this.#table, from, atRevision, entriesMax, result);
  }

  /** In key order, each with the lower bound of its range. The index must not change meanwhile. */
  blocks(): { readonly block: KeyBlock<BlockRevisions>; readonly bound: string }[] {
    return this.#table.blocks.map((block, at) => ({ block, bound: this.#table.bounds[at]! }));
  }

  /** As {@link KeyTable.appendBlock}. */
  appendBlock(block: KeyBlock<BlockRevisions>, bound: string): void {
    this.#table.appendBlock(block, bound);
    this.#liveKeys += block.values.live;
  }

  /** See {@link KeyTable.weigh}. */
  weigh(): Generator<void, number, void> {
    return this.#table.weigh((revisions) => revisions.heldBytes);
  }

  /** See {@link KeyTable.release}. */
  release(): void {
    this.#table.release();
  }

  /** Broken invariants as text, for tests; undefined when all hold. Costs a full walk. */
  check(): string | undefined {
    let liveKeys = 0;
    for (const [at, block] of this.#table.blocks.entries()) {
      const { values } = block;
      const slots = block.slots();
      if (slots.some((slot) => values.isForgotten(slot))) return `block ${at} has a key without revisions`;
      const live = slots.filter((slot) => values.isLive(slot)).length;
      if (live !== values.live) return `block ${at} counts ${values.live}, has ${live} live`;
      liveKeys += live;
    }
    return liveKeys === this.#liveKeys ? this.#table.check() : `live ${this.#liveKeys}, counted ${liveKeys}`;
  }
}
