/**
 * Maintains the cluster version and the storage version. The leader raises or lowers the cluster version to the version
 * that all members run, and every member then migrates its database to match (etcd
 * server/etcdserver/version/monitor.go).
 */

import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ClusterVersionSetRequest, DowngradeInfoSetRequest } from "../../../base/proto/generated/membership.ts";
import {
  minorVersionText,
  parseVersion,
  type Version,
  versionLessThan,
  versionText,
} from "../../../base/text/semver.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import { entriesMinimumVersion } from "../../state/version/entry-version.ts";
import { SERVER_VERSION, SERVER_VERSION_TEXT } from "../../state/version/server-version.ts";
import { detectStorageVersion, migrateStorage, storageVersionToSet } from "../../state/version/storage-version.ts";
import { decideClusterVersion, isDowngradeComplete, type MemberVersions } from "../../state/version/version-monitor.ts";
import type { MemberHost } from "../member-host.ts";
import type { PeerRequests } from "../peer-transport.ts";
import type { SnapshotKeeper } from "../snapshot/snapshot-keeper.ts";

export type VersionHost = Pick<
  MemberHost,
  "clusterId" | "features" | "isLeader" | "isReplaying" | "isStopping" | "logger" | "memberId" | "proposer" | "state"
>;

export class VersionKeeper {
  readonly #member: VersionHost;
  readonly #requests: Pick<PeerRequests, "versions">;
  readonly #snapshots: Pick<SnapshotKeeper, "entriesSinceSnapshot">;

  constructor(
    member: VersionHost,
    requests: Pick<PeerRequests, "versions">,
    snapshots: Pick<SnapshotKeeper, "entriesSinceSnapshot">,
  ) {
    this.#member = member;
    this.#requests = requests;
    this.#snapshots = snapshots;
  }

  /** Logs the server version and the cluster version with which the member starts. */
  logStart(): void {
    const { clusterId, logger, memberId, state } = this.#member;
    const version = state.cluster.version;
    if (version !== undefined)
      logger.info("set cluster version from store", { "cluster-version": minorVersionText(version) });
    logger.info("starting etcd server", {
      "local-member-id": idHex(memberId),
      "local-server-version": SERVER_VERSION_TEXT,
      ...(version === undefined ? {} : { "cluster-id": idHex(clusterId) }),
      "cluster-version": version === undefined ? "to_be_decided" : minorVersionText(version),
    });
  }

