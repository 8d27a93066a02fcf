/**
 * The gRPC proxy, put together: services in front of one cluster, on one listener with plain HTTP, and a second one for
 * metrics when asked for (etcd server/etcdmain/grpc_proxy.go).
 *
 *   const proxy = await GrpcProxy.start({ ...DEFAULTS, listen: { host: "127.0.0.1", port: 0 }, endpoints:
 *   ["127.0.0.1:2379"] }, outside);
 *   proxy.port;
 *   await proxy.close();
 */

import { utf8 } from "../../base/bytes.ts";
import type { MachineSettings, PoolOptions } from "../../client/connection/connection-pool.ts";
import { parseEndpoint } from "../../client/connection/endpoint.ts";
import { EtcdClient, type EtcdClientOptions } from "../../client/etcd-client.ts";
import type { Clock } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import { collectDeadBuffers } from "../../io/node/dead-buffers.ts";
import { memoryLimits } from "../../io/node/memory-usage.ts";
import { GRPC_DIAL_TIMEOUT_MS } from "../../net/transport/client/dialling.ts";
import { proxyFromEnvironment, proxyOf } from "../../net/transport/client/proxy-from-environment.ts";
import type { GrpcMethod } from "../../net/transport/grpc/server-call.ts";
import { DEFAULT_KEEPALIVE, type KeepaliveOptions } from "../../net/transport/http2/keepalive.ts";
import type { ListenAddress } from "../../net/transport/server/incoming-sockets.ts";
import { Transport } from "../../net/transport/server/transport.ts";
import { TransportMetrics } from "../../net/transport/server/transport-metrics.ts";
import { ClientMemory } from "../../net/transport/socket/client-memory.ts";
import { requestLimits } from "../../net/transport/socket/limits.ts";
import type { ListenerTls } from "../../net/transport/socket/tls-context.ts";
import { ElectionService } from "../../proto/generated/election.ts";
import { LockService } from "../../proto/generated/lock.ts";
import { AuthService, MaintenanceService } from "../../proto/generated/rpc.ts";
import { clientMemoryLimits, processBytes } from "../../server/config/memory-budget.ts";
import type { WithSecondOpinionPolicy } from "../../tls/second-opinion-policy.ts";
import { KeyNamespace } from "../kv/key-namespace.ts";
import { ClusterKv, type KvLayer } from "../kv/kv-layer.ts";
import { kvProxy } from "../kv/kv-proxy.ts";
import { NamespaceKv } from "../kv/namespace-kv.ts";
import { OrderingKv } from "../kv/ordering-kv.ts";
import { leaseProxy } from "../lease/lease-proxy.ts";
import { LeasingKv } from "../leasing/leasing-kv.ts";
import { ProxyCounters } from "../proxy-counters.ts";
import { Upstream } from "../upstream.ts";
import { namespaceWatch } from "../watch/namespace-watch.ts";
import { UpstreamWatches } from "../watch/upstream-watches.ts";
import type { StartWatch } from "../watch/watch-broadcast.ts";
import { watchProxy } from "../watch/watch-proxy.ts";
import { clusterProxy } from "./cluster-proxy.ts";
import { forwardAll } from "./forwarding.ts";
import { loggedRouter } from "./message-log.ts";
import { proxyHttp } from "./proxy-http.ts";
import { keepRegistered, RegisteredProxies } from "./registration.ts";

export interface GrpcProxyOptions {
  readonly listen: ListenAddress;
  readonly listenTls: ListenerTls | undefined;
  readonly keepalive: Partial<KeepaliveOptions>;
  readonly concurrentStreamsMax: number;
  readonly endpoints: readonly string[];
  /** To the cluster; undefined: no TLS unless a scheme says so. */
  readonly clusterTls: PoolOptions["tls"];
  /** For an `https://` or `unixs://` address when `clusterTls` or `ownTls` is undefined. */
  readonly schemeTls: MachineSettings["schemeTls"];
  readonly clusterKeepalive: PoolOptions["keepalive"];
  readonly sendBytesMax: number;
  readonly receiveBytesMax: number;
  /** 0: never. */
  readonly syncIntervalMs: number;
  /** Empty: none. */
  readonly advertiseClientUrl: string;
  /** How this proxy reaches the advertised address. */
  readonly ownTls: PoolOptions["tls"];
  /** Empty: not registered. */
  readonly resolverPrefix: string;
  readonly resolverTtlSeconds: number;
  readonly hostName: string;
  /** Empty: none. */
  readonly namespace: string;
  /** Empty: no leasing. */
  readonly leasingPrefix: string;
  readonly keepsOrder: boolean;
  readonly logsMessages: boolean;
  readonly enablePprof: boolean;
  /** Undefined: no listener of its own for metrics. */
  readonly metrics: { readonly listen: ListenAddress; readonly tls: ListenerTls | undefined } | undefined;
}

