/** The leadership leaves a sick member, and stays where it is if no other member would do better (ADR 0032). */

import assert from "node:assert/strict";
import { test } from "node:test";
import { idHex } from "../../src/base/bytes.ts";
import type { HealthMonitor } from "../../src/features/health/health-monitor.ts";
import { Prng } from "../support/prng.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, requestPut } from "./serving-cluster.ts";
import { cutLink, limitCpu, losePackets, slowDisk, starve } from "./sick-harm.ts";

const ETCD_DEFAULTS = {
  heartbeatIntervalMs: 100,
  electionTicks: 10,
  snapshotCatchupEntries: 5000,
  snapshotCount: 5000,
};

type Fault = (cluster: SimulatedCluster, node: SimulatedNode, others: SimulatedNode[]) => unknown;

const memberOf = (node: SimulatedNode) => node.running!.member;
const termOf = (node: SimulatedNode): number => memberOf(node).node.basicStatus().hardState.term;

/** A cluster that has run for a second, and whose last follower gets twenty writes a second. */
async function writingCluster(members = 3) {
  const { cluster, leader } = await clusterOf(members, 1, ETCD_DEFAULTS, { busy: false });
  const others = cluster.nodes.filter((node) => node !== leader);
  cluster.world.setRepeating(50, () => {
    const writer = others.at(-1)!;
    if (writer.running !== undefined && !writer.process.stopped) requestPut(writer, "key").catch(() => undefined);
  });
  await cluster.run(1500);
  return { cluster, leader, others, term: termOf(leader) };
}

/** The causes for which `witness` has logged that `node` is sick. */
function causesOf(cluster: SimulatedCluster, node: SimulatedNode, witness: SimulatedNode): unknown[] {
  const id = idHex(memberOf(node).memberId);
  return cluster.log.lines
    .filter(
      (line) => line.node === witness.name && line.message === "a member is sick" && line.fields?.["member-id"] === id,
    )
    .map((line) => line.fields?.cause);
}

const FAULTS: [string, Fault, cause: string, withinMs: number][] = [
  ["has 2% of a core", (cluster, node) => starve(cluster, node), "cpu-starved", 700],
  // It needs two or three of its bursts, depending on when its timers are due.
  ["runs for 10 ms twice a second", (cluster, node) => starve(cluster, node, 500), "cpu-starved", 1600],
  ["loses a tenth of its packets", losePackets, "network-slow", 2500],
  ["is cut off from one follower", (cluster, node, [other]) => cutLink(cluster, node, other!), "link-cut", 1300],
  ["has a disk with 20 IOPS", (cluster, node) => slowDisk(cluster, node, 100), "disk-slow", 3000],
  ["has a disk with 1 IOPS", (cluster, node) => slowDisk(cluster, node, 2000), "wal-stalled", 1300],
];

for (const [name, begin, cause, withinMs] of FAULTS)
  for (const members of [3, 5])
    test(`a leader of ${members} that ${name} hands over once, and its successor names the cause`, async () => {
      const { cluster, leader, others, term } = await writingCluster(members);
      begin(cluster, leader, others);
      const successor = (): SimulatedNode | undefined => others.find((node) => memberOf(node).isLeader);
      assert.ok(await cluster.runUntil(() => successor() !== undefined, withinMs), "no successor in time");
      await cluster.run(3000);
      assert.equal(termOf(successor()!), term + 1);
      assert.ok(causesOf(cluster, leader, successor()!).includes(cause), "the cause is not named");
      if (cause === "link-cut") assert.notEqual(successor(), others[0]);
    });

const forAll =
  (fault: Fault): Fault =>
  (cluster) => {
    for (const node of cluster.nodes) fault(cluster, node, []);
  };

