/**
 * The written list of situations in which etcd-ts may stay down where etcd serves, until the operator vouches for a
 * member's data. In each, the same files and the same peers also occur in a history in which the member has forgotten
 * acknowledged writes, so no evidence can decide. Add an entry only with such a history.
 */

/** What has happened to a member and its data directory. */
export interface History {
  /** Why it is a copy: a backup was put back, or it was moved with `cp -a`. Undefined once the member has served. */
  copy: "backup" | "move" | undefined;
  /** The member's last run was with this release, and ended with SIGTERM. */
  wasStoppedCleanly: boolean;
  /** The other members of this release that have run ever since that run ended. */
  witnesses: readonly string[];
  /** What accepts connections at the member's peer URL in its place. A gated one forwards only once it is ready. */
  forwarder: "open" | "gated" | undefined;
}

export function mayAskToVouch(member: History, isVoterAbsent: boolean): boolean {
  if (member.copy === undefined) return false;
  // 1. A copy that nobody can reach looks like a clone at another address, whose original may return.
  if (member.forwarder === "gated") return true;
  if (!isVoterAbsent) return false;
  // 2. A backup was put back. The member may have acknowledged later writes together with the absent voter.
  if (member.copy === "backup") return true;
  // 3. The directory was copied after a kill. It looks like a backup of a member that kept running.
  if (!member.wasStoppedCleanly) return true;
  // 4. No voter has seen the member's port closed ever since its clean stop. The original may have run again.
  return member.witnesses.length === 0 || member.forwarder !== undefined;
}

/** The command that a member's log tells the operator to run, if it has printed one. */
export function vouchCommand(log: string): string | undefined {
  return /`(etcdutl vouch [^`]*)`/.exec(log)?.[1];
}