export interface ProxyOutside extends WithSecondOpinionPolicy {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** What grpc-go takes of one request by default. */
const REQUEST_BYTES_MAX = 4 * 1024 * 1024;
/**
 * With the default timeout of a ping, writers wait for an owner at a silent member no longer than for one that has
 * died: a minute.
 */
const LEASING_PING_INTERVAL_MS = 30_000;

export class GrpcProxy {
  /** Where clients connect; 0 on a socket file. */
  readonly port: number;
  readonly metricsPort: number | undefined;
  readonly #close: () => Promise<void>;

  private constructor(port: number, metricsPort: number | undefined, close: () => Promise<void>) {
    this.port = port;
    this.metricsPort = metricsPort;
    this.#close = close;
  }

  /** Rejects with the system's error when an address cannot be opened, with TypeError for text that is no endpoint. */
  static async start(options: GrpcProxyOptions, outside: ProxyOutside): Promise<GrpcProxy> {
    const { clock, logger } = outside;
    const counters = new ProxyCounters(outside.secondOpinions);
    const machine = machineSettings(options, options.endpoints[0] ?? "");
    const upstream = new Upstream({
      ...options,
      clock,
      logger,
      tls: options.clusterTls,
      machine,
      keepalive: clusterKeepalive(options),
      onEndpoints: (endpoints) => own.cluster.setEndpoints(endpoints),
    });
    const own = ownClients(options, machine, clock);
    const services = proxyServices(options, outside, { upstream, client: own.cluster, counters });
    const metrics = new TransportMetrics();
    const http = proxyHttp({
      clock,
      logger,
      counters,
      transport: metrics,
      metricsEndpoint: options.endpoints[Math.floor(clock.now()) % options.endpoints.length] ?? "",
      tls: () => options.clusterTls ?? options.schemeTls?.(),
      enablePprof: options.enablePprof,
      ...own,
    });
    const limits = memoryLimits();
    const freeBytes = limits.memoryBytes - processBytes(limits.memoryBytes);
    const clientMemory = new ClientMemory(
      clientMemoryLimits({ ...limits, freeBytes, dataHeapBytes: 0, messageBytesMax: REQUEST_BYTES_MAX }),
      outside,
    );
    clientMemory.onTurnover = collectDeadBuffers;
    const transport = new Transport({
      clock,
      logger,
      router: options.logsMessages ? loggedRouter(services.methods, logger) : services.methods,
      http: http.client,
      metrics,
      clientMemory,
      limits: { ...requestLimits(REQUEST_BYTES_MAX), concurrentStreamsMax: options.concurrentStreamsMax },
      keepalive: options.keepalive,
    });
    const metricsTransport =
      options.metrics === undefined
        ? undefined
        : new Transport({ clock, logger, clientMemory, isForMonitoring: true, http: http.metrics });
    const close = async (): Promise<void> => {
      upstream.close();
      await Promise.all([own.cluster.close(), own.self?.close()]);
      transport.destroy();
      metricsTransport?.destroy();
    };
    try {
      const { port } = await transport.listen(options.listen, options.listenTls);
      const other = await metricsTransport?.listen(options.metrics!.listen, options.metrics!.tls);
      services.run();
      return new GrpcProxy(port, other?.port, close);
    } catch (error) {
      await close();
      throw error;
    }
  }

