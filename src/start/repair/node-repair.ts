/**
 * The production implementation of RepairEnvironment, the external dependencies of a member's start and repair: real
 * sockets and a real backup archive.
 */

import { rm } from "node:fs/promises";
import type { Clock } from "../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import type { DatabaseTickets } from "../../etcd/member/peer/database-tickets.ts";
import { PeerRequests } from "../../etcd/member/peer/peer-requests.ts";
import type { SourceDialer } from "../../features/standby/source-link.ts";
import type { RepairRequest } from "../../recovery/backup/repair/archived-database.ts";
import type { FirstStartRequest } from "../../recovery/backup/restore/first-start.ts";
import { callWorker } from "../../recovery/backup/writer/worker-writer.ts";
import { memberAsClient } from "../../wire/client/connection-advice.ts";
import type { ServerTls } from "../../wire/tls/server-tls.ts";
import { sourceDialConfig } from "../../wire/tls/standby-access.ts";
import { dialWithJoinTls, grpcClusterAdmin, readJoinPassword } from "../join/grpc-cluster-admin.ts";
import { httpJoinPeers } from "../join/http-join-peers.ts";
import { workerArchive, workerSnapshot } from "../join/worker-archive.ts";
import type { ActivityPorts } from "../listeners/activity-ports.ts";
import { peerDialer } from "../listeners/peers.ts";
import { untilClosed, withPeerDatabase } from "./peer-database.ts";
import type { RepairArchive, RepairEnvironment } from "./repair-environment.ts";

/** Long, because the peer reads its whole database to compute a hash. */
const HASH_TIMEOUT_MS = 60_000;
/** The timeout for reading the archive's last index. An unreachable backup store must not block a start. */
const ARCHIVE_END_TIMEOUT_MS = 5000;

interface PortParts {
  readonly tls: ServerTls;
  readonly activityPorts: ActivityPorts;
  readonly tickets: DatabaseTickets;
}

/** `closed` fires when the server is closed, and aborts the transfers and waits of a repair. */
export function nodeRepairEnvironment(
  config: MemberConfig,
  platform: Platform,
  { tls, activityPorts, tickets }: PortParts,
  closed: AbortSignal,
): RepairEnvironment {
  const { clock } = platform;
  const peers = httpJoinPeers(config, platform, tls, activityPorts, tickets);
  return {
    ...platform,
    config,
    dirs: dataDir(config.dataDir, config.walDir),
    admin: grpcClusterAdmin(config, clock, platform.secondOpinions),
    peers: {
      ...peers,
      probe: (url, sender) =>
        closed.aborted ? Promise.reject(new BootstrapError("the server is closed")) : peers.probe(url, sender),
    },
    archive: config.backupUrl === "" ? undefined : workerArchive(config, platform),
    snapshot: config.initialClusterFromSnapshot === "" ? undefined : workerSnapshot(config, platform),
    removeTree: (path) => rm(path, { recursive: true, force: true }),
    closed,
    sourceDialer: nodeSourceDialer(config, platform),
    backup: config.backupUrl === "" ? undefined : workerRepairArchive(config, clock, closed),
    async hashKv(peerUrls, clusterId, revision) {
      const dialer = peerDialer(config, { ...platform, logger: SILENT_LOGGER }, tls.dialPeers);
      const requests = new PeerRequests({ dialer, clock, logger: SILENT_LOGGER, timeoutMs: HASH_TIMEOUT_MS });
      return await untilClosed(
        closed,
        () => dialer.close(),
        () => requests.hashKv(peerUrls, clusterId, revision),
      );
    },
    withPeerDatabase: (source, owner, use) =>
      withPeerDatabase({ config, platform, tls, tickets, closed }, source, owner, use),
  };
}

function workerRepairArchive(config: MemberConfig, clock: Clock, closed: AbortSignal): RepairArchive {
  const request = async <T>(message: RepairRequest, timeoutMs?: number): Promise<T> => {
    const call = new AbortController();
    const abort = (): void => call.abort();
    const timer = timeoutMs === undefined ? undefined : clock.setTimer(timeoutMs, abort);
    const run = (): Promise<T> => callWorker<T>(config.backupUrl, "repair", message, call.signal);
    return await untilClosed(closed, abort, run).finally(() => timer?.cancel());
  };
  const identityFiles = config.backupIdentityFile === "" ? [] : [config.backupIdentityFile];
  return {
    build: (query, path) => request({ kind: "build", query, path, identityFiles }),
    leadOver: (query) => request({ kind: "lead", query }, ARCHIVE_END_TIMEOUT_MS),
    restoreAdvice(member) {
      const advice: FirstStartRequest = { kind: "advice", member, identityFile: config.backupIdentityFile };
      return callWorker(config.backupUrl, "firstStart", advice);
    },
    restoreLoss: (dirs, point) => request({ kind: "loss", dirs, point }),
  };
}

/**
 * Dials the cluster that a standby replicates, with the --join-* credentials. The files are read on each use, so they
 * can be rotated.
 */
function nodeSourceDialer(config: MemberConfig, { clock, secondOpinions }: Platform): SourceDialer {
  const purpose = { verb: "follow", hop: memberAsClient({ address: "--follow", prefix: "--join-" }) };
  return {
    dial: (endpoint) => dialWithJoinTls(endpoint, { config: sourceDialConfig(config), clock, secondOpinions }, purpose),
    password: () => readJoinPassword(config.joinPasswordFile),
  };
}
