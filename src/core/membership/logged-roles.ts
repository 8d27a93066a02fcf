/** Who is a voter and who a learner by the log, where that can be held against the members of a database. */
import { ConfChange, ConfChangeType, type ConfState } from "../../proto/generated/raft.ts";
import { type Entry, EntryType } from "../raft/types.ts";
import { parseConfChangeContext } from "./conf-change-context.ts";
import type { Member } from "./member.ts";

export interface MembersLog {
  /** Where it begins; index 0 without a snapshot. */
  readonly snapshot: { readonly index: number; readonly confState: ConfState | undefined };
  readonly entries: readonly Entry[];
  /** Up to here it is known to be committed. */
  readonly commit: number;
}

/** The last entry that a database has applied. The term is 0 or absent where it was not kept, as by etcd 3.4. */
export interface LastApplied {
  readonly index: number;
  readonly term?: number;
}

export interface StoredMembers {
  readonly members: ReadonlyMap<bigint, Member>;
  readonly removed: ReadonlySet<bigint>;
}

/** Whether the log has every change of the members that the database has applied. */
export function coversDatabase({ snapshot, entries, commit }: MembersLog, applied: LastApplied): boolean {
  // A crash in etcd's first start may leave the first members in the database alone.
  const hasBeginning =
    snapshot.index > 0 ? snapshot.confState !== undefined : entries[0]?.type !== EntryType.EntryNormal;
  const hasEnd = applied.index <= (entries.at(-1)?.index ?? snapshot.index);
  // etcd applies entries while it writes them: those of a lost leader may still be in their place.
  const { index, term = 0 } = applied;
  const isReplaced = term > 0 && index > commit && entries.some((at) => at.index === index && at.term !== term);
  return hasBeginning && hasEnd && !isReplaced;
}

/** The members at the entry `index` by their IDs: true for a learner. */
export function loggedRoles(
  { snapshot: { confState }, entries }: MembersLog,
  index: number,
  { members, removed }: StoredMembers,
): Map<bigint, boolean> {
  const roles = new Map<bigint, boolean>();
  for (const id of confState?.voters ?? []) roles.set(id, false);
  for (const id of confState?.learners ?? []) roles.set(id, true);
  for (const entry of entries) {
    if (entry.type !== EntryType.EntryConfChange || entry.index > index) continue;
    const { type, nodeId, context } = ConfChange.decode(entry.data);
    const asLearner = type === ConfChangeType.ConfChangeAddLearnerNode;
    if (asLearner || type === ConfChangeType.ConfChangeAddNode) {
      // Of two additions of one ID, one was refused. Only the database knows which.
      const isRepeated = roles.has(nodeId) && parseConfChangeContext(context)?.isPromote !== true;
      roles.set(nodeId, isRepeated ? members.get(nodeId)?.isLearner === true : asLearner);
    } else if (type === ConfChangeType.ConfChangeRemoveNode && removed.has(nodeId)) roles.delete(nodeId);
  }
  return roles;
}

/** No cluster is without a voter, and a member is in its own. Otherwise etcd has gone on by the database, as 3.7 does, and the log does not tell all. */
export function arePlausible(roles: ReadonlyMap<bigint, boolean>, { members }: StoredMembers, ownId: bigint): boolean {
  const hasVoter = [...members.keys()].some((id) => roles.get(id) === false);
  return hasVoter && (roles.has(ownId) || !members.has(ownId));
}
