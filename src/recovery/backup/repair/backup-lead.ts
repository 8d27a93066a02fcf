/** Decides whether a member's data is older than its backup. */
import type { History } from "../archive/catalog.ts";
import type { Lineage } from "../lineage/lineage.ts";

export interface LeadQuery {
  /** The member's cluster ID in hexadecimal. */
  readonly clusterId: string;
  /** The backup history in which the member last found its Raft log, if any. */
  readonly history: string | undefined;
  /** The last index of the member's WAL. */
  readonly lastIndex: number;
}

export interface BackupLead {
  readonly history: string;
  /** The last index of that history, or Infinity if it has a different Raft log, as after a restore. */
  readonly index: number;
}

type Listed = Pick<History, "id" | "clusterId" | "periods">;

interface Listing {
  readonly histories: readonly Listed[];
  /** The IDs of the histories that no other one supersedes. */
  readonly heads: readonly string[];
  readonly unwritten?: readonly string[];
}

/** Returns the IDs of the backup histories of restored clusters that have taken no write. */
export function unwrittenHistories({ outlines }: Pick<Lineage, "outlines">): string[] {
  return outlines.flatMap(({ id, notes, end }) =>
    notes.some((note) => note.restoredRevision === end.revision) ? id : [],
  );
}

/** Returns undefined if the data is not older. */
export function backupLead(
  { histories, heads, unwritten = [] }: Listing,
  { clusterId, history = "", lastIndex }: LeadQuery,
): BackupLead | undefined {
  const ends = histories.flatMap(({ periods, ...rest }) => periods.slice(-1).map(({ to }) => ({ ...rest, ...to })));
  const own = ends.find(({ id }) => id === history);
  // IDs sort by time.
  const later = ends.filter(({ id }) => id > history);
  // Restores that were only tried leave no write behind.
  const isCurrent = heads.includes(history) || (own !== undefined && later.every(({ id }) => unwritten.includes(id)));
  const successors = isCurrent ? [] : later.filter(({ id }) => heads.includes(id));
  const leads = successors.flatMap((end): BackupLead[] => {
    const isSameCluster = end.clusterId === clusterId;
    if (own === undefined) return isSameCluster ? [{ history: end.id, index: end.index }] : [];
    // An entry raises the revision by one at most. So the member may have begun this history itself, and crashed before
    // it recorded that, unless the history has a revision that the member cannot have reached.
    if (end.revision <= own.revision + Math.max(0, lastIndex - own.index)) return [];
    const isSameLog = isSameCluster && end.revision - own.revision <= end.index - own.index;
    return [{ history: end.id, index: isSameLog ? end.index : Number.POSITIVE_INFINITY }];
  });
  const all = own === undefined ? leads : [{ history: own.id, index: own.index }, ...leads];
  return all.filter(({ index }) => index > lastIndex).sort((a, b) => (a.index < b.index ? 1 : -1))[0];
}
