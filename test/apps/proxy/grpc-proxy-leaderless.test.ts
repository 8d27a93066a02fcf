/** The gRPC proxy when one of its endpoints has no leader, as a member that is cut off from the others. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { until } from "../../support/until.ts";

let healthy: LocalCluster;
let broken: LocalCluster;

before(async () => {
  [healthy, broken] = await Promise.all([LocalCluster.start(1, {}), LocalCluster.start(2, {})]);
  await broken.stopMember(1);
  const client = new EtcdClient({ endpoints: broken.members[0]!.clientUrl });
  await until(async () => (await client.maintenance.status()).leader === 0n, "the member has no leader");
  await client.close();
});

after(() => Promise.all([healthy.close(), broken.close()]));

async function throughProxy(clusters: LocalCluster[], use: (client: EtcdClient) => Promise<void>): Promise<void> {
  const proxy = await startLocalProxy(clusters.map(({ members }) => members[0]!.clientUrl));
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    // Until all endpoints are connected, calls rotate only among those that are.
    const seen = new Set<bigint>();
    await until(
      async () => seen.add((await client.maintenance.status()).leader).size === Math.min(2, clusters.length),
      "both kinds of members have answered",
    );
    await use(client);
  } finally {
    await client.close();
    await proxy.close();
  }
}

for (const healthyCount of [1, 2])
  test(`watches that require a leader start while ${healthyCount} of ${healthyCount + 1} endpoints have one`, () =>
    throughProxy([broken, ...Array.from({ length: healthyCount }, () => healthy)], async (client) => {
      const heard = new Set<string>();
      const keys = ["a", "b", "c", "d", "e"].map((key) => `${healthyCount}/${key}`);
      const direct = new EtcdClient({ endpoints: healthy.members[0]!.clientUrl });
      for (const key of keys) await direct.put(key, "");
      await direct.close();
      for (const key of keys) client.watch(key, { startRevision: 1 }).on("put", () => heard.add(key));
      await until(() => heard.size === keys.length, "all watches have had their event");
    }));

test("a watch that requires a leader gets an error when no endpoint has one", () =>
  throughProxy([broken], async (client) => {
    const [error] = await once(client.watch("k"), "disconnected");
    assert.equal(error.kind, "NoLeader");
  }));

test("none of many clients that start watching at once gets a no-leader error", async (t) => {
  const proxy = await startLocalProxy([broken, broken, healthy].map(({ members }) => members[0]!.clientUrl));
  const clients = Array.from({ length: 30 }, () => new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` }));
  t.after(() => Promise.all([...clients, proxy].map((each) => each.close())));
  await until(async () => (await clients[0]!.maintenance.status()).leader !== 0n, "the good member has answered");
  await Promise.all(clients.map((client) => client.maintenance.status()));
  const told: string[] = [];
  const watchers = clients.flatMap((client) => Array.from({ length: 20 }, (_, at) => client.watch(`k${at}`)));
  for (const watcher of watchers) watcher.on("disconnected", ({ kind }) => told.push(kind));
  await Promise.all(watchers.map(({ established }) => established));
  assert.deepEqual([...new Set(told)], []);
});
