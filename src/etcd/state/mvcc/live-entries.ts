/**
 * Iterates over the index entries of live keys in byte order, in slices, as input for `StagedWrite.delete`. No other
 * key may be created or deleted between slices.
 *
 * A slice ends when the total {@link KeyEntry.weight} of its keys reaches `perSlice`. Large values count more, because
 * the response or a watcher may need them.
 */
import { assert } from "../../../base/assert.ts";
import type { KeyEntry } from "./key-entry.ts";
import type { KeyIndex } from "./key-index.ts";

/** The entries for one step. A slice may be empty. */
export type EntrySlice = readonly KeyEntry[];

/**
 * A slice may examine this many times `perSlice` index entries, because skipping a deleted key costs a fifth as much as
 * deleting a live one.
 */
export const SCANNED_PER_LIVE_KEY = 5;

/** Yields the live keys of a range, which is specified as for {@link KeyIndex}. */
export function* liveInRange(
  index: KeyIndex,
  key: string,
  end: string,
  perSlice: number,
): Generator<EntrySlice, void, void> {
  for (let next: string | undefined = key; next !== undefined;) {
    const live: KeyEntry[] = [];
    let weight = 0;
    const visit = (entry: KeyEntry): boolean => {
      if (!entry.isLive) return true;
      live.push(entry);
      weight += entry.weight;
      return weight < perSlice;
    };
    next = index.scan(next, end, perSlice * SCANNED_PER_LIVE_KEY, visit, Number.POSITIVE_INFINITY);
    yield live;
  }
}

/** Yields the live keys among `keys`, which must be in ascending order. */
export function* liveAmong(
  index: KeyIndex,
  keys: Iterable<string>,
  perSlice: number,
): Generator<EntrySlice, void, void> {
  let live: KeyEntry[] = [];
  let weight = 0;
  let last: string | undefined;
  for (const key of keys) {
    assert(last === undefined || last < key, "keys are deleted in byte order");
    last = key;
    if (weight >= perSlice) {
      yield live;
      live = [];
      weight = 0;
    }
    const entry = index.get(key);
    weight += entry?.weight ?? 1;
    if (entry?.isLive === true) live.push(entry);
  }
  yield live;
}
