/** Members with little free memory: long deletions, responses that do not fit, and snapshots (ADR 0063). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { DeleteRangeRequest, KVService, TxnRequest } from "../../src/base/proto/generated/rpc.ts";
import { kvMethods } from "../../src/etcd/api/grpc/kv.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { isTombstoneKey } from "../../src/etcd/state/mvcc/revision-key.ts";
import { FakeCall, OpenGate } from "../support/fake-call.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { checkSame, fallBehind, SNAPSHOTS } from "./lagging-follower.ts";
import type { SimulatedNode } from "./node.ts";
import { RepairCluster } from "./repair/repair-cluster.ts";
import { clusterOf, put, settled } from "./serving-cluster.ts";

const KEYS = 600;
const ALL = { key: utf8("/"), rangeEnd: utf8("0") };
/** With no free memory, a response is limited to five times the maximum request size. */
const TIGHT = { memoryBytes: 1 << 16, maxRequestBytes: 2000, keysPerStep: 20 };

async function fill(cluster: SimulatedCluster, leader: SimulatedNode, keys = KEYS): Promise<void> {
  const success = Array.from({ length: keys }, (_, i) => ({
    requestPut: { key: utf8(`/${i}`), value: utf8("value") },
  }));
  for (let i = 0; i < keys; i += 50) {
    const txn = TxnRequest.encode({ success: success.slice(i, i + 50) });
    await cluster.await(leader.running!.member.proposer.request(RequestField.Txn, txn), 5000, "puts");
  }
}

async function call(
  cluster: SimulatedCluster,
  node: SimulatedNode,
  path: string,
  request: Uint8Array,
): Promise<string> {
  const method = kvMethods(new OpenGate(), node.running!.kv).get(path);
  assert.ok(method?.kind === "unary");
  const fake = new FakeCall();
  method.handle(fake, request);
  assert.ok(await cluster.runUntil(() => fake.ended, 5000));
  return fake.error?.message ?? "ok";
}

test("a write whose response would not fit in memory never enters the log, and one that fits is applied", async () => {
  const { cluster, leader } = await clusterOf(3, 1, TIGHT);
  await fill(cluster, leader);
  await settled(cluster);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const requestDeleteRange = { ...ALL, prevKv: true };
  const deletion = (request: object): Promise<string> =>
    call(cluster, follower, KVService.deleteRange.path, DeleteRangeRequest.encode(request));
  const txn = (request: object): Promise<string> =>
    call(cluster, follower, KVService.txn.path, TxnRequest.encode(request));
  const { committedIndex } = cluster.raft;
  const refusal = /larger than max \(\d+ vs\. 10000\).*nothing was written/;
  assert.match(await deletion(requestDeleteRange), refusal);
  assert.match(await txn({ success: [{ requestTxn: { success: [{ requestDeleteRange }] } }] }), refusal);
  assert.equal(cluster.raft.committedIndex, committedIndex);
  assert.equal(await txn({ failure: [{ requestDeleteRange }] }), "ok", "the branch that is not taken");
  assert.equal(await deletion({ key: utf8("/1"), rangeEnd: utf8("/2"), prevKv: true }), "ok");
  assert.equal(await deletion(ALL), "ok");
  assert.equal(follower.running!.member.state.store.index.liveKeys, 0);
});

test("a read whose lists do not fit is refused, and a list of all keys is served", async () => {
  const { cluster, leader } = await clusterOf(1, 1, TIGHT);
  await fill(cluster, leader, 8 * KEYS);
  const lists = (count: number): Promise<string> =>
    call(cluster, leader, KVService.txn.path, TxnRequest.encode({ success: Array(count).fill({ requestRange: ALL }) }));
  assert.equal(await lists(8), "ok");
  assert.match(await lists(100), /larger than max \(\d+ vs\. 8388608\): the list does not fit/);
  assert.equal(await lists(8), "ok");
});

test("the keys of a lease are refused by the member that lacks the memory, be it the leader or the follower", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1, TIGHT);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const { member, leases } = leader.running!;
  await cluster.await(leases.leaseGrant({ id: 7n, ttl: 1000 }, undefined, { span: undefined }), 5000, "the grant");
  const txn = TxnRequest.encode({ success: [{ requestPut: { key: utf8("/leased"), lease: 7n } }] });
  await cluster.await(member.proposer.request(RequestField.Txn, txn), 5000, "the put");
  await settled(cluster);
  const ask = (node: SimulatedNode, keys: boolean): Promise<number | string> => {
    const time = node.running!.leases.leaseTimeToLive({ id: 7n, keys }, undefined);
    const outcome = time.then(({ keys }) => keys.length).catch((error: Error) => error.message);
    return cluster.await(outcome, 1000, "the time to live");
  };
  const refusal =
    "grpc: trying to send message larger than max (9 vs. 8): the list does not fit into the member's free memory";
  for (const short of [leader, follower]) {
    const limit = t.mock.getter(short.running!.member.state.memory, "readBytesMax", () => 53).mock;
    assert.deepEqual(
      [await ask(follower, true), await ask(follower, false), await ask(leader, true)],
      [refusal, 0, short === leader ? refusal : 9],
    );
    limit.restore();
    assert.equal(await ask(follower, true), 9);
  }
});

