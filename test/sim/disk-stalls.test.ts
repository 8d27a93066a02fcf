/** A member whose disk stalls serves what the others have made durable, and stores nothing early (ADR 0068). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import {
  AuthenticateRequest,
  AuthRoleAddRequest,
  CompactionRequest,
  LeaseGrantRequest,
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from "../../src/base/proto/generated/rpc.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import type { Member } from "../../src/etcd/member/member.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { executeRange } from "../../src/etcd/state/kv/range.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { beginCall } from "./served-calls.ts";
import { clusterOf, requestPut } from "./serving-cluster.ts";
import { ShippingCluster } from "./shipping-cluster.ts";

const HOUR_MS = 3_600_000;
/** Far less than any stall here, and more than a few round trips and a heartbeat interval. */
const PROMPT_MS = 200;

const memberOf = (node: SimulatedNode): Member => node.running!.member;
const revisionOf = (node: SimulatedNode): number => memberOf(node).state.store.revision;
const durableIndexOf = (node: SimulatedNode): number => memberOf(node).stored.storage.lastIndex();

/** Every write to the disk takes `stallMs`, if it begins well before that time has passed. */
function stall(cluster: SimulatedCluster, node: SimulatedNode, stallMs: number): void {
  const { disk } = node;
  cluster.blameDisk(node);
  disk.inject({ operations: ["write", "datasync", "syncDirectory", "rename"], stallMs, times: 1e9 });
  cluster.world.setTimer(0.9 * stallMs, () => disk.clearFaults());
}

async function until(cluster: SimulatedCluster, condition: () => boolean, withinMs: number): Promise<void> {
  assert.ok(
    await cluster.runUntil(condition, withinMs),
    `not within ${withinMs} ms: ${condition.toString()}\n${cluster.log.text(25)}`,
  );
}

async function start(seed: number, config: Partial<MemberConfig> = {}) {
  const { cluster, leader } = await clusterOf(3, seed, config, { busy: false });
  await until(cluster, () => cluster.nodes.every((node) => memberOf(node).isPublished), 5000);
  await cluster.run(500);
  const [follower, other] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  return { cluster, leader, follower, other };
}

function hasKey(node: SimulatedNode, key: string): boolean {
  return executeRange(memberOf(node).state.store, RangeRequest.create({ key: utf8(key) })).kvs.length === 1;
}

/** Makes `count` puts, `everyMs` apart, without waiting for responses. Returns the keys of those that succeed. */
async function write(cluster: SimulatedCluster, node: SimulatedNode, count: number, everyMs: number, bytes = 10) {
  const acknowledged: string[] = [];
  const latency = { maxMs: 0 };
  for (let i = 0; i < count; i++) {
    const startMs = cluster.world.now();
    const key = `key/${startMs}`;
    requestPut(node, key, bytes).then(
      () => {
        acknowledged.push(key);
        latency.maxMs = Math.max(latency.maxMs, cluster.world.now() - startMs);
      },
      () => undefined,
    );
    await cluster.run(everyMs);
  }
  return { acknowledged, latency };
}

function isSettled({ nodes, raft }: SimulatedCluster): boolean {
  return nodes.every((node) => memberOf(node).appliedIndex === raft.committedIndex);
}

function snapshotsSent(cluster: SimulatedCluster): number {
  return cluster.log.lines.filter(({ message }) => message === "sending merged snapshot").length;
}

/** A follower that is as far behind as these tests let it get is served from the leader's WAL. */
const KEEPS_WAL = { snapshotCatchupEntries: 5000, snapshotCount: 1000, maxWals: 5 };

