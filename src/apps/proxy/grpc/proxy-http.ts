/**
 * The proxy's HTTP endpoints (etcd server/proxy/grpcproxy/metrics.go, health.go): `/metrics` relays a member's metrics,
 * `/health` checks the cluster, and `/proxy/metrics` and `/proxy/health` report on the proxy itself.
 */

import { get as getHttp } from "node:http";
import { get as getHttps } from "node:https";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { tlsServerName } from "../../../base/go/go-address.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { Semaphore } from "../../../base/io/semaphore.ts";
import { MetricFamilies } from "../../../base/metric-families.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import { parseEndpoint } from "../../../client/connection/endpoint.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { refuseV2Api } from "../../../etcd/api/http/absent-apis.ts";
import { AccessControl } from "../../../etcd/api/http/access-control.ts";
import { HealthPages } from "../../../etcd/api/http/health.ts";
import { metricsHandler, newScrapeCounters } from "../../../etcd/api/http/metrics.ts";
import { installProfiles } from "../../../etcd/api/http/profiles.ts";
import { HttpRouter } from "../../../etcd/api/http/router.ts";
import { grpcFamilies, tlsFamilies } from "../../../etcd/api/monitoring/network-families.ts";
import { processFamilies } from "../../../etcd/api/monitoring/process-metrics.ts";
import { NodeProfiler } from "../../../etcd/api/monitoring/profiler.ts";
import { serverNameOf } from "../../../wire/client/dialling.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpExchange, HttpHandler } from "../../../wire/http/http-exchange.ts";
import type { TransportMetrics } from "../../../wire/server/transport-metrics.ts";
import { withHostLookup } from "../../../wire/socket/host-lookup.ts";
import { type DialTls, useSecondOpinionForRequest } from "../../../wire/socket/second-opinion.ts";
import type { ProxyCounters } from "../proxy-counters.ts";

export interface ProxyHttpOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: ProxyCounters;
  readonly transport: TransportMetrics;
  /** The member whose metrics are relayed, as `host:port` or a URL. */
  readonly metricsEndpoint: string;
  /** TLS options for fetching the member's metrics over https. */
  readonly tls: () => DialTls | undefined;
  /** A client of the cluster. */
  readonly cluster: EtcdClient;
  /** A client of this proxy's advertised address, or undefined if there is none. */
  readonly self: EtcdClient | undefined;
  readonly enablePprof: boolean;
}

const HEALTH_TIMEOUT_MS = 1000;
const WATCH_TIMEOUT_MS = 3000;
/** The key that a health check reads. */
const HEALTH_KEY = "a";
/**
 * Limits concurrent metrics fetches. Each opens a connection to the member, and one client connection can request
 * thousands.
 */
const METRICS_FETCHES_MAX = 8;

/**
 * Returns the HTTP handlers for the client listener and for --metrics-addr. Only the client listener serves profiling
 * data.
 */
export function proxyHttp(options: ProxyHttpOptions): { readonly client: HttpHandler; readonly metrics: HttpHandler } {
  const { clock, logger, cluster, self } = options;
  const health = new HealthPages(logger.with({ caller: "etcdhttp/health.go" }));
  const scrapes = newScrapeCounters();
  const families = proxyFamilies(options);
  const client = new HttpRouter();
  const metrics = new HttpRouter();
  refuseV2Api(client);
  const scrape = metricsHandler(families, scrapes, clock);
  const fetches = new Semaphore({ activeMax: METRICS_FETCHES_MAX });
  for (const router of [client, metrics]) {
    router.on("/metrics", (exchange) => passMetrics(exchange, fetches, options));
    router.on("/proxy/metrics", scrape);
    health.installPage(router, "/health", async () => (await clusterHealth(cluster)) || memberHealth(cluster));
    health.installPage(router, "/proxy/health", async () => (await ownHealth(self, clock)) || memberHealth(cluster));
  }
  if (options.enablePprof) installProfiles(client, new NodeProfiler(clock, process.argv.slice(0, 2)), clock);
  const access = new AccessControl({ hostWhitelist: [] }, logger);
  return { client: access.guardPages(client.handle), metrics: access.guardPages(metrics.handle) };
}

