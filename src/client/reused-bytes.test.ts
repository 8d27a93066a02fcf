/** Tests that the client copies bytes that it keeps, so that callers can reuse their buffers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../start/index.ts";
import { EtcdClient } from "./etcd-client.ts";
import { op } from "./kv/operation.ts";
import { compare } from "./kv/transaction.ts";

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

test("a watch and a namespace copy their keys", async () => {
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

test("conditions, operations and entries() copy their keys", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const key of ["a", "b", "c"]) await client.put(key, key);
  const buffer = Buffer.alloc(1);
  const entries = client.entries({ from: buffer.fill("c") });
  const { succeeded } = await client
    .txn()
    .if(compare.missing(buffer.fill("z")), compare.value("a", "=", buffer.fill("a")))
    .then(op.delete({ prefix: buffer }), op.put(buffer.fill("d"), buffer), op.get(buffer.fill("b")))
    .commit();
  const read: string[] = [];
  for await (const { key, value } of entries) read.push(`${key}=${value}`);
  assert.deepEqual([succeeded, read.join(), await client.count({ from: "a", to: "c" })], [true, "c=c,d=d", 1]);
});

test("a put in a transaction keeps its lease when the options object changes later", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const options = { lease: 0n };
  const put = op.put("a", "", options);
  const { id } = await client.lease(60);
  await client.stm((transaction) => {
    transaction.put("b", "", options);
    options.lease = id;
  });
  await client.txn().then(put).commit();
  assert.deepEqual([(await client.get("a"))?.lease, (await client.get("b"))?.lease], [0n, 0n]);
});

test("a campaign publishes the value that it was called with", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const election = client.election("chair");
  const value = Buffer.from("one");
  const elected = election.campaign(value);
  value.write("two");
  await elected;
  assert.equal((await election.leader())?.value, "one");
});
