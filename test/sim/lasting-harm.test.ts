/**
 * In other runs every fault ends within seconds, so what waits for its end goes unnoticed. Here nobody comes to mend it.
 * SIM_SEED sets the first seed, SIM_SEEDS how many.
 */
import { test } from "node:test";
import { SimulatedCluster } from "./cluster.ts";
import { Crowd } from "./crowd.ts";
import type { Fault } from "./faults.ts";
import { Nemesis } from "./nemesis.ts";
import type { SimulatedNode } from "./node.ts";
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

/** Clients at work, and these faults for some seconds. */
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

/** Whether all of these take a write and answer a linearizable read. */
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

for (const [what, harm] of Object.entries(HARMS)) {
  test(`two members serve while the third ${what}`, async (t) => {
    t.diagnostic(`seeds ${FIRST}..${FIRST + SEEDS - 1}`);
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
      // Without the pre-vote a member that hears nobody deposes every leader, as in etcd.
      const config = { ...variantOf(seed), preVote: true, quotaBackendBytes: -1 };
      const cluster = new SimulatedCluster({ seed, members: 3, config });
      await supervise(cluster, async () => {
        const { random } = cluster;
        const nemesis = await harmed(cluster, ["lag", "crash", "partition", "maintain", "compact", "transfer"]);
        nemesis.calm();
        await cluster.runUntil(() => cluster.alive.length === 3, 10_000);
        await cluster.run(random.integer(1000));
        const victim = (random.chance(0.8) ? cluster.leader : undefined) ?? cluster.nodes[random.integer(3)]!;
        cluster.blameDisk(victim);
        harm(cluster, victim);
        const others = cluster.nodes.filter((node) => node !== victim);
        await cluster.run(15_000);
        for (let round = 0; round < 3; round++) if (await serve(cluster, others)) return;
        throw new Violation(`the others do not serve while ${victim.name} ${what}`);
      });
    }
  });
}

test("members stop while their disks stay full or away, and their peers out of reach", async (t) => {
  const lasting: Fault[] = ["diskFull", "diskFullFor", "moveAway", "diskError", "partition"];
  const work: Fault[] = ["lag", "maintain", "compact", "transfer", "members", "downgrade", "diskStall"];
  // These runs are short.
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
      // Also those that have failed.
      const nodes = cluster.nodes.filter(({ alive, running, end }) => alive || (running && end));
      await cluster.await(Promise.all(nodes.map((node) => cluster.stop(node))), 60_000, "the stop");
      await cluster.run(1000);
    });
  }
});
