/** The environment of a repair, with real sockets and a real archive. */
import type { ArchivedDatabase, RepairRequest } from "../../backup/repair/archived-database.ts";
import { WriterThread } from "../../backup/writer/worker-writer.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { type Settlement, settlement } from "../../base/settlement.ts";
import type { Clock } from "../../io/clock.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import { PeerRequests } from "../../net/peer/peer-requests.ts";
import type { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import type { CallStatus } from "../../net/transport/client/grpc-client-call.ts";
import { GrpcError } from "../../net/transport/client/grpc-error.ts";
import { MaintenanceService, SnapshotResponse, StatusResponse } from "../../proto/generated/rpc.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { dataDir } from "../../storage/data-dir.ts";
import type { ServerTls } from "../../tls/server-tls.ts";
import { withJoinChannel } from "../join/grpc-cluster-admin.ts";
import { nodeJoinEnvironment } from "../join/node-join.ts";
import { type MemberConfig, requestTimeoutMs } from "../member-config.ts";
import type { Outside } from "../member-environment.ts";
import { peerDialer } from "../peers.ts";
import type { RepairArchive, RepairEnvironment } from "./repair-environment.ts";

/** A hash reads the peer's whole database. */
const HASH_TIMEOUT_MS = 60_000;
const STALL_MS = 60_000;
const QUEUED_BYTES_MAX = 8 << 20;
/** An unreachable store must not hold up a start. */
const ARCHIVE_END_TIMEOUT_MS = 10_000;
const NO_BYTES = new Uint8Array(0);

/** `closed`: aborts the transfers and waits of a repair when the server is closed. */
export function nodeRepairEnvironment(
  config: MemberConfig,
  outside: Outside,
  tls: ServerTls,
  closed: AbortSignal,
): RepairEnvironment {
  const { clock } = outside;
  const join = nodeJoinEnvironment(config, outside, tls);
  return {
    ...join,
    peers: {
      ...join.peers,
      probe: (url) =>
        closed.aborted ? Promise.reject(new BootstrapError("the server is closed")) : join.peers.probe(url),
    },
    closed,
    dirs: dataDir(config.dataDir, config.walDir),
    backup: config.backupUrl === "" ? undefined : workerRepairArchive(config, clock, closed),
    async hashKv(peerUrls, clusterId, revision) {
      const dialer = peerDialer(config, { ...outside, logger: SILENT_LOGGER }, tls.dialPeers);
      const requests = new PeerRequests({ dialer, clock, logger: SILENT_LOGGER, timeoutMs: HASH_TIMEOUT_MS });
      return await untilClosed(
        closed,
        () => dialer.close(),
        () => requests.hashKv(peerUrls, clusterId, revision),
      );
    },
    withPeerDatabase: (endpoint, use) =>
      withJoinChannel(endpoint, { ...outside, config }, (channel) =>
        untilClosed(
          closed,
          () => channel.close(),
          async () => {
            const timeoutMs = requestTimeoutMs(config);
            const status = await channel.unary(MaintenanceService.status.path, NO_BYTES, { timeoutMs });
            const { header, dbSize } = StatusResponse.decode(status);
            const chunks = (): AsyncIterable<Uint8Array> => snapshotChunks(channel, clock);
            return await use({ clusterId: header?.clusterId ?? 0n, sizeBytes: dbSize, chunks });
          },
        ),
      ),
  };
}

/** Calls `close` after `run`, or earlier to abort it. */
async function untilClosed<T>(closed: AbortSignal, close: () => void, run: () => Promise<T>): Promise<T> {
  closed.addEventListener("abort", close);
  try {
    closed.throwIfAborted();
    return await run();
  } finally {
    closed.removeEventListener("abort", close);
    close();
  }
}

async function* snapshotChunks(channel: GrpcChannel, clock: Clock): AsyncGenerator<Uint8Array> {
  const queue: Uint8Array[] = [];
  let queuedBytes = 0;
  let end: CallStatus | undefined;
  let arrival: Settlement<void> | undefined;
  const call = channel.open(MaintenanceService.snapshot.path, {
    onMessage(message) {
      const { blob } = SnapshotResponse.decode(message);
      queue.push(blob);
      queuedBytes += blob.length;
      if (queuedBytes > QUEUED_BYTES_MAX) call.pauseReceiving();
      arrival?.resolve();
    },
    onEnd(status) {
      end = status;
      arrival?.resolve();
    },
  });
  call.sendLast(NO_BYTES);
  while (queue.length > 0 || end === undefined) {
    if (queue.length === 0) {
      arrival = settlement();
      const timer = clock.setTimer(STALL_MS, () => call.cancel("the snapshot has stalled"));
      await arrival.promise;
      timer.cancel();
      continue;
    }
    const chunk = Buffer.concat(queue.splice(0));
    queuedBytes = 0;
    if (end === undefined) call.resumeReceiving();
    yield chunk;
  }
  if (end.code !== GrpcCode.OK) throw new GrpcError(end);
}

function workerRepairArchive(config: MemberConfig, clock: Clock, closed: AbortSignal): RepairArchive {
  const request = async <T>(message: RepairRequest, timeoutMs?: number): Promise<T> => {
    const thread = new WriterThread({ url: config.backupUrl, recipients: [] });
    const close = (): void => void thread.close();
    const timer = timeoutMs === undefined ? undefined : clock.setTimer(timeoutMs, close);
    return await untilClosed(closed, close, () => thread.call<T>("repair", [message])).finally(() => timer?.cancel());
  };
  const identityFiles = config.backupIdentityFile === "" ? [] : [config.backupIdentityFile];
  return {
    build: (query, path) => request<ArchivedDatabase>({ kind: "build", query, path, identityFiles }),
    endOf: (history) => request<number | undefined>({ kind: "end", history }, ARCHIVE_END_TIMEOUT_MS),
    restoreLoss: (dirs, point) => request<string | undefined>({ kind: "loss", dirs, point }),
  };
}
