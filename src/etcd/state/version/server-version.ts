/** The etcd versions that this server implements and supports (etcd api/version/version.go). */
import { minorVersion, parseVersion, type Version, version } from "../../../base/text/semver.ts";

/**
 * The etcd version that this server reports to peers and clients, and whose behaviour, files and protocols it
 * implements.
 */
export const SERVER_VERSION_TEXT = "3.7.5";
export const SERVER_VERSION: Version = parseVersion(SERVER_VERSION_TEXT)!;
/** The server version without its patch number, as used for the cluster version and the storage version. */
export const SERVER_MINOR_VERSION: Version = minorVersion(SERVER_VERSION);
/** The cluster version that a new cluster starts from, and the lowest that this program joins. */
export const MIN_CLUSTER_VERSION_TEXT = "3.0.0";
export const MIN_CLUSTER_VERSION: Version = parseVersion(MIN_CLUSTER_VERSION_TEXT)!;

export const V3_5: Version = version(3, 5);
export const V3_6: Version = version(3, 6);
