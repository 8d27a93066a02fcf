/** Renewals of leases through the gRPC proxy, which has two ways to one member. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { EtcdClient } from "../src/client/etcd-client.ts";
import { CutProxy } from "./support/cut-proxy.ts";
import { LocalCluster } from "./support/local-cluster.ts";
import { startLocalProxy } from "./support/local-proxy.ts";

test("renewals leave an endpoint that has fallen silent, though other clients keep the shared stream in use", async () => {
  const cluster = await LocalCluster.start(1, {});
  const { clientUrl } = cluster.members[0]!;
  const port = Number(new URL(clientUrl).port);
  const [first, second] = [await CutProxy.start(port), await CutProxy.start(port)];
  second.refuses = true;
  const proxy = await startLocalProxy([first, second].map((way) => `127.0.0.1:${way.port}`));
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  const direct = new EtcdClient({ endpoints: clientUrl });
  try {
    const { id } = await direct.lease(60);
    const lease = client.leases.keepAlive(id, 60);
    await once(lease, "renewed");
    second.refuses = false;
    first.freeze();
    assert.equal(await lease.keepAliveOnce({ timeoutMs: 20_000 }), 60);
  } finally {
    for (const each of [client, direct, proxy, first, second, cluster]) await each.close();
  }
});
