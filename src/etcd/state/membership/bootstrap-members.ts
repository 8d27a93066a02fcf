/**
 * Builds the initial members of a cluster from a static list (--initial-cluster, discovery, snapshot restore). Also
 * matches such a list against the members of a running cluster that a server joins.
 * Source of behaviour: etcd membership.NewClusterFromURLsMap, ValidateClusterAndAssignIDs.
 */
import { idHex } from "../../../base/bytes.ts";
import { clusterIdOf, createMember, type Member, memberId, membersById, sortedTexts } from "./member.ts";
import { membershipMessage } from "./membership-error.ts";

export type StaticMembers =
  | { readonly ok: true; readonly members: Member[]; readonly clusterId: bigint }
  | { readonly ok: false; readonly reason: string };

/** Computes the members (sorted by ID) and the cluster ID of a new cluster. The URLs must come from `parseUrlsMap`. */
export function staticMembers(urlsByName: ReadonlyMap<string, readonly string[]>, token: string): StaticMembers {
  const members = new Map<bigint, Member>();
  for (const [name, peerURLs] of urlsByName) {
    const id = memberId(peerURLs, token, undefined);
    if (members.has(id)) return { ok: false, reason: `member exists with identical ID ${idHex(id)}` };
    if (id === 0n) return { ok: false, reason: "cannot use 0 as member id" };
    members.set(id, createMember({ id, name, peerURLs }));
  }
  return { ok: true, members: membersById(members.values()), clusterId: clusterIdOf([...members.keys()]) };
}

/**
 * Assigns the running cluster's member IDs to the locally configured members, matching them by peer URLs. `same`
 * decides whether two URL lists refer to the same addresses (the caller resolves host names for it).
 * DIVERGES: an exact text match is preferred. etcd takes the first member with the same addresses, and so confuses
 * members whose host names resolve to one router.
 */
export function assignIds(
  local: readonly Member[],
  existing: readonly Member[],
  same: (a: readonly string[], b: readonly string[]) => boolean,
): { readonly ok: true; readonly members: Member[] } | { readonly ok: false; readonly reason: string } {
  if (local.length !== existing.length) return { ok: false, reason: "member count is unequal" };
  const assigned = local.slice();
  const textOf = ({ peerURLs }: Member): string => sortedTexts(peerURLs).join(" ");
  for (const member of membersById(existing)) {
    let at = assigned.findIndex((candidate) => textOf(candidate) === textOf(member));
    if (at < 0) at = assigned.findIndex((candidate) => same(member.peerURLs, candidate.peerURLs));
    if (at < 0) {
      const what = `${idHex(member.id)}, [${member.peerURLs.join(" ")}]`;
      return { ok: false, reason: `PeerURLs: no match found for existing member (${what})` };
    }
    assigned[at] = createMember({ ...assigned[at]!, id: member.id });
  }
  return { ok: true, members: membersById(assigned) };
}

/**
 * Returns an error message if the cluster has more learners than --max-learners. The member must not start then,
 * because it would reject learner additions that the other members apply.
 */
export function learnersRefusal(members: readonly Member[], learnersMax: number): string | undefined {
  const learners = members.filter((member) => member.isLearner).length;
  if (learners <= learnersMax) return undefined;
  return `${membershipMessage("TooManyLearners")}: it has ${learners}, and --max-learners is ${learnersMax}`;
}
