/**
 * The production implementation of RepairEnvironment, the external dependencies of a member's start and repair: real
 * sockets and a real backup archive.
 */

import { rm } from "node:fs/promises";
import type { RepairRequest } from "../../../backup/repair/archived-database.ts";
import type { FirstStartRequest } from "../../../backup/restore/first-start.ts";
import { callWorker } from "../../../backup/writer/worker-writer.ts";
import type { Clock } from "../../../io/clock.ts";
import { SILENT_LOGGER } from "../../../io/logger.ts";
import type { DatabaseTickets } from "../../../net/peer/database-tickets.ts";
import { PeerRequests } from "../../../net/peer/peer-requests.ts";
import { memberAsClient } from "../../../net/transport/client/connection-advice.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import { dataDir } from "../../../storage/data-dir.ts";
import type { ServerTls } from "../../../tls/server-tls.ts";
import { sourceDialConfig } from "../../../tls/standby-access.ts";
import type { MemberConfig } from "../../config/member-config.ts";
import type { Platform } from "../../member/member-environment.ts";
import type { ActivityPorts } from "../activity-ports.ts";
import type { SourceDialer } from "../follow/source-link.ts";
import { dialWithJoinTls, grpcClusterAdmin, readJoinPassword } from "../join/grpc-cluster-admin.ts";
import { httpJoinPeers } from "../join/http-join-peers.ts";
import { workerArchive, workerSnapshot } from "../join/worker-archive.ts";
import { peerDialer } from "../peers.ts";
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
    restoreAdvice(flags) {
      const advice: FirstStartRequest = { kind: "advice", flags, identityFile: config.backupIdentityFile };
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