const HARMLESS: [string, Fault][] = [
  ["all members are starved", forAll((cluster, node) => starve(cluster, node))],
  ["all members are paused together, again and again", forAll((cluster, node) => starve(cluster, node, 800))],
  ["all members lose packets", forAll(losePackets)],
  ["all disks are slow", forAll((cluster, node) => slowDisk(cluster, node, 150))],
  ["the members are far apart", ({ network }) => Object.assign(network.weather, { delayMinMs: 70, delayMaxMs: 80 })],
  [
    "its disk is only twice as slow",
    (cluster, node, others) => [node, ...others].map((each) => slowDisk(cluster, each, each === node ? 120 : 60)),
  ],
  ["it collects garbage for 800 ms", (_, { process }) => process.work(800)],
  [
    "it works for 300 ms at a time, all the time",
    ({ world }, { process }) => world.setRepeating(310, () => process.work(300)),
  ],
  [
    "it is paused once for 800 ms",
    ({ world }, { process }) => [process.stop(), world.setTimer(800, () => process.continue())],
  ],
  [
    "one of its syncs takes 800 ms",
    (_, { disk }) => disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 800 }),
  ],
  [
    "its network is down for 500 ms",
    ({ network, world }, node) => [network.isolate(node), world.setTimer(500, () => network.rejoin(node))],
  ],
  ["a follower is starved", (cluster, _, [other]) => starve(cluster, other!)],
  ["a follower loses packets", (cluster, _, [other]) => losePackets(cluster, other!)],
  ["a follower vanishes", ({ network }, _, [other]) => network.isolate(other!)],
  ["the link between its followers is cut", (cluster, _, [one, other]) => cutLink(cluster, one!, other!)],
  [
    "it is starved, but needed for the quorum",
    (cluster, node, [other]) => [
      cluster.crash(other!, false),
      cluster.world.setTimer(1000, () => starve(cluster, node)),
    ],
  ],
  [
    "its defragmentation slows its disk",
    (cluster, node) => {
      node.disk.inject({ operations: ["datasync"], path: "snap/db.tmp", stallMs: 6000 });
      void memberOf(node).defragmentation.run();
      slowDisk(cluster, node, 100);
    },
  ],
];

for (const [name, begin] of HARMLESS)
  test(`the leader stays if ${name}`, async () => {
    const { cluster, leader, others, term } = await writingCluster();
    begin(cluster, leader, others);
    await cluster.run(5000);
    assert.deepEqual([cluster.leader?.name, termOf(leader)], [leader.name, term]);
  });

for (const limit of [0.02, 0.05, 0.08, 0.1, 0.12, 0.2, 0.5])
  test(`no member is sick or sheds if all have ${limit} of a core, which the followers exhaust only at times`, async () => {
    const { cluster, leader, term } = await writingCluster();
    Object.assign(cluster.network.weather, { delayMinMs: 10, delayMaxMs: 30 });
    const prng = new Prng(1);
    let followerChance = 0;
    cluster.world.setRepeating(2500, () => {
      followerChance = (followerChance + 0.5) % 1.5;
    });
    for (const node of cluster.nodes)
      limitCpu(cluster, node, { limit, prng, isExhausted: () => node === leader || prng.chance(followerChance) });
    await cluster.run(10_000);
    assert.deepEqual([cluster.leader?.name, termOf(leader)], [leader.name, term]);
    assert.deepEqual(
      cluster.log.lines.filter(({ message }) => /is sick|cannot keep up/.test(message)),
      [],
    );
  });

for (const periodMs of [1100, 1300, 1600, 1900])
  test(`the leader stays if its followers are so overloaded that they run only every ${periodMs} ms`, async () => {
    const { cluster, leader, others, term } = await writingCluster();
    // Without a report of the overload, the leader could not tell the first silence from a partition.
    const ends = others.map((node) => starve(cluster, node));
    await cluster.run(1000);
    for (const end of ends) end();
    for (const node of others) starve(cluster, node, periodMs);
    await cluster.run(12_000);
    assert.deepEqual([cluster.leader?.name, termOf(leader)], [leader.name, term]);
  });

test("an isolated leader of overloaded followers waits one more election timeout, and renews no lease meanwhile", async () => {
  for (const isOverloaded of [false, true]) {
    const { cluster, leader, others } = await writingCluster();
    if (isOverloaded) for (const node of others) starve(cluster, node);
    await cluster.run(2000);
    const { node, raft } = memberOf(leader);
    cluster.network.isolate(leader);
    assert.ok(await cluster.runUntil(() => node.isLosingQuorum, 2200));
    await cluster.run(200);
    assert.equal(memberOf(leader).isLeader, isOverloaded);
    if (isOverloaded) assert.equal(raft.leadership.hasTickedInTime, false);
    await cluster.run(1100);
    assert.equal(memberOf(leader).isLeader, false);
  }
});

