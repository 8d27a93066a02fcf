/**
 * Runs: long sorted lists of entries that a write buffer keeps as the writer supplied them: as a sequence that creates
 * each entry on demand. A deletion of millions of keys thus allocates nothing per key until that key is read. No other
 * key of the buffer lies between the first and the last key of a run.
 *
 *   single keys   a  b            x
 *   runs                [c … w]      [y … z]
 *   flattened     a  b   c … w    x   y … z
 */
import { compareBytes } from "../../../../base/bytes.ts";
import { lastAtOrBelow, type Sequence } from "../../../../base/collections/sequence.ts";
import type { LazyEntry } from "../../../state/mvcc/backend.ts";
import { bytesOfKey, lowerBoundOf, type OpKey, type TreeOps } from "../tree/tree-ops.ts";

export interface EntryRun {
  readonly entries: Sequence<LazyEntry>;
  readonly firstKey: Uint8Array;
  readonly lastKey: Uint8Array;
}

/** `entries` must not be empty. */
export function entryRun(entries: Sequence<LazyEntry>): EntryRun {
  return { entries, firstKey: bytesOfKey(entries.at(0)!), lastKey: bytesOfKey(entries.at(entries.length - 1)!) };
}

/** Returns the run whose key range contains `key`, if any. `runs` must be in key order. */
export function runAround(runs: readonly EntryRun[], key: Uint8Array): EntryRun | undefined {
  let low = 0;
  let high = runs.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(runs[middle]!.lastKey, key) < 0) low = middle + 1;
    else high = middle;
  }
  const run = runs[low];
  return run !== undefined && compareBytes(run.firstKey, key) <= 0 ? run : undefined;
}

/** Returns a sorted view that combines the single changes and the runs. It is valid until either changes. */
export function flattened(singles: TreeOps, runs: readonly EntryRun[]): TreeOps {
  const starts: number[] = [];
  /** For each run, the total number of entries in it and all earlier runs. */
  const sums: number[] = [];
  let sum = 0;
  for (const { entries, firstKey } of runs) {
    starts.push(sum + lowerBoundOf(singles.keys, firstKey, 0, singles.keys.length));
    sum += entries.length;
    sums.push(sum);
  }
  // Cache the last entry created, because a commit reads an entry's key and then its value.
  let madeIndex = -1;
  let made: LazyEntry | undefined;
  const column = <Item>(items: Sequence<Item>): Sequence<Item | OpKey> => ({
    length: items.length + sum,
    at(index) {
      if (index === madeIndex) return made;
      const r = lastAtOrBelow(starts, index);
      if (r < 0) return items.at(index);
      const { entries } = runs[r]!;
      if (index - starts[r]! >= entries.length) return items.at(index - sums[r]!);
      madeIndex = index;
      made = entries.at(index - starts[r]!);
      return made;
    },
  });
  return { keys: column(singles.keys), values: column(singles.values) };
}
