/** Looks up when revisions were written. Needs no private key. */
import type { Archive, StoredSegment } from "../archive/archive.ts";
import { prefetched } from "../store/object-store.ts";

/**
 * Maps each revision to the time by which it was applied, in Unix milliseconds. Revisions from before the archived log
 * and from gaps are left out.
 */
export async function timesOfRevisions(
  archive: Archive,
  history: string,
  revisions: Iterable<number>,
): Promise<Map<number, number>> {
  const times = new Map<number, number>();
  const read = async (segment: Holder) => ({ ...segment, ...(await archive.readSegment(segment)) });
  for await (const { wanted, header } of prefetched(holders(archive, history, revisions), read))
    for (const revision of wanted) times.set(revision, header.marks.find((mark) => mark.revision >= revision)!.timeMs);
  return times;
}

type Holder = StoredSegment & { readonly wanted: readonly number[] };

async function* holders(archive: Archive, history: string, revisions: Iterable<number>): AsyncGenerator<Holder> {
  const descending = [...revisions].sort((a, b) => b - a);
  let previousIndex = -1;
  for await (const segment of archive.segments(history, { index: 0, timeMs: 0 })) {
    if (descending.length === 0) return;
    const wanted = descending.splice(descending.findLastIndex((revision) => revision > segment.revision) + 1);
    if (wanted.length > 0 && segment.afterIndex <= previousIndex) yield { ...segment, wanted };
    previousIndex = segment.index;
  }
}
