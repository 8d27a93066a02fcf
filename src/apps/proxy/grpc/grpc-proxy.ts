/**
 * Assembles the gRPC proxy for one cluster (etcd server/etcdmain/grpc_proxy.go). One listener serves the gRPC services
 * and plain HTTP, and an optional second listener serves metrics.
 *
 *   const listen = { host: "127.0.0.1", port: 0 };
 *   const proxy = await GrpcProxy.start({ ...DEFAULTS, listen, endpoints: ["127.0.0.1:2379"] }, { clock, logger });
 *   proxy.port;
 *   await proxy.close();
 */

import { utf8 } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { memoryLimits } from "../../../base/io/node/memory-usage.ts";
import { nodeProcessMemory } from "../../../base/io/node/node-process-memory.ts";
import { ElectionService } from "../../../base/proto/generated/election.ts";
import { LockService } from "../../../base/proto/generated/lock.ts";
import { AuthService, MaintenanceService } from "../../../base/proto/generated/rpc.ts";
import type { MachineSettings, PoolOptions } from "../../../client/connection/connection-pool.ts";
import { parseEndpoint } from "../../../client/connection/endpoint.ts";
import { EtcdClient, type EtcdClientOptions } from "../../../client/etcd-client.ts";
import { clientMemoryLimits, processBytes } from "../../../etcd/member/config/memory-budget.ts";
import { GRPC_DIAL_TIMEOUT_MS } from "../../../wire/client/dialling.ts";
import { proxyFromEnvironment, proxyOf } from "../../../wire/client/proxy-from-environment.ts";
import type { GrpcMethod } from "../../../wire/grpc/server-call.ts";
import { DEFAULT_KEEPALIVE, type KeepaliveOptions } from "../../../wire/http2/keepalive.ts";
import type { ListenAddress } from "../../../wire/server/incoming-sockets.ts";
import { Transport } from "../../../wire/server/transport.ts";
import { TransportMetrics } from "../../../wire/server/transport-metrics.ts";
import { ClientMemory } from "../../../wire/socket/client-memory.ts";
import { requestLimits } from "../../../wire/socket/limits.ts";
import type { ListenerTls } from "../../../wire/socket/tls-context.ts";
import type { WithSecondOpinionPolicy } from "../../../wire/tls/second-opinion-policy.ts";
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
  /**
   * TLS options for connections to the cluster. If undefined, TLS is used only where the endpoint's scheme requires it.
   */
  readonly clusterTls: PoolOptions["tls"];
  /** TLS options for an `https://` or `unixs://` address when `clusterTls` or `ownTls` is undefined. */
  readonly schemeTls: MachineSettings["schemeTls"];
  readonly clusterKeepalive: PoolOptions["keepalive"];
  readonly sendBytesMax: number;
  readonly receiveBytesMax: number;
  /** The interval for syncing endpoints with the member list. 0 disables the sync. */
  readonly syncIntervalMs: number;
  /** Empty if the proxy advertises no address. */
  readonly advertiseClientUrl: string;
  /** TLS options with which this proxy connects to its own advertised address. */
  readonly ownTls: PoolOptions["tls"];
  /** The key prefix under which the proxy registers itself. Empty disables registration. */
  readonly resolverPrefix: string;
  readonly resolverTtlSeconds: number;
  readonly hostName: string;
  /** The prefix added to all keys. Empty means no namespace. */
  readonly namespace: string;
  /**
   * The key prefix under which the proxy records the keys that it owns and serves from memory ("leasing", see
   * leasing-kv.ts). Empty disables leasing.
   */
  readonly leasingPrefix: string;
  readonly keepsOrder: boolean;
  readonly logsMessages: boolean;
  readonly enablePprof: boolean;
  /** The separate listener for metrics, if any. */
  readonly metrics: { readonly listen: ListenAddress; readonly tls: ListenerTls | undefined } | undefined;
}

