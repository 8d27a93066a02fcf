/** Renewals of leases through the gRPC proxy. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { EtcdError } from "../../../src/client/errors.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { CutProxy } from "../../support/cut-proxy.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";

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

test("a renewal that is not permitted ends only the streams that asked for it", async (t) => {
  await using etcd = await startEtcd();
  const proxy = await startLocalProxy([etcd.clientUrl]);
  t.after(() => proxy.close());
  await using root = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "x" } });
  const [one, two, forbidden] = [await root.lease(60), await root.lease(60), await root.lease(60)];
  await root.put("k", "", { lease: forbidden });
  for (const name of ["root", "user"]) await root.auth.addUser(name, "x");
  await root.auth.addRole("root");
  await root.auth.grantRole("root", "root");
  await root.auth.enable();
  await using user = new EtcdClient({
    endpoints: `127.0.0.1:${proxy.port}`,
    auth: { username: "user", password: "x" },
  });
  const outcomes = [one, forbidden, two].map(({ id }) =>
    user.leases.keepAliveOnce(id).catch((error: EtcdError) => error.kind),
  );
  assert.deepEqual(await Promise.all(outcomes), [60, "PermissionDenied", 60]);
});
