/**
 * The checks of --strict-reconfig-check, which rejects membership changes that would endanger the quorum of started,
 * connected members. They are pure functions of the members and the transport's connection state. A rejection is
 * returned as the name of an API error.
 * Source of behaviour: etcd membership.RaftCluster.IsReadyTo*, etcdserver/server.go mayAddMember, mayRemoveMember,
 * isLearnerReady.
 */
import type { EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import { isStarted, type Member } from "./member.ts";

/** How long a peer must have been connected to count as healthy. */
const HEALTH_INTERVAL_MS = 5000;
/** The fraction of the leader's log that a learner must have before it may be promoted. */
export const LEARNER_READY_RATIO = 0.9;

/** The state of this member's connections to its peers. */
export interface Connectivity {
  readonly localId: bigint;
  /**
   * Returns the time since which the peer has been continuously connected, on the same clock as `nowMs`. Undefined if
   * it is not connected.
   */
  activeSinceMs(id: bigint): number | undefined;
  /** True for a member whose WAL has stalled. DIVERGES: it counts as not connected, since it acknowledges nothing. */
  isStalled(id: bigint): boolean;
}

/** Returns the majority of `count` voters: half of them rounded down, plus one. */
export function quorumOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * A voter may be added if the started voters are still a quorum afterwards. Adding the second member of a cluster is
 * always allowed.
 */
export function isReadyToAddVoter(voters: readonly Member[]): boolean {
  const started = voters.filter(isStarted).length;
  const count = voters.length + 1;
  return (started === 1 && count === 2) || started >= quorumOf(count);
}

/** A voter may be removed if the remaining started voters are a quorum of the remaining voters. */
export function isReadyToRemoveVoter(voters: readonly Member[], id: bigint): boolean {
  const rest = voters.filter((member) => member.id !== id);
  return rest.filter(isStarted).length >= quorumOf(rest.length);
}

/** A learner, counted as started, may become a voter when the started voters are a quorum afterwards. */
export function isReadyToPromote(voters: readonly Member[]): boolean {
  return voters.filter(isStarted).length + 1 >= quorumOf(voters.length + 1);
}

/** Counts the members that have been connected since before `sinceMs`. That includes the local member. */
function connectedSince(members: readonly Member[], links: Connectivity, sinceMs: number): number {
  let connected = 0;
  for (const { id } of members) {
    const active = id === links.localId ? Number.NEGATIVE_INFINITY : links.activeSinceMs(id);
    if (active !== undefined && active < sinceMs && !links.isStalled(id)) connected++;
  }
  return connected;
}

/** Returns the error that forbids adding a member now, or undefined if the addition is allowed. */
export function refuseAdd(
  isLearner: boolean,
  voters: readonly Member[],
  links: Connectivity,
  nowMs: number,
): EtcdErrorName | undefined {
  if (!isLearner && !isReadyToAddVoter(voters)) return "MemberNotEnoughStarted";
  if (voters.length === 1) return undefined;
  // The new member counts as not connected.
  const connected = connectedSince(voters, links, nowMs - HEALTH_INTERVAL_MS);
  return connected >= quorumOf(voters.length + 1) ? undefined : "Unhealthy";
}

/**
 * Returns the error that forbids this removal now, or undefined if it is allowed. `member` is undefined for an unknown
 * ID.
 */
export function refuseRemove(
  id: bigint,
  member: Member | undefined,
  voters: readonly Member[],
  links: Connectivity,
  nowMs: number,
): EtcdErrorName | undefined {
  if (member?.isLearner) return undefined;
  if (!isReadyToRemoveVoter(voters, id)) return "MemberNotEnoughStarted";
  // Removing a member that is down does not reduce the number of connected voters.
  if (id !== links.localId && links.activeSinceMs(id) === undefined) return undefined;
  // A stalled member is not among them. If too many are stalled, nothing shows that this is the one to remove.
  const remaining = connectedSince(voters, links, nowMs - HEALTH_INTERVAL_MS) - (links.isStalled(id) ? 0 : 1);
  return remaining < quorumOf(voters.length - 1) ? "Unhealthy" : undefined;
}

/**
 * Returns the error that forbids promoting a learner, based on the leader's progress, or undefined if it is allowed.
 * `learnerMatch` is undefined if raft does not know the member. The caller must first wait for the applied index, and
 * must itself return NotLeader if it is not the leader.
 */
export function refusePromotion(learnerMatch: number | undefined, leaderMatch: number): EtcdErrorName | undefined {
  if (learnerMatch === undefined) return "MemberNotFound";
  return learnerMatch / leaderMatch < LEARNER_READY_RATIO ? "LearnerNotReady" : undefined;
}
