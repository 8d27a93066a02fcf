/**
 * Decides the cluster version, when a downgrade is complete, and whether a server may join a cluster. These are pure
 * functions of the versions that the members report at `/version` (undefined for a member that did not respond).
 * Source of behaviour: etcd server/etcdserver/version/monitor.go, etcdserver/cluster_util.go (isCompatibleWithVers).
 */
import {
  minorVersion,
  parseVersion,
  type Version,
  version,
  versionLessThan,
  versionsEqual,
} from "../../../base/text/semver.ts";
import { type DowngradeInfo, isValidClusterVersionChange, isValidDowngrade } from "./downgrade.ts";
import { MIN_CLUSTER_VERSION, SERVER_MINOR_VERSION } from "./server-version.ts";

/** How often the leader checks the members' versions (etcd's monitorVersionInterval). */
export const MONITOR_VERSION_INTERVAL_MS = 4000;

/** The reply of `/version`: `{"etcdserver":"3.7.1","etcdcluster":"3.7.0","storage":"3.7.0"}`. */
export interface MemberVersions {
  readonly server: string;
  readonly cluster: string;
}

export type ClusterVersionDecision =
  | { readonly kind: "keep" }
  | { readonly kind: "set"; readonly version: Version }
  /** The downgrade in progress is not possible from the current cluster and server versions. */
  | { readonly kind: "invalid downgrade target" };

const KEEP: ClusterVersionDecision = { kind: "keep" };

/** Decides which cluster version the leader should set (major and minor only). */
export function decideClusterVersion(
  current: Version | undefined,
  members: readonly (MemberVersions | undefined)[],
  downgrade: DowngradeInfo,
): ClusterVersionDecision {
  const lowest = lowestServerVersion(members);
  if (current === undefined) return set(lowest ?? MIN_CLUSTER_VERSION);
  if (lowest === undefined) return KEEP;
  if (downgrade.enabled) {
    const target = parseVersion(downgrade.targetVersion);
    if (target === undefined) return { kind: "invalid downgrade target" };
    if (versionsEqual(target, current)) return KEEP;
    if (!isValidDowngrade(current, target) || !isValidDowngrade(lowest, target)) {
      return { kind: "invalid downgrade target" };
    }
    return set(target);
  }
  return versionLessThan(current, lowest) && isValidClusterVersionChange(current, lowest) ? set(lowest) : KEEP;
}

/**
 * True if every member runs the target's minor version. The downgrade is then complete, and the leader cancels the job.
 */
export function isDowngradeComplete(
  downgrade: DowngradeInfo,
  members: readonly (MemberVersions | undefined)[],
): boolean {
  const target = parseVersion(downgrade.targetVersion);
  if (!downgrade.enabled || target === undefined) return false;
  return members.every((member) => {
    const server = member === undefined ? undefined : parseVersion(member.server);
    return server !== undefined && versionsEqual(minorVersion(server), minorVersion(target));
  });
}

/** Returns the lowest server version, or undefined if a member did not respond or reported a malformed version. */
export function lowestServerVersion(members: readonly (MemberVersions | undefined)[]): Version | undefined {
  let lowest: Version | undefined;
  for (const member of members) {
    const server = member === undefined ? undefined : parseVersion(member.server);
    if (server === undefined) return undefined;
    if (lowest === undefined || versionLessThan(server, lowest)) lowest = server;
  }
  return lowest;
}

/**
 * True if this server may join a cluster whose other members reported these versions. At least one must report a
 * cluster version in the supported range, and none may report one outside it. During a downgrade, the only supported
 * cluster version is one minor version above this server's.
 */
export function isCompatibleWithCluster(
  others: readonly (MemberVersions | undefined)[],
  downgradeEnabled: boolean,
  server: Version = SERVER_MINOR_VERSION,
): boolean {
  const highest = downgradeEnabled ? version(server.major, server.minor + 1) : minorVersion(server);
  const lowest = downgradeEnabled ? highest : MIN_CLUSTER_VERSION;
  let hasResponse = false;
  for (const member of others) {
    const cluster = member === undefined ? undefined : parseVersion(member.cluster);
    if (cluster === undefined) continue;
    if (versionLessThan(cluster, lowest) || versionLessThan(highest, cluster)) return false;
    hasResponse = true;
  }
  return hasResponse;
}

function set(to: Version): ClusterVersionDecision {
  return { kind: "set", version: minorVersion(to) };
}
