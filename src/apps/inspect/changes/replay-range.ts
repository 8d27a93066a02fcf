/** Replays a range of revisions in order, through all the parts in which a source (source.ts) holds its history. */
import { retentionOf } from "../source/history-limit.ts";
import type { KeySpan } from "../source/key-span.ts";
import { undefinedOnError } from "../source/scan.ts";
import type { ReplayRange, ReplayVisitor, Source } from "../source/source.ts";

/** Revisions that the source lacks, including both ends. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

/** Returns the gaps, oldest first. A compaction during the replay moves the rest to the backup, or adds a gap. */
export async function replayRange(
  source: Source,
  spans: readonly KeySpan[],
  range: ReplayRange,
  visit: ReplayVisitor,
): Promise<Gap[]> {
  const { revision } = range;
  const gaps: Gap[] = [];
  for (let { from } = range; from <= revision;) {
    from = ((await undefinedOnError("Compacted", source.replay(spans, { ...range, from }, visit))) ?? from - 1) + 1;
    if (from > revision) break;
    const retention = await undefinedOnError("Compacted", retentionOf(source, revision));
    const next = Math.min(revision + 1, Math.max(from + 1, retention?.compactRevision ?? revision + 1));
    const earlier = Math.min(retention?.earlierRevision ?? 0, revision - 1);
    if (earlier >= from) gaps.push(...(await replayRange(source, spans, { ...range, from, revision: earlier }, visit)));
    const missing = Math.max(from, earlier + 1);
    if (missing < next) gaps.push({ from: missing, to: next - 1 });
    from = next;
  }
  return gaps;
}