export interface ProxyPlatform extends WithSecondOpinionPolicy {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** grpc-go's default limit on the size of a request. */
const REQUEST_BYTES_MAX = 4 * 1024 * 1024;
/**
 * The interval at which members are pinged when leasing is on. Writers of a key wait for the proxy that owns it. With
 * the default ping timeout, they wait at most a minute if that proxy's member is unresponsive, which is as long as they
 * wait for a proxy that has crashed.
 */
const LEASING_PING_INTERVAL_MS = 30_000;

export class GrpcProxy {
  /** The port for clients, or 0 for a Unix socket. */
  readonly port: number;
  readonly metricsPort: number | undefined;
  readonly #close: () => Promise<void>;

  private constructor(port: number, metricsPort: number | undefined, close: () => Promise<void>) {
    this.port = port;
    this.metricsPort = metricsPort;
    this.#close = close;
  }

  /** Rejects with the system's error if it cannot listen on an address, and with TypeError for an invalid endpoint. */
  static async start(options: GrpcProxyOptions, platform: ProxyPlatform): Promise<GrpcProxy> {
    const { clock, logger } = platform;
    const counters = new ProxyCounters(platform.secondOpinions);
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
    const services = proxyServices(options, platform, { upstream, client: own.cluster, counters });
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
      platform,
    );
    clientMemory.measureWith(nodeProcessMemory());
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
    const measuring = clock.setRepeating(1000, () => clientMemory.measure());
    const close = async (): Promise<void> => {
      measuring.cancel();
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

  /** Stops the proxy at once. Its registration key is deleted when the key's lease expires. */
  close(): Promise<void> {
    return this.#close();
  }
}

/**
 * DIVERGES: with leasing, members are pinged even if keepalive is not configured (ADR 0040). A paused member does not
 * close its streams. The watch through which other proxies ask this one to give up a key would stay on that member,
 * while this proxy's lease is renewed elsewhere. No other client could then write the keys that this proxy owns.
 */
function clusterKeepalive({ clusterKeepalive: given, leasingPrefix }: GrpcProxyOptions): PoolOptions["keepalive"] {
  if (leasingPrefix === "" || (given?.intervalMs ?? 0) > 0) return given;
  return { ...given, intervalMs: LEASING_PING_INTERVAL_MS };
}

/**
 * Returns the keepalive options for the proxy's internal client. If keepalive is not configured, that client uses its
 * defaults.
 */
function ownKeepalive(options: GrpcProxyOptions): EtcdClientOptions {
  const { intervalMs = 0, timeoutMs = 0 } = options.clusterKeepalive ?? {};
  if (intervalMs === 0) return {};
  const keepaliveTimeoutMs = timeoutMs > 0 ? Math.ceil(timeoutMs) : DEFAULT_KEEPALIVE.timeoutMs;
  return { keepaliveIntervalMs: intervalMs, keepaliveTimeoutMs };
}

/** Builds the gRPC services. `run()` starts their background tasks, which last until `client` is closed. */
function proxyServices(
  options: GrpcProxyOptions,
  { clock, logger }: ProxyPlatform,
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
  // Size the response cache by the heap limit too, because the cache stores its requests as strings on the heap.
  const cacheBytesMax = Math.min(memoryBytes, heapBytes) / 8;
  return {
    methods: new Map<string, GrpcMethod>([
      ...forwardAll(upstream, AuthService),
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

/**
 * Builds the ordering and namespace layers. Returns undefined if neither is needed, so that requests are forwarded as
 * raw bytes.
 */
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
 * Creates the proxy's internal clients: `cluster` for health checks, registration and leasing, and `self` to check the
 * advertised address.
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
 * As in etcd, HTTPS_PROXY is used only if it applies to the first endpoint. So NO_PROXY need not list the members that
 * an endpoint sync discovers.
 */
function machineSettings({ schemeTls }: GrpcProxyOptions, firstEndpoint: string): MachineSettings {
  const { address } = parseEndpoint(firstEndpoint.trim(), false);
  const proxyFor = proxyFromEnvironment(process.env);
  const isBehindProxy = proxyOf(address, proxyFor) !== undefined;
  return { schemeTls, proxyFor: isBehindProxy ? proxyFor : undefined };
}
