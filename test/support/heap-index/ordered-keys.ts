/**
 * The keys of the store in byte order. They are kept in blocks of up to 256 entries in one array of blocks; a new key
 * costs one binary search for its block, which puts it in order later (`key-block.ts`). Each block knows how many of
 * its keys are live and when that last changed, so that counting a range costs a look per block, not per key: etcd
 * walks the whole range for the `count` of every page of a list (ADR 0010).
 *
 *   firstKeys  ["a",            "k",            "t"]
 *   blocks     [[a c d e h j]   [k l o p r s]   [t u x y]]
 *   live        6               5 (p deleted)   4
 *   changedAt   812             934             77
 *
 * In this example, a count at revision 900 walks block 1 once, and does not walk blocks 0 and 2.
 *
 * Ranges: key <= k < end, and with {@link FROM_KEY} as their end everything from the key on. Walks that are cut into
 * slices go on from a key; what is put or deleted between slices does not disturb them.
 */
import { KeyBlock } from "./key-block.ts";
import type { KeyEntry } from "./key-entry.ts";

export const BLOCK_ENTRIES_MAX = 256;
/** Sorting one entry into place uses as much of a slice's budget as visiting this many entries. */
const ORDERING_ENTRIES = 5;
/** Adding a block's cached count costs as much as visiting this many entries. */
const KNOWN_COUNT_ENTRIES = 0.25;

/** The end that means "no upper bound". */
export const FROM_KEY = "\0";

/** The results of an index compaction. */
export interface IndexCompaction {
  /** Revisions at or below the target that stay. */
  kept: number;
  /** Receives each entry before it is compacted. */
  history?: { note(entry: KeyEntry): void } | undefined;
}

export class OrderedKeys {
  readonly #blocks: KeyBlock[] = [];
  readonly #firstKeys: string[] = [];
  #live = 0;

  /** Keys that exist now. */
  get live(): number {
    return this.#live;
  }

  /** Adds an entry whose key is not present yet. */
  add(entry: KeyEntry): void {
    const block = this.#freeDiskSpace(entry.key);
    block.add(entry);
    this.#count(block, entry);
  }

