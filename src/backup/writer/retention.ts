/**
 * Removes what is older than the retention window from one history. The newest good base before the window stays, with
 * everything after it. A marker is written first, so an interrupted removal never looks like lost objects.
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { type Archive, orObjectError } from "../archive/archive.ts";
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
  /** Damaged bases that were found on the way. */
  readonly problems: readonly string[];
}

export async function expire(archive: Archive, history: string, cutoffMs: number): Promise<Expiry> {
  const { store } = archive;
  const listing = await archive.bases(history);
  const problems = listing.unusable.map(({ problem }) => problem);
  let { floor } = listing;
  for (const base of listing.bases
    .slice(1)
    .filter(({ timeMs }) => timeMs <= cutoffMs)
    .reverse()) {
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
