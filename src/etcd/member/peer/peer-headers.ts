/**
 * The headers that identify the sender of every peer request, and the version and cluster ID checks on them.
 * Source of behaviour: etcd server/etcdserver/api/rafthttp/util.go and http.go (checkClusterCompatibilityFromHeader).
 */
import { idHex } from "../../../base/bytes.ts";
import { type Logger, truncateForLog } from "../../../base/io/logger.ts";
import { compareVersions, minorVersion, parseVersion, type Version, version } from "../../../base/text/semver.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { parseIdHex } from "../../state/membership/member.ts";
import {
  MIN_CLUSTER_VERSION,
  MIN_CLUSTER_VERSION_TEXT,
  SERVER_VERSION,
  SERVER_VERSION_TEXT,
} from "../../state/version/server-version.ts";

export interface LocalPeer {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  /** This member's advertised peer URLs. */
  readonly peerUrls: readonly string[];
}

export type Incompatibility = "incompatible version" | "cluster ID mismatch";

/** The headers for every request to a peer. */
export function requestHeaders(local: LocalPeer): Record<string, string> {
  const headers: Record<string, string> = {
    "X-Server-From": idHex(local.memberId),
    "X-Server-Version": SERVER_VERSION_TEXT,
    "X-Min-Cluster-Version": MIN_CLUSTER_VERSION_TEXT,
    "X-Etcd-Cluster-ID": idHex(local.clusterId),
  };
  if (local.peerUrls.length > 0) headers["X-PeerURLs"] = local.peerUrls.join(",");
  return headers;
}

/** The cluster ID header for responses. A sender logs its value when the cluster IDs do not match. */
export function clusterHeader(local: LocalPeer): Record<string, string> {
  return { "x-etcd-cluster-id": idHex(local.clusterId) };
}

/**
 * Checks the sender's version and cluster ID. Logs and returns the incompatibility, or returns undefined if the request
 * may be served.
 */
export function refuseIncompatible(
  exchange: HttpExchange,
  local: LocalPeer,
  logger: Logger,
): Incompatibility | undefined {
  const remoteServer = headerVersion(exchange.header("x-server-version"));
  const remoteMinCluster = headerVersion(exchange.header("x-min-cluster-version"));
  const clusterId = exchange.header("x-etcd-cluster-id");
  const compatible =
    remoteServer !== undefined &&
    remoteMinCluster !== undefined &&
    compareVersions(minorVersion(remoteServer), minorVersion(MIN_CLUSTER_VERSION)) >= 0 &&
    compareVersions(minorVersion(remoteMinCluster), minorVersion(SERVER_VERSION)) <= 0;
  const refusal = !compatible
    ? "incompatible version"
    : clusterId === idHex(local.clusterId)
      ? undefined
      : "cluster ID mismatch";
  if (refusal !== undefined) {
    const what =
      refusal === "cluster ID mismatch" ? "request cluster ID mismatch" : "failed version compatibility check";
    logger.warn(what, {
      "local-member-id": idHex(local.memberId),
      "local-member-cluster-id": idHex(local.clusterId),
      "local-member-server-version": SERVER_VERSION_TEXT,
      "local-member-server-minimum-cluster-version": MIN_CLUSTER_VERSION_TEXT,
      "remote-peer-server-name": truncateForLog(exchange.header("x-server-from") ?? ""),
      "remote-peer-server-version": truncateForLog(exchange.header("x-server-version") ?? ""),
      "remote-peer-server-minimum-cluster-version": truncateForLog(exchange.header("x-min-cluster-version") ?? ""),
      "remote-peer-cluster-id": truncateForLog(clusterId ?? ""),
    });
  }
  return refusal;
}

/** The member ID and peer URLs that a request's headers claim for its sender. Undefined unless both are present. */
export function senderOf(exchange: HttpExchange): { id: bigint; urls: string[] } | undefined {
  const id = parseIdHex(exchange.header("x-server-from") ?? "");
  const urls = exchange.header("x-peerurls") ?? "";
  return id === undefined || urls === "" ? undefined : { id, urls: urls.split(",") };
}

/** True if a peer with this X-Server-Version response header supports both kinds of Raft stream. */
export function speaksStreams(header: string | undefined): boolean {
  const remote = headerVersion(header);
  return remote !== undefined && compareVersions(minorVersion(remote), version(2, 1)) >= 0;
}

/** A missing version header means etcd 2.0, which sent none. */
function headerVersion(header: string | undefined): Version | undefined {
  return parseVersion(header === undefined || header === "" ? "2.0.0" : header);
}