  #count(block: KeyBlock, entry: KeyEntry): void {
    if (entry.isLive) {
      block.live++;
      this.#live++;
    }
    // A key's newest change is at or after its last creation or deletion.
    if (block.changedAt < entry.modMain) block.changedAt = entry.modMain;
  }

  /** Records that a key was created (1) or deleted (-1) at a revision. */
  changeLive(key: string, main: number, by: 1 | -1): void {
    const block = this.#blocks[this.#blockOf(key)]!;
    block.live += by;
    block.changedAt = main;
    this.#live += by;
  }

  /** The last block whose first key is at or before the key; 0 when there is none. */
  #blockOf(key: string): number {
    const firstKeys = this.#firstKeys;
    let low = 1;
    let high = firstKeys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (firstKeys[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** The block into which a new key is inserted. */
  #freeDiskSpace(key: string): KeyBlock {
    const blocks = this.#blocks;
    const firstKeys = this.#firstKeys;
    if (blocks.length === 0) return this.#appendBlock(key);
    const at = this.#blockOf(key);
    const block = blocks[at]!;
    if (at === 0 && key < firstKeys[0]!) firstKeys[0] = key;
    if (block.size < BLOCK_ENTRIES_MAX) return block;
    // Keys that arrive in order fill their blocks completely.
    if (at === blocks.length - 1 && block.inOrder().at(-1)!.key < key) return this.#appendBlock(key);
    const upper = block.split();
    const upperKey = upper.inOrder()[0]!.key;
    blocks.splice(at + 1, 0, upper);
    firstKeys.splice(at + 1, 0, upperKey);
    return key < upperKey ? block : upper;
  }

  #appendBlock(firstKey: string, entries: KeyEntry[] = []): KeyBlock {
    const block = new KeyBlock(entries, 0, 0);
    this.#blocks.push(block);
    this.#firstKeys.push(firstKey);
    return block;
  }

  /**
   * The index of a block's first key at or after `end`, or its number of keys if the range continues past the block.
   */
  #stopIn(at: number, end: string): number {
    const block = this.#blocks[at]!;
    if (end === FROM_KEY) return block.size;
    const next = this.#firstKeys[at + 1];
    return next !== undefined && next <= end ? block.size : block.lowerBound(end);
  }

  /**
   * Visits the entries of a range in key order, live or not, at most `entriesMax` of them and none after the visitor
   * returned false. Returns the key to go on from, undefined at the end. The visitor must not change the index.
   *
   * `atRevision`: only keys that exist then are wanted. A block without any is skipped as one entry: in a queue, whose
   * keys are created at one end and deleted at the other, all that were deleted since the last compaction come before
   * the first live one.
   */
  scan(
    key: string,
    end: string,
    entriesMax: number,
    visit: (entry: KeyEntry) => unknown,
    atRevision: number = -1,
  ): string | undefined {
    const blocks = this.#blocks;
    let left = entriesMax;
    let wantsMore = true;
    let at = this.#blockOf(key);
    let i = at < blocks.length ? blocks[at]!.lowerBound(key) : 0;
    for (; at < blocks.length; at++, i = 0) {
      const { live, changedAt, unordered } = blocks[at]!;
      const entries = blocks[at]!.inOrder();
      const stop = this.#stopIn(at, end);
      if (live === 0 && changedAt <= atRevision && left > 0) {
        left--;
        i = stop;
      }
      for (; i < stop; i++) {
        const entry = entries[i]!;
        if (left-- === 0 || !wantsMore) return entry.key;
        wantsMore = visit(entry) !== false;
      }
      if (stop < entries.length) return undefined;
      left = Math.max(0, left - ORDERING_ENTRIES * unordered);
    }
    return undefined;
  }

  /**
   * Counts the keys that exist at a revision; looks at about `entriesMax` entries or blocks, and returns true when the
   * range is counted.
   */
  countSome(cursor: CountCursor, entriesMax: number): boolean {
    const { key, end, atRevision } = cursor;
    const blocks = this.#blocks;
    const firstKeys = this.#firstKeys;
    const bounded = end !== FROM_KEY;
    let left = entriesMax;
    let at = this.#blockOf(key);
    let i = at < blocks.length ? blocks[at]!.lowerBound(key) : 0;
    for (; at < blocks.length; at++, i = 0) {
      const block = blocks[at]!;
      const whole = i === 0 && (!bounded || (at + 1 < blocks.length && firstKeys[at + 1]! <= end));
      if (left <= 0 && i < block.size) {
        cursor.key = i === 0 ? firstKeys[at]! : block.inOrder()[i]!.key;
        return false;
      }
      if (whole) {
        left -= block.knowsCountAt(atRevision) ? KNOWN_COUNT_ENTRIES : block.size;
        cursor.count += block.countAt(atRevision);
        continue;
      }
      left -= ORDERING_ENTRIES * block.unordered;
      const entries = block.inOrder();
      for (; i < entries.length; i++) {
        const entry = entries[i]!;
        if (bounded && entry.key >= end) return true;
        if (entry.existsAt(atRevision)) cursor.count++;
        left--;
      }
    }
    return true;
  }

  /**
   * Compacts the blocks from a key on until about `entriesMax` entries were seen. Returns the key to resume from, or
   * undefined at the end, and adds to `result`. Calls `forget` for each entry that has no revision left.
   */
  compactSome(
    from: string,
    atRevision: number,
    entriesMax: number,
    result: IndexCompaction,
    forget: (entry: KeyEntry) => void,
  ): string | undefined {
    const blocks = this.#blocks;
    const firstKeys = this.#firstKeys;
    let seen = 0;
    for (let at = this.#blockOf(from); at < blocks.length;) {
      if (seen >= entriesMax) return firstKeys[at];
      const block = blocks[at]!;
      seen += block.size + ORDERING_ENTRIES * block.unordered;
      const entries = block.inOrder();
      let kept = 0;
      for (let i = 0; i < entries.length; i++) {
        const entry = entries[i]!;
        result.history?.note(entry);
        if (entry.compact(atRevision)) result.kept++;
        if (entry.isEmpty) forget(entry);
        else entries[kept++] = entry;
      }
      if (kept === entries.length) {
        at++;
        continue;
      }
      entries.length = kept;
      if (kept === 0) {
        blocks.splice(at, 1);
        firstKeys.splice(at, 1);
      } else {
        firstKeys[at] = entries[0]!.key;
        at++;
      }
    }
    return undefined;
  }
}

/** The progress of a sliced count. */
export class CountCursor {
  /** The next key to look at. */
  key: string;
  readonly end: string;
  readonly atRevision: number;
  count = 0;

  constructor(key: string, end: string, atRevision: number) {
    this.key = key;
    this.end = end;
    this.atRevision = atRevision;
  }
}
