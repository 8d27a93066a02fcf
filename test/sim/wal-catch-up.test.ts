/** A leader serves lagging members from its WAL, and every member keeps the segments for that (ADR 0066). */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { Receipts } from "../../src/etcd/member/raft/receipts.ts";
import { type Message, MessageType } from "../../src/etcd/raft/types.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { checkSame } from "./lagging-follower.ts";
import type { SimulatedNode } from "./node.ts";
import { runScenario } from "./scenario.ts";
import { clusterOf, compact, requestPut, settled } from "./serving-cluster.ts";

const WAL = "data/member/wal";
const SEGMENT_BYTES = 64 * 1024;
const CONFIG = { snapshotCatchupEntries: 5000, logMemoryEntries: 5, walSegmentBytes: SEGMENT_BYTES, maxWals: 2 };
const UNREADABLE = /cannot read old entries from the WAL/;

interface Lagging {
  readonly cluster: SimulatedCluster;
  readonly leader: SimulatedNode;
  readonly away: SimulatedNode;
  readonly others: SimulatedNode[];
}

/** Puts `count` values, `atOnce` at a time, to the same few keys. */
async function write(cluster: SimulatedCluster, count: number, bytes = 1000, atOnce = 10): Promise<void> {
  for (let done = 0; done < count; done += atOnce) {
    const puts = Array.from({ length: atOnce }, (_, i) => requestPut(cluster.leader!, `k${i}`, bytes));
    await cluster.await(Promise.all(puts), 5000, "puts");
  }
}

/** One follower has stopped after the first writes. */
async function withOneAway(seed: number, members = 3, config: Partial<MemberConfig> = {}): Promise<Lagging> {
  const { cluster, leader } = await clusterOf(members, seed, { ...CONFIG, ...config }, { busy: false });
  await write(cluster, 20);
  await settled(cluster);
  const [away, ...others] = cluster.nodes.filter((node) => node !== leader);
  cluster.crash(away!, false);
  return { cluster, leader, away: away!, others };
}

async function segmentsOf(cluster: SimulatedCluster, node: SimulatedNode): Promise<string[]> {
  const names = await cluster.await(node.disk.list(WAL), 1000, "the list of segments");
  return names.filter((name) => name.endsWith(".wal")).map((name) => `${WAL}/${name}`);
}

/** Starts the member, and resolves to the number of snapshots that it has received once it has caught up. */
async function bringBack(cluster: SimulatedCluster, node: SimulatedNode): Promise<number> {
  cluster.start(node);
  await checkSame(cluster, cluster.leader!, node);
  return snapshotsOf(node);
}

function snapshotsOf(node: SimulatedNode): number {
  return node.running!.member.metrics.snapDatabaseSaveSeconds.count;
}

async function handOver(cluster: SimulatedCluster, to: SimulatedNode): Promise<void> {
  await settled(cluster);
  cluster.leader!.running!.member.transferLeader(to.running!.member.memberId);
  assert.ok(await cluster.runUntil(() => cluster.leader === to, 5000));
}

async function restart(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  cluster.crash(node, true);
  cluster.start(node);
  assert.ok(await cluster.runUntil(() => node.running?.member.isPublished === true && !!cluster.leader, 20_000));
}

function appendsTo(t: TestContext, leader: SimulatedNode, id: bigint): () => Message[] {
  const { mock } = t.mock.method(leader.running!.member.peers, "send");
  return () =>
    mock.calls.flatMap((call) => call.arguments[0]).filter(({ to, type }) => to === id && type === MessageType.MsgApp);
}

test("a member that was away gets the WAL's entries, and the segments that all kept for it are then removed", async () => {
  const { cluster, leader, away, others } = await withOneAway(1);
  await write(cluster, 600);
  await cluster.run(2000);
  for (const node of [leader, ...others]) {
    assert.ok((await segmentsOf(cluster, node)).length >= 10);
    assert.ok(node.running!.member.metrics.disk.walKeptBytes > 400_000);
  }
  const { storage } = leader.running!.member.stored;
  assert.ok(storage.lastIndex() - storage.firstIndex() < 110);
  assert.equal(await bringBack(cluster, away), 0);
  assert.ok(leader.running!.member.metrics.disk.walServedBytes > 490_000);
  await cluster.run(2500);
  for (const node of cluster.nodes) assert.ok((await segmentsOf(cluster, node)).length <= 3, node.name);
});

test("while nobody lags, no member keeps more than --max-wals", async () => {
  const { cluster } = await clusterOf(3, 1, CONFIG, { busy: false });
  await write(cluster, 600);
  await cluster.run(2500);
  for (const node of cluster.nodes) assert.ok((await segmentsOf(cluster, node)).length <= 3, node.name);
});

