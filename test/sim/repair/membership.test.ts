/**
 * Members bootstrap, join and replace themselves under crashes and partitions. SIM_SEED and SIM_SEEDS choose the runs.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { takeBackup } from "../backup.ts";
import { supervise } from "../scenario.ts";
import { RepairCluster } from "./repair-cluster.ts";
import { archiveOf } from "./snapshot-archive.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 2);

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

  test(`auto: empty members restore one backup, and a wiped one rejoins (seed ${seed})`, async () => {
    const lost = new RepairCluster({ seed, members: 1 });
    const backup = await supervise(lost, async () => {
      lost.startAll();
      await lost.requireRepaired();
      return takeBackup(lost);
    });
    const cluster = new RepairCluster({ seed, members: 3, config: { initialClusterFromBackup: true } });
    cluster.revisions.goOnFrom(lost.revisions, lost.revisions.newest);
    cluster.change = (_, node) => ({ archive: archiveOf(cluster, node, backup) });
    await supervise(cluster, async () => {
      cluster.startAll();
      for (let i = 0; i < 15; i++) {
        const node = cluster.nodes.find(({ running }) => running === undefined) ?? cluster.nodes[i % 3]!;
        await cluster.crashSoon(node);
        cluster.start(node);
      }
      await cluster.require("all members vote", () => cluster.isWhole);
      for (const { running } of cluster.nodes) assert.ok(running!.member.state.store.index.get(lost.acknowledged[0]!));
      cluster.wipe(cluster.nodes[seed % 3]!);
      await survive(cluster);
    });
  });

  test(`auto: volumes are unmounted, wiped and returned (seed ${seed})`, async () => {
    const cluster = new RepairCluster({ seed, members: 3, busy: true });
    await supervise(cluster, async () => {
      cluster.startAll();
      await cluster.requireRepaired();
      for (const node of cluster.nodes) {
        const { memberId } = node.running!.member;
        const volume = cluster.mount(node);
        await cluster.require(
          "a successor is added",
          () =>
            cluster.leader?.running?.cluster
              .members()
              .some(({ id, peerURLs }) => id !== memberId && peerURLs[0] === node.peerUrls[0]) === true,
        );
        await cluster.harm(cluster.random.chance(0.5) ? 0 : 20_000);
        await cluster.require("the successor has its place", () => node.running !== undefined);
        const interim = cluster.mount(node, volume);
        await survive(cluster);
        assert.ok(await cluster.await(node.disk.stat("data/set-aside/1/member/snap/db"), 5000, "stat"));
        if (cluster.random.chance(0.5)) cluster.mount(node, interim);
        else cluster.wipe(node);
        await cluster.requireRepaired();
      }
    });
  });

  test(`--join: two members join one at once, then one is wiped (seed ${seed})`, async () => {
    const cluster = new RepairCluster({ seed, members: 1, busy: true, config: { autoBootstrap: false } });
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

test("a member that has its database but no WAL is not mistaken for a wiped one", async () => {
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
  await assert.rejects(run, /n1 has ended or does not start: .*no segment file/);
});
