/**
 * Decides when a member may safely discard its data and rejoin, and whether its flags would make it rejoin its cluster
 * after losing that data.
 */

import { idHex } from "../../../base/bytes.ts";
import { hasSameUrls, isStarted, type Member } from "../../../etcd/state/membership/member.ts";
import { quorumOf } from "../../../etcd/state/membership/reconfig-check.ts";
import type { PeerState } from "./bootstrap-step.ts";
import type { Joiner } from "./join-step.ts";

type Place = Pick<Joiner, "name" | "peerUrls">;

export type SetAsideStep =
  { readonly kind: "set-aside" | "stay-out" } | { readonly kind: "wait"; readonly reason: string };

/**
 * Finds the cluster member with this member's name and peer URLs: the member itself, or its successor. A successor that
 * was stopped while joining is a learner without a name. A voter without a name was added by an operator, and does not
 * count.
 */
export function findOwnEntry(place: Place, members: readonly Member[]): Member | undefined {
  return members.find(
    (member) => hasSameUrls(place, member) && (isStarted(member) ? member.name === place.name : member.isLearner),
  );
}

/**
 * Decides whether this member may move its data aside and rejoin. `members` must come from a linearizable read of the
 * cluster that the data belongs to, made after a probe determined `urlOwner`, which process responds at this member's
 * peer URLs. Together with {@link missingQuorum}, this proves that a quorum without this member has every acknowledged
 * write.
 */
export function setAsideStep(own: Place & Pick<Joiner, "urlOwner">, members: readonly Member[]): SetAsideStep {
  const holder = findOwnEntry(own, members);
  if (holder === undefined) return { kind: "stay-out" };
  if (own.urlOwner === "self") return { kind: "set-aside" };
  const reason = `member ${idHex(holder.id)} may still run: its peer URL ${holder.peerURLs.join()} does not lead to this process`;
  return { kind: "wait", reason };
}

/**
 * Returns the reason why the voter `leaving` must keep its data and its ID, or undefined if the cluster has a quorum
 * without it. A linearizable read does not prove that, because a clone of that voter can complete the quorum. So a
 * quorum of the other voters must each respond at its own peer URL. `states` holds the responses by URL.
 */
export function missingQuorum(
  { clusterId, members }: { readonly clusterId: bigint; readonly members: readonly Member[] },
  leaving: bigint,
  states: ReadonlyMap<string, PeerState>,
): string | undefined {
  const runs = ({ id, peerURLs, clientURLs }: Member): boolean =>
    peerURLs.some((url) => {
      const state = states.get(url);
      if (state?.kind !== "member" || state.clusterId !== clusterId) return false;
      // etcd's response does not include its member ID. In that case require client URLs, which a member has once it
      // has run.
      return state.memberId === undefined ? clientURLs.length > 0 : state.memberId === id;
    });
  const voters = members.filter(({ isLearner }) => !isLearner);
  const others = voters.filter(({ id }) => id !== leaving);
  const missing = others.filter((voter) => !runs(voter));
  if (others.length - missing.length >= quorumOf(voters.length)) return undefined;
  const names = missing.map(({ id, name, peerURLs }) => `${name || idHex(id)} does not run at ${peerURLs.join()}`);
  return [`the cluster has no quorum without member ${idHex(leaving)}`, ...names].join("; ");
}

export interface StartFlags {
  readonly name: string;
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly initialClusterState: "new" | "existing";
  readonly autoBootstrap?: boolean;
  readonly join: readonly string[];
}

/**
 * Returns the reason why these flags could start a second cluster after the member `ownId` is wiped, or undefined if
 * they could not.
 */
export function secondClusterRisk(flags: StartFlags, ownId: bigint, members: readonly Member[]): string | undefined {
  const mayFound = flags.autoBootstrap === true || flags.initialClusterState === "new";
  if (!mayFound || flags.join.length > 0 || !flags.initialCluster.has(flags.name)) return undefined;
  const others = members.filter((member) => member.id !== ownId && isStarted(member));
  if (others.length > 0 && flags.initialCluster.size === 1) return "--initial-cluster names only this member";
  const urls = [...flags.initialCluster.values()].flat();
  const unlisted = others.filter(
    ({ name, isLearner, peerURLs }) =>
      !isLearner && !flags.initialCluster.has(name) && !peerURLs.some((url) => urls.includes(url)),
  );
  if (unlisted.length < quorumOf(members.filter(({ isLearner }) => !isLearner).length)) return undefined;
  return `--initial-cluster lacks ${unlisted.map(({ name }) => name).join(", ")}, which form a quorum by themselves`;
}
