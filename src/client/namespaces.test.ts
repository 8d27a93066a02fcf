/** Keys that pass between a namespace and what is outside of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../server/index.ts";
import { EtcdClient } from "./etcd-client.ts";
import { op } from "./operation.ts";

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