  /** Updates both versions if needed. Called every few seconds, and at the start of a leader's term. */
  monitor(): void {
    const { isStopping, logger } = this.#member;
    if (isStopping) return;
    this.#updateClusterVersion().catch((error: unknown) => {
      if (!this.#member.isStopping) logger.warn("failed to update cluster version", { error: reasonOf(error) });
    });
    this.updateStorageVersion();
  }

  /**
   * Called every --downgrade-check-time. The leader completes a downgrade once every member runs the target version.
   */
  checkDowngrade(): void {
    const { isStopping, isLeader, isReplaying, logger, state } = this.#member;
    if (isStopping || !isLeader || isReplaying || !state.cluster.downgradeInfo.enabled) return;
    this.#endDowngrade().catch((error: unknown) => {
      if (!this.#member.isStopping) logger.warn("failed to cancel downgrade", { error: reasonOf(error) });
    });
  }

  async #endDowngrade(): Promise<void> {
    const { logger, proposer } = this.#member;
    const versions = await this.#memberVersions();
    const { downgradeInfo } = this.#member.state.cluster;
    if (this.#member.isStopping || !downgradeInfo.enabled) return;
    if (!isDowngradeComplete(downgradeInfo, [...versions.values()])) {
      for (const [id, at] of versions)
        if (at !== undefined && !isDowngradeComplete(downgradeInfo, [at]))
          logger.warn("remotes server has mismatching etcd version", {
            "remote-member-id": idHex(id),
            "current-server-version": at.server,
            "target-version": downgradeInfo.targetVersion,
          });
      return;
    }
    logger.info("the cluster has been downgraded", { "cluster-version": downgradeInfo.targetVersion });
    const request = DowngradeInfoSetRequest.encode({ enabled: false, ver: "" });
    await proposer.request(RequestField.DowngradeInfoSet, request);
  }

  /** Fetches the versions of all members. The value is undefined for a member that does not respond. */
  async #memberVersions(): Promise<ReadonlyMap<bigint, MemberVersions | undefined>> {
    const { logger, memberId, state } = this.#member;
    const { cluster } = state;
    const others = cluster.members().filter(({ id }) => id !== memberId);
    const requests = others.map(async ({ id, peerURLs }) => [id, await this.#requests.versions(peerURLs)] as const);
    const known = new Map(await Promise.all(requests));
    known.set(memberId, {
      server: SERVER_VERSION_TEXT,
      cluster: cluster.version === undefined ? "not_decided" : versionText(cluster.version),
    });
    const versions = new Map(cluster.memberIds().map((id) => [id, known.get(id)]));
    for (const [id, at] of versions)
      if (at === undefined && !this.#member.isStopping)
        logger.warn("failed to get version", { "remote-member-id": idHex(id) });
    return versions;
  }

  async #updateClusterVersion(): Promise<void> {
    const { isLeader, isReplaying, features, logger, proposer } = this.#member;
    // A member with --follow takes its cluster version from the source cluster.
    if (!isLeader || isReplaying || features.source !== undefined) return;
    const versions = await this.#memberVersions();
    for (const [id, at] of versions)
      if (versionLessThan(SERVER_VERSION, parseVersion(at?.server ?? "") ?? SERVER_VERSION))
        logger.warn("leader found higher-versioned member", {
          "local-member-version": SERVER_VERSION_TEXT,
          "remote-member-id": idHex(id),
          "remote-member-version": at?.server,
        });
    const { cluster } = this.#member.state;
    const decision = decideClusterVersion(cluster.version, [...versions.values()], cluster.downgradeInfo);
    if (decision.kind !== "set" || this.#member.isStopping) return;
    const ver = versionText(decision.version);
    const shown = minorVersionText(decision.version);
    if (cluster.version === undefined)
      logger.info("setting up initial cluster version using v3 API", { "cluster-version": shown });
    else {
      const change = { from: minorVersionText(cluster.version), to: shown };
      logger.info("updating cluster version using v3 API", change);
    }
    await proposer.request(RequestField.ClusterVersionSet, ClusterVersionSetRequest.encode({ ver }));
    logger.info("cluster version is updated", { "cluster-version": shown });
    this.updateStorageVersion();
  }

  /** Logs a change of the cluster version. Every member does so. */
  logClusterVersion(before: Version | undefined, now: Version): void {
    const { clusterId, logger, memberId } = this.#member;
    const local = { "cluster-id": idHex(clusterId), "local-member-id": idHex(memberId) };
    const shown = minorVersionText(now);
    if (before === undefined) logger.info("set initial cluster version", { ...local, "cluster-version": shown });
    else logger.info("updated cluster version", { ...local, from: minorVersionText(before), to: shown });
    logger.info("enabled capabilities for version", { "cluster-version": shown });
  }

  updateStorageVersion(): void {
    const { isStopping, logger, state } = this.#member;
    if (isStopping) return;
    const { backend, cluster } = state;
    const target = storageVersionToSet(cluster.version, detectStorageVersion(backend));
    if (target === undefined) return;
    const migrated = migrateStorage(backend, target, entriesMinimumVersion(this.#snapshots.entriesSinceSnapshot()));
    backend.endBatch();
    const version = versionText(target);
    if (!migrated.ok) {
      logger.warn("failed to update storage version", { "cluster-version": version, error: migrated.reason });
      return;
    }
    logger.info("updated storage version", { "new-storage-version": version });
    const { enabled, targetVersion } = cluster.downgradeInfo;
    const versions = { "target-version": targetVersion, "server-version": SERVER_VERSION_TEXT };
    if (enabled) logger.info("The server is ready to downgrade", versions);
  }
}
