/** Explains where a source's history ends, and where older revisions may be. */
import { keyAfter } from "../../../base/bytes.ts";
import { ALL_KEYS, keySpan } from "./key-span.ts";
import type { HistoryLimit, Retention, Source } from "./source.ts";

export const OLDER_SOURCE_HINT = "older revisions may still be in a snapshot or a backup: give it with --from.";

/** Returns undefined if the source has the whole history. */
export function historyLimit(source: Source): Promise<HistoryLimit | undefined> {
  return source.historyLimit?.() ?? compactionLimit(source);
}

/** Like {@link historyLimit}, for a source whose history ends at its last compaction. */
export async function compactionLimit(source: Source): Promise<HistoryLimit | undefined> {
  const revision = await compactRevisionOf(source);
  if (revision <= 1) return undefined;
  const hint = source.kind === "cluster" ? OLDER_SOURCE_HINT : "an older snapshot or a backup URL may still have it.";
  return { message: `history before revision ${revision} was compacted`, hint };
}

export async function compactRevisionOf(source: Source): Promise<number> {
  return (await retentionOf(source)).compactRevision;
}

/**
 * Returns how far the history up to a revision reaches back. etcd reports its compaction revision only to a watch, so
 * this replays the changes of one readable key.
 */
export async function retentionOf(source: Source, revision?: number): Promise<Retention> {
  const view = await source.view(ALL_KEYS);
  const { from } = view.spans[0]!;
  return await source.changes(
    keySpan(from.length > 0 ? from : keyAfter(from)),
    { revision: revision ?? view.revision },
    () => {},
  );
}
