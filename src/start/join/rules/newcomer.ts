/**
 * Decides whether a member that began without a Raft log of its cluster (a "newcomer") is really new. If it has lost
 * its disk instead, it has forgotten writes that it acknowledged, and its vote could elect a member that lacks them.
 */

import type { Member } from "../../../etcd/state/membership/member.ts";
import { quorumOf } from "../../../etcd/state/membership/reconfig-check.ts";
import type { PeerState } from "./bootstrap-step.ts";

/** A member has client URLs only once it has run in a quorum, and a restore removes them. */
export function hasRun(memberId: bigint, members: readonly Member[]): boolean {
  return members.some(({ id, clientURLs }) => id === memberId && clientURLs.length > 0);
}

/**
 * Judges the responses of the other voters. `known`: one of them knows that this ID has run. `new`: none does, and with
 * this member they are a quorum.
 */
export function newcomerVerdict(
  own: { readonly clusterId: bigint; readonly memberId: bigint },
  otherVoters: readonly PeerState[],
): "known" | "new" | "unknown" {
  const peers = otherVoters
    .filter((state) => state.kind === "member")
    .filter((peer) => peer.clusterId === own.clusterId);
  if (peers.some(({ members }) => hasRun(own.memberId, members))) return "known";
  return peers.length + 1 >= quorumOf(otherVoters.length + 1) ? "new" : "unknown";
}

/**
 * True if the voters that respond lack only this new member for a quorum, and it can do no harm even if it has lost a
 * disk unknown to them. That takes an even number of voters: any two quorums then share another member.
 */
export function isAwaitedVoter(
  own: { readonly clusterId: bigint; readonly memberId: bigint },
  otherVoters: readonly PeerState[],
): boolean {
  const running = otherVoters.filter((state) => state.kind === "member" && state.clusterId === own.clusterId);
  return 2 * running.length === otherVoters.length + 1 && newcomerVerdict(own, otherVoters) === "new";
}
