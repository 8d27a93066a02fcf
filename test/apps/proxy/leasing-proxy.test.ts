/**
 * --experimental-leasing-prefix: proxies that read from memory, in front of one member, see each write that was
 * acknowledged by any of them.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { GrpcProxy } from "../../../src/apps/proxy/grpc/grpc-proxy.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { op } from "../../../src/client/kv/operation.ts";
import { compare } from "../../../src/client/kv/transaction.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { until } from "../../support/until.ts";

let cluster: LocalCluster;
let direct: EtcdClient;
const proxies: GrpcProxy[] = [];
const clients: EtcdClient[] = [];

before(async () => {
  cluster = await LocalCluster.start(1, {});
  const endpoint = cluster.members[0]!.clientUrl;
  direct = new EtcdClient({ endpoints: endpoint });
  for (let i = 0; i < 2; i++) {
    const proxy = await startLocalProxy([endpoint], { leasingPrefix: "lk/" });
    proxies.push(proxy);
    clients.push(new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` }));
  }
});

after(async () => {
  for (const client of [...clients, direct]) await client.close();
  for (const proxy of proxies) await proxy.close();
  await cluster.close();
});

const isOwned = async (key: string): Promise<boolean> => (await direct.get(`lk/${key}`)) !== undefined;

/** Reads until the key is owned: the session of a proxy may just have begun. */
async function own(client: EtcdClient, key: string): Promise<void> {
  await until(async () => {
    await client.get(key);
    return isOwned(key);
  }, `${key} is owned`);
}

test("a key that was read is owned and served from memory, until a write elsewhere revokes it", async () => {
  const [one, two] = clients as [EtcdClient, EtcdClient];
  await direct.put("a", "1");
  await own(one, "a");
  // A direct write bypasses the leasing protocol, and so shows that the read comes from memory.
  await direct.put("a", "unseen");
  assert.equal((await one.get("a"))?.value, "1");
  await two.put("a", "2");
  assert.equal(await isOwned("a"), false);
  assert.equal((await one.get("a"))?.value, "2");
  assert.equal((await two.get("a"))?.value, "2");
});

test("the owner's cache shows its own writes exactly as the cluster has them", async () => {
  const [one] = clients as [EtcdClient, EtcdClient];
  await own(one, "b");
  assert.equal(await one.get("b"), undefined);
  await one.put("b", "1");
  await one.put("b", "2");
  const fields = async (client: EtcdClient): Promise<unknown> => {
    const { kvs, header } = await client.range("b");
    const [kv] = kvs;
    return kv === undefined
      ? undefined
      : [kv.value, kv.createRevision, kv.modRevision, kv.version, kv.lease, header.revision >= kv.modRevision];
  };
  assert.deepEqual(await fields(one), await fields(direct));
  assert.equal(await isOwned("b"), true);
  await one.delete("b");
  assert.equal(await one.get("b"), undefined);
  assert.equal(await direct.get("b"), undefined);
  await one.put("b", "3");
  assert.deepEqual(await fields(one), await fields(direct));
});

test("keys that come and go leave no leasing keys behind", async () => {
  const [one] = clients as [EtcdClient, EtcdClient];
  for (const key of ["h1", "h2"]) {
    await one.put(key, "1");
    await own(one, key);
    await one.delete(key);
  }
  await until(async () => (await direct.count({ prefix: "lk/h" })) === 0, "the leasing keys are gone");
});

test("filtered and counting reads from the cache match the cluster's responses", async () => {
  const [one] = clients as [EtcdClient, EtcdClient];
  await direct.put("c", "value");
  await own(one, "c");
  const { modRevision } = (await direct.get("c"))!;
  for (const options of [
    { keysOnly: true },
    { minModRevision: modRevision + 1 },
    { maxModRevision: modRevision - 1 },
    { minModRevision: modRevision },
  ]) {
    const [ours, theirs] = [await one.range("c", options), await direct.range("c", options)];
    assert.deepEqual([ours.kvs, ours.count], [theirs.kvs, theirs.count], JSON.stringify(options));
  }
  assert.equal(await one.count("c"), 1);
});