async function clusterHealth(client: EtcdClient): Promise<string> {
  try {
    await client.get(HEALTH_KEY, { timeoutMs: HEALTH_TIMEOUT_MS });
    return "";
  } catch (error) {
    // PermissionDenied still proves that the cluster responds.
    if (error instanceof EtcdError && error.kind === "PermissionDenied") return "";
    return `GET ERROR:${reasonOf(error)}`;
  }
}

/** A standby that has stopped following still serves reads, so ask its health service too. */
async function memberHealth(client: EtcdClient): Promise<string> {
  // A failure is no evidence: the read has just succeeded, and another proxy has no health service.
  const isServing = await client.maintenance.isServing({ timeoutMs: HEALTH_TIMEOUT_MS }).catch(() => true);
  return isServing ? "" : "NOT SERVING";
}

async function ownHealth(client: EtcdClient | undefined, clock: Clock): Promise<string> {
  if (client === undefined) return "no connection to proxy";
  const reason = await clusterHealth(client);
  if (reason !== "") return reason;
  const watcher = client.watch(HEALTH_KEY);
  const timer = clock.setTimer(WATCH_TIMEOUT_MS, () => void watcher.cancel());
  try {
    await watcher.established;
    return "";
  } catch {
    return "WATCH TIMEOUT";
  } finally {
    timer.cancel();
    void watcher.cancel();
  }
}

function passMetrics(exchange: HttpExchange, fetches: Semaphore, options: ProxyHttpOptions): void {
  fetches
    .run(() => fetchMetrics(exchange, options), exchange)
    .then(
      (page) => exchange.respond(200, { "content-type": "text/plain; version=0.0.4" }, page),
      () => httpError(exchange, 500, "Internal server error"),
    );
}

function fetchMetrics(
  exchange: HttpExchange,
  { metricsEndpoint, tls: currentTls }: ProxyHttpOptions,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    // The client may have disconnected just as its fetch got a slot.
    if (exchange.cancelled) throw etcdError("Canceled");
    // As in etcd, an endpoint without a scheme uses TLS if the request to the proxy did.
    const { address, tls: isTls } = parseEndpoint(metricsEndpoint, exchange.connection.tls !== undefined);
    const get = isTls ? getHttps : getHttp;
    const tls = isTls ? currentTls() : undefined;
    const host = serverNameOf(address);
    const options = { ...address, host, path: "/metrics", servername: tlsServerName(host), ...tls, agent: false };
    const request = withHostLookup((byName) => get({ ...options, ...byName }));
    useSecondOpinionForRequest(request, tls?.secondOpinion);
    request.on("error", reject).on("response", (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.on("error", reject);
      response.on("end", () => resolve(Buffer.concat(chunks)));
    });
    // Abort when the client disconnects, or an unresponsive member would occupy the fetch slot forever.
    setCallbacks(exchange, { onCancel: () => request.destroy(etcdError("Canceled")) });
  });
}

function proxyFamilies({ counters, transport }: ProxyHttpOptions): MetricFamilies {
  const f = new MetricFamilies();
  f.gauge("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits", () => counters.cacheHits);
  f.gauge("etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached", () => counters.cacheKeys);
  f.gauge("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses", () => counters.cacheMisses);
  f.counter(
    "etcd_grpc_proxy_events_coalescing_total",
    "Total number of events coalescing",
    () => counters.eventsCoalesced,
  );
  f.gauge("etcd_grpc_proxy_watchers_coalescing_total", "Total number of current watchers coalescing", () =>
    counters.watchersCoalesced(),
  );
  grpcFamilies(f, transport);
  tlsFamilies(f, counters);
  processFamilies(f);
  return f;
}
