/** The gRPC proxy's own requests to the cluster, after its configured endpoint has gone away. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Logger, SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { CutProxy } from "../../support/cut-proxy.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { until } from "../../support/until.ts";

test("with auto sync, the proxy's health check and registration also use the members' client URLs", async (t) => {
  await using etcd = await startEtcd();
  await using direct = new EtcdClient({ endpoints: etcd.clientUrl });
  const given = await CutProxy.start(etcd.port);
  const lines: string[] = [];
  const logger: Logger = { ...SILENT_LOGGER, info: (message) => void lines.push(message), with: () => logger };
  const options = { syncIntervalMs: 50, resolverPrefix: "proxies", resolverTtlSeconds: 2, advertiseClientUrl: "own:1" };
  const proxy = await startLocalProxy([`127.0.0.1:${given.port}`], options, logger);
  t.after(() => proxy.close());
  const registration = () => direct.get("proxies/own:1");
  await until(async () => (await registration()) !== undefined, "it is registered");
  await until(() => lines.includes("endpoints of the cluster have changed"), "the member's URL is known");
  await given.close();

  const health = await fetch(`http://127.0.0.1:${proxy.port}/health`);
  assert.deepEqual(await health.json(), { health: "true", reason: "" });
  // On a busy machine, such a short lease may have expired already.
  await until(async () => {
    const kv = await registration();
    return (
      kv !== undefined &&
      direct.leases.revoke(kv.lease).then(
        () => true,
        () => false,
      )
    );
  }, "its lease is revoked");
  await until(async () => (await registration()) !== undefined, "it is registered again");
});
