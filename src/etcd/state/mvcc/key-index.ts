/**
 * The key index: all keys of the store in byte order, with their revisions (etcd server/storage/mvcc/index.go). They
 * are kept outside V8's heap (ADR 0010): the keys in `key-table.ts`, the revisions in `block-revisions.ts`.
 *
 * Ranges are given as on the wire: an empty `end` means the single key, `"\0"` means all keys from `key` on, and
 * anything else means key <= k < end.
 */
import { assert } from "../../../base/assert.ts";
import { BlockRevisions, type KeyRevision, TOMBSTONE } from "./block-revisions.ts";
import type { KeyBlock } from "./key-block.ts";
import { FoundRevision, KeyEntry } from "./key-entry.ts";
import { KeyTable } from "./key-table.ts";
import { CountCursor, compactBlocks, countBlocks, type IndexCompaction, scanBlocks } from "./ordered-keys.ts";

/** Receives the keys that {@link KeyIndex.collect} finds. `found` is reused for the next key. */
export interface HitSink {
  add(entry: KeyEntry, found: FoundRevision): void;
}

export class KeyIndex {
  readonly #table: KeyTable<BlockRevisions> = new KeyTable((capacity) => new BlockRevisions(capacity));
  /** Scratch object for the revision of the key that `collect` is visiting. */
  readonly #found: FoundRevision = new FoundRevision();
  #liveKeys = 0;

  /** Number of keys in the index, including deleted keys that are not compacted yet. */
  get size(): number {
    return this.#table.size;
  }

  /** Number of keys that currently exist. */
  get liveKeys(): number {
    return this.#liveKeys;
  }

  get(key: string): KeyEntry | undefined {
    const table = this.#table;
    return table.seek(key) ? new KeyEntry(table, table.block, table.slot, key) : undefined;
  }

  /** Records a put of a key that is not in the index. */
  create(key: string, revision: Readonly<KeyRevision>, newestBytes: number): void {
    this.#add(key).push(revision, newestBytes);
    this.#liveKeys++;
  }

  /** Records a key whose oldest stored revision is a tombstone. A restart after a compaction can find such keys. */
  createDeleted(key: string, main: number, sub: number): void {
    this.#add(key).push({ main, sub, created: 0, version: TOMBSTONE }, 0);
  }

  #add(key: string): BlockRevisions {
    assert(this.#table.add(key), "a created key is new to the index");
    return this.#table.block.values;
  }

  /** Records a put of a key that is already in the index. */
  put(entry: KeyEntry, main: number, sub: number, newestBytes: number): void {
    const wasLive = entry.isLive;
    entry.locate().put(entry.slot, main, sub, newestBytes);
    if (!wasLive) this.#liveKeys++;
  }

  /** Records a deletion. Returns false if the key does not exist. */
  tombstone(entry: KeyEntry, main: number, sub: number): boolean {
    if (!entry.isLive) return false;
    entry.locate().tombstone(entry.slot, main, sub);
    this.#liveKeys--;
    return true;
  }

  /**
   * Visits the entries of a range in key order, including deleted keys. Stops after `entriesMax` entries, or when the
   * visitor returns false. Returns the key to resume from, or undefined at the end of the range. The visitor must not
   * change the index. If `atRevision` is given, keys that did not exist at that revision may be skipped.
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
   * Passes the keys of a range that exist at `atRevision` to `hits`. Stops after `limit` keys (0 means no limit), or
   * after examining `entriesMax` entries. Returns the key to resume from, or undefined at the end of the range.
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
   * The total {@link KeyEntry.weight} of the keys that {@link collect} would find. Returns Infinity if finding them
   * means examining more than `entriesMax` entries.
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
   * Like {@link count}, in slices. Examines about `entriesMax` entries or blocks, and returns true when the whole range
   * is counted. The cursor's `end` must not be empty.
   */
  countSome(cursor: CountCursor, entriesMax: number): boolean {
    return countBlocks(this.#table, cursor, entriesMax);
  }

  /**
   * Compacts about `entriesMax` entries, starting at the key `from`, and accumulates into `result`. Returns the key to
   * resume from, or undefined at the end of the index.
   */
  compactSome(from: string, atRevision: number, entriesMax: number, result: IndexCompaction): string | undefined {
    return compactBlocks(this.#table, from, atRevision, entriesMax, result);
  }

  /**
   * The blocks in key order, each with the lower bound of its key range. The index must not change while they are in
   * use.
   */
  blocks(): { readonly block: KeyBlock<BlockRevisions>; readonly bound: string }[] {
    return this.#table.blocks.map((block, at) => ({ block, bound: this.#table.bounds[at]! }));
  }

  /** Appends a block of keys that sort after all existing keys. See {@link KeyTable.appendBlock}. */
  appendBlock(block: KeyBlock<BlockRevisions>, bound: string): void {
    this.#table.appendBlock(block, bound);
    this.#liveKeys += block.values.live;
  }

  /** Estimates the index's memory in bytes. See {@link KeyTable.weigh}. */
  weigh(): Generator<void, number, void> {
    return this.#table.weigh((revisions) => revisions.heldBytes);
  }

  /** Frees the index's memory. See {@link KeyTable.release}. */
  release(): void {
    this.#table.release();
  }

  /** For tests: describes a broken invariant, or returns undefined if all hold. Walks the whole index. */
  check(): string | undefined {
    let liveKeys = 0;
    for (const [at, block] of this.#table.blocks.entries()) {
      const { values } = block;
      const slots = block.slots();
      if (slots.some((slot) => values.isFullyCompacted(slot))) return `block ${at} has a key without revisions`;
      const live = slots.filter((slot) => values.isLive(slot)).length;
      if (live !== values.live) return `block ${at} counts ${values.live}, has ${live} live`;
      liveKeys += live;
    }
    return liveKeys === this.#liveKeys ? this.#table.check() : `live ${this.#liveKeys}, counted ${liveKeys}`;
  }
}
