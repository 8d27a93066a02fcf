/**
 * Derives the voters and learners from the Raft log, so that they can be compared with the members stored in the
 * database.
 */

import { ConfChange, ConfChangeType, type ConfState } from "../../../base/proto/generated/raft.ts";
import { type Entry, EntryType } from "../../raft/types.ts";
import { isNormalEntry, type LogOutline, loggedTerm } from "../apply/log-outline.ts";
import { parseConfChangeContext } from "./conf-change-context.ts";
import type { Member } from "./member.ts";

export interface MembersLog {
  /** The snapshot at which the log starts. Its index is 0 if there is no snapshot. */
  readonly snapshot: { readonly index: number; readonly confState: ConfState | undefined };
  readonly log: LogOutline;
  /** The highest index that is known to be committed. */
  readonly commit: number;
}

/**
 * The last entry that a database has applied. The term is 0 or absent if the database does not record it, as in etcd
 * 3.4.
 */
export interface LastApplied {
  readonly index: number;
  readonly term?: number;
}

export interface StoredMembers {
  readonly members: ReadonlyMap<bigint, Member>;
  readonly removed: ReadonlySet<bigint>;
}

/** Whether the log contains every membership change that the database has applied. */
export function coversDatabase({ snapshot, log, commit }: MembersLog, applied: LastApplied): boolean {
  // After a crash during etcd's first start, the initial members may be only in the database and not in the log.
  const hasBeginning = snapshot.index > 0 ? snapshot.confState !== undefined : !isNormalEntry(log, 1);
  const hasEnd = applied.index <= log.lastIndex;
  // etcd applies entries before they are in its WAL. So the WAL may still have a deposed leader's entries at the
  // applied indexes.
  const { index, term = 0 } = applied;
  const isReplaced = term > 0 && index > commit && (loggedTerm(log, index) ?? term) !== term;
  return hasBeginning && hasEnd && !isReplaced;
}

/** Maps each member ID to true for a learner and false for a voter. */
export type Roles = ReadonlyMap<bigint, boolean>;

export function rolesOf(confState: ConfState | undefined): Roles {
  const { voters = [], learners = [] } = confState ?? {};
  return new Map([...voters, ...learners].map((id) => [id, learners.includes(id)]));
}

export function changesIn(entries: readonly Entry[]): (ConfChange & { readonly index: number })[] {
  const changes = entries.filter(({ type }) => type === EntryType.EntryConfChange);
  return changes.map(({ index, data }) => ({ ...ConfChange.decode(data), index }));
}

/**
 * Replays the membership changes in `entries`, starting from the roles `first`. Only `stored`, the members of a
 * database that has applied these entries, shows which changes were rejected. Without it, every change counts as
 * accepted.
 */
export function rolesAfter(first: Roles, entries: readonly Entry[], stored?: StoredMembers): Roles {
  const roles = new Map(first);
  for (const { type, nodeId, context } of changesIn(entries)) {
    const asLearner = type === ConfChangeType.ConfChangeAddLearnerNode;
    if (asLearner || type === ConfChangeType.ConfChangeAddNode) {
      // If the log adds the same ID twice, one addition was rejected, so take the role from the database.
      const isRepeated =
        stored !== undefined && roles.has(nodeId) && parseConfChangeContext(context)?.isPromote !== true;
      roles.set(nodeId, isRepeated ? stored.members.get(nodeId)?.isLearner === true : asLearner);
    } else if (type === ConfChangeType.ConfChangeRemoveNode && stored?.removed.has(nodeId) !== false)
      roles.delete(nodeId);
  }
  return roles;
}

/** Returns the members and their roles as of the entry at `index`. */
export function loggedRoles(
  { snapshot, log }: Omit<MembersLog, "commit">,
  index: number,
  stored: StoredMembers,
): Roles {
  const applied = log.changes.filter((entry) => entry.index <= index);
  return rolesAfter(rolesOf(snapshot.confState), applied, stored);
}

/**
 * Whether the roles derived from the log are plausible: there is a voter, and this member is included if the database
 * lists it. Otherwise the log is incomplete, because etcd has relied on the members in the database, as 3.7 does.
 */
export function areRolesPlausible(
  roles: ReadonlyMap<bigint, boolean>,
  { members }: StoredMembers,
  ownId: bigint,
): boolean {
  const hasVoter = [...members.keys()].some((id) => roles.get(id) === false);
  return hasVoter && (roles.has(ownId) || !members.has(ownId));
}
