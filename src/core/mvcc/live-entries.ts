/**
 * Entries of live keys in byte order, in slices: the input of `StagedWrite.delete`. No other key may be created or deleted between slices.
 *
 * A slice ends when its keys weigh `perSlice` ({@link KeyEntry.weight}): the response, or a watcher, may want their values.
 */
import { SlicedSort } from "../../base/collections/sliced-sort.ts";
import type { KeyEntry } from "./key-entry.ts";
import type { KeyIndex } from "./key-index.ts";

/** May be empty. */
export type EntrySlice = readonly KeyEntry[];

const NOTHING: EntrySlice = [];
/** Entries of deleted keys that a slice may skip for each live one that it may return: skipping costs a fifth. */
export const PASSED_PER_ENTRY = 5;
/** Steps of collecting and sorting in a slice for each entry that it may return: a step costs a fifth. */
const MOVES_PER_ENTRY = 5;

/** Those of a range, given as to {@link KeyIndex}. */
export function* liveInRange(
  index: KeyIndex,
  key: string,
  end: string,
  perSlice: number,
): Generator<EntrySlice, void, void> {
  for (let next: string | undefined = key; next !== undefined; ) {
    const live: KeyEntry[] = [];
    let weight = 0;
    const visit = (entry: KeyEntry): boolean => {
      if (!entry.isLive) return true;
      live.push(entry);
      weight += entry.weight;
      return weight < perSlice;
    };
    next = index.scan(next, end, perSlice * PASSED_PER_ENTRY, visit, Number.POSITIVE_INFINITY);
    yield live;
  }
}

/** Those among some keys, which may come in any order. */
export function* liveAmong(
  index: KeyIndex,
  keys: Iterable<string>,
  perSlice: number,
): Generator<EntrySlice, void, void> {
  const moves = perSlice * MOVES_PER_ENTRY;
  const all: string[] = [];
  for (const key of keys) if (all.push(key) % moves === 0) yield NOTHING;
  const sort = new SlicedSort(all.length, (a, b) => (all[a]! < all[b]! ? -1 : 1));
  while (!sort.step(moves)) yield NOTHING;
  for (let at = 0; at < all.length; ) {
    const live: KeyEntry[] = [];
    for (let weight = 0; at < all.length && weight < perSlice; at++) {
      const entry = index.get(all[sort.order[at]!]!);
      weight += entry?.weight ?? 1;
      if (entry?.isLive === true) live.push(entry);
    }
    yield live;
  }
}
