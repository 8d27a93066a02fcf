/**
 * How members that were restored, and have not run since, come to one cluster ID (docs/internals/self-repair.md).
 *
 * Their member IDs follow from the restored state, so equal IDs mean equal data. Each restore has its own cluster ID,
 * which keeps out the members of an earlier attempt. A member changes it only before it has voted, so at most one ID
 * ever has a majority.
 */
import { idHex } from "../../base/bytes.ts";
import { type EmptyStatus, type PeerState, RESTORED_PREFIX } from "./bootstrap-step.ts";
import { clusterIdOf, type Member, parseIdHex, sortedIds } from "./member.ts";
import { quorumOf } from "./reconfig-check.ts";

export interface RestoredMember {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly members: readonly Member[];
}

export type RestoredStep =
  /** `known`: its cluster has already run with this member, and has other data by now. */
  | { readonly kind: "start" | "known" }
  | { readonly kind: "adopt"; readonly clusterId: bigint }
  | { readonly kind: "wait"; readonly reason: string };

/** What the member reports on its peer port while it waits. */
export function restoredStatus(own: RestoredMember): Pick<EmptyStatus, "configuration" | "proposal"> {
  return {
    configuration: RESTORED_PREFIX + idHex(derivedId(own)),
    proposal: { token: idHex(own.clusterId), restorePoint: "" },
  };
}

export function isRestoredPeer(state: PeerState): boolean {
  return state.kind === "empty" && state.status.configuration.startsWith(RESTORED_PREFIX);
}

/** A restore with etcd's flags gives the same cluster ID on every machine, so there is nothing to agree on. */
export function hasDerivedId(own: RestoredMember): boolean {
  return own.clusterId === derivedId(own);
}

/** `peers` holds every other voter, by name. */
export function restoredStep(own: RestoredMember, peers: ReadonlyMap<string, PeerState>): RestoredStep {
  const states = [...peers.values()];
  const running = states.filter((state) => state.kind === "member").filter((each) => each.clusterId === own.clusterId);
  if (running.length > 0) return { kind: running.some((each) => hasRun(own, each.members)) ? "known" : "start" };
  const voters = own.members.filter(({ isLearner }) => !isLearner);
  const quorum = quorumOf(voters.length);
  const ownVote = voters.some(({ id }) => id === own.memberId) ? [own.clusterId] : [];
  const idsOf = (some: readonly PeerState[]): bigint[] => [
    ...ownVote,
    ...some.flatMap((state) => offeredId(own, state) ?? []),
  ];
  const ids = idsOf(states);
  // A running minority may be what is left of an earlier attempt. Among those that wait, the highest ID is the newest.
  const agreed =
    ids.find((id) => ids.filter((other) => other === id).length >= quorum) ??
    sortedIds(idsOf(states.filter(isRestoredPeer))).at(-1) ??
    own.clusterId;
  if (agreed !== own.clusterId) return { kind: "adopt", clusterId: agreed };
  if (ids.filter((id) => id === agreed).length >= quorum) return { kind: "start" };
  const texts = [...peers].map(([name, state]) => `${name} ${stateText(own, state)}`);
  return { kind: "wait", reason: `${quorum} members must be restored from the same state: ${texts.join("; ")}` };
}

/** The cluster ID of a peer that has this member's data, and has never counted on an earlier run of it. */
function offeredId(own: RestoredMember, state: PeerState): bigint | undefined {
  if (state.kind === "silent") return undefined;
  if (state.kind === "member")
    return state.members.some(({ id }) => id === own.memberId) && !hasRun(own, state.members)
      ? state.clusterId
      : undefined;
  const { configuration, proposal } = state.status;
  return configuration === restoredStatus(own).configuration ? parseIdHex(proposal?.token ?? "") : undefined;
}

/** A member has client URLs only once it has run, and a restore removes them. */
function hasRun({ memberId }: RestoredMember, members: readonly Member[]): boolean {
  return members.some(({ id, clientURLs }) => id === memberId && clientURLs.length > 0);
}

function stateText(own: RestoredMember, state: PeerState): string {
  if (state.kind === "silent") return `does not respond (${state.reason})`;
  if (offeredId(own, state) !== undefined) return state.kind === "member" ? "runs without a majority" : "is ready";
  if (state.kind === "member") return `runs with other data, in cluster ${idHex(state.clusterId)}`;
  return isRestoredPeer(state) ? "was restored from another state, or with other options" : "is not restored";
}

function derivedId({ members }: RestoredMember): bigint {
  return clusterIdOf(members.map(({ id }) => id));
}