test("another leader serves the member, also from segments that it wrote before a crash", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader, away, others } = await withOneAway(seed);
    await write(cluster, 300);
    await restart(cluster, others[0]!);
    await write(cluster, 100);
    await restart(cluster, leader);
    await cluster.run(2000);
    await write(cluster, 100);
    if (cluster.leader !== others[0]) await handOver(cluster, others[0]!);
    await cluster.run(2000);
    assert.equal(await bringBack(cluster, away), 0, `seed ${seed}`);
  }
});

test("beyond --snapshot-catchup-entries the log is sent while it is smaller than the database", async () => {
  for (const [valueBytes, snapshots] of [
    [20_000, 0],
    [10, 1],
  ] as const) {
    const { cluster, leader } = await clusterOf(3, 1, { ...CONFIG, snapshotCount: 1000 }, { busy: false });
    await write(cluster, 50, valueBytes);
    // Until the leader has the acknowledgements, it counts these large entries as part of the missing log.
    await cluster.run(1000);
    const away = cluster.nodes.find((node) => node !== leader)!;
    cluster.crash(away, false);
    for (let round = 0; round < 12; round++) {
      await compact(cluster, leader, leader.running!.member.state.store.revision);
      await cluster.run(1000);
      await write(cluster, 500, 1, 500);
    }
    assert.equal(await bringBack(cluster, away), snapshots);
  }
});

test("a member whose replay could reach the quota gets a snapshot, also if the leader's file has shrunk", async () => {
  for (const [quotaBackendBytes, snapshots] of [
    [8_000_000, 0],
    [4_800_000, 1],
  ] as const) {
    const config = { ...CONFIG, snapshotCount: 1000, quotaBackendBytes };
    const { cluster, leader } = await clusterOf(3, 1, config, { busy: false });
    await write(cluster, 40, 100_000);
    await settled(cluster);
    const away = cluster.nodes.find((node) => node !== leader)!;
    cluster.crash(away, false);
    await write(cluster, 300, 1, 100);
    await cluster.run(500);
    for (const node of cluster.alive) {
      await compact(cluster, node, node.running!.member.state.store.revision - Number(node === cluster.alive[0]));
      await cluster.run(2000);
      await cluster.await(node.running!.maintenance.defragment(), 5000, "a defragmentation");
    }
    await write(cluster, 10, 50_000);
    await write(cluster, 5000, 1, 500);
    assert.ok(leader.running!.member.state.backend.sizeBytes < 2_000_000);
    assert.equal(await bringBack(cluster, away), snapshots);
  }
});

test("a lower --snapshot-catchup-entries is the limit, on both sides", async () => {
  for (const [count, snapshots] of [
    [180, 0],
    [320, 1],
  ] as const) {
    const { cluster, away } = await withOneAway(1, 3, { snapshotCatchupEntries: 200, snapshotCount: 10 });
    await write(cluster, count, 10);
    assert.equal(await bringBack(cluster, away), snapshots, `${count} entries`);
  }
});

test("for a dead member, the leader keeps no more WAL than a snapshot's size, and then none", async () => {
  const { cluster, leader, away, others } = await withOneAway(1, 3, { snapshotCatchupEntries: 20 });
  let segmentsMax = 0;
  for (let round = 0; round < 20; round++) {
    await write(cluster, 50);
    await compact(cluster, leader, leader.running!.member.state.store.revision);
    await cluster.run(1000);
    segmentsMax = Math.max(segmentsMax, (await segmentsOf(cluster, others[0]!)).length);
  }
  const { sizeBytes } = others[0]!.running!.member.state.backend;
  assert.ok(sizeBytes < 500_000 && segmentsMax > 3 && segmentsMax <= sizeBytes / 50_000 + 4, `${segmentsMax}`);
  for (const node of [leader, ...others]) assert.ok((await segmentsOf(cluster, node)).length <= 3, node.name);
  // The leader would respond with the stored hash of its last compaction.
  await write(cluster, 10);
  assert.equal(await bringBack(cluster, away), 1);
});

test("on a nearly full disk the retained segments are removed, and writes continue", async () => {
  const { cluster, leader, away } = await withOneAway(1);
  await write(cluster, 400);
  await cluster.run(1500);
  assert.ok((await segmentsOf(cluster, leader)).length >= 7);
  leader.disk.capacityBytes = leader.disk.usedBytes + 3 * SEGMENT_BYTES;
  await cluster.run(1500);
  assert.ok((await segmentsOf(cluster, leader)).length <= 3);
  await write(cluster, 100);
  assert.equal(await bringBack(cluster, away), 1);
});

const HARMS = {
  "a flipped bit": (node: SimulatedNode, path: string) => node.disk.flipBit(path, 30_000, 3),
  "a read error": (node: SimulatedNode, path: string) =>
    node.disk.inject({ operations: ["read"], path, code: "EIO", times: 100 }),
  "its removal": (node: SimulatedNode, path: string) => void node.disk.remove(path),
};