for (const role of ["leader", "follower"] as const) {
  test(`a ${role} whose disk stalls serves puts, gets, watches, leases, logins and compactions at once`, async () => {
    const world = await start(1);
    const { cluster, other } = world;
    const node = world[role];
    const member = memberOf(node);
    const promptly = <T>(work: Promise<T>, what: string): Promise<T> => cluster.await(work, PROMPT_MS, what);
    const watch = beginCall(node, "/etcdserverpb.Watch/Watch");
    const createRequest = WatchCreateRequest.create({ key: utf8("watched") });
    watch.onMessage!(WatchRequest.encode(WatchRequest.create({ createRequest })));
    const durableIndex = durableIndexOf(node);
    stall(cluster, node, HOUR_MS);

    await promptly(requestPut(node, "own"), "a put");
    await promptly(requestPut(other, "watched"), "a put elsewhere");
    await promptly(member.linearizableRead(), "a get");
    assert.equal(hasKey(node, "watched"), true);
    assert.equal(watch.sent.flatMap((bytes) => WatchResponse.decode(bytes).events).length, 1);
    await promptly(
      member.proposer.request(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id: 7n, ttl: 60 })),
      "a grant",
    );
    assert.equal(await promptly(node.running!.leases.renew(7n, undefined), "a renewal"), 60);
    const compaction = CompactionRequest.create({ revision: revisionOf(node) });
    await promptly(node.running!.kv.compact(compaction, undefined, undefined), "a compaction");
    await promptly(member.proposer.request(RequestField.AuthRoleAdd, AuthRoleAddRequest.encode({ name: "r" })), "auth");
    const login = member.proposer.request(
      RequestField.Authenticate,
      AuthenticateRequest.encode({ name: "u", password: "" }),
    );
    await assert.rejects(promptly(login, "a login"), /authentication is not enabled/);
    assert.equal(durableIndexOf(node), durableIndex);
  });

  test(`a stall of 20 s of the ${role}'s disk is hidden, and the member then catches up from its memory`, async () => {
    const world = await start(2, KEEPS_WAL);
    const { cluster } = world;
    const node = world[role];
    stall(cluster, node, 20_000);
    // More appends than an inflight window holds. The leader hands over on the way.
    const { acknowledged, latency } = await write(cluster, node, 1500, 14);
    await until(cluster, () => isSettled(cluster), 10_000);
    assert.equal(acknowledged.length, 1500);
    assert.ok(latency.maxMs < PROMPT_MS, `${latency.maxMs} ms`);
    await until(cluster, () => durableIndexOf(node) === cluster.raft.committedIndex, 1000);
    assert.equal(snapshotsSent(cluster), 0);
  });

  test(`a power cut at any point of a stall of the ${role}'s disk loses no acknowledged write`, async () => {
    // The disk dies at its nth operation after the stall, or at some time within the stall.
    const cuts = [1, 3, 10, 40].map((puts) => ({ puts, operation: 0 }));
    for (let operation = 1; operation <= 12; operation++) cuts.push({ puts: 20, operation });
    let lowered = 0;
    for (const [seed, { puts, operation }] of cuts.entries()) {
      const world = await start(seed, { snapshotCount: 10 });
      const { cluster } = world;
      const node = world[role];
      stall(cluster, node, operation === 0 ? HOUR_MS : 700);
      const { acknowledged } = await write(cluster, node, puts, 30);
      await cluster.run(50);
      let isDead = operation === 0;
      node.disk.dieAt(node.disk.operations + operation, () => {
        isDead = true;
      });
      await until(cluster, () => isDead, 10_000);
      assert.equal(acknowledged.length, puts);
      const served = revisionOf(node);
      cluster.crash(node, true);
      cluster.start(node);
      await until(cluster, () => node.running !== undefined, 5000);
      if (node.running!.member.stored.storage.lastIndex() < cluster.raft.committedIndex) lowered++;
      await until(cluster, () => memberOf(node).isPublished, 10_000);
      assert.ok(revisionOf(node) >= served, "it serves no older state than before");
      assert.deepEqual(
        acknowledged.filter((key) => !hasKey(node, key)),
        [],
      );
      const complaints = cluster.log.lines.filter(
        ({ message }) => /doubt|lost|votes again|corrupt/i.test(message) && !/corruption check/.test(message),
      );
      assert.deepEqual(
        complaints.filter(({ atMs, level }) => atMs >= node.startedMs && level !== "info"),
        [],
      );
    }
    assert.equal(lowered > 0, true);
  });
}

test("a power cut of all members loses nothing that a member with a stalled disk has acknowledged", async () => {
  const { cluster, leader } = await start(3);
  stall(cluster, leader, HOUR_MS);
  const { acknowledged } = await write(cluster, leader, 20, 10);
  assert.equal(acknowledged.length > 10, true);
  for (const node of cluster.nodes) cluster.crash(node, true);
  cluster.startAll();
  await until(cluster, () => cluster.nodes.every((node) => node.running?.member.isPublished), 10_000);
  for (const node of cluster.nodes)
    assert.deepEqual(
      acknowledged.filter((key) => !hasKey(node, key)),
      [],
    );
});

test("a stalled follower goes on under a new leader, and after appends were lost", async () => {
  const { cluster, leader, follower, other } = await start(4, KEEPS_WAL);
  stall(cluster, follower, 10_000);
  await write(cluster, follower, 10, 10);
  memberOf(leader).transferLeader(memberOf(other).memberId);
  await until(cluster, () => cluster.leader === other, 1000);
  await cluster.await(requestPut(follower, "new leader"), PROMPT_MS, "a put");
  cluster.network.isolate(follower);
  await write(cluster, other, 10, 10);
  cluster.network.rejoin(follower);
  await cluster.await(memberOf(follower).linearizableRead(), 1000, "a get");
  assert.equal(revisionOf(follower), revisionOf(other));
  await until(cluster, () => durableIndexOf(follower) === cluster.raft.committedIndex, 11_000);
  assert.equal(snapshotsSent(cluster), 0);
});

test("a stalled follower acknowledges nothing, whatever it has applied", async () => {
  const { cluster, leader, follower } = await start(5);
  const durableIndex = durableIndexOf(follower);
  stall(cluster, follower, HOUR_MS);
  await write(cluster, follower, 50, 10);
  await until(cluster, () => isSettled(cluster), 10_000);
  const { match } = memberOf(leader).node.status().progress.get(memberOf(follower).memberId)!;
  assert.equal(match, durableIndex);
  assert.equal(memberOf(follower).appliedIndex >= durableIndex + 50, true);
});

