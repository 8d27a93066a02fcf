/** A gRPC proxy in this process, in front of endpoints of the test's choice. */

import { GrpcProxy, type GrpcProxyOptions } from "../../src/apps/proxy/grpc/grpc-proxy.ts";
import type { Clock } from "../../src/base/io/clock.ts";
import { type Logger, SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";

export function startLocalProxy(
  endpoints: readonly string[],
  options: Partial<GrpcProxyOptions> = {},
  logger: Logger = SILENT_LOGGER,
  clock: Clock = new NodeClock(),
): Promise<GrpcProxy> {
  return GrpcProxy.start(
    {
      listen: { host: "127.0.0.1", port: 0 },
      listenTls: undefined,
      keepalive: {},
      concurrentStreamsMax: Number.POSITIVE_INFINITY,
      endpoints,
      clusterTls: undefined,
      schemeTls: undefined,
      clusterKeepalive: undefined,
      sendBytesMax: 1.5 * 1024 * 1024,
      receiveBytesMax: 2 ** 31 - 1,
      syncIntervalMs: 0,
      advertiseClientUrl: "",
      ownTls: undefined,
      resolverPrefix: "",
      resolverTtlSeconds: 0,
      hostName: "host",
      namespace: "",
      leasingPrefix: "",
      keepsOrder: false,
      logsMessages: false,
      enablePprof: false,
      metrics: undefined,
      ...options,
    },
    { clock, logger },
  );
}
