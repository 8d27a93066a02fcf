/**
 * Probes peers to find out whether the cluster is running without this member and still lists it, or whether another
 * process runs as this member. In both cases, starting could split the cluster.
 */
import { urlTexts } from "../base/go/go-url.ts";
import { sleep } from "../base/io/clock.ts";
import { withLead } from "../base/remedy/problem.ts";
import { recoverCluster, replaceMember } from "../base/remedy/procedures.ts";
import { StartRefusal } from "../etcd/disk/bootstrap-error.ts";
import { joinFacts, memberPlace } from "../etcd/member/config/member-place.ts";
import type { Member } from "../etcd/state/membership/member.ts";
import { quorumOf } from "../etcd/state/membership/reconfig-check.ts";
import { type JoinEnvironment, otherPeerUrls, voterEndpoints } from "./join/join-environment.ts";
import type { PeerState } from "./join/rules/bootstrap-step.ts";
import type { ClusterSighting } from "./join/rules/cluster-recognition.ts";
import { findForcedRival } from "./join/rules/rival-cluster.ts";
import type { FormerIdentity } from "./join/set-aside.ts";
import { probeAll, probeMembers, whileListening } from "./repair/peer-search.ts";

const RETRY_MS = 100;
/**
 * How long to wait for a response from this member's old address. If a member has moved and its old address drops
 * packets, its start takes this much longer.
 */
export const OLD_ADDRESS_TIMEOUT_MS = 1500;

function hasOwnUrl({ config }: JoinEnvironment, { peerURLs }: Member): boolean {
  return urlTexts(config.advertisePeerUrls).some((url) => peerURLs.includes(url));
}

/**
 * Returns true if a quorum of the other voters is running and lists this member at one of its configured peer URLs. The
 * URL matters because a copied data directory at another address is no danger to the cluster that it was taken from.
 */
export async function hasQuorumWithout(
  environment: JoinEnvironment,
  { clusterId, memberId, members }: FormerIdentity,
): Promise<boolean> {
  const isOwn = (member: Member): boolean => member.id === memberId && hasOwnUrl(environment, member);
  const voters = members.filter(({ isLearner }) => !isLearner);
  const states = await probeMembers(
    environment,
    voters.filter(({ id }) => id !== memberId),
  );
  const dialing = [...states.values()].filter(
    (state) => state.kind === "member" && state.clusterId === clusterId && state.members.some(isOwn),
  );
  return dialing.length >= quorumOf(voters.length);
}

/**
 * Returns true if another process is running as this member, at the peer URLs that the cluster has on record for it.
 */
export async function isRunningElsewhere(environment: JoinEnvironment, own: FormerIdentity): Promise<boolean> {
  const stored = own.members.find(({ id }) => id === own.memberId)?.peerURLs ?? [];
  const urls = new Set([...stored, ...urlTexts(environment.config.advertisePeerUrls)]);
  const states = await probeAll(environment, urls, OLD_ADDRESS_TIMEOUT_MS);
  return [...states].some(([url, state]) => isMemberAt(url, state, own));
}

/** True if the response from `url` shows that this member runs there. */
export function isMemberAt(url: string, state: PeerState, { clusterId, memberId }: FormerIdentity): boolean {
  return (
    state.kind === "member" &&
    (clusterId === 0n || state.clusterId === clusterId) &&
    state.members.some(({ id, peerURLs }) => id === memberId && peerURLs.includes(url))
  );
}

/**
 * For a start with --force-new-cluster, returns the refusal if another member has already become the cluster. Returns
 * undefined if none runs, or if this is a copy at other peer URLs, which is meant to be a second cluster.
 */
export async function forcedRivalError(environment: JoinEnvironment, own: FormerIdentity): Promise<Error | undefined> {
  const { config } = environment;
  if (!own.members.some((member) => member.id === own.memberId && hasOwnUrl(environment, member))) return undefined;
  const listed = [...config.initialCluster].flatMap(([name, urls]) => (name === config.name ? [] : urls));
  const urls = new Set([...otherPeerUrls(own.members, config), ...listed]);
  const rival = findForcedRival(own, await probeAll(environment, urls, OLD_ADDRESS_TIMEOUT_MS));
  if (rival === undefined) return undefined;
  const member = memberPlace(config);
  const join = joinFacts(config, voterEndpoints(rival.members, config.name));
  const names = rival.members.map(({ name }) => name).join(", ");
  return new StartRefusal(`--force-new-cluster would split the cluster: ${names} already runs it without this member`, [
    { text: "The flag is for one member only: remove it here." },
    ...withLead("To go on with that cluster, keep this member's data directory, and", replaceMember(member, join)),
    ...withLead("If this member may have later writes,", recoverCluster({ member })),
  ]);
}

/** Like `hasQuorumWithout()`, but checks the cluster of any peer that dials this member within `patienceMs`. */
export function isDialedByQuorum(environment: JoinEnvironment, patienceMs: number): Promise<boolean> {
  return isDialedBy(environment, patienceMs, async (peer) => {
    const own = peer.members.find((member) => hasOwnUrl(environment, member));
    return own !== undefined && (await hasQuorumWithout(environment, { ...peer, memberId: own.id }));
  });
}

/** Returns true if a running peer that satisfies `matches` dials this member within `patienceMs`. */
export function isDialedBy(
  environment: JoinEnvironment,
  patienceMs: number,
  matches: (peer: ClusterSighting) => boolean | Promise<boolean>,
): Promise<boolean> {
  const { clock } = environment;
  return whileListening(environment, async (dialers) => {
    for (const endMs = clock.now() + patienceMs; clock.now() < endMs; await sleep(clock, RETRY_MS))
      for (const state of (await probeAll(environment, dialers)).values())
        if (state.kind === "member" && (await matches(state))) return true;
    return false;
  });
}
