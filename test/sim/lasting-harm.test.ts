/**
 * In other runs every fault ends within seconds, which hides code that waits for the end of a fault. Here the faults
 * are permanent. SIM_SEED sets the first seed, and SIM_SEEDS the number of runs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedCluster } from "./cluster.ts";
import { Crowd } from "./crowd.ts";
import type { Fault } from "./faults.ts";
import { Nemesis } from "./nemesis.ts";
import type { SimulatedNode } from "./node.ts";
import { SeededRandom } from "./random.ts";
import { mixedMembers, supervise, variantOf } from "./scenario.ts";
import { requestPut } from "./serving-cluster.ts";
import { Violation } from "./violation.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 2);

const FOREVER = 1e9;

type Harm = (cluster: SimulatedCluster, node: SimulatedNode) => void;

function noRoomFor(path: string): Harm {
  return (_, { disk }) => disk.inject({ operations: ["write", "preallocate"], path, times: FOREVER, code: "ENOSPC" });
}

function standsStill(path: string): Harm {
  return (_, { disk }) => disk.inject({ operations: ["write", "datasync"], path, times: FOREVER, stallMs: FOREVER });
}

const HARMS: Readonly<Record<string, Harm>> = {
  "has a full disk": (_, { disk }) => void (disk.capacityBytes = disk.usedBytes),
  "has no room for its log": noRoomFor("/wal/"),
  "has no room for its database": noRoomFor("/snap/"),
  "has a disk that stands still": standsStill("/"),
  "has a log that stands still": standsStill("/wal/"),
  "has a database that stands still": standsStill("/snap/"),
  "has lost its files": (_, { disk }) => void (disk.isMovedAway = true),
  "hears nobody": ({ network, nodes }, node) => {
    for (const other of nodes) if (other !== node) network.block(other.name, node.name);
  },
  "is heard by nobody": ({ network, nodes }, node) => {
    for (const other of nodes) if (other !== node) network.block(node.name, other.name);
  },
};

/** Runs clients under these faults for a few seconds. */
async function harmed(cluster: SimulatedCluster, faults: readonly Fault[]): Promise<Nemesis> {
  const { random } = cluster;
  const nemesis = new Nemesis(cluster, { random: random.fork(), faults, meanMs: 300 });
  cluster.startAll();
  new Crowd(cluster).start();
  await cluster.run(2000);
  nemesis.start();
  await cluster.run(random.integer(5000));
  return nemesis;
}

/** Whether all these nodes accept a write and serve a linearizable read. */
async function serve(cluster: SimulatedCluster, nodes: readonly SimulatedNode[]): Promise<boolean> {
  let answers = 0;
  for (const node of nodes.filter(({ alive }) => alive)) {
    const calls = [requestPut(node, "probe"), node.running!.member.linearizableRead()];
    Promise.all(calls).then(
      () => answers++,
      () => undefined,
    );
  }
  await cluster.run(2000);
  return answers === nodes.length;
}

/**
 * Applies each fault to a different member, usually the current leader. The remaining members, a majority of one, must
 * keep serving.
 */
function checkMajorityServes(seed: number, harms: readonly string[]): Promise<void> {
  // Without pre-vote, a member that receives nothing deposes every leader, as in etcd.
  const config = { ...variantOf(seed), preVote: true, quotaBackendBytes: -1 };
  const cluster = new SimulatedCluster({ seed, members: 2 * harms.length + 1, config });
  return supervise(cluster, async () => {
    const { random, nodes } = cluster;
    const nemesis = await harmed(cluster, ["lag", "crash", "partition", "maintain", "compact", "transfer"]);
    nemesis.calm();
    await cluster.runUntil(() => cluster.alive.length === nodes.length, 10_000);
    let others = nodes;
    const done: string[] = [];
    for (const what of harms) {
      await cluster.run(random.integer(done.length === 0 ? 1000 : 10_000));
      const leader = others.find((node) => node === cluster.leader);
      const victim = (random.chance(0.8) ? leader : undefined) ?? others[random.integer(others.length)]!;
      cluster.blameDisk(victim);
      HARMS[what]!(cluster, victim);
      others = others.filter((node) => node !== victim);
      done.push(`${victim.name} ${what}`);
    }
    await cluster.run(15_000);
    for (let round = 0; round < 3; round++) if (await serve(cluster, others)) return;
    throw new Violation(`the others do not serve while ${done.join(" and ")}`);
  });
}

for (const what of Object.keys(HARMS)) {
  test(`two members serve while the third ${what}`, async (t) => {
    t.diagnostic(`seeds ${FIRST}..${FIRST + SEEDS - 1}`);
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) await checkMajorityServes(seed, [what]);
  });
}

test("three members serve while two others are harmed", async (t) => {
  t.diagnostic(`seeds ${FIRST}..${FIRST + SEEDS - 1}`);
  const all = Object.keys(HARMS);
  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
    const random = new SeededRandom(seed);
    await checkMajorityServes(seed, [all[random.integer(all.length)]!, all[random.integer(all.length)]!]);
  }
});

test("members shut down while their disks stay full or unavailable and their peers unreachable", async (t) => {
  const lasting: Fault[] = ["diskFull", "diskFullFor", "moveAway", "diskError", "partition"];
  const work: Fault[] = ["lag", "maintain", "compact", "transfer", "members", "downgrade", "diskStall"];
  // These runs are short, so there are ten times as many.
  const endSeed = FIRST + 10 * SEEDS;
  t.diagnostic(`seeds ${FIRST}..${endSeed - 1}`);
  for (let seed = FIRST; seed < endSeed; seed++) {
    const members = mixedMembers(seed);
    const cluster = new SimulatedCluster({ seed, members, config: variantOf(seed), busy: true, slowDisks: true });
    await supervise(cluster, async () => {
      const { random } = cluster;
      const nemesis = await harmed(cluster, [...lasting, ...work.filter(() => random.chance(0.4))]);
      nemesis.leave();
      await cluster.run(random.integer(3000));
      // Includes the members that have failed.
      const nodes = cluster.nodes.filter(({ alive, running, end }) => alive || (running && end));
      const stopping = new Set(nodes.map(({ process }) => process));
      for (const node of nodes) void cluster.stop(node).then(() => stopping.delete(node.process));
      // The process of a removed member may be killed meanwhile.
      assert.ok(await cluster.runUntil(() => [...stopping].every(({ alive }) => !alive), 60_000));
      await cluster.run(1000);
    });
  }
});
