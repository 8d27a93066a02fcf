/** A member with a stalled disk serves clients, but no check or command takes it for a working voter. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmAction, AlarmRequest } from "../../src/base/proto/generated/rpc.ts";
import { probeRead } from "../../src/etcd/api/services/health-source.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import type { ServerCall } from "../../src/wire/grpc/server-call.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put, requestPut } from "./serving-cluster.ts";
import { slowDisk } from "./sick-harm.ts";

const idOf = (node: SimulatedNode) => node.running!.member.memberId;

/** What `witness` has logged of sick members, as their names and causes. */
function logged(cluster: SimulatedCluster, witness: SimulatedNode): string[] {
  return cluster.log.lines
    .filter(({ node, message }) => node === witness.name && /^a member is (no longer )?sick$/.test(message))
    .map(({ fields }) => `${fields["member-name"] as string} ${(fields.cause as string | undefined) ?? "well"}`);
}

async function withStalls(stallMs: number, count = 1) {
  const config = { heartbeatIntervalMs: 100, strictReconfigCheck: true };
  const { cluster, leader } = await clusterOf(3, 1, config, { busy: false });
  const [stalled, well] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  await cluster.run(6000);
  for (const node of [stalled, well, leader].slice(0, count)) slowDisk(cluster, node, stallMs);
  await put(cluster, stalled, "a", "1");
  return { cluster, leader, stalled, well };
}

test("a stalled member is live, but neither ready nor healthy", async () => {
  const { cluster, stalled, well } = await withStalls(60_000);
  const probes = ({ running }: SimulatedNode) =>
    cluster.await(Promise.all([true, false].map((isLive) => probeRead(running!.member, isLive))), 8000, "the probes");
  assert.deepEqual(await probes(well), [undefined, undefined]);
  assert.deepEqual(await probes(stalled), [undefined, "context deadline exceeded"]);
  const listed: SimulatedNode[] = [];
  for (const node of [stalled, well])
    void node
      .running!.maintenance.alarm(AlarmRequest.create({ action: AlarmAction.GET }), undefined)
      .then(() => listed.push(node));
  await cluster.run(5000);
  assert.deepEqual(listed, [well]);
});

test("a member whose disk is merely slow is ready", async () => {
  const { cluster, stalled } = await withStalls(1500);
  assert.equal(await cluster.await(probeRead(stalled.running!.member, false), 8000, "the probe"), undefined);
});

test("beside a stalled member, only that member can be removed, and it cannot be made the leader", async () => {
  const { cluster, leader, stalled, well } = await withStalls(60_000);
  await cluster.run(2000);
  const { cluster: members, maintenance } = leader.running!;
  await assert.rejects(maintenance.moveLeader(idOf(stalled), {} as ServerCall), /the disk of its WAL has stalled/);
  for (const { running } of [leader, stalled])
    await assert.rejects(cluster.await(running!.cluster.removeMember(idOf(well)), 1000, "a refusal"), {
      kind: "Unhealthy",
    });
  assert.equal((await cluster.await(members.removeMember(idOf(stalled)), 2000, "the removal")).length, 2);
});

for (const [count, withinMs] of [
  [2, 2000],
  [3, 8000],
] as const)
  test(`if ${count} disks of 3 stall at once, every member names them, and no member can be added or removed`, async () => {
    const { cluster, leader, stalled, well } = await withStalls(60_000, 0);
    const sick = [stalled, well, leader].slice(0, count);
    for (const node of sick) slowDisk(cluster, node, 60_000);
    requestPut(leader, "b").catch(() => undefined);
    await cluster.run(withinMs);
    for (const witness of cluster.nodes) {
      assert.deepEqual(logged(cluster, witness).sort(), sick.map(({ name }) => `${name} wal-stalled`).sort());
      const members = witness.running!.cluster;
      const changes = [
        members.addMember(createMember({ id: 99n, peerURLs: ["http://new:2380"], isLearner: true })),
        ...cluster.nodes.map((node) => members.removeMember(idOf(node))),
      ];
      const refusals = changes.map((change) => assert.rejects(change, { kind: "Unhealthy" }));
      await cluster.await(Promise.all(refusals), 1000, "the refusals");
    }
  });

test("a stall is logged once, and so is its end", async () => {
  const { cluster, stalled } = await withStalls(5000);
  cluster.world.setRepeating(200, () => void requestPut(stalled, "b").catch(() => undefined));
  await cluster.run(2000);
  stalled.disk.clearFaults();
  await cluster.run(15_000);
  for (const witness of cluster.nodes)
    assert.deepEqual(logged(cluster, witness), [`${stalled.name} wal-stalled`, `${stalled.name} well`]);
});

test("a member can be removed if all disks are equally slow", async () => {
  const { cluster, leader, well } = await withStalls(1200, 3);
  await put(cluster, leader, "b", "1");
  assert.equal((await cluster.await(leader.running!.cluster.removeMember(idOf(well)), 7000, "the removal")).length, 2);
});
