/** Tests that mistaken arguments are rejected at the call instead of causing harm later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../start/index.ts";
import { EtcdClient } from "./etcd-client.ts";
import { KeyPrefix } from "./kv/key-range.ts";
import { op } from "./kv/operation.ts";

test("a watch's start revision must be an integer, and a lease ID must be a bigint", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const startRevision of [Number.NaN, 2n as unknown as number])
    assert.throws(() => client.watch("a", { startRevision }), TypeError);
  for (const id of JSON.parse('["7", 7]')) assert.throws(() => client.leases.keepAlive(id, 60), TypeError);
});

test("a typed array of anything but bytes is rejected", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const view of [Float32Array.of(1.5, 300), new DataView(new ArrayBuffer(2))])
    await assert.rejects(client.put("a", view as unknown as Uint8Array), TypeError);
});

test("each branch of a transaction can be set only once", async () => {
  await using client = new EtcdClient();
  const transaction = client.txn().then(op.put("a", "")).else(op.put("b", ""));
  assert.throws(() => transaction.then(op.put("c", "")), TypeError);
  assert.throws(() => transaction.else(op.put("c", "")), TypeError);
});

test("a time or count that is not a number is rejected with its name", async () => {
  const wrong = { timeoutMs: "5000", dialTimeoutMs: 0, attemptsMax: Number.NaN, syncIntervalMs: -1 };
  for (const [name, value] of Object.entries(wrong))
    assert.throws(() => void new EtcdClient({ [name]: value }).close(), new RegExp(`^TypeError: ${name} `));
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs: null as never });
  await client.put("a", "1");
  for (const timeoutMs of ["5000" as never, Number.NaN]) {
    await assert.rejects(client.get("a", { timeoutMs }), /^TypeError: timeoutMs /);
    await assert.rejects(client.lock("a", { timeoutMs }), /^TypeError: timeoutMs /);
    await assert.rejects(client.entries({ prefix: "" }, { timeoutMs }).next(), /^TypeError: timeoutMs /);
  }
  await assert.rejects(client.lease(Number.NaN), /^TypeError: ttlSeconds /);
  assert.throws(() => client.leases.keepAlive(7n, undefined as never), /^TypeError: ttlSeconds /);
});

test("a misspelled client option is rejected", () => {
  for (const name of ["hosts", "endpoint", "prefix", "username"])
    assert.throws(() => void new EtcdClient({ [name]: "a" }).close(), new TypeError(`unknown option ${name}`));
  assert.throws(() => void new EtcdClient("10.0.0.1:2379" as never).close(), /^TypeError: .*\{ endpoints \}/);
});

test("a misspelled option value is rejected instead of being read as another one", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const calls = {
    access: () => client.auth.grantPermission("role", "rw" as never, "a"),
    "sort.order": () => client.range("a", { sort: { by: "key", order: "desc" as never } }),
    "sort.by": () => client.range("a", { sort: { by: "mod" as never } }),
    ignore: () => client.watch("a", { ignore: "PUT" as never }),
    isolation: () => client.stm(() => undefined, { isolation: "snapshot" as never }),
    action: () => client.maintenance.downgrade("enabel" as never, "3.6.0"),
  };
  for (const [name, call] of Object.entries(calls))
    await assert.rejects(async () => call(), new RegExp(`^TypeError: ${name} must be one of `));
});

test("a password must be a string, so null does not create a user with an empty password", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await assert.rejects(client.auth.addUser("a", null as never), /^TypeError: password /);
  await assert.rejects(client.auth.changePassword("a", undefined as never), /^TypeError: password /);
  assert.throws(() => new EtcdClient({ auth: { username: "a", password: 1234 as never } }), {
    message: "auth.password must be text, not of type number",
  });
  assert.throws(() => new EtcdClient({ auth: { user: "a", password: "b" } as never }), /^TypeError: auth.username /);
});

test("a call that fails to identify its member, alarm or lease is rejected", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await assert.rejects(client.maintenance.defragment(etcd.clientUrl as never), /^TypeError: .*\{ endpoint \}/);
  await assert.rejects(client.maintenance.disarm({ timeoutMs: 1000 } as never), /^TypeError: alarm.memberID /);
  await assert.rejects(client.leases.revoke(undefined as never), /^TypeError: the ID of a lease /);
});

test("a key selector with an unknown or conflicting field is rejected", () => {
  for (const selector of [
    { from: "a", until: "c" },
    { prefix: "a", from: "a5" },
  ]) {
    assert.throws(() => op.delete(selector), /^TypeError: a range has either prefix, or from and to/);
    assert.throws(() => new KeyPrefix(new Uint8Array(0)).range(selector), TypeError);
  }
});
