/**
 * Chooses which archive segments (objects with a run of Raft entries) to merge into one object, based only on their
 * names. These functions are pure.
 *
 * A segment is merged only if it directly continues the object before it. So a segment is never merged if it is the
 * first after a gap, after a change of the uploading process, after the first database snapshot was completed, or after
 * the clock stepped back. Nor is the empty segment that announces an outage (`outages.ts`). The remaining names
 * therefore show the same restorable periods.
 */
import type { StoredSegment } from "../archive/merged-segment.ts";
import { announcesOutage, comparePositions, isMerged, type Position, shipperOf } from "../archive/object-names.ts";

export interface MergeLimits {
  readonly segmentsMax: number;
  readonly bytesMax: number;
}

export interface MergePlan {
  /** Merged segments whose original parts may not all have been removed yet. */
  readonly unfinished: readonly { readonly merged: StoredSegment; readonly leftovers: readonly StoredSegment[] }[];
  readonly groups: readonly (readonly StoredSegment[])[];
  /** The position at which the next pass starts listing. */
  readonly next: Position | undefined;
}

/** Plans the merges. `names` must be consecutive in the log's listing. The last `spared` segments are not merged. */
export function planMerges(names: readonly StoredSegment[], limits: MergeLimits, spared: number): MergePlan {
  const plain = names.filter((name) => !isMerged(name));
  const unfinished = names
    .filter(isMerged)
    .map((merged) => ({ merged, leftovers: plain.filter((name) => mayHold(merged, name)) }))
    .filter(({ leftovers }) => leftovers.length > 0);
  const held = new Set(unfinished.flatMap(({ leftovers }) => leftovers));
  const groups: StoredSegment[][] = [];
  let start = 1;
  let bytes = 0;
  const closeBefore = (end: number): void => {
    if (end - start > 1) groups.push(names.slice(start, end));
    start = end;
    bytes = 0;
  };
  for (let i = 1; i < names.length - spared; i++) {
    const name = names[i]!;
    const isMergeable = !isMerged(name) && !held.has(name) && continues(name, names[i - 1]!);
    if (!isMergeable || bytes + name.bytes > limits.bytesMax) closeBefore(i);
    bytes += name.bytes;
    if (!isMergeable || i + 1 - start === limits.segmentsMax) closeBefore(i + 1);
  }
  return { unfinished, groups, next: names[start - 1] };
}

function mayHold(merged: StoredSegment, name: StoredSegment): boolean {
  return (
    name.afterIndex >= merged.afterIndex && comparePositions(name, merged) <= 0 && name.writer === shipperOf(merged)
  );
}

function continues(name: StoredSegment, previous: StoredSegment): boolean {
  return (
    name.afterIndex === previous.index &&
    name.timeMs >= previous.timeMs &&
    name.revision >= previous.revision &&
    name.startIndex === previous.startIndex &&
    name.isRestorable === previous.isRestorable &&
    name.writer === shipperOf(previous) &&
    !announcesOutage(name, previous)
  );
}
