/** Looks up in a backup history when revisions were written. Needs no private key. */

import type { Archive, StoredSegment } from "../archive/archive.ts";
import { ObjectError } from "../archive/envelope.ts";
import { readLog } from "../archive/log-reader.ts";
import { isMerged } from "../archive/object-names.ts";

/**
 * Maps each revision to the time by which it was applied, in Unix milliseconds. Revisions that precede the archived
 * log, or fall into a gap, are omitted.
 */
export async function timesOfRevisions(
  archive: Archive,
  history: string,
  revisions: Iterable<number>,
): Promise<Map<number, number>> {
  const times = new Map<number, number>();
  const descending = [...revisions].sort((a, b) => b - a);
  const unlisted = [...descending];
  const isWanted = ({ revision }: StoredSegment): boolean => takeUpTo(unlisted, revision).length > 0;
  const query = { history, from: { index: 0, timeMs: 0 }, untilIndex: Number.POSITIVE_INFINITY, isWanted };
  let previousIndex = -1;
  for await (const { stored, read } of readLog(archive, query)) {
    const oldest = descending.at(-1);
    if (oldest === undefined) break;
    if (oldest > stored.revision || (stored.afterIndex > previousIndex && !isMerged(stored))) {
      takeUpTo(descending, stored.revision);
      previousIndex = stored.index;
      continue;
    }
    const segments = await read();
    if (segments instanceof ObjectError) throw segments;
    for (const { afterIndex, index, header } of segments) {
      for (const mark of header.marks)
        for (const revision of takeUpTo(descending, mark.revision))
          if (afterIndex <= previousIndex) times.set(revision, mark.timeMs);
      previousIndex = index;
    }
  }
  return times;
}

function takeUpTo(descending: number[], revision: number): number[] {
  return descending.splice(descending.findLastIndex((each) => each > revision) + 1);
}
