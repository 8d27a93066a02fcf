/** Compares where the flags say that a member runs with what its files know. */
import type { Member } from "../../etcd/state/membership/member.ts";
import { quorumOf } from "../../etcd/state/membership/reconfig-check.ts";
import type { Facts } from "./facts.ts";
import type { Site } from "./mode.ts";

/** Returns a URL without its scheme. A member that switches to TLS stays at its address. */
export function addressOf(url: string): string {
  return url.replace(/^\w+:\/\//, "");
}

export function sharesAddress(urls: readonly string[], others: readonly string[]): boolean {
  return urls.some((url) => others.some((other) => addressOf(url) === addressOf(other)));
}

/**
 * Compares the member's peer addresses with those at which it last caught up. A member that advertises its URLs in the
 * member list has not moved, wherever it listens.
 */
export function addressChange({ markers, database, log }: Facts, site: Site): "same" | "rebound" | "changed" {
  const recorded = markers.claim.value?.address ?? "";
  const own = database.members.find(({ id }) => id === log.owner?.memberId);
  const isListed = own === undefined || sharesAddress(own.peerURLs, site.peerUrls);
  if (recorded === site.address || (recorded === "" && isListed)) return "same";
  return isListed ? "rebound" : "changed";
}

/**
 * Returns the peer URLs in --initial-cluster that belong to no member in the data, and that the flag did not have when
 * the member last ran on this data. They suggest that the cluster has grown since.
 */
export function newlyListed({ markers, database }: Facts, site: Site): string[] {
  const listedBefore = markers.claim.value?.listedUrls ?? [];
  const known = [...site.peerUrls, ...listedBefore, ...database.members.flatMap(({ peerURLs }) => peerURLs)];
  return site.listedUrls.filter((url) => !sharesAddress([url], known));
}

/**
 * Returns the peer URLs that the cluster has on record for a member, given the member lists of the peers that respond.
 * A quorum of those overrules the member's own list, which may be from before a `member update`. Empty if the member is
 * not listed.
 */
export function registeredUrls(
  own: { readonly memberId: bigint; readonly members: readonly Member[] },
  peerLists: readonly (readonly Member[])[],
): string[] {
  const quorum = quorumOf(own.members.filter(({ isLearner }) => !isLearner).length);
  const lists = peerLists.length >= quorum ? peerLists : [own.members, ...peerLists];
  return [...new Set(lists.flat().flatMap(({ id, peerURLs }) => (id === own.memberId ? peerURLs : [])))];
}
