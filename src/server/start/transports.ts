/** What answers on each kind of listener: to clients, to those who read metrics, and to peers. */
import { ACTIVITY_PATH } from "../../base/member-activity.ts";
import { collectDeadBuffers } from "../../io/node/dead-buffers.ts";
import type { PeerNetwork } from "../../net/peer/peer-network.ts";
import { SNAPSHOT_PATH } from "../../net/peer/snapshot-body.ts";
import { Transport } from "../../net/transport/server/transport.ts";
import { TransportMetrics } from "../../net/transport/server/transport-metrics.ts";
import { DEFAULT_LIMITS, requestLimits } from "../../net/transport/socket/limits.ts";
import type { ActivityPages } from "../cluster/activity-pages.ts";
import { MESSAGE_OVERHEAD_BYTES } from "../config/memory-budget.ts";
import { httpSurface } from "./http-surface.ts";
import type { RunningMember } from "./running-member.ts";

/**
 * None: the body of a watch through the gateway stays open as long as its client likes. The gateway limits those of
 * other calls.
 */
const CLIENT_REQUEST_TIMEOUT_MS = 0;
/**
 * None, as in etcd: a client or proxy that sends a POST on a connection that was just closed does not send it again.
 */
const CLIENT_IDLE_TIMEOUT_MS = 0;
/** etcd's listeners for peers end connections on which nothing arrives for this long. */
const PEER_HEADER_TIMEOUT_MS = 5000;
/** A snapshot takes as long as its database is large; one that no longer moves is ended by the peer network. */
const PEER_REQUEST_TIMEOUT_MS = 24 * 3600 * 1000;

export interface Transports {
  /** gRPC, and plain HTTP where it has no listeners of its own. */
  readonly client: Transport;
  readonly clientHttp: Transport;
  readonly metricsHttp: Transport;
  readonly peer: Transport;
}

interface ClientConnections {
  /** On all their addresses together. */
  readonly connectionsMax: number;
  readonly onAccepted: () => void;
  /** Whether all their listeners serve. */
  readonly areServed: () => boolean;
  readonly activity: ActivityPages;
}

/** Nothing listens yet. */
export function createTransports(running: RunningMember, peers: PeerNetwork, clients: ClientConnections): Transports {
  const { connectionsMax, onAccepted, areServed, activity } = clients;
  const { clientMemory, clock, config, logger, tracer } = running.member;
  const messageBytesMax = config.maxRequestBytes + MESSAGE_OVERHEAD_BYTES;
  const keepalive = {
    intervalMs: config.grpcKeepaliveIntervalMs,
    timeoutMs: config.grpcKeepaliveTimeoutMs,
    minTimeMs: config.grpcKeepaliveMinTimeMs,
  };
  // 0 is no limit, as in grpc-go.
  const concurrentStreamsMax = config.maxConcurrentStreams || Number.POSITIVE_INFINITY;
  // A message counts twice while it is handed over.
  const gatheredBytesMax = Math.max(DEFAULT_LIMITS.gatheredBytesMax, 2 * messageBytesMax);
  const limits = { ...requestLimits(messageBytesMax), concurrentStreamsMax, gatheredBytesMax };
  const metrics = new TransportMetrics(config.metrics === "extensive");
  clientMemory.onTurnover = collectDeadBuffers;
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
    limits: {
      ...limits,
      connectionsMax,
      // The memory of all clients bounds these.
      gatheredBytesMax: Number.POSITIVE_INFINITY,
      http1RequestTimeoutMs: CLIENT_REQUEST_TIMEOUT_MS,
      http1IdleTimeoutMs: CLIENT_IDLE_TIMEOUT_MS,
    },
  };
  const splitHttp = config.listenClientHttpUrls.length > 0;
  // Where etcd serves HTTP over TLS, gRPC passes through Go's HTTP server too, which counts no pings. Clients are set
  // up accordingly.
  const withHttp = { http: http.client, upgrade: http.upgrade, allowsTlsPings: true };
  return {
    client: new Transport({
      ...forClients,
      router: running.methods,
      tracer,
      ...(splitHttp ? {} : { ...withHttp, originHeaders: http.originHeaders }),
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
      http: (exchange) => (exchange.path === ACTIVITY_PATH ? activity.forPeers : peers.handler)(exchange),
      uploadPath: SNAPSHOT_PATH,
    }),
  };
}