test("transactions and range deletions first revoke the keys from all proxies", async () => {
  const [one, two] = clients as [EtcdClient, EtcdClient];
  for (const key of ["d1", "d2"]) await direct.put(key, "1");
  await own(one, "d1");
  await own(two, "d2");
  const { succeeded } = await two
    .txn()
    .if(compare.value("d1", "=", "1"))
    .then(op.put("d1", "2"), op.delete("d2"))
    .commit();
  assert.equal(succeeded, true);
  for (const client of clients)
    assert.deepEqual([(await client.get("d1"))?.value, await client.get("d2")], ["2", undefined]);
  await direct.put("e1", "1");
  await own(one, "e1");
  assert.equal((await two.delete({ prefix: "e" })).deleted, 1);
  assert.equal(await one.get("e1"), undefined);
});

test("a transaction without conditions may have as many writes as the cluster allows", async () => {
  const [one, two] = clients as [EtcdClient, EtcdClient];
  await own(one, "batch127");
  const puts = Array.from({ length: 129 }, (_, i) => op.put(`batch${i}`, "1"));
  const commit = (count: number) =>
    two
      .txn()
      .then(...puts.slice(0, count))
      .commit();
  await assert.rejects(commit(129), { kind: "TooManyOps" });
  assert.equal((await commit(128)).succeeded, true);
  assert.equal((await one.get("batch127"))?.value, "1");
});

test("a deletion whose range includes leasing keys first revokes them from their owners, whichever keys they stand for", async () => {
  const [one, two] = clients as [EtcdClient, EtcdClient];
  await own(one, "a2");
  const asked = direct.watch("lk/a2");
  await asked.established;
  await two.delete({ from: "k" });
  assert.equal((await asked.next()).value?.kv.value, "REVOKE");
  await asked.cancel();
});

test("a key with a lease is not cached", async () => {
  const [one] = clients as [EtcdClient, EtcdClient];
  await own(one, "f");
  const lease = await direct.lease(30);
  await one.put("f", "1", { lease });
  await until(async () => !(await isOwned("f")), "given up");
  assert.equal((await one.get("f"))?.value, "1");
  await lease.revoke();
  assert.equal(await one.get("f"), undefined);
});

test("a key that has a lease when first read is not owned, because nothing would revoke it when the lease expires", async () => {
  const [one] = clients as [EtcdClient, EtcdClient];
  await own(one, "session");
  const lease = await direct.lease(30);
  await direct.put("leased", "1", { lease });
  assert.equal((await one.get("leased"))?.value, "1");
  await lease.revoke();
  assert.equal(await one.get("leased"), undefined);
});

test("a transaction whose condition fails writes nothing", async () => {
  const [one] = clients as [EtcdClient, EtcdClient];
  await own(one, "guarded");
  const { succeeded } = await one.txn().if(compare.exists("guarded")).then(op.put("guarded", "1")).commit();
  assert.deepEqual([succeeded, await direct.get("guarded")], [false, undefined]);
});

test("a proxy that stops loses its keys with its lease", async () => {
  const endpoint = cluster.members[0]!.clientUrl;
  const proxy = await startLocalProxy([endpoint], { leasingPrefix: "lk/" });
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  await direct.put("g", "1");
  await own(client, "g");
  const lease = (await direct.get("lk/g"))!.lease;
  await client.close();
  await proxy.close();
  const [one] = clients as [EtcdClient, EtcdClient];
  const writing = one.put("g", "2");
  await direct.leases.revoke(lease);
  await writing;
  assert.equal((await direct.get("g"))?.value, "2");
});

test("a cached read returns an uncompacted revision, from which clients can read and watch", async () => {
  const [one] = clients as [EtcdClient, EtcdClient];
  await one.put("quiet", "1");
  await own(one, "quiet");
  await direct.put("busy", "1");
  await one.compact((await direct.put("busy", "2")).header.revision);
  const { revision } = (await one.range("quiet")).header;
  assert.equal((await one.get("busy", { revision }))?.value, "2");
  const event = one.watch("quiet", { startRevision: revision + 1 }).next();
  await one.put("quiet", "2");
  assert.equal((await event).value?.kv.value, "2");
});
