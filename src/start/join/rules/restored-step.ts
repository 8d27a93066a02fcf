/**
 * The protocol by which members that were restored, and have not run since, agree on one cluster ID
 * (docs/internals/self-repair.md).
 *
 * Their member IDs are derived from the restored state, so equal IDs mean equal data. Each restore generates its own
 * cluster ID, which excludes the members of an earlier attempt. A member changes its cluster ID only before it has
 * voted, so at most one ID ever has a majority.
 */
import { idHex } from "../../../base/bytes.ts";
import { clusterIdOf, type Member, parseIdHex, sortedIds } from "../../../etcd/state/membership/member.ts";
import { quorumOf } from "../../../etcd/state/membership/reconfig-check.ts";
import { type EmptyStatus, type PeerState, RESTORED_PREFIX } from "./bootstrap-step.ts";
import { hasRun } from "./newcomer.ts";

export interface RestoredMember {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly members: readonly Member[];
}

export type RestoredStep =
  /** `known`: the cluster has already run with this member, so the restored data is outdated. */
  | { readonly kind: "start" | "known" }
  | { readonly kind: "adopt"; readonly clusterId: bigint }
  | { readonly kind: "wait"; readonly reason: string };

/** Returns the status that a restored member serves on its peer port while it waits for the other members. */
export function restoredStatus(own: RestoredMember): Pick<EmptyStatus, "configuration" | "proposal"> {
  return {
    configuration: RESTORED_PREFIX + idHex(derivedId(own)),
    proposal: { token: idHex(own.clusterId), restorePoint: "" },
  };
}

export function isRestoredPeer(state: PeerState): boolean {
  return state.kind === "empty" && state.status.configuration.startsWith(RESTORED_PREFIX);
}

/**
 * True if the cluster ID is derived from the member IDs, as after a restore with etcd's flags. It is then the same on
 * every machine, and needs no agreement.
 */
export function hasDerivedId(own: RestoredMember): boolean {
  return own.clusterId === derivedId(own);
}

/** Decides a restored member's next step. `peers` holds the state of every other voter, by name. */
export function restoredStep(own: RestoredMember, peers: ReadonlyMap<string, PeerState>): RestoredStep {
  const states = [...peers.values()];
  const running = states.filter((state) => state.kind === "member").filter((each) => each.clusterId === own.clusterId);
  if (running.length > 0)
    return { kind: running.some((each) => hasRun(own.memberId, each.members)) ? "known" : "start" };
  const voters = own.members.filter(({ isLearner }) => !isLearner);
  const quorum = quorumOf(voters.length);
  const ownVote = voters.some(({ id }) => id === own.memberId) ? [own.clusterId] : [];
  const idsOf = (some: readonly PeerState[]): bigint[] => [
    ...ownVote,
    ...some.flatMap((state) => offeredId(own, state) ?? []),
  ];
  const ids = idsOf(states);
  // Prefer an ID that has a quorum. Otherwise ignore running members, which may be left over from an earlier attempt,
  // and take the highest (newest) ID among the waiting members.
  const agreed =
    ids.find((id) => ids.filter((other) => other === id).length >= quorum) ??
    sortedIds(idsOf(states.filter(isRestoredPeer))).at(-1) ??
    own.clusterId;
  if (agreed !== own.clusterId) return { kind: "adopt", clusterId: agreed };
  if (ids.filter((id) => id === agreed).length >= quorum) return { kind: "start" };
  const texts = [...peers].map(([name, state]) => `${name} ${stateText(own, state)}`);
  return { kind: "wait", reason: `${quorum} members must be restored from the same state: ${texts.join("; ")}` };
}

/** True if a peer that offered this member's cluster ID has since taken another. */
export function hasLostSupport(
  own: RestoredMember,
  before: ReadonlyMap<string, PeerState>,
  after: ReadonlyMap<string, PeerState>,
): boolean {
  return [...after].some(
    ([name, state]) =>
      offeredId(own, before.get(name)!) === own.clusterId && (offeredId(own, state) ?? own.clusterId) !== own.clusterId,
  );
}

/**
 * Returns a peer's cluster ID if the peer was restored from the same data as this member, and has never run together
 * with this member.
 */
function offeredId(own: RestoredMember, state: PeerState): bigint | undefined {
  if (state.kind === "silent") return undefined;
  if (state.kind === "member")
    return state.members.some(({ id }) => id === own.memberId) && !hasRun(own.memberId, state.members)
      ? state.clusterId
      : undefined;
  const { configuration, proposal } = state.status;
  return configuration === restoredStatus(own).configuration ? parseIdHex(proposal?.token ?? "") : undefined;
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
