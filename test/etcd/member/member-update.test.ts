/** Peer URLs that a member update must reject. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { LocalCluster } from "../../support/local-cluster.ts";

test("a rejected update of peer URLs stays without effect after a restart (in etcd it takes effect)", {
  timeout: 60_000,
}, async () => {
  const cluster = await LocalCluster.start(1, {});
  const client = new EtcdClient({ endpoints: [cluster.members[0]!.clientUrl] });
  try {
    const [self] = await client.cluster.members();
    const { member } = await client.cluster.add(["http://127.0.0.1:1"], { isLearner: true });
    await assert.rejects(client.cluster.update(member!.id, self!.peerURLs), /Peer URLs already exists/);
    const before = await client.cluster.members();
    await cluster.stopMember(0);
    await cluster.startMember(0);
    assert.deepEqual(await client.cluster.members(), before);
  } finally {
    await client.close();
    await cluster.close();
  }
});

test("peer URLs are refused if etcd would panic at them, or if they are very many or long", async (t) => {
  await using etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: [`127.0.0.1:${etcd.port}`] });
  t.after(() => client.close());
  const { member } = await client.cluster.add(["http://127.0.0.1:1"], { isLearner: true });
  for (const urls of [[], ["127.0.0.1:2"], Array(101).fill("http://127.0.0.1:2"), [`http://${"a".repeat(1024)}:2`]]) {
    await assert.rejects(client.cluster.update(member!.id, urls), /URLs are invalid/);
    await assert.rejects(client.cluster.add(urls, { isLearner: true }), /URLs are invalid/);
  }
  await client.cluster.update(member!.id, ["http://127.0.0.1:2"]);
});