test("the leader stays if a restarted follower reaches it three seconds later than the other follower", async () => {
  const { cluster, leader, others, term } = await writingCluster();
  cluster.crash(others[0]!, false);
  await cluster.run(1000);
  const heal = cutLink(cluster, leader, others[0]!);
  cluster.start(others[0]!);
  await cluster.run(3000);
  heal();
  await cluster.run(2000);
  assert.deepEqual([cluster.leader?.name, termOf(leader)], [leader.name, term]);
});

/** Each begins an absence of `other`, and returns the function that ends it. */
const ABSENCES = {
  restart: (cluster, other) => {
    cluster.crash(other, false);
    return () => cluster.start(other);
  },
  pause: (_, { process }) => {
    process.stop();
    return () => process.continue();
  },
} satisfies Record<string, (cluster: SimulatedCluster, other: SimulatedNode) => () => unknown>;

/** The log's complaints about `node`, by itself and by the others. */
function complaintsAbout(cluster: SimulatedCluster, node: SimulatedNode): unknown[] {
  const own = cluster.log.lines.filter((line) => line.node === node.name && /handing the|keep up/.test(line.message));
  return [...own.map(({ message }) => message), ...cluster.nodes.flatMap((each) => causesOf(cluster, node, each))];
}

for (const [absence, durationMs] of [
  ["restart", 3000],
  ["restart", 700],
  ["pause", 3000],
] as const)
  test(`a member is not called sick after both of its peers ${absence} for ${durationMs} ms`, async () => {
    const { cluster, leader, others } = await writingCluster();
    const ends = others.map((other) => ABSENCES[absence](cluster, other));
    await cluster.run(durationMs);
    for (const end of ends) end();
    await cluster.run(3000);
    assert.deepEqual(complaintsAbout(cluster, leader), []);
  });

test("the member whose links are the last to return after a network outage is not called slow", async () => {
  const { cluster, leader, others } = await writingCluster();
  // The link between the followers returns first, and then each of the leader's.
  cutLink(cluster, others[0]!, others[1]!);
  for (const [at, durationMs] of [2000, 1500, 600].entries()) {
    for (const other of others.slice(Math.max(0, at - 1))) cutLink(cluster, leader, other);
    await cluster.run(durationMs);
    cluster.network.healAll();
  }
  await cluster.run(3000);
  assert.ok(!complaintsAbout(cluster, leader).includes("network-slow"));
});

test("a sickness that follows the leadership moves it once to each other voter", async () => {
  const { cluster, others, term } = await writingCluster();
  for (let i = 0; i < 4; i++) {
    const end = starve(cluster, cluster.leader!);
    await cluster.run(2500);
    end();
    await cluster.run(1500);
  }
  assert.equal(termOf(others[0]!), term + 2);
});

test("an operator can move the leadership back to a member that has recovered", async () => {
  const { cluster, leader, term } = await writingCluster();
  const end = starve(cluster, leader);
  await cluster.run(2000);
  end();
  await cluster.run(1000);
  memberOf(cluster.leader!).transferLeader(memberOf(leader).memberId);
  await cluster.run(4000);
  assert.deepEqual([cluster.leader?.name, termOf(leader)], [leader.name, term + 2]);
});

test("a follower that sends no reports takes over from a stalled disk, unless its own is stalled too", async () => {
  for (const isShared of [false, true]) {
    const { cluster, leader, others } = await writingCluster();
    for (const node of others) {
      memberOf(node).peers.sendReport = () => undefined;
      // It comes back as etcd.
      cluster.network.isolate(node);
      await cluster.run(150);
      cluster.network.rejoin(node);
    }
    await cluster.run(6000);
    assert.deepEqual(
      (memberOf(leader).features.health as HealthMonitor).cluster.members.map(({ hasReport }) => hasReport),
      [true, false, false],
    );
    for (const node of isShared ? cluster.nodes : [leader]) slowDisk(cluster, node, 3000);
    assert.equal(await cluster.runUntil(() => !memberOf(leader).isLeader, 2500), !isShared);
  }
});