  /** Ends everything at once. A registration goes with its lease. */
  close(): Promise<void> {
    return this.#close();
  }
}

/**
 * DIVERGES: with leasing, members are pinged also when nobody asked for it (ADR 0040). A paused member ends no stream:
 * the session's watch would stay there while its lease is renewed elsewhere, and nobody could write the keys that are
 * owned here.
 */
function clusterKeepalive({ clusterKeepalive: given, leasingPrefix }: GrpcProxyOptions): PoolOptions["keepalive"] {
  if (leasingPrefix === "" || (given?.intervalMs ?? 0) > 0) return given;
  return { ...given, intervalMs: LEASING_PING_INTERVAL_MS };
}

/** Where no pings are asked for, the proxy's own client keeps those that every client sends. */
function ownKeepalive(options: GrpcProxyOptions): EtcdClientOptions {
  const { intervalMs = 0, timeoutMs = 0 } = options.clusterKeepalive ?? {};
  if (intervalMs === 0) return {};
  const keepaliveTimeoutMs = timeoutMs > 0 ? Math.ceil(timeoutMs) : DEFAULT_KEEPALIVE.timeoutMs;
  return { keepaliveIntervalMs: intervalMs, keepaliveTimeoutMs };
}

/** The services, and what has to run beside them once they are open: until `client` is closed. */
function proxyServices(
  options: GrpcProxyOptions,
  { clock, logger }: ProxyOutside,
  parts: { readonly upstream: Upstream; readonly client: EtcdClient; readonly counters: ProxyCounters },
): { readonly methods: ReadonlyMap<string, GrpcMethod>; run(): void } {
  const { upstream, client, counters } = parts;
  const { resolverPrefix, leasingPrefix, advertiseClientUrl } = options;
  const space = options.namespace === "" ? undefined : new KeyNamespace(utf8(options.namespace));
  const watches = new UpstreamWatches(upstream);
  const atCluster: StartWatch = (watch, listener) => watches.watch(watch, listener);
  const start = space === undefined ? atCluster : namespaceWatch(atCluster, space);
  const bottom = new ClusterKv(upstream);
  const plain = kvLayers(options, bottom, upstream, space);
  const leasing =
    leasingPrefix === ""
      ? undefined
      : new LeasingKv({ below: plain ?? bottom, start, client, clock, logger, prefix: leasingPrefix });
  const layers = leasing ?? plain;
  const registered =
    resolverPrefix === "" ? undefined : new RegisteredProxies({ client, clock, logger, prefix: resolverPrefix });
  const { memoryBytes, heapBytes } = memoryLimits();
  // What was asked is kept as text, on the heap.
  const cacheBytesMax = Math.min(memoryBytes, heapBytes) / 8;
  return {
    methods: new Map<string, GrpcMethod>([
      ...kvProxy({ clock, upstream, layers, keepsOrder: options.keepsOrder, counters, cacheBytesMax }),
      ...watchProxy({
        start,
        kv: layers ?? bottom,
        counters,
        clock,
        logger: logger.with({ caller: "grpcproxy/watch.go" }),
      }),
      ...leaseProxy(upstream, space),
      ...clusterProxy({ ...options, upstream, registered: () => registered?.all ?? [] }),
      ...forwardAll(upstream, MaintenanceService),
      ...forwardAll(upstream, AuthService),
      ...forwardAll(upstream, ElectionService),
      ...forwardAll(upstream, LockService),
    ]),
    run() {
      if (leasing !== undefined) void leasing.run();
      if (registered === undefined) return;
      void keepRegistered({
        client,
        clock,
        logger,
        prefix: resolverPrefix,
        address: advertiseClientUrl,
        ttlSeconds: options.resolverTtlSeconds,
        hostName: options.hostName,
      });
      if (advertiseClientUrl !== "") void registered.follow();
    },
  };
}

/** Undefined where the bytes of requests pass through as they are. */
function kvLayers(
  options: GrpcProxyOptions,
  bottom: KvLayer,
  upstream: Upstream,
  space: KeyNamespace | undefined,
): KvLayer | undefined {
  const ordered = options.keepsOrder ? new OrderingKv(bottom, () => upstream.endpoints.length) : undefined;
  return space === undefined ? ordered : new NamespaceKv(ordered ?? bottom, space);
}

/**
 * Clients for the proxy's own sake: `cluster` for health, registration and leasing; `self` to check the advertised
 * address.
 */
function ownClients(
  options: GrpcProxyOptions,
  machine: MachineSettings,
  clock: Clock,
): { readonly cluster: EtcdClient; readonly self: EtcdClient | undefined } {
  const cluster = new EtcdClient({
    endpoints: options.endpoints,
    tls: options.clusterTls,
    machine,
    clock,
    dialTimeoutMs: GRPC_DIAL_TIMEOUT_MS,
    ...ownKeepalive(options),
    ...(options.namespace === "" ? {} : { namespace: options.namespace }),
  });
  const { advertiseClientUrl } = options;
  return {
    cluster,
    self:
      advertiseClientUrl === ""
        ? undefined
        : new EtcdClient({
            endpoints: advertiseClientUrl,
            tls: options.ownTls,
            machine: machineSettings(options, advertiseClientUrl.split(",")[0]!),
            clock,
          }),
  };
}

/**
 * As in etcd, no endpoint is reached through HTTPS_PROXY unless the first is: NO_PROXY need not name the members that a
 * sync finds.
 */
function machineSettings({ schemeTls }: GrpcProxyOptions, firstEndpoint: string): MachineSettings {
  const { address } = parseEndpoint(firstEndpoint.trim(), false);
  const proxyFor = proxyFromEnvironment(process.env);
  const isBehindProxy = proxyOf(address, proxyFor) !== undefined;
  return { schemeTls, proxyFor: isBehindProxy ? proxyFor : undefined };
}
