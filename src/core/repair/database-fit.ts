/**
 * Whether a database can replace a member's damaged one (ADR 0060). The member keeps its WAL, and so its votes and the
 * entries that it acknowledged. The database must be a state of that same log, from which the log leads on.
 */
import { ConfChange, ConfChangeType, type ConfState } from "../../proto/generated/raft.ts";
import { isStarted, type Member } from "../membership/member.ts";
import { type Entry, EntryType } from "../raft/types.ts";
import type { DatabaseSource } from "./repair-plan.ts";

export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** A member's WAL from one of its snapshot records on. */
export interface OwnLog {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly start: LogPosition & { readonly confState: ConfState | undefined };
  /** The committed snapshot records after `start`. */
  readonly snapshots: readonly LogPosition[];
  readonly entries: readonly Entry[];
  readonly commit: number;
}

/** `term` is 0 if the database does not record it. */
export interface DatabaseFacts extends LogPosition {
  readonly members: readonly Member[];
  readonly removedIds: ReadonlySet<bigint>;
}

/** A restore writes its members as entries of this term, and a snapshot record after them. No leader has this term. */
const RESTORE_TERM = 1;

/**
 * For an only voter, whose term grows with each start. A disk loses recent commits, not those of earlier starts, so such
 * a database may be an attempt at a restore. Replaying the log onto it would undo that unnoticed.
 */
export function isFromEarlierStart(database: LogPosition, newestSnapshot: LogPosition): boolean {
  return database.term < newestSnapshot.term;
}

/** Undefined if the database fits. `log.start` must not be after the database's index. */
export function databaseRefusal(log: OwnLog, database: DatabaseFacts, source: DatabaseSource): string | undefined {
  const { start, entries, memberId } = log;
  const { index, term } = database;
  const termAt = (at: number): number | undefined =>
    at === start.index ? start.term : entries[at - start.index - 1]?.term;
  for (const snapshot of log.snapshots) {
    // A snapshot from the leader stands for entries that this log never had.
    if (termAt(snapshot.index) !== snapshot.term) return `the WAL lacks entries before index ${snapshot.index}`;
    if (snapshot.term === RESTORE_TERM && snapshot.index > index)
      return "the cluster was restored, so the WAL does not hold its first keys";
  }
  if (index === 0 && entries[0]?.type === EntryType.EntryNormal) return "the WAL does not begin with the first members";
  if (source === "peer") {
    const isKnown = database.members.some(({ id }) => id === memberId) || database.removedIds.has(memberId);
    if (!isKnown) return "it does not know this member";
    // The peer has applied committed entries only. The leader sends them here too, in place of any that conflict.
    if (index > log.commit) return undefined;
  }
  const ownTerm = termAt(index);
  if (ownTerm === undefined) return `it is at index ${index}, but the WAL ends at ${start.index + entries.length}`;
  if (term !== 0 && term !== ownTerm) return `its entry ${index} has term ${term}, but the WAL's has term ${ownTerm}`;
  if (source === "backup" && !hasLoggedMembers(log, database)) return "the members have changed since its base";
  return undefined;
}

/** The members that the log has at `index`, by ID: true for a learner. A change that was refused counts too. */
export function rolesAt({ start, entries }: OwnLog, index: number): Map<bigint, boolean> {
  const roles = new Map<bigint, boolean>();
  for (const id of start.confState?.voters ?? []) roles.set(id, false);
  for (const id of start.confState?.learners ?? []) roles.set(id, true);
  for (const entry of entries) {
    if (entry.type !== EntryType.EntryConfChange || entry.index > index) continue;
    const { type, nodeId } = ConfChange.decode(entry.data);
    if (type === ConfChangeType.ConfChangeRemoveNode) roles.delete(nodeId);
    else if (type !== ConfChangeType.ConfChangeUpdateNode)
      roles.set(nodeId, type === ConfChangeType.ConfChangeAddLearnerNode);
  }
  return roles;
}

/** The replay of an archive skips changes of the members. */
function hasLoggedMembers(log: OwnLog, { index, members }: DatabaseFacts): boolean {
  const roles = rolesAt(log, index);
  const fits = (member: Member): boolean => isStarted(member) && roles.get(member.id) === member.isLearner;
  return roles.size === members.length && members.every(fits);
}
