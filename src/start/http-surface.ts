/**
 * Builds the server's plain HTTP handlers (etcd server/embed/etcd.go, serveClients and serveMetrics). Client addresses
 * serve the gRPC gateway, health, version, metrics, debug variables and profiles, subject to access control. Metrics
 * addresses serve only metrics and health.
 */

import { ACTIVITY_PATH } from "../base/member-activity.ts";
import type { MetricFamilies } from "../base/metric-families.ts";
import { parseBigJson } from "../base/text/big-json.ts";
import { refuseGateway, refuseV2Api, refuseV3Alpha } from "../etcd/api/http/absent-apis.ts";
import { AccessControl } from "../etcd/api/http/access-control.ts";
import { installDebugVars } from "../etcd/api/http/debug-vars.ts";
import { gatewayHandler } from "../etcd/api/http/gateway.ts";
import { HealthPages } from "../etcd/api/http/health.ts";
import { metricsHandler, newScrapeCounters } from "../etcd/api/http/metrics.ts";
import { installProfiles } from "../etcd/api/http/profiles.ts";
import { HttpRouter } from "../etcd/api/http/router.ts";
import { webSocketGateway } from "../etcd/api/http/websocket.ts";
import { memberMetricFamilies, metricsPortFamilies } from "../etcd/api/monitoring/member-families.ts";
import { memberHoldings } from "../etcd/api/monitoring/memory-holders.ts";
import { descriptorLimit, memoryStatistics } from "../etcd/api/monitoring/process-metrics.ts";
import { NodeProfiler } from "../etcd/api/monitoring/profiler.ts";
import { healthSource } from "../etcd/api/services/health-source.ts";
import { redactArguments } from "../etcd/member/config/options/secrets.ts";
import { serveVersion } from "../etcd/member/peer/member-handler.ts";
import type { PeerMetrics } from "../etcd/member/peer/peer-metrics.ts";
import { statusText } from "../etcd/raft/status.ts";
import type { HttpHandler } from "../wire/http/http-exchange.ts";
import type { UpgradeHandler } from "../wire/http/upgrade.ts";
import type { TransportMetrics } from "../wire/server/transport-metrics.ts";
import type { ClientMemory } from "../wire/socket/client-memory.ts";
import type { RunningMember } from "./running-member.ts";

export interface HttpSurface {
  /** The handler for the client addresses. */
  readonly client: HttpHandler;
  /** The rules for browsers, which also apply to gRPC responses and to the peer port. */
  readonly access: AccessControl;
  /** Handles WebSocket upgrades on the client addresses. Undefined if the gRPC gateway is disabled. */
  readonly upgrade: UpgradeHandler | undefined;
  /** The handler for --listen-metrics-urls. */
  readonly metrics: HttpHandler;
}

export function httpSurface(
  running: RunningMember,
  platform: {
    /** The metrics of the transports that serve clients. Calls through the gateway are counted there too. */
    readonly metrics: TransportMetrics;
    readonly clientMemory: ClientMemory;
    /** The size limit of one gRPC message. */
    readonly messageBytesMax: number;
    readonly peers: PeerMetrics;
    readonly servesClients: () => boolean;
    readonly activity: HttpHandler;
  },
): HttpSurface {
  const { member } = running;
  const { clock, config, logger } = member;
  const health = new HealthPages(logger);
  const scrapes = newScrapeCounters();
  // Built at the first scrape, when the start has added all its jobs.
  let families: MetricFamilies | undefined;
  let portFamilies: MetricFamilies | undefined;
  const sources = {
    transport: platform.metrics,
    health: health.counters,
    scrapes,
    peers: platform.peers,
  };
  const clientPage = (): MetricFamilies => (families ??= memberMetricFamilies(running, sources));
  const metricsPage = (): MetricFamilies => (portFamilies ??= metricsPortFamilies(clientPage(), running));
  const source = healthSource(member);
  const client = new HttpRouter();
  const metrics = new HttpRouter();
  health.install(client, source);
  // The metrics port opens before the client port, so its health check must also consider whether clients are served
  // yet.
  health.install(metrics, { ...source, servesClients: platform.servesClients });
  client.on("/metrics", metricsHandler({ text: () => clientPage().text() }, scrapes, clock));
  metrics.on("/metrics", metricsHandler({ text: () => metricsPage().text() }, scrapes, clock));
  client.on(ACTIVITY_PATH, platform.activity);
  client.on("/version", (exchange) => serveVersion(exchange, member.state.versions()));
  refuseV2Api(client, logger);
  refuseV3Alpha(client, logger);
  // These pages need no login, and a prefix quota names keys.
  const commandLine = redactArguments(process.argv, ["prefix-quota"]);
  installDebugVars(client, {
    client_memory: () => {
      const { transitBytes, transitBytesMax, lasting, lastingBytes, lastingBytesMax, evictions, refusals } =
        platform.clientMemory;
      return {
        bytes: transitBytes + lasting.watches + lasting.streams,
        limit_bytes: transitBytesMax + lastingBytes,
        closed_connections: evictions,
        refusals,
        transit_bytes: transitBytes,
        lasting_bytes: lastingBytes,
        lasting_limit_bytes: lastingBytesMax,
      };
    },
    cmdline: () => commandLine,
    file_descriptor_limit: descriptorLimit,
    memstats: memoryStatistics,
    "raft.status": () => {
      const parsed = parseBigJson(statusText(member.node.status()));
      return parsed.ok ? parsed.value : null;
    },
  });
  if (config.enablePprof || config.logging.level === "debug")
    installProfiles(client, new NodeProfiler(clock, commandLine, () => memberHoldings(member)), clock);
  const access = new AccessControl(config, logger);
  let upgrade: UpgradeHandler | undefined;
  if (config.enableGrpcGateway) {
    const gateway = gatewayHandler({
      methods: running.methods,
      metrics: platform.metrics,
      tracer: member.tracer,
      clock,
      logger,
      messageBytesMax: platform.messageBytesMax,
    });
    client.on("/v3/", gateway);
    upgrade = webSocketGateway({ access, gateway, clock, logger, messageBytesMax: platform.messageBytesMax * 2 });
  } else refuseGateway(client, logger);
  return { client: access.guard(client.handle), access, upgrade, metrics: access.guardPages(metrics.handle) };
}
