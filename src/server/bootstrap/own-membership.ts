/**
 * What a member that starts again is to its cluster, by its log and the database beside it: one that cannot go on is refused here, where the reason can be
 * said. Raft would wait for members that are not there, or find itself without a voter.
 */
import { idHex } from "../../base/bytes.ts";
import { type Member, sortedIds } from "../../core/membership/member.ts";
import { loadMembers, loadRemovedIds } from "../../core/membership/membership-store.ts";
import type { BackendReader } from "../../core/mvcc/backend.ts";
import { type Entry, EntryType } from "../../core/raft/types.ts";
import { ConfChange, ConfChangeType, type ConfState } from "../../proto/generated/raft.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import type { DataDir } from "../../storage/data-dir.ts";

export interface KnownDatabase {
  readonly backend: BackendReader;
  readonly consistent: { readonly index: number };
}

export interface KnownLog {
  readonly memberId: bigint;
  /** Of the snapshot that the entries follow. */
  readonly confState: ConfState | undefined;
  readonly entries: readonly Entry[];
}

/** The member's own database records its removal. */
export class RecordedRemovalError extends BootstrapError {
  readonly identity: { readonly clusterId: bigint; readonly memberId: bigint; readonly members: readonly Member[] };

  constructor(message: string, identity: RecordedRemovalError["identity"]) {
    super(message);
    this.identity = identity;
  }
}

/** The database is another cluster's, as when a snapshot file was copied over it. No repair may undo that unasked. */
export class ForeignDatabaseError extends BootstrapError {}

/** Why the member cannot go on in its cluster, or undefined. */
export function restartRefusal(
  { backend, consistent }: KnownDatabase,
  { memberId, confState, entries }: KnownLog,
  dirs: DataDir,
): string | undefined {
  const members = loadMembers(backend);
  if (members.has(memberId)) return undefined;
  if (loadRemovedIds(backend).has(memberId))
    return `member ${idHex(memberId)} has been permanently removed from the cluster; its data directory (${dirs.root}) must be removed`;
  // A member that joins lacks itself until it has the entry that added it. When the database should hold that entry, it is not ours (etcd panics).
  const wasMember =
    confState?.voters.includes(memberId) === true ||
    confState?.learners.includes(memberId) === true ||
    entries.some((entry) => entry.index <= consistent.index && changeOf(entry, memberId) !== undefined);
  if (!wasMember) return undefined;
  const known = sortedIds(members.keys()).map(idHex).join(", ");
  return `database file (${dirs.db}) is of another cluster: its members are ${known || "none"}, and by the log this is member ${idHex(memberId)}`;
}

/** Why the member cannot become a cluster of its own, or undefined. `entries` are committed and not in the database. (etcd panics: `removed all voters`.) */
export function forceRefusal(
  { backend }: Pick<KnownDatabase, "backend">,
  { memberId, entries }: Pick<KnownLog, "memberId" | "entries">,
): string | undefined {
  let isLearner = loadMembers(backend).get(memberId)?.isLearner === true;
  let isRemoved = loadRemovedIds(backend).has(memberId);
  for (const entry of entries) {
    const change = changeOf(entry, memberId);
    if (change === undefined) continue;
    if (change !== ConfChangeType.ConfChangeUpdateNode) isLearner = change === ConfChangeType.ConfChangeAddLearnerNode;
    isRemoved ||= change === ConfChangeType.ConfChangeRemoveNode;
  }
  const refuse = (reason: string): string => `--force-new-cluster: member ${idHex(memberId)} ${reason}`;
  if (isRemoved)
    return refuse(
      "was removed from its cluster, and what it holds may be old; start from another member or a snapshot",
    );
  return isLearner ? refuse("is a learner and has no vote; start from a voting member or a snapshot") : undefined;
}

/**
 * Whether the database has applied nothing but the first entry of a new cluster, which added this member. etcd applies that while it writes it, so a crash may
 * leave the log empty. Nothing is lost then, and the member need not be the only one.
 */
export function holdsOnlyFirstMember({ backend, consistent }: KnownDatabase, memberId: bigint): boolean {
  return consistent.index === 1 && loadMembers(backend).has(memberId);
}

/** What the entry does to the member, if it is a change of the configuration about it. */
function changeOf(entry: Entry, memberId: bigint): ConfChangeType | undefined {
  if (entry.type !== EntryType.EntryConfChange) return undefined;
  const { type, nodeId } = ConfChange.decode(entry.data);
  return nodeId === memberId ? type : undefined;
}

/** Whether the log must hold all that the database has applied. `memberId` is undefined if the log has lost its head. */
export function needsAppliedEntries(database: KnownDatabase, memberId: bigint | undefined): boolean {
  const voters = [...loadMembers(database.backend).values()].filter((member) => !member.isLearner);
  if (memberId === undefined) return voters.length <= 1;
  return voters.every(({ id }) => id === memberId) && !holdsOnlyFirstMember(database, memberId);
}
