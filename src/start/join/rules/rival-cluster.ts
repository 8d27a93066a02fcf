/**
 * Detects that two clusters could serve under the same member names, for example after a start on volumes of different
 * ages.
 */

import type { Member } from "../../../etcd/state/membership/member.ts";
import { hasSameUrls } from "../../../etcd/state/membership/member.ts";
import type { PeerState } from "./bootstrap-step.ts";
import { type ClusterSighting, isNewToken } from "./cluster-recognition.ts";
import { isRestoredPeer } from "./restored-step.ts";

/** The response from each peer URL, keyed by URL. */
type Responses = ReadonlyMap<string, PeerState>;

/**
 * Finds a rival: another cluster that has a majority of its voters at the peer URLs of this member's cluster. A single
 * stray member of another cluster cannot serve, and must not prevent a healthy member from starting.
 */
export function findRival(ownClusterId: bigint, responses: Responses): ClusterSighting | undefined {
  return findMajority(responses, ({ clusterId }) => clusterId !== ownClusterId);
}

/**
 * Finds a running cluster that has this member's cluster ID, but not this member. That is what --force-new-cluster on
 * another member leaves.
 */
export function findForcedRival(
  own: { readonly clusterId: bigint; readonly memberId: bigint },
  responses: Responses,
): ClusterSighting | undefined {
  const lacksMember = (members: readonly Member[]): boolean => members.every(({ id }) => id !== own.memberId);
  return findMajority(responses, ({ clusterId, members }) => clusterId === own.clusterId && lacksMember(members));
}

/** Finds a response that `matches`, from a cluster that has a majority of its voters among the responses. */
function findMajority(responses: Responses, matches: (peer: ClusterSighting) => boolean): ClusterSighting | undefined {
  const sightings = new Map([...responses].flatMap(([url, state]) => (state.kind === "member" ? [[url, state]] : [])));
  return [...sightings.values()].find((peer) => {
    const { clusterId, members } = peer;
    const voters = members.filter(({ isLearner }) => !isLearner);
    const running = voters.filter(({ peerURLs }) =>
      peerURLs.some((url) => sightings.get(url)?.clusterId === clusterId),
    );
    return matches(peer) && 2 * running.length > voters.length;
  });
}

/**
 * Classifies the responses of the other --initial-cluster members, before a member without data bootstraps the cluster
 * `planned`. `known`: this member ID has already run. `running`: the planned cluster is running. `rival`: another
 * cluster runs there, or members were restored. One member of a cluster that has run with this member's peer URLs is
 * enough, since a restore has changed all IDs. That cluster is no rival if the operator has set a new token, because
 * that is how a cluster is replaced member by member.
 */
export function classifyFounders(
  planned: { readonly clusterId: bigint; readonly own: Member; readonly token: string },
  responses: Responses,
): "none" | "running" | "known" | "rival" {
  const states = [...responses.values()];
  const sightings = states.filter((state) => state.kind === "member");
  // A member has client URLs once it has run in a quorum.
  const haveRun = (some: readonly ClusterSighting[]): Member[] =>
    some.flatMap(({ members }) => members).filter(({ clientURLs }) => clientURLs.length > 0);
  if (haveRun(sightings).some(({ id }) => id === planned.own.id)) return "known";
  if (haveRun(sightings.filter(({ clusterId }) => clusterId === planned.clusterId)).length > 0) return "running";
  const former: ClusterSighting[] = sightings.filter((each) =>
    haveRun([each]).some((member) => hasSameUrls({ peerUrls: planned.own.peerURLs }, member)),
  );
  if (former.some((each) => !isNewToken(planned.token, each))) return "rival";
  const rival = findRival(planned.clusterId, responses);
  if (rival === undefined) return states.some(isRestoredPeer) ? "rival" : "none";
  return former.includes(rival) ? "none" : "rival";
}
