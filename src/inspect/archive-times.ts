/**
 * Looks up the timestamps of a live cluster's revisions in its continuous backup. This needs no log replay and no
 * private key. A backup history is the part of the archive that one cluster wrote, from its creation or restore on
 * (docs/guide/backup.md).
 */
import { lineageOf, parentOf, withTwins } from "../backup/lineage/lineage.ts";
import { type Outline, readOutlines } from "../backup/lineage/outline.ts";
import { openArchive } from "../backup/open-archive.ts";
import { timesOfRevisions } from "../backup/restore/revision-times.ts";
import { ToolError } from "../base/errors/tool-error.ts";
import type { EtcdClient } from "../client/etcd-client.ts";
import type { ResponseHeader } from "../proto/generated/rpc.ts";

/**
 * Maps revisions to their times, omitting those that the archive lacks. Rejects with ToolError unless exactly one
 * backup history matches the cluster.
 */
export async function archivedTimes(
  client: EtcdClient,
  url: string,
  revisions: readonly number[],
): Promise<ReadonlyMap<number, number>> {
  const archive = await openArchive(url);
  try {
    const outlines = await readOutlines(archive);
    const { header } = await client.maintenance.status();
    const times = new Map<number, number>();
    let wanted = revisions;
    // After a restore, the revisions up to the restored one belong to the parent backup history.
    for (const history of ancestry(outlines, header!)) {
      const branchRevision = parentOf(history)?.revision ?? 0;
      const own = wanted.filter((revision) => revision > branchRevision);
      for (const [revision, timeMs] of await timesOfRevisions(archive, history.id, own)) times.set(revision, timeMs);
      wanted = wanted.filter((revision) => revision <= branchRevision);
    }
    return times;
  } finally {
    archive.close();
  }
}

/** Returns the cluster's current backup history, followed by the backup histories that it was restored from. */
function ancestry(outlines: readonly Outline[], { clusterId, revision }: ResponseHeader): Set<Outline> {
  const lineage = lineageOf(outlines);
  const current = lineage.heads.flatMap((head) => withTwins(lineage, head));
  const ancestors = new Set(
    outlines.filter((each) => current.includes(each.id) && each.tip && BigInt(`0x${each.clusterId}`) === clusterId),
  );
  if (ancestors.size === 0) throw new ToolError("the archive has no continuous backup of this cluster");
  if (ancestors.size > 1) throw new ToolError("several histories of the archive may be this cluster's");
  if ([...ancestors].some(({ end }) => end.revision > revision))
    throw new ToolError("the archive is ahead of this member, which may be lagging or restored");
  for (const history of ancestors) {
    const parent = outlines.find(({ id }) => id === parentOf(history)?.history);
    if (parent !== undefined) ancestors.add(parent);
  }
  return ancestors;
}
