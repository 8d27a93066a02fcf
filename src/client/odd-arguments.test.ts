/** What programs pass by mistake is refused at the call, and does no harm later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../server/index.ts";
import { EtcdClient } from "./etcd-client.ts";
import { KeyPrefix } from "./kv/key-range.ts";
import { op } from "./kv/operation.ts";

test("a watch begins at a whole number, and a lease is kept by a bigint", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const startRevision of [Number.NaN, 2n as unknown as number])
    assert.throws(() => client.watch("a", { startRevision }), TypeError);
  for (const id of JSON.parse('["7", 7]')) assert.throws(() => client.leases.keepAlive(id, 60), TypeError);
});

test("a view of anything but bytes is refused", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const view of [Float32Array.of(1.5, 300), new DataView(new ArrayBuffer(2))])
    await assert.rejects(client.put("a", view as unknown as Uint8Array), TypeError);
});

test("a branch of a transaction is given once", async () => {
  await using client = new EtcdClient();
  const transaction = client.txn().then(op.put("a", "")).else(op.put("b", ""));
  assert.throws(() => transaction.then(op.put("c", "")), TypeError);
  assert.throws(() => transaction.else(op.put("c", "")), TypeError);
});

test("a time or a count that is no number is refused by its name", async () => {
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

test("a misspelt option of the client is refused: it would talk to another cluster, or outside its namespace", () => {
  for (const name of ["hosts", "endpoint", "prefix", "username"])
    assert.throws(() => void new EtcdClient({ [name]: "a" }).close(), new TypeError(`unknown option ${name}`));
  assert.throws(() => void new EtcdClient("10.0.0.1:2379" as never).close(), /^TypeError: .*\{ endpoints \}/);
});

test("a misspelt word is not taken for another one", async () => {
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

test("a password is text: null does not make a user whom the empty password lets in", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await assert.rejects(client.auth.addUser("a", null as never), /^TypeError: password /);
  await assert.rejects(client.auth.changePassword("a", undefined as never), /^TypeError: password /);
  assert.throws(() => new EtcdClient({ auth: { username: "a", password: 1234 as never } }), {
    message: "auth.password must be text, not of type number",
  });
  assert.throws(() => new EtcdClient({ auth: { user: "a", password: "b" } as never }), /^TypeError: auth.username /);
});

test("a call about a member, an alarm or a lease that names none does not succeed", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await assert.rejects(client.maintenance.defragment(etcd.clientUrl as never), /^TypeError: .*\{ endpoint \}/);
  await assert.rejects(client.maintenance.disarm({ timeoutMs: 1000 } as never), /^TypeError: alarm.memberID /);
  await assert.rejects(client.leases.revoke(undefined as never), /^TypeError: the ID of a lease /);
});

test("a range with a word that would be passed over is refused: it would cover more keys than were meant", () => {
  for (const selector of [
    { from: "a", until: "c" },
    { prefix: "a", from: "a5" },
  ]) {
    assert.throws(() => op.delete(selector), /^TypeError: a range has either prefix, or from and to/);
    assert.throws(() => new KeyPrefix(new Uint8Array(0)).range(selector), TypeError);
  }
});
