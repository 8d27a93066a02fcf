/** Our client, proxy and etcdctl leave a member that sends its clients away, unless it is their only endpoint. */
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { KVService } from "../../src/base/proto/generated/rpc.ts";
import { Connection } from "../../src/cli/etcdctl/connection/connection.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { PLAIN_CONNECTION } from "../support/etcdctl-connection.ts";
import { freePort } from "../support/free-port.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { startLocalProxy } from "../support/local-proxy.ts";
import { until } from "../support/until.ts";

const cluster = await LocalCluster.start(3, { heartbeatIntervalMs: 100, electionTimeoutMs: 2000 });
const endpoints = cluster.members.map(({ clientUrl }) => clientUrl);
const { shedder, member } = cluster.members[0]!.server!.running;
after(() => cluster.close());
afterEach(() => shedder.stop());

let keys = 0;
type Put = (
  key: string,
) => Promise<{ readonly header?: { readonly memberId: bigint; readonly revision: number } | undefined }>;

/** Makes twelve puts, each applied once, and counts those that the shedding member served and refused. */
async function twelvePuts(put: Put): Promise<{ served: number; refused: number }> {
  const refusedBefore = shedder.refusedCalls;
  const headers = [];
  for (let n = 0; n < 12; n++) headers.push((await put(`key${keys++}`)).header!);
  assert.equal(headers.at(-1)!.revision - headers[0]!.revision, 11);
  const served = headers.filter(({ memberId }) => memberId === member.memberId).length;
  return { served, refused: shedder.refusedCalls - refusedBefore };
}

async function shedOnceAllAreUsed(put: Put): Promise<void> {
  const seen = new Set<bigint>();
  await until(async () => seen.add((await put("first")).header!.memberId).size === 3);
  shedder.start();
}

test("the client avoids the member after one refusal, and can still ask for its status", async (t) => {
  const client = new EtcdClient({ endpoints });
  t.after(() => client.close());
  const put: Put = (key) => client.put(key, "");
  await shedOnceAllAreUsed(put);
  assert.deepEqual(await twelvePuts(put), { served: 0, refused: 1 });
  assert.equal((await client.maintenance.status({ endpoint: endpoints[0]! })).header!.memberId, member.memberId);
});

test("the proxy avoids the member after one refusal", async (t) => {
  const proxy = await startLocalProxy(endpoints);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  t.after(async () => {
    await client.close();
    await proxy.close();
  });
  const put: Put = (key) => client.put(key, "");
  await shedOnceAllAreUsed(put);
  assert.deepEqual(await twelvePuts(put), { served: 0, refused: 1 });
});

test("etcdctl repeats a write at the next endpoint", async (t) => {
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints }, new NodeClock());
  t.after(() => connection.close());
  const put: Put = (key) => connection.call(KVService.put, { key: utf8(key) }, undefined);
  await shedOnceAllAreUsed(put);
  assert.equal((await twelvePuts(put)).served, 0);
});

test("a client with one endpoint is never refused, and one whose other endpoint is down is served", async (t) => {
  shedder.start();
  const pinned = new EtcdClient({ endpoints: endpoints[0]! });
  const stranded = new EtcdClient({ endpoints: [endpoints[0]!, `127.0.0.1:${await freePort()}`] });
  t.after(() => Promise.all([pinned.close(), stranded.close()]));
  assert.deepEqual(await twelvePuts((key) => pinned.put(key, "")), { served: 12, refused: 0 });
  assert.equal((await twelvePuts((key) => stranded.put(key, ""))).served, 12);
});

/** Returns a client whose next call goes to the shedding member, which is the endpoint after the last one. */
async function clientOfShedding(): Promise<EtcdClient> {
  const client = new EtcdClient({ endpoints });
  const seen = new Set<bigint>();
  const last = cluster.members[2]!.server!.running.member.memberId;
  await until(async () => {
    const { memberId } = (await client.put("first", "")).header;
    return seen.add(memberId).size === 3 && memberId === last;
  });
  return client;
}

test("a quiet watch that could not resume stays, and moves after its next event", async (t) => {
  await using writer = new EtcdClient({ endpoints: endpoints[0]! });
  await using watching = await clientOfShedding();
  const seen: string[] = [];
  const watcher = watching.watch("quiet");
  watcher.on("put", ({ kv }) => seen.push(kv.value)).on("progress", () => seen.push("progress"));
  await watcher.established;
  await writer.put("first", "");
  await writer.compact((await writer.put("first", "")).header.revision);
  const attempts = t.mock.method(member.hub, "resumesUnnoticed");
  shedder.start();
  await until(() => attempts.mock.callCount() > 2);
  assert.equal(member.hub.streamCount, 1);
  await writer.put("quiet", "1");
  await until(() => member.hub.streamCount === 0);
  await writer.put("quiet", "2");
  await until(() => seen.includes("2"));
  assert.deepEqual(seen, ["1", "2"]);
});

test("the client's watch moves without missing or repeating an event", async (t) => {
  const writer = new EtcdClient({ endpoints: endpoints[1]! });
  const watching = await clientOfShedding();
  t.after(() => Promise.all([writer.close(), watching.close()]));
  await until(() => member.hub.streamCount === 0);
  const values: string[] = [];
  const watcher = watching.watch("watched");
  await watcher.established;
  const reading = (async () => {
    for await (const event of watcher) if (values.push(event.kv.value) && event.kv.value === "end") return;
  })();
  assert.equal(member.hub.streamCount, 1);
  shedder.start();
  const written: string[] = [];
  await until(async () => {
    await writer.put("watched", String(written.push(String(written.length + 1))));
    return member.hub.streamCount === 0;
  });
  await writer.put("watched", "end");
  await reading;
  assert.deepEqual(values, [...written, "end"]);
});
