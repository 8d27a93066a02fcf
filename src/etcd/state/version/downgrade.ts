/**
 * Downgrade jobs, and the rules for changing the cluster version.
 * Source of behaviour: etcd server/etcdserver/version/downgrade.go and version.go, etcdserver/cluster_util.go
 * (convertToClusterVersion).
 */
import type { EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import {
  minorVersion,
  parseVersion,
  type Version,
  version,
  versionLessThan,
  versionsEqual,
} from "../../../base/text/semver.ts";

export interface DowngradeInfo {
  /** The version to downgrade to, such as "3.6.0". Empty if no downgrade is in progress. */
  readonly targetVersion: string;
  readonly enabled: boolean;
}

export const NO_DOWNGRADE: DowngradeInfo = { targetVersion: "", enabled: false };

/** A downgrade goes exactly one minor version down. */
function allowedDowngradeVersion(from: Version): Version {
  return version(from.major, from.minor - 1);
}

export function isValidDowngrade(from: Version, to: Version): boolean {
  return versionsEqual(to, allowedDowngradeVersion(from));
}

/** A cluster version may rise within its major version, or fall by one minor version. */
export function isValidClusterVersionChange(from: Version, to: Version): boolean {
  const a = minorVersion(from);
  const b = minorVersion(to);
  return isValidDowngrade(a, b) || (a.major === b.major && versionLessThan(a, b));
}

/**
 * True if the server's minor version is lower than the cluster version, so that the server must not run in that
 * cluster.
 */
export function isServerTooOld(server: Version, cluster: Version | undefined): boolean {
  return cluster !== undefined && versionLessThan(minorVersion(server), cluster);
}

/**
 * Parses the target of a Downgrade request ("3.6" or "3.6.0") and drops the patch version. Undefined means
 * WrongDowngradeVersionFormat.
 */
export function parseDowngradeTarget(text: string): Version | undefined {
  const parsed = parseVersion(text) ?? parseVersion(`${text}.0`);
  return parsed === undefined ? undefined : minorVersion(parsed);
}

/**
 * Returns the error that forbids starting a downgrade to `target`, or undefined if it is allowed. Call it after a
 * linearizable read.
 */
export function refuseDowngrade(
  target: Version,
  clusterVersion: Version | undefined,
  info: DowngradeInfo,
): EtcdErrorName | undefined {
  if (clusterVersion === undefined) return "ClusterVersionUnavailable";
  if (!isValidDowngrade(clusterVersion, target)) return "InvalidDowngradeTargetVersion";
  return info.enabled ? "DowngradeInProcess" : undefined;
}

/**
 * Returns the error that forbids cancelling a downgrade, or undefined if it is allowed. Call it after a linearizable
 * read.
 */
export function refuseDowngradeCancel(info: DowngradeInfo): EtcdErrorName | undefined {
  return info.enabled ? undefined : "NoInflightDowngrade";
}
