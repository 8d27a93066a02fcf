/**
 * Downloads the database of another member. etcd-ts serves it on the peer port, without a quorum or a login, if it
 * can tell that the caller is a member (`peer-access.ts`). Otherwise, and from etcd, it takes the Snapshot RPC on the
 * client port, which needs both.
 */

import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { MaintenanceService, StatusResponse } from "../../base/proto/generated/rpc.ts";
import { type MemberConfig, requestTimeoutMs } from "../../etcd/member/config/member-config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { DATABASE_STALL_MS } from "../../etcd/member/peer/database-copies.ts";
import { requestDatabase } from "../../etcd/member/peer/database-request.ts";
import type { DatabaseTickets } from "../../etcd/member/peer/database-tickets.ts";
import type { Owner } from "../../recovery/rules/facts.ts";
import { responseBody } from "../../wire/client/response-body.ts";
import { type SnapshotSource, snapshotChunks } from "../../wire/client/snapshot-download.ts";
import { onlyAttemptLimits, SnapshotAttempt } from "../../wire/client/snapshot-limits.ts";
import type { ServerTls } from "../../wire/tls/server-tls.ts";
import { withJoinChannel } from "../join/grpc-cluster-admin.ts";
import { peerDialer } from "../listeners/peers.ts";
import { type DatabaseSource, type PeerDatabase, RepairRefusal } from "./repair-environment.ts";

const NO_BYTES = new Uint8Array(0);

interface DownloadParts {
  readonly config: MemberConfig;
  readonly platform: Platform;
  readonly tls: Pick<ServerTls, "dialPeers">;
  readonly tickets: DatabaseTickets;
  /** Fires when the server is closed, and aborts the download. */
  readonly closed: AbortSignal;
}

/**
 * Implements `RepairEnvironment.withPeerDatabase`. If the peer port admits the caller but refuses the database, the
 * client port is not tried, because the reason may be that the peer is damaged.
 */
export async function withPeerDatabase<T>(
  parts: DownloadParts,
  source: DatabaseSource,
  owner: Owner,
  use: (database: PeerDatabase) => Promise<T>,
): Promise<T> {
  const { config, platform, tls, tickets, closed } = parts;
  const dialer = peerDialer(config, { ...platform, logger: SILENT_LOGGER }, tls.dialPeers);
  const request = { dialer, clock: platform.clock, local: { ...owner, peerUrls: [] }, source, tickets };
  const copied = await untilClosed(
    closed,
    () => dialer.close(),
    async () => {
      const database = await requestDatabase({ ...request, timeoutMs: requestTimeoutMs(config) });
      return database && { result: await use(database) };
    },
  );
  if (copied !== undefined) return copied.result;
  let failure: unknown = new RepairRefusal("it has no client URL");
  for (const endpoint of source.clientURLs) {
    try {
      return await withSnapshotCall(parts, endpoint, owner, use);
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

function withSnapshotCall<T>(
  { config, platform, closed }: DownloadParts,
  endpoint: string,
  { clusterId }: Owner,
  use: (database: PeerDatabase) => Promise<T>,
): Promise<T> {
  return withJoinChannel(endpoint, { ...platform, config }, (channel) =>
    untilClosed(
      closed,
      () => channel.close(),
      async () => {
        const timeoutMs = requestTimeoutMs(config);
        const status = await channel.unary(MaintenanceService.status.path, NO_BYTES, { timeoutMs });
        const { header, dbSize } = StatusResponse.decode(status);
        if (header?.clusterId !== clusterId) throw new RepairRefusal(`${endpoint} leads to another cluster`);
        const { clock } = platform;
        const peer: SnapshotSource = { body: (call) => responseBody(channel, clock, call) };
        const limits = { ...onlyAttemptLimits(dbSize), silenceMs: DATABASE_STALL_MS };
        const chunks = () => snapshotChunks(peer, new SnapshotAttempt(clock, limits), "snapshot");
        return await use({ sizeBytes: dbSize, chunks });
      },
    ),
  );
}

/** Runs `run` and then calls `close`. If the `closed` signal fires first, `close` is called early to abort `run`. */
export async function untilClosed<T>(closed: AbortSignal, close: () => void, run: () => Promise<T>): Promise<T> {
  closed.addEventListener("abort", close);
  try {
    closed.throwIfAborted();
    return await run();
  } finally {
    closed.removeEventListener("abort", close);
    close();
  }
}
