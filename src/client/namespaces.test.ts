/** Tests how keys are translated between a namespace and the whole key space. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../start/index.ts";
import { EtcdClient } from "./etcd-client.ts";
import { op } from "./kv/operation.ts";

test("a nested transaction stays in its namespace", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const key of ["app/a", "other"]) await client.put(key, "");
  const emptying = client
    .namespace("app/")
    .txn()
    .then(op.delete({ prefix: "" }, { prevKv: true }));
  const outer = await client.txn().then(emptying.asOperation()).commit();
  assert.ok(outer.succeeded && outer.results[0].succeeded);
  assert.equal(outer.results[0].results[0].prevKvs.map(({ key }) => key).join(), "a");
  assert.equal(await client.count("other"), 1);
});

test("a client with a namespace strips the prefix from a lease's keys", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await using app = new EtcdClient({ endpoints: etcd.clientUrl, namespace: "app/" });
  const lease = await app.lease(60);
  for (const key of ["a", "app/mine", "other/key"]) await client.put(key, "", { lease });
  const { keys } = await app.leases.timeToLive(lease.id, { keys: true });
  assert.equal(keys.map((key) => Buffer.from(key)).join(), "mine");
});

test("a range that ends at a zero byte extends to the last key, as in etcd, also in a namespace", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const key of ["a/1", "a/2", "b"]) await client.put(key, "");
  assert.equal((await client.range({ from: "a/2", to: "\0" })).count, 2);
  assert.equal((await client.namespace("a/").range({ from: "2", to: "\0" })).count, 1);
});

test("a range stays within its namespace, and previous values have the prefix stripped", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const key of ["a", "b/1", "b/2", "c"]) await client.put(key, "");
  const space = client.namespace("b/");
  assert.deepEqual([await space.count({ from: "" }), await space.count({ from: "", to: "2" })], [2, 1]);
  await using watcher = space.watch("1", { prevKv: true });
  await watcher.established;
  assert.equal((await space.put("1", "", { prevKv: true })).prevKv?.key, "1");
  assert.equal((await watcher.next()).value?.prevKv?.key, "1");
});
