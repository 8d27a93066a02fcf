/**
 * A reference implementation of `src/etcd/state/mvcc/key-index.ts`, with one object per key and etcd's generations, on
 * V8's heap.
 *
 * Ranges are given as on the wire. An empty `end` means the single key, and `"\0"` means everything from the key on.
 * Otherwise the range is key <= k < end.
 */
import { assert } from "../../../src/base/assert.ts";
import { FoundRevision, type KeyEntry } from "./key-entry.ts";
import { CountCursor, type IndexCompaction, OrderedKeys } from "./ordered-keys.ts";

/** Receives the results of {@link KeyIndex.collect}; `found` is reused for the next key. */
export interface HitSink {
  add(entry: KeyEntry, found: FoundRevision): void;
}

export class KeyIndex {
  readonly #entries: Map<string, KeyEntry> = new Map();
  readonly #order: OrderedKeys = new OrderedKeys();
  /** Reused for the state of the key that a range scan is visiting. */
  readonly #found: FoundRevision = new FoundRevision();

  /** Known keys, including deleted ones that are not compacted yet. */
  get size(): number {
    return this.#entries.size;
  }

  /** Keys that exist now. */
  get liveKeys(): number {
    return this.#order.live;
  }

  get(key: string): KeyEntry | undefined {
    return this.#entries.get(key);
  }

  /** Records a put of a key that {@link get} did not know. */
  create(entry: KeyEntry): void {
    this.#entries.set(entry.key, entry);
    this.#order.add(entry);
  }

  /** Records a put of a known key. */
  put(entry: KeyEntry, main: number, sub: number, newestBytes: number): void {
    const wasLive = entry.isLive;
    entry.put(main, sub, newestBytes);
    if (!wasLive) this.#order.changeLive(entry.key, main, 1);
  }

  /** Records a deletion; false when the key does not exist. */
  tombstone(entry: KeyEntry, main: number, sub: number): boolean {
    if (!entry.tombstone(main, sub)) return false;
    this.#order.changeLive(entry.key, main, -1);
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
    if (end !== "") return this.#order.scan(key, end, entriesMax, visit, atRevision);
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
   * Like {@link count}, but in slices: visits about `entriesMax` entries or blocks, and returns true when the range is
   * counted. `end` must not be empty.
   */
  countSome(cursor: CountCursor, entriesMax: number): boolean {
    return this.#order.countSome(cursor, entriesMax);
  }

  /**
   * Compacts the keys from one on until about `entriesMax` entries were seen. Returns the key to go on from, undefined
   * at the end, and adds to `result`.
   */
  compactSome(from: string, atRevision: number, entriesMax: number, result: IndexCompaction): string | undefined {
    return this.#order.compactSome(from, atRevision, entriesMax, result, (entry) => this.#entries.delete(entry.key));
  }
}