test("a follower that lags refuses no response for keys that are deleted already", async () => {
  const { cluster, leader } = await clusterOf(3, 1, TIGHT);
  await fill(cluster, leader);
  await settled(cluster);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  cluster.network.block(leader.name, follower.name);
  assert.equal(await call(cluster, leader, KVService.deleteRange.path, DeleteRangeRequest.encode(ALL)), "ok");
  cluster.network.healAll();
  assert.equal(follower.running!.member.state.store.index.liveKeys, KEYS);
  const request = DeleteRangeRequest.encode({ ...ALL, prevKv: true });
  assert.equal(await call(cluster, follower, KVService.deleteRange.path, request), "ok");
});

test("a power loss at any time of a long deletion leaves all of it or none in the database, whatever the limit", async () => {
  const found = new Set<number>();
  for (let seed = 1; seed <= 8; seed++) {
    const { cluster, leader } = await clusterOf(3, seed, { keysPerStep: 20 });
    const follower = cluster.nodes.find((node) => node !== leader)!;
    cluster.crash(follower, false);
    Object.assign(follower.config, TIGHT, { keysPerStep: 1 + seed, backendCacheBytes: 1 << 16 });
    cluster.start(follower);
    await fill(cluster, leader);
    await settled(cluster);
    const { store } = follower.running!.member.state;
    const deleted = leader.running!.member.proposer.request(RequestField.DeleteRange, DeleteRangeRequest.encode(ALL));
    assert.ok(await cluster.runUntil(() => store.index.liveKeys < KEYS, 5000));
    await cluster.run(2 * (seed - 1) ** 2);
    cluster.crash(follower, true);
    const { onStart } = follower;
    follower.onStart = (running) => {
      let tombstones = 0;
      running.member.state.backend.scan(
        Bucket.Key,
        utf8(""),
        undefined,
        (key) => void (tombstones += +isTombstoneKey(key)),
      );
      found.add(tombstones);
      onStart?.(running);
    };
    cluster.start(follower);
    await cluster.await(deleted, 5000, "the deletion");
    await checkSame(cluster, leader, follower);
  }
  assert.deepEqual(found, new Set([0, KEYS]));
});

test("a member near its limit says so at once, and then every ten minutes", async () => {
  for (const [config, warnings] of [
    [TIGHT, 2],
    [{}, 0],
  ] as const) {
    const { cluster } = await clusterOf(1, 1, {
      ...config,
      heartbeatIntervalMs: 500,
      corruptCheckTimeMs: 0,
      compactHashCheckTimeMs: 600_000,
    });
    await cluster.run(610_000);
    assert.equal(cluster.log.lines.filter(({ message }) => /near its memory limit/.test(message)).length, warnings);
  }
});

async function installSnapshot(seed: number, memoryBytes: number, crashAfterMs?: number) {
  const cluster = new RepairCluster({ seed, members: 3, config: { ...SNAPSHOTS, memoryBytes } });
  cluster.startAll();
  await cluster.require("the cluster serves", () => cluster.isWhole && cluster.leader !== undefined);
  const leader = cluster.leader!;
  const follower = cluster.nodes.find((node) => node !== leader)!;
  await fill(cluster, leader);
  await cluster.run(2000);
  const { member } = follower.running!;
  const { store } = member.state;
  await fallBehind(cluster, leader, follower);
  if (crashAfterMs !== undefined) {
    await cluster.require("it begins to restart", () => follower.end !== undefined || member.isStopping);
    await cluster.run(crashAfterMs);
    cluster.crash(follower, true);
    cluster.start(follower);
  }
  await put(cluster, leader, "after", "1");
  await checkSame(cluster, leader, follower);
  await cluster.requireRepaired();
  assert.equal(follower.running!.member.memberId, member.memberId);
  const errors = cluster.log.lines.filter(({ level, message }) => level === "error" || /repaired/.test(message));
  assert.deepEqual(errors, []);
  return { hasRestarted: follower.running!.member !== member, store };
}

test("a follower without memory for two indexes frees its own, and starts on the received database", async () => {
  const { hasRestarted, store } = await installSnapshot(1, TIGHT.memoryBytes);
  assert.ok(hasRestarted);
  assert.throws(() => store.index.get("/1"));
  assert.equal((await installSnapshot(1, 2 ** 30)).hasRestarted, false);
});

test("a power loss during that restart loses nothing", async () => {
  for (const [seed, afterMs] of [0, 105, 115, 130, 160].entries())
    await installSnapshot(seed, TIGHT.memoryBytes, afterMs);
});
