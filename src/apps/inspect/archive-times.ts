/**
 * Looks up the timestamps of a live cluster's revisions in its continuous backup. This needs no log replay and no
 * private key.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import type { ResponseHeader } from "../../base/proto/generated/rpc.ts";
import type { Archive } from "../../recovery/backup/archive/archive.ts";
import { type Lineage, parentOf, withTwins } from "../../recovery/backup/lineage/lineage.ts";
import type { Outline } from "../../recovery/backup/lineage/outline.ts";
import { timesOfRevisions } from "../../recovery/backup/restore/revision-times.ts";
import { ancestorsOf } from "./source/timeline.ts";

export const NO_BACKUP = "the archive has no continuous backup of this cluster";

/** Maps revisions to their times in a backup history and those that it was restored from. Unknown ones are omitted. */
export async function timesInLineage(
  archive: Archive,
  lineage: Lineage,
  id: string,
  revisions: readonly number[],
): Promise<Map<number, number>> {
  const times = new Map<number, number>();
  for (const { outline, revisionMax } of ancestorsOf(lineage, id)) {
    // After a restore, the revisions up to the restored one belong to the parent backup history.
    const restored = parentOf(outline)?.revision ?? 0;
    const own = revisions.filter((revision) => restored < revision && revision <= revisionMax && !times.has(revision));
    if (own.length === 0 || outline.tip === undefined) continue;
    for (const [revision, timeMs] of await timesOfRevisions(archive, outline.id, own)) times.set(revision, timeMs);
  }
  return times;
}

/**
 * Returns the backup history that a cluster writes to, preferring its log to its scheduled snapshots. `header` must be
 * newer than the lineage. Throws ToolError unless exactly one matches. Another cluster may have the same ID, so the
 * caller must compare their data.
 */
export function currentHistory(lineage: Lineage, { clusterId, revision }: ResponseHeader): Outline {
  const current = lineage.heads.flatMap((head) => withTwins(lineage, head));
  const own = lineage.outlines.filter(
    (each) => current.includes(each.id) && BigInt(`0x${each.clusterId}`) === clusterId,
  );
  const [history, ...others] = own.some(({ tip }) => tip) ? own.filter(({ tip }) => tip) : own;
  if (history === undefined) throw new ToolError(NO_BACKUP);
  if (others.length > 0) throw new ToolError("several histories of the archive may be this cluster's");
  if (history.end.revision > revision)
    throw new ToolError("the archive is ahead of this member, which may be lagging or restored");
  return history;
}
