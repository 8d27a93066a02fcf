/** Who is a voter and who a learner by the log, where that can be held against the members of a database. */

import { ConfChange, ConfChangeType, type ConfState } from "../../proto/generated/raft.ts";
import { type Entry, EntryType } from "../raft/types.ts";
import { isNormalEntry, type LogOutline, loggedTerm } from "../start/log-outline.ts";
import { parseConfChangeContext } from "./conf-change-context.ts";
import type { Member } from "./member.ts";

export interface MembersLog {
  /** Where it begins; index 0 without a snapshot. */
  readonly snapshot: { readonly index: number; readonly confState: ConfState | undefined };
  readonly log: LogOutline;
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
export function coversDatabase({ snapshot, log, commit }: MembersLog, applied: LastApplied): boolean {
  // A crash in etcd's first start may leave the first members in the database alone.
  const hasBeginning = snapshot.index > 0 ? snapshot.confState !== undefined : !isNormalEntry(log, 1);
  const hasEnd = applied.index <= log.lastIndex;
  // etcd applies entries while it writes them: those of a lost leader may still be in their place.
  const { index, term = 0 } = applied;
  const isReplaced = term > 0 && index > commit && (loggedTerm(log, index) ?? term) !== term;
  return hasBeginning && hasEnd && !isReplaced;
}

/** Members by their IDs: true for a learner. */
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
 * The one function that follows the members through a log. Only a database that has applied the entries, `stored`,
 * knows which changes were refused. Without it, all count.
 */
export function rolesAfter(first: Roles, entries: readonly Entry[], stored?: StoredMembers): Roles {
  const roles = new Map(first);
  for (const { type, nodeId, context } of changesIn(entries)) {
    const asLearner = type === ConfChangeType.ConfChangeAddLearnerNode;
    if (asLearner || type === ConfChangeType.ConfChangeAddNode) {
      // Of two additions of one ID, one was refused.
      const isRepeated =
        stored !== undefined && roles.has(nodeId) && parseConfChangeContext(context)?.isPromote !== true;
      roles.set(nodeId, isRepeated ? stored.members.get(nodeId)?.isLearner === true : asLearner);
    } else if (type === ConfChangeType.ConfChangeRemoveNode && stored?.removed.has(nodeId) !== false)
      roles.delete(nodeId);
  }
  return roles;
}

/** The members at the entry `index`. */
export function loggedRoles(
  { snapshot, log }: Omit<MembersLog, "commit">,
  index: number,
  stored: StoredMembers,
): Roles {
  const applied = log.changes.filter((entry) => entry.index <= index);
  return rolesAfter(rolesOf(snapshot.confState), applied, stored);
}

/**
 * No cluster is without a voter, and a member is in its own. Otherwise etcd has gone on by the database, as 3.7 does,
 * and the log does not tell all.
 */
export function arePlausible(roles: ReadonlyMap<bigint, boolean>, { members }: StoredMembers, ownId: bigint): boolean {
  const hasVoter = [...members.keys()].some((id) => roles.get(id) === false);
  return hasVoter && (roles.has(ownId) || !members.has(ownId));
}
