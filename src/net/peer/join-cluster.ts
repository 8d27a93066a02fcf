/**
 * What a member asks of its peers before it starts for the first time: who is in the running cluster that it joins, and
 * whether versions fit (etcd server/etcdserver/bootstrap.go, cluster_util.go).
 */
import { parseGoUrl } from "../../base/go/go-url.ts";
import { assignIds, learnersRefusal, staticMembers } from "../../core/membership/bootstrap-members.ts";
import { type Member, sortedTexts } from "../../core/membership/member.ts";
import { isCompatibleWithCluster } from "../../core/version/version-monitor.ts";
import type { FetchedCluster, PeerRequests } from "./peer-requests.ts";

export type JoinRequests = Pick<PeerRequests, "cluster" | "versions" | "downgradeEnabled">;

export interface JoinOptions {
  /** Of this member, as --initial-cluster calls it. */
  readonly name: string;
  /** Name -> peer URLs of every member, this one included. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly initialClusterToken: string;
  readonly maxLearners: number;
  /** The address of a host name; undefined when it has none, as that of a member that is down may. */
  readonly resolve: (hostname: string) => Promise<string | undefined>;
}

export type JoinedCluster =
  | { readonly ok: true; readonly clusterId: bigint; readonly members: readonly Member[]; readonly localId: bigint }
  | { readonly ok: false; readonly reason: string };

/** Asks the others about the running cluster. The reason of a refusal is etcd's text. */
export async function joinExistingCluster(requests: JoinRequests, options: JoinOptions): Promise<JoinedCluster> {
  const local = staticMembers(options.initialCluster, options.initialClusterToken);
  if (!local.ok) return local;
  const joined = await findPlace(requests, local.members, options);
  if (joined.ok && !(await isCompatible(requests, joined.members, joined.localId)))
    return { ok: false, reason: "incompatible with current running cluster" };
  return joined;
}

/**
 * DIVERGES: etcd believes the first that answers. One that lags may not know yet that this member was added, and the
 * start fails; or it still names the one that had this address before, whose ID is refused everywhere else. So another
 * is asked when an answer does not fit, or when it says that this member, which has no data, was started already.
 */
async function findPlace(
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
  return startedBefore ?? refusal ?? { ok: false, reason };
}

/** The members as the local configuration names them, with the IDs that a running one tells. */
async function matched(
  local: readonly Member[],
  existing: FetchedCluster,
  { name, maxLearners, resolve }: JoinOptions,
): Promise<JoinedCluster> {
  const assigned = assignIds(local, existing.members, await urlComparison([...local, ...existing.members], resolve));
  if (!assigned.ok) return { ok: false, reason: `error validating peerURLs: ${assigned.reason}` };
  const self = assigned.members.find((member) => member.name === name);
  if (self === undefined)
    return { ok: false, reason: `couldn't find local name "${name}" in the initial cluster configuration` };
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

/** Compares lists of URLs by the addresses that their host names have now. */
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
