/**
 * Entries of live keys in byte order, in slices: the input of `StagedWrite.delete`. No other key may be created or
 * deleted between slices.
 *
 * A slice ends when its keys weigh `perSlice` ({@link KeyEntry.weight}): the response, or a watcher, may want their
 * values.
 */
import { assert } from "../../base/assert.ts";
import type { KeyEntry } from "./key-entry.ts";
import type { KeyIndex } from "./key-index.ts";

/** May be empty. */
export type EntrySlice = readonly KeyEntry[];

/** Entries of deleted keys that a slice may skip for each live one that it may return: skipping costs a fifth. */
export const PASSED_PER_ENTRY = 5;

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

/** Those among some keys, which must ascend. */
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
