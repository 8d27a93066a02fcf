/** Creates the transport for each kind of listener: clients, metrics and peers. */

import { nodeProcessMemory } from "../base/io/node/node-process-memory.ts";
import { ACTIVITY_PATH } from "../base/member-activity.ts";
import { MESSAGE_OVERHEAD_BYTES } from "../etcd/member/config/memory-budget.ts";
import { type DatabaseTickets, TICKETS_PATH } from "../etcd/member/peer/database-tickets.ts";
import type { PeerNetwork } from "../etcd/member/peer/peer-network.ts";
import { SNAPSHOT_PATH } from "../etcd/member/peer/snapshot-body.ts";
import { Transport } from "../wire/server/transport.ts";
import { TransportMetrics } from "../wire/server/transport-metrics.ts";
import { DEFAULT_LIMITS, requestLimits } from "../wire/socket/limits.ts";
import { httpSurface } from "./http-surface.ts";
import type { ActivityPages } from "./listeners/activity-pages.ts";
import { guardPeerRoutes } from "./listeners/peer-access.ts";
import type { RunningMember } from "./running-member.ts";

/**
 * No timeout: the request body of a watch through the gateway stays open for as long as the client wants. The gateway
 * has its own timeout for the bodies of other calls.
 */
const CLIENT_REQUEST_TIMEOUT_MS = 0;
/**
 * No timeout, as in etcd. A client or proxy that sends a POST on a connection that was just closed does not retry it.
 */
const CLIENT_IDLE_TIMEOUT_MS = 0;
/** etcd's peer listeners close a connection on which nothing arrives for this long. */
const PEER_HEADER_TIMEOUT_MS = 5000;
/**
 * Very long, because a snapshot transfer takes time in proportion to the database size. The peer network aborts a
 * transfer that stalls.
 */
const PEER_REQUEST_TIMEOUT_MS = 24 * 3600 * 1000;

export interface Transports {
  /** Serves gRPC, and also plain HTTP unless --listen-client-http-urls is set. */
  readonly client: Transport;
  readonly clientHttp: Transport;
  readonly metricsHttp: Transport;
  readonly peer: Transport;
}

interface ClientConnections {
  /** The connection limit for all client addresses together. */
  readonly connectionsMax: number;
  readonly onAccepted: () => void;
  /** Returns true once all client listeners are serving. */
  readonly areServed: () => boolean;
  readonly activity: ActivityPages;
}

/** Creates the transports. They do not listen yet. */
export function createTransports(
  running: RunningMember,
  peers: PeerNetwork,
  tickets: DatabaseTickets,
  clients: ClientConnections,
): Transports {
  const { connectionsMax, onAccepted, areServed, activity } = clients;
  const { clientMemory, clock, config, logger, tracer } = running.member;
  const messageBytesMax = config.maxRequestBytes + MESSAGE_OVERHEAD_BYTES;
  const keepalive = {
    intervalMs: config.grpcKeepaliveIntervalMs,
    timeoutMs: config.grpcKeepaliveTimeoutMs,
    minTimeMs: config.grpcKeepaliveMinTimeMs,
  };
  // 0 means no limit, as in grpc-go.
  const concurrentStreamsMax = config.maxConcurrentStreams || Number.POSITIVE_INFINITY;
  // Allow twice the message size, because a received message is counted twice while it is passed to its handler.
  const gatheredBytesMax = Math.max(DEFAULT_LIMITS.gatheredBytesMax, 2 * messageBytesMax);
  const limits = { ...requestLimits(messageBytesMax), concurrentStreamsMax, gatheredBytesMax };
  const metrics = new TransportMetrics(config.metrics === "extensive");
  clientMemory.measureWith(nodeProcessMemory());
  const http = httpSurface(running, {
    metrics,
    clientMemory,
    messageBytesMax,
    peers: peers.metrics,
    servesClients: areServed,
    activity: activity.forClients,
  });
  const forClients = {
    clock,
    logger,
    keepalive,
    metrics,
    clientMemory,
    onAccepted,
    observer: running.member.features,
    limits: {
      ...limits,
      connectionsMax,
      // No separate limit on buffered request bytes: `clientMemory` limits them for all clients together.
      gatheredBytesMax: Number.POSITIVE_INFINITY,
      http1RequestTimeoutMs: CLIENT_REQUEST_TIMEOUT_MS,
      http1IdleTimeoutMs: CLIENT_IDLE_TIMEOUT_MS,
    },
  };
  const splitHttp = config.listenClientHttpUrls.length > 0;
  // On a TLS port that also serves HTTP, etcd passes gRPC through Go's HTTP server, which does not limit the rate of
  // pings. Existing clients are configured to rely on that.
  const withHttp = { http: http.client, upgrade: http.upgrade, allowsTlsPings: true };
  return {
    client: new Transport({
      ...forClients,
      router: running.methods,
      shedder: running.shedder,
      tracer,
      ...(splitHttp ? {} : { ...withHttp, originHeaders: http.access.originHeaders }),
    }),
    clientHttp: new Transport({ ...forClients, ...withHttp }),
    metricsHttp: new Transport({
      clock,
      logger,
      keepalive,
      limits,
      clientMemory,
      isForMonitoring: true,
      http: http.metrics,
      allowsTlsPings: true,
    }),
    peer: new Transport({
      clock,
      logger,
      keepalive,
      limits: {
        ...limits,
        http1HeaderTimeoutMs: PEER_HEADER_TIMEOUT_MS,
        http1RequestTimeoutMs: PEER_REQUEST_TIMEOUT_MS,
      },
      http: http.access.guardPeers(
        guardPeerRoutes(running.member, peers, (exchange) => {
          if (exchange.path === ACTIVITY_PATH) activity.forPeers(exchange);
          else if (exchange.path === TICKETS_PATH) tickets.serve(exchange);
          else peers.handler(exchange);
        }),
      ),
      uploadPath: SNAPSHOT_PATH,
    }),
  };
}
