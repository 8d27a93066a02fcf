/** Detects that two clusters could serve under the same member names, as after a start on volumes of different ages. */
import type { PeerState } from "./bootstrap-step.ts";
import { type ClusterSighting, isNewToken } from "./cluster-recognition.ts";
import { hasSameUrls } from "./join-step.ts";
import type { Member } from "./member.ts";
import { isRestoredPeer } from "./restored-step.ts";

/** What responds at each peer URL. */
type Responses = ReadonlyMap<string, PeerState>;

/**
 * A rival is another cluster with a majority of its voters at the peer URLs of this member's cluster. One stray member
 * of another cluster cannot serve, and must not keep a healthy member down.
 */
export function findRival(ownClusterId: bigint, responses: Responses): ClusterSighting | undefined {
  const sightings = new Map([...responses].flatMap(([url, state]) => (state.kind === "member" ? [[url, state]] : [])));
  return [...sightings.values()].find(({ clusterId, members }) => {
    const voters = members.filter(({ isLearner }) => !isLearner);
    const running = voters.filter(({ peerURLs }) =>
      peerURLs.some((url) => sightings.get(url)?.clusterId === clusterId),
    );
    return clusterId !== ownClusterId && 2 * running.length > voters.length;
  });
}

/**
 * What a member without data finds at the other members of --initial-cluster, before it founds `planned`. A cluster
 * that has run with it is no rival if the operator has given it a new token: that replaces a cluster member by member.
 */
export function foundersOf(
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
  const rival = findRival(planned.clusterId, responses);
  if (rival === undefined) return states.some(isRestoredPeer) ? "rival" : "none";
  const wasMember = haveRun([rival]).some((member) => hasSameUrls({ peerUrls: planned.own.peerURLs }, member));
  return wasMember && isNewToken(planned.token, rival) ? "none" : "rival";
}
