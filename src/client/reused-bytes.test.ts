/** What is kept for later does not change with the buffer that it was given in. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../server/index.ts";
import { EtcdClient } from "./etcd-client.ts";

test("a software transaction may read and write all its keys through one buffer", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.put("c", "old");
  const buffer = Buffer.alloc(1);
  await client.stm(async (transaction) => {
    assert.equal(await transaction.get(buffer.fill("c")), "old");
    transaction.delete(buffer);
    for (const key of ["a", "b"]) transaction.put(buffer.fill(key), buffer);
  });
  const { kvs } = await client.range({ prefix: "" });
  assert.equal(kvs.map(({ key, value }) => `${key}=${value}`).join(), "a=a,b=b");
});

test("a watch and a namespace keep their keys", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const buffer = Buffer.from("a");
  const space = client.namespace(buffer);
  const watcher = client.watch({ prefix: buffer }, { startRevision: 1 });
  buffer.fill("0");
  await client.put("0", "");
  await space.put("1", "");
  await client.put("a2", "");
  for await (const { kv } of watcher) {
    assert.equal(kv.key, "a1");
    break;
  }
});

test("a prefix may be a Buffer, whose slice() makes no copy", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const key of ["a1", "a2", "b1"]) await client.put(key, "");
  const prefix = Buffer.from("a");
  assert.deepEqual([await client.count({ prefix }), prefix.toString()], [2, "a"]);
});
