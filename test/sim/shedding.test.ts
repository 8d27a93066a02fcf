/** A member sheds its clients only while it cannot keep up and the others can (ADR 0069). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, requestPut } from "./serving-cluster.ts";
import { losePackets, slowDisk, starve } from "./sick-harm.ts";

type Fault = (cluster: SimulatedCluster, node: SimulatedNode) => () => void;

async function writingCluster(members = 3) {
  const settings = { heartbeatIntervalMs: 100, electionTicks: 10, snapshotCatchupEntries: 5000, snapshotCount: 5000 };
  const { cluster, leader } = await clusterOf(members, 1, settings, { busy: false });
  const [follower, writer] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  cluster.world.setRepeating(100, () => {
    if (!writer.process.stopped) requestPut(writer, "key").catch(() => undefined);
  });
  await cluster.run(1500);
  /** Each start of shedding so far, as the member's name and the cause. */
  const starts = (): string[] =>
    cluster.log.lines
      .filter(({ message }) => message.startsWith("this member cannot keep up"))
      .map(({ node, fields }) => `${node} ${fields.cause as string}`);
  return { cluster, leader, follower, starts };
}

const FAULTS: ["follower" | "leader", string, Fault, cause: string][] = [
  ["follower", "has 2% of a core", (cluster, node) => starve(cluster, node), "cpu-starved"],
  ["leader", "loses a tenth of its packets", losePackets, "network-slow"],
];

for (const [role, name, begin, cause] of FAULTS) {
  test(`a ${role} that ${name} sheds its clients until it has recovered`, async () => {
    const { cluster, starts, ...nodes } = await writingCluster();
    const { shedder } = nodes[role].running!;
    const end = begin(cluster, nodes[role]);
    assert.ok(await cluster.runUntil(() => shedder.isOn, 5000));
    await cluster.run(6000);
    end();
    assert.ok(await cluster.runUntil(() => !shedder.isOn, 8000));
    assert.deepEqual(starts(), [`${nodes[role].name} ${cause}`]);
  });

  test(`no member sheds its clients if each ${name}`, async () => {
    const { cluster, starts } = await writingCluster();
    for (const node of cluster.nodes) begin(cluster, node);
    await cluster.run(5000);
    assert.deepEqual(starts(), []);
  });
}

test("the followers of a leader that hardly runs keep their clients", async () => {
  const { cluster, leader, starts } = await writingCluster(5);
  starve(cluster, leader, 1300);
  await cluster.run(5000);
  assert.deepEqual(
    starts().filter((start) => !start.startsWith(leader.name)),
    [],
  );
});

test("no member sheds its clients for a slow disk, or during an election", async () => {
  const { cluster, leader, follower, starts } = await writingCluster();
  const end = slowDisk(cluster, follower, 2000);
  await cluster.run(5000);
  end();
  await cluster.run(3000);
  leader.process.stop();
  await cluster.run(5000);
  assert.notEqual(follower.running!.member.leader, leader.running!.member.memberId);
  assert.deepEqual(starts(), []);
});

test("a starved member takes its clients back when another one fails", async () => {
  const { cluster, leader, follower } = await writingCluster();
  const { shedder } = follower.running!;
  starve(cluster, follower);
  assert.ok(await cluster.runUntil(() => shedder.isOn, 5000));
  leader.process.stop();
  assert.ok(await cluster.runUntil(() => !shedder.isOn, 3000));
});
