/**
 * The requests that a new member makes before it joins a running cluster: it fetches the member list, and checks that
 * the versions are compatible (etcd server/etcdserver/bootstrap.go, cluster_util.go).
 */
import { parseGoUrl } from "../../../base/go/go-url.ts";
import { assignIds, learnersRefusal, staticMembers } from "../../state/membership/bootstrap-members.ts";
import { type Member, sortedTexts } from "../../state/membership/member.ts";
import { isCompatibleWithCluster } from "../../state/version/version-monitor.ts";
import type { FetchedCluster, PeerRequests } from "./peer-requests.ts";

export type JoinRequests = Pick<PeerRequests, "cluster" | "versions" | "downgradeEnabled">;

export interface JoinOptions {
  /** This member's name in --initial-cluster. */
  readonly name: string;
  /** The peer URLs of every member, including this one, by member name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly initialClusterToken: string;
  readonly maxLearners: number;
  /** Resolves a host name. Undefined if it has no address, which can happen while that member is down. */
  readonly resolve: (hostname: string) => Promise<string | undefined>;
}

export type JoinFailure = "unreachable" | "other-members" | "unlisted" | "incompatible";

export type JoinedCluster =
  | { readonly ok: true; readonly clusterId: bigint; readonly members: readonly Member[]; readonly localId: bigint }
  | { readonly ok: false; readonly reason: string; readonly failure?: JoinFailure };

/** Fetches and validates the running cluster's membership. A failure's reason is etcd's error message. */
export async function joinExistingCluster(requests: JoinRequests, options: JoinOptions): Promise<JoinedCluster> {
  const local = staticMembers(options.initialCluster, options.initialClusterToken);
  if (!local.ok) return local;
  const joined = await findOwnMember(requests, local.members, options);
  if (joined.ok && !(await isCompatible(requests, joined.members, joined.localId)))
    return { ok: false, reason: "incompatible with current running cluster", failure: "incompatible" };
  return joined;
}

/**
 * Finds this member's ID in the running cluster.
 * DIVERGES: etcd trusts the first peer that responds. A lagging peer may not know yet that this member was added, so
 * the start fails. Or it may still list the previous member at this address, whose ID all other peers reject. So the
 * next peer is tried if a response does not match, or if it says that this member, which has no data, has already
 * started.
 */
async function findOwnMember(
  requests: JoinRequests,
  local: readonly Member[],
  options: JoinOptions,
): Promise<JoinedCluster> {
  let startedBefore: JoinedCluster | undefined;
  let refusal: JoinedCluster | undefined;
  for (const url of otherUrls(options)) {
    const existing = await requests.cluster([url]);
    if (existing === undefined) continue;
    const place = await matched(local, existing, options);
    if (!place.ok) refusal ??= place;
    else if (existing.members.some(({ id, clientURLs }) => id === place.localId && clientURLs.length > 0))
      startedBefore ??= place;
    else return place;
  }
  const reason = "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs";
  return startedBefore ?? refusal ?? { ok: false, reason, failure: "unreachable" };
}

/** Assigns the IDs from a running member's list to the members in the local configuration. */
async function matched(
  local: readonly Member[],
  existing: FetchedCluster,
  { name, maxLearners, resolve }: JoinOptions,
): Promise<JoinedCluster> {
  const assigned = assignIds(local, existing.members, await urlComparison([...local, ...existing.members], resolve));
  if (!assigned.ok)
    return { ok: false, reason: `error validating peerURLs: ${assigned.reason}`, failure: "other-members" };
  const self = assigned.members.find((member) => member.name === name);
  if (self === undefined)
    return {
      ok: false,
      reason: `couldn't find local name "${name}" in the initial cluster configuration`,
      failure: "unlisted",
    };
  const reason = learnersRefusal(existing.members, maxLearners);
  if (reason !== undefined) return { ok: false, reason };
  return { ok: true, clusterId: existing.clusterId, members: assigned.members, localId: self.id };
}

export async function isCompatible(
  requests: JoinRequests,
  members: readonly Member[],
  localId: bigint,
): Promise<boolean> {
  const others = members.filter((member) => member.id !== localId);
  const versions = await Promise.all(others.map((member) => requests.versions(member.peerURLs)));
  let downgradeEnabled: boolean | undefined;
  for (const member of others) {
    downgradeEnabled = await requests.downgradeEnabled(member.peerURLs);
    if (downgradeEnabled !== undefined) break;
  }
  return isCompatibleWithCluster(versions, downgradeEnabled ?? false);
}

function otherUrls({ initialCluster, name }: Omit<JoinOptions, "resolve">): string[] {
  return sortedTexts([...initialCluster].flatMap(([each, urls]) => (each === name ? [] : urls)));
}

/** Returns a function that compares two URL lists after resolving their host names. */
async function urlComparison(
  members: readonly Member[],
  resolve: JoinOptions["resolve"],
): Promise<(a: readonly string[], b: readonly string[]) => boolean> {
  const resolved = new Map<string, string>();
  for (const url of new Set(members.flatMap((member) => member.peerURLs))) {
    const parsed = parseGoUrl(url);
    if (!parsed.ok) continue;
    const { scheme, hostname, port } = parsed.url;
    const address = (await resolve(hostname)) ?? hostname;
    resolved.set(url, `${scheme}://${address}:${port}`);
  }
  const addresses = (urls: readonly string[]): string =>
    sortedTexts(urls.map((url) => resolved.get(url) ?? url)).join(" ");
  return (a, b) => addresses(a) === addresses(b);
}
