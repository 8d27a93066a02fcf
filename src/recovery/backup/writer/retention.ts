/**
 * Removes the objects that are older than the retention window from one backup history. The newest intact base before
 * the window is kept, with everything after it. An expiry marker is written first, so an interrupted removal never
 * looks like lost objects.
 *
 * An expiry marker is an empty object that tells readers to ignore everything that sorts before it.
 *
 * The wall clock alone never causes a removal. A base must also be old by a measure that a clock jump cannot fake.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { type Archive, orObjectError } from "../archive/archive.ts";
import type { BaseManifest } from "../archive/envelope.ts";
import {
  baseFolder,
  basePrefix,
  comparePositions,
  logFolder,
  type Position,
  parseBaseKey,
  parseSegmentKey,
} from "../archive/object-names.ts";
import { PARTIAL_SUFFIX, prefetched, type StoredObject } from "../store/object-store.ts";

export interface Expiry {
  readonly removedObjects: number;
  /** The error messages of the damaged bases that were found. */
  readonly problems: readonly string[];
}

export interface RetentionWindow {
  readonly retentionMs: number;
  /**
   * How long the backup history has been written to so far, by monotonic clocks. Undefined for scheduled snapshots
   * (`etcdctl backup run`).
   */
  readonly runMs?: number | undefined;
}

/**
 * Returns a lower bound on each base's age, from the recorded `runMs`. A base without `runMs` gets the age of the next
 * base that has it.
 */
function agesByRunningTime(bases: readonly BaseManifest[], runMs: number): number[] {
  return bases.map((_, i) => runMs - (bases.slice(i).find((base) => base.runMs !== undefined)?.runMs ?? runMs));
}

/**
 * Returns a lower bound on each snapshot's age: the sum of the intervals between the later snapshots, each capped at
 * the median interval.
 */
function agesBySpacing(bases: readonly BaseManifest[]): number[] {
  const intervals = bases.slice(1).map(({ timeMs }, i) => Math.max(0, timeMs - bases[i]!.timeMs));
  const medianMs = intervals.toSorted((a, b) => a - b)[(intervals.length - 1) >> 1] ?? 0;
  const ages = [0];
  for (const intervalMs of intervals.toReversed()) ages.push(ages.at(-1)! + Math.min(intervalMs, medianMs));
  return ages.reverse();
}

export async function expire(
  archive: Archive,
  history: string,
  cutoffMs: number,
  { retentionMs, runMs }: RetentionWindow = { retentionMs: 0 },
): Promise<Expiry> {
  const { store } = archive;
  const listing = await archive.bases(history);
  const problems = listing.unusable.map(({ problem }) => problem);
  let { floor } = listing;
  const ages = runMs === undefined ? agesBySpacing(listing.bases) : agesByRunningTime(listing.bases, runMs);
  const old = listing.bases.filter(({ timeMs }, i) => i > 0 && timeMs <= cutoffMs && ages[i]! >= retentionMs);
  for (const base of old.reverse()) {
    const error = await orObjectError(archive.checkBase(base));
    if (error === undefined) {
      await store.put(`${basePrefix(history, base)}.expired`, EMPTY_BYTES);
      floor = base;
      break;
    }
    problems.push(error.message);
  }
  let removedObjects = 0;
  for await (const _ of prefetched(objectsBefore(archive, history, floor), ({ key }) => store.remove(key)))
    removedObjects++;
  return { removedObjects, problems };
}

async function* objectsBefore({ store }: Archive, history: string, floor: Position): AsyncGenerator<StoredObject> {
  for (const [folder, parse] of [
    [baseFolder(history), parseBaseKey],
    [logFolder(history), parseSegmentKey],
  ] as const) {
    for await (const object of store.list(folder)) {
      const { key } = object;
      const position = parse(history, key.endsWith(PARTIAL_SUFFIX) ? key.slice(0, -PARTIAL_SUFFIX.length) : key);
      if (position === undefined) continue;
      if (comparePositions(position, floor) >= 0) break;
      yield object;
    }
  }
}
