/** Members bootstrap, join and replace themselves under crashes and partitions. SIM_SEED and SIM_SEEDS choose the runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { supervise } from "../scenario.ts";
import { RepairCluster } from "./repair-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 3);

async function survive(cluster: RepairCluster): Promise<void> {
  await cluster.harm(40_000);
  await cluster.requireRepaired();
}

for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
  test(`auto: first start, a wiped member, growth to five, two wiped members, a full restart (seed ${seed})`, async () => {
    const cluster = new RepairCluster({ seed, members: 3, busy: true });
    await supervise(cluster, async () => {
      cluster.startAll();
      await survive(cluster);
      cluster.wipe(cluster.nodes[seed % 3]!);
      await survive(cluster);
      for (const node of [cluster.prepareJoin(), cluster.prepareJoin()]) cluster.start(node);
      await survive(cluster);
      for (const at of [seed, seed + 1]) cluster.wipe(cluster.nodes[at % 5]!);
      await survive(cluster);
      for (const node of cluster.nodes) cluster.crash(node, true);
      cluster.startAll();
      await cluster.requireRepaired();
    });
  });

  test(`--join: two members join one at once, then one is wiped (seed ${seed})`, async () => {
    const cluster = new RepairCluster({ seed, members: 1, busy: true, config: { initialClusterState: "new" } });
    const join = ["http://n1:2379", "http://n2:2379", "http://n3:2379"];
    await supervise(cluster, async () => {
      for (const node of [cluster.prepareJoin(), cluster.prepareJoin()]) cluster.flags.set(node, { join });
      cluster.startAll();
      await survive(cluster);
      const wiped = cluster.nodes[seed % 3]!;
      cluster.flags.set(wiped, { join, joinReplace: true });
      cluster.wipe(wiped);
      await survive(cluster);
    });
  });
}

test("a learner that is wiped while it catches up joins under a new ID", async () => {
  const cluster = new RepairCluster({ seed: 1, members: 1 });
  await supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    const learner = cluster.prepareJoin();
    cluster.start(learner);
    await cluster.world.runWhile(() => learner.running === undefined);
    cluster.wipe(learner);
    await cluster.requireRepaired();
    const { actions } = learner.running!.member.metrics.maintenance;
    assert.deepEqual(
      [...actions].filter(([, count]) => count > 0),
      [
        ["join", 1],
        ["replace", 1],
        ["promote", 1],
      ],
    );
  });
});

test("a member that finds its database but no log is not taken for a wiped one", async () => {
  const cluster = new RepairCluster({ seed: 1, members: 3 });
  const run = supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    const node = cluster.nodes[0]!;
    cluster.crash(node, false);
    cluster.flags.set(node, { walDir: "mistyped" });
    cluster.start(node);
    await cluster.run(30_000);
  });
  await assert.rejects(run, /n1 does not start: .*no segment file/);
});