test("while the disks of a majority stall, no write is acknowledged or seen", async () => {
  for (const count of [2, 3]) {
    const { cluster, leader, follower, other } = await start(6);
    for (const node of [follower, other, leader].slice(0, count)) stall(cluster, node, 3000);
    const revision = revisionOf(leader);
    const { acknowledged } = await write(cluster, leader, 25, 100);
    assert.deepEqual([acknowledged, cluster.nodes.map(revisionOf)], [[], [revision, revision, revision]]);
    await until(cluster, () => acknowledged.length === 25, 5000);
  }
});

test("past its memory budget a stalled follower waits without growing, and catches up afterwards", async () => {
  const catchupBytes = 200_000;
  const { cluster, leader, follower } = await start(7, { ...KEEPS_WAL, catchupBytes });
  const { driver } = memberOf(follower).raft;
  const durableIndex = durableIndexOf(follower);
  stall(cluster, follower, 10_000);
  await write(cluster, leader, 30, 50, 2000);
  assert.equal(driver.isHeldByDisk, false);
  assert.equal(revisionOf(follower), revisionOf(leader), "more than one write buffer is applied");
  await write(cluster, leader, 100, 20, 2000);
  assert.equal(driver.isHeldByDisk, true);
  const { lastIndex } = driver.node;
  assert.equal((lastIndex - durableIndex) * 2000 < catchupBytes, true);
  const { acknowledged } = await write(cluster, leader, 100, 20, 2000);
  await cluster.run(100);
  assert.deepEqual([acknowledged.length, driver.node.lastIndex], [100, lastIndex]);
  await until(cluster, () => isSettled(cluster), 10_000);
  assert.equal(driver.isHeldByDisk, false);
});

test("a membership change, and what follows it, waits for the member's own WAL", async () => {
  const { cluster, leader, follower } = await start(8, { strictReconfigCheck: false });
  stall(cluster, follower, 3000);
  const added = createMember({ id: 4n, peerURLs: ["http://n4:2380"], isLearner: true });
  await cluster.await(leader.running!.cluster.addMember(added), 1000, "the addition");
  await cluster.await(requestPut(leader, "after"), PROMPT_MS, "a put");
  await cluster.run(1000);
  const view = () => [memberOf(follower).state.cluster.members().length, hasKey(follower, "after")];
  assert.deepEqual(view(), [3, false]);
  assert.equal(memberOf(follower).raft.driver.isHeldByDisk, true);
  await until(cluster, () => isSettled(cluster), 10_000);
  assert.deepEqual(view(), [4, true]);
});

test("a member whose WAL is always behind still takes snapshots and truncates its log in memory", async () => {
  const { cluster, leader, follower } = await start(9, { ...KEEPS_WAL, snapshotCount: 100 });
  follower.disk.inject({ operations: ["datasync"], path: "/wal/", stallMs: 200, times: 1e9 });
  await write(cluster, leader, 800, 10);
  const { storage } = memberOf(follower).stored;
  assert.equal(storage.lastIndex() - storage.firstIndex() < 300, true);
  const saved = cluster.log.lines.filter(
    ({ node, message }) => node === follower.name && /saved snapshot/.test(message),
  );
  assert.ok(saved.length >= 4, `${saved.length}`);
});

test("a member that stops during a stall of its WAL starts again with everything", async () => {
  const { cluster, follower } = await start(10);
  follower.disk.inject({ operations: ["datasync"], path: "/wal/", stallMs: 3000 });
  await write(cluster, follower, 20, 20);
  const revision = revisionOf(follower);
  await cluster.await(cluster.stop(follower), 10_000, "the stop");
  cluster.network.isolate(follower);
  cluster.crash(follower, true);
  cluster.start(follower);
  await until(cluster, () => follower.running !== undefined, 10_000);
  assert.equal(revisionOf(follower), revision);
});

test("the standing check notices a database that passes a stalled WAL", async () => {
  const { cluster, follower } = await start(11);
  memberOf(follower).state.backend.stayBehind({ pending: undefined, isOutOfSpace: false, spareBytes: 0 });
  follower.disk.inject({ operations: ["datasync"], path: "/wal/", stallMs: 3000 });
  await assert.rejects(write(cluster, follower, 20, 20), /writes its database at index \d+/);
});

test("when the WAL of the member that ships the backup stalls, the backup goes on and stays exact", async () => {
  const shipping = await ShippingCluster.start({ members: 3 });
  const { cluster } = shipping;
  await shipping.write(5);
  await until(cluster, () => shipping.shippers.length === 1, 10_000);
  const [shipper] = shipping.shippers as [SimulatedNode];
  shipper.disk.inject({ operations: ["datasync"], path: "/wal/", stallMs: HOUR_MS });
  const { acknowledged } = await write(cluster, shipper, 20, 100);
  assert.equal(acknowledged.length, 20);
  await cluster.run(20_000);
  await shipping.assertExact(shipping.revision);
  cluster.crash(shipper, true);
  cluster.start(shipper);
  await until(cluster, () => shipper.running?.member.isPublished === true, 10_000);
  assert.equal((await shipping.verified()).length, 1);
});
