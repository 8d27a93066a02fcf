/**
 * --dial-keepalive-time, --dial-keepalive-timeout and the dial timeout also apply to the gRPC proxy's own requests to
 * the cluster.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../../../src/start/index.ts";
import { GrpcChannel } from "../../../src/wire/client/grpc-channel.ts";
import { CutProxy } from "../../support/cut-proxy.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { until } from "../../support/until.ts";

test("the proxy drops its own connection to an unresponsive member as the keepalive flags specify", async (t) => {
  await using etcd = await startEtcd({ config: { grpcKeepaliveMinTimeMs: 1 } });
  const way = await CutProxy.start(etcd.port);
  t.after(() => way.close());
  const clusterKeepalive = { intervalMs: 200, timeoutMs: 200 };
  const proxy = await startLocalProxy([`127.0.0.1:${way.port}`], { clusterKeepalive });
  t.after(() => proxy.close());
  const isHealthy = async () => (await (await fetch(`http://127.0.0.1:${proxy.port}/health`)).text()).includes("true");
  await until(isHealthy, "it is connected");
  way.freeze();
  await until(isHealthy, "it has connected again", 10_000);
});

test("the proxy's own connection to a distant member gets twenty seconds to connect, like those for its clients", async (t) => {
  const dials = t.mock.method(GrpcChannel, "startDialling").mock;
  const proxy = await startLocalProxy(["127.0.0.1:1"], { resolverPrefix: "proxies", resolverTtlSeconds: 5 });
  t.after(() => proxy.close());
  await until(() => dials.callCount() > 0);
  assert.equal(dials.calls[0]!.arguments[0].dialTimeoutMs, 20_000);
});
