/**
 * Decides whether a database can replace a member's damaged one (ADR 0060). The member keeps its WAL, and with it its
 * votes and the entries that it acknowledged. So the replacement must be the result of applying a prefix of the same
 * Raft log, and the WAL must continue from there.
 */

import type { ConfState } from "../../../base/proto/generated/raft.ts";
import type { LogPosition } from "../../../etcd/state/apply/log-outline.ts";
import { isNormalEntry, type LogOutline, loggedTerm, RESTORE_TERM } from "../../../etcd/state/apply/log-outline.ts";
import { rolesAfter, rolesOf } from "../../../etcd/state/membership/logged-roles.ts";
import { isStarted, type Member } from "../../../etcd/state/membership/member.ts";
import type { DatabaseContents } from "../../../recovery/rules/facts.ts";
import type { DatabaseSource } from "../../../recovery/rules/repair-plan.ts";

/** The contents of a member's WAL, starting at one of its snapshot records. */
export interface OwnLog {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly start: LogPosition & { readonly confState: ConfState | undefined };
  /** The committed snapshot records after `start`. */
  readonly snapshots: readonly LogPosition[];
  readonly outline: LogOutline;
  readonly commit: number;
}

/**
 * Returns the reason why the database cannot be used with this WAL, or undefined if it can. `log.start` must not be
 * after the database's applied index.
 */
export function databaseRefusal(log: OwnLog, database: DatabaseContents, source: DatabaseSource): string | undefined {
  const { start, outline, memberId } = log;
  const { index, term } = database;
  const termAt = (at: number): number | undefined => (at === start.index ? start.term : loggedTerm(outline, at));
  for (const snapshot of log.snapshots) {
    // A snapshot received from the leader replaces entries that this WAL never had, so they cannot be replayed.
    if (termAt(snapshot.index) !== snapshot.term) return `the WAL lacks entries before index ${snapshot.index}`;
    if (snapshot.term === RESTORE_TERM && snapshot.index > index)
      return "the cluster was restored, so the WAL does not hold its first keys";
  }
  if (index === 0 && isNormalEntry(outline, 1)) return "the WAL does not begin with the first members";
  if (source === "peer") {
    const isKnown = database.members.some(({ id }) => id === memberId) || database.removedIds.has(memberId);
    if (!isKnown) return "it does not know this member";
    // A peer's database may be ahead of this WAL. The peer has applied only committed entries, and the leader will also
    // send those to this member, replacing any that conflict.
    if (index > log.commit) return undefined;
  }
  const ownTerm = termAt(index);
  if (ownTerm === undefined) return `it is at index ${index}, but the WAL ends at ${outline.lastIndex}`;
  if (term !== 0 && term !== ownTerm) return `its entry ${index} has term ${term}, but the WAL's has term ${ownTerm}`;
  const { members } = database;
  const applied = outline.changes.filter((entry) => entry.index <= index);
  const roles = rolesAfter(rolesOf(start.confState), applied);
  if (roles.size > 0 && !members.some(({ id }) => roles.has(id))) return "it is of another cluster";
  // A database built from the backup archive may have an outdated member list, because that replay tracks the
  // membership only as far as a restore needs it. So check its members against the WAL's.
  const fits = (member: Member): boolean => isStarted(member) && roles.get(member.id) === member.isLearner;
  const isCurrent = roles.size === members.length && members.every(fits);
  return source === "backup" && !isCurrent ? "the members have changed since its base" : undefined;
}
