/**
 * Scans, counts and compacts the index in key order. The index consists of blocks of adjacent keys (`key-block.ts`).
 * Each block stores how many of its keys are live and when that last changed, so a count visits blocks, not keys. etcd
 * walks the whole range to compute the `count` of every page of a list (ADR 0010).
 *
 *   blocks     [a c d e h j]   [k l o p r s]   [t u x y]
 *   live       6               5 (p deleted)   4
 *   changedAt  812             934             77          a count at revision 900 walks only the second block, once
 *
 * A range is key <= k < end, or all keys from `key` on if `end` is {@link FROM_KEY}. A sliced scan resumes from a key,
 * so puts and deletions between slices do not disturb it. `KeyIndex` documents the arguments.
 */
import type { BlockRevisions } from "./block-revisions.ts";
import type { HistoryFilter } from "./history-filter.ts";
import type { KeyBlock } from "./key-block.ts";
import { KeyEntry } from "./key-entry.ts";
import type { KeyTable } from "./key-table.ts";
import type { RevisionFates } from "./revision-fates.ts";

/** The cost of adding a block's cached count, relative to examining one entry. */
const KNOWN_COUNT_ENTRIES = 0.25;

/** The range end that means "no upper bound". */
export const FROM_KEY = "\0";

/** Collects the results of compacting the index. */
export interface IndexCompaction {
  /** Number of revisions at or below the target that are kept. */
  kept: number;
  /** Receives each entry that has a tombstone or several revisions, before that entry is compacted. */
  history?: Pick<HistoryFilter, "note"> | undefined;
  /** Records which revisions of the compacted entries were dropped or kept. */
  fates?: RevisionFates | undefined;
}

type IndexTable = KeyTable<BlockRevisions>;

/**
 * Implements `KeyIndex.scan`. A block with no live key at `atRevision` is skipped at the cost of one entry. This
 * matters when etcd is used as a queue: all keys deleted since the last compaction then precede the first live key.
 */
export function scanBlocks(
  table: IndexTable,
  key: string,
  end: string,
  entriesMax: number,
  visit: (entry: KeyEntry) => unknown,
  atRevision: number = -1,
): string | undefined {
  const first = table.blockIndexOf(key);
  const last = lastBlockOf(table, first, end);
  let left = entriesMax;
  let wantsMore = true;
  for (let at = first; at <= last; at++) {
    const block = table.blocks[at]!;
    if (block.values.live === 0 && block.values.isUnchangedSince(atRevision) && left > 0) {
      left--;
      continue;
    }
    const stop = at === last ? stopIn(block, end) : block.size;
    for (let position = at === first ? block.lowerBound(key) : 0; position < stop; position++) {
      const slot = block.slotAt(position);
      if (left-- <= 0 || !wantsMore) return block.key(slot);
      wantsMore = visit(new KeyEntry(table, block, slot)) !== false;
    }
  }
  return undefined;
}

export function countBlocks(table: IndexTable, cursor: CountCursor, entriesMax: number): boolean {
  const { key, end, atRevision } = cursor;
  const { blocks } = table;
  const first = table.blockIndexOf(key);
  const last = lastBlockOf(table, first, end);
  let left = entriesMax;
  for (let at = first; at <= last; at++) {
    const block = blocks[at]!;
    const { values, size } = block;
    const start = at === first ? block.lowerBound(key) : 0;
    const stop = at === last ? stopIn(block, end) : size;
    if (start >= stop) continue;
    if (left <= 0) {
      cursor.key = block.key(block.slotAt(start));
      return false;
    }
    if (stop - start === size) {
      left -= values.knowsCountAt(atRevision) ? KNOWN_COUNT_ENTRIES : size;
      cursor.count += values.countAt(atRevision);
    } else {
      left -= stop - start;
      for (let position = start; position < stop; position++)
        if (values.existsAt(block.slotAt(position), atRevision)) cursor.count++;
    }
  }
  return true;
}

export function compactBlocks(
  table: IndexTable,
  from: string,
  atRevision: number,
  entriesMax: number,
  result: IndexCompaction,
): string | undefined {
  let seen = 0;
  for (let at = table.blockIndexOf(from); at < table.blocks.length;) {
    if (seen >= entriesMax) return table.bounds[at];
    const block = table.blocks[at]!;
    const { values, size } = block;
    const emptied: number[] = [];
    for (let position = 0; position < size; position++) {
      const slot = block.slotAt(position);
      if (values.hasHistory(slot)) {
        result.history?.note(new KeyEntry(table, block, slot));
        if (values.compact(slot, atRevision, result.fates)) result.kept++;
        if (values.isFullyCompacted(slot)) emptied.push(position);
      } else if (values.modMain(slot) <= atRevision) result.kept++;
    }
    values.trim();
    seen += size;
    at = table.remove(at, emptied);
  }
  return undefined;
}

/** The index of the block in which a range ends. A short range usually ends in its first block. */
function lastBlockOf(table: IndexTable, first: number, end: string): number {
  const { bounds } = table;
  if (end === FROM_KEY || first === bounds.length - 1) return bounds.length - 1;
  return end <= bounds[first + 1]! ? first : table.blockIndexOf(end);
}

function stopIn(lastBlock: KeyBlock, end: string): number {
  return end === FROM_KEY ? lastBlock.size : lastBlock.lowerBound(end);
}

/** The progress of a count that runs in slices. */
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