for (const [name, harm] of Object.entries(HARMS))
  for (const isRestarted of [false, true])
    test(`an old segment${isRestarted ? " from before a start" : ""} costs one snapshot after ${name}`, async () => {
      const { cluster, away, others } = await withOneAway(1);
      const next = others[0]!;
      await write(cluster, 400);
      await cluster.run(500);
      if (isRestarted) await restart(cluster, next);
      if (cluster.leader !== next) await handOver(cluster, next);
      harm(next, (await segmentsOf(cluster, next))[name === "its removal" ? 0 : 2]!);
      const { member } = next.running!;
      assert.equal(await bringBack(cluster, away), 1);
      if (name !== "its removal" || !isRestarted) assert.match(cluster.log.text(500), UNREADABLE);
      await write(cluster, 10);
      assert.ok(next.running?.member === member && member.isLeader);
    });

test("entries that a later leader has replaced are not served, and a divergent member is found in few probes", async (t) => {
  for (const isRestarted of [false, true]) {
    const { cluster, leader, away, others } = await withOneAway(1, 5);
    // The leader and one follower write several segments that are never committed.
    const witness = others.pop()!;
    const witnessId = witness.running!.member.memberId;
    for (const inner of [leader, witness])
      for (const outer of others) {
        cluster.network.block(inner.name, outer.name);
        cluster.network.block(outer.name, inner.name);
      }
    for (let round = 0; round < 10; round++) {
      for (let i = 0; i < 20; i++) requestPut(leader, "lost", 1000).catch(() => undefined);
      await cluster.run(20);
    }
    assert.ok(witness.running!.member.node.lastIndex > 200);
    for (const node of [leader, witness]) cluster.crash(node, false);
    cluster.network.healAll();
    cluster.start(away);
    assert.ok(await cluster.runUntil(() => cluster.leader !== undefined, 20_000));
    await write(cluster, 400);
    assert.equal(await bringBack(cluster, leader), 0);
    if (isRestarted) await restart(cluster, leader);
    await handOver(cluster, leader);
    const appends = appendsTo(t, leader, witnessId);
    assert.equal(await bringBack(cluster, witness), 0);
    const probes = new Set(appends().map(({ index }) => index));
    assert.ok(probes.size < 30, `${probes.size}`);
  }
});

test("a new member needs one snapshot, however much is written while it arrives", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { ...CONFIG, snapshotCatchupEntries: 20 }, { busy: false });
  await write(cluster, 1000);
  await cluster.run(5000);
  const node = cluster.prepareJoin();
  const added = createMember({ id: cluster.newMemberId(node), peerURLs: node.peerUrls, isLearner: true });
  await cluster.await(leader.running!.cluster.addMember(added), 5000, "the addition");
  node.disk.inject({ operations: ["write"], path: "snap/tmp", stallMs: 8000 });
  cluster.start(node);
  for (let round = 0; round < 12; round++) {
    await write(cluster, 60);
    await cluster.run(1000);
  }
  await checkSame(cluster, leader, node);
  assert.equal(snapshotsOf(node), 1);
  assert.ok(leader.running!.member.metrics.disk.walServedBytes > 300_000);
});

test("a follower that does not respond is sent about 8 MiB from the WAL", async (t) => {
  const { cluster, leader, away } = await withOneAway(1, 3, { walSegmentBytes: 4 << 20, backendBatchBytes: 4 << 20 });
  await write(cluster, 180, 200_000);
  cluster.start(away);
  assert.ok(await cluster.runUntil(() => away.running !== undefined, 10_000));
  const progress = () => leader.running!.member.node.status().progress!.get(away.running!.member.memberId)!;
  const { match } = progress();
  while (progress().match === match) await cluster.run(1);
  away.disk.inject({ operations: ["write"], path: ".wal", stallMs: 3000 });
  // Like etcd, it does not report what it has received.
  t.mock.method(Receipts.prototype, "addTo", () => undefined);
  await cluster.run(2500);
  const { inflights } = progress();
  assert.ok(inflights.bytes >= 8 << 20 && inflights.bytes <= 9 << 20, `${inflights.bytes}`);
  await checkSame(cluster, leader, away);
  assert.equal(snapshotsOf(away), 0);
});

test("members that catch up from the WAL keep all guarantees under crashes, partitions and disk faults", async () => {
  const disks: { walServedBytes: number }[] = [];
  for (let seed = 1; seed <= Number(process.env.SIM_SEEDS ?? 4); seed++)
    await runScenario({
      seed,
      members: seed % 2 === 0 ? 5 : 3,
      durationMs: 12_000,
      config: { ...CONFIG, logMemoryEntries: 0, snapshotCount: 20, walSegmentBytes: 16_384, maxWals: 1 },
      plant: ({ member }) => disks.push(member.metrics.disk),
    });
  assert.ok(disks.filter(({ walServedBytes }) => walServedBytes > 0).length >= 4);
});
