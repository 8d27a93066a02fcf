/** --join-incarnation and --auth-root-password-file under crashes and partitions. SIM_SEEDS sets the number of runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { requireAuth } from "../../../src/etcd/api/services/auth/required-auth.ts";
import { supervise } from "../scenario.ts";
import { RepairCluster } from "./repair-cluster.ts";

for (let seed = 1; seed <= Number(process.env.SIM_SEEDS ?? 2); seed++) {
  test(`a removed member stays out until its incarnation changes (seed ${seed})`, async () => {
    const cluster = new RepairCluster({ seed, members: 3, config: { joinIncarnation: "first" } });
    await supervise(cluster, async () => {
      cluster.startAll();
      await cluster.requireRepaired();
      const node = cluster.nodes[2]!;
      for (const joinIncarnation of ["second", "third"]) {
        const isDown = joinIncarnation === "third";
        if (isDown) cluster.crash(node, true);
        await cluster.remove(node);
        if (!isDown) cluster.crash(node, true);
        cluster.start(node);
        await cluster.run(20_000);
        assert.ok(cluster.stayingOut.has(node), "it came back");
        cluster.crash(node, true);
        cluster.flags.set(node, { joinIncarnation });
        cluster.start(node);
        await cluster.crashSoon(node);
        cluster.start(node);
        await cluster.harm(10_000);
        await cluster.requireRepaired();
      }
    });
  });

  test(`members that race and crash enable authentication before any of them serves (seed ${seed})`, async () => {
    const cluster = new RepairCluster({ seed, members: 3 });
    const serving = new Set<object | undefined>();
    let password = "secret";
    for (const node of cluster.nodes) {
      const { onStart } = node;
      node.onStart = (running) => {
        onStart?.(running);
        void requireAuth(running, password).then(() => {
          cluster.findings.check(running.member.state.auth.enabled, () => `${node.name} serves an open cluster`);
          serving.add(running);
        });
      };
    }
    const restartWhen = async (what: string, isDue: () => boolean): Promise<void> => {
      const endMs = cluster.world.now() + 60_000;
      await cluster.world.runWhile(() => !isDue() && cluster.world.now() < endMs);
      assert.ok(isDue(), what);
      for (const node of cluster.nodes) cluster.crash(node, true);
      cluster.startAll();
    };
    const allServe = (): boolean => cluster.nodes.every(({ running }) => serving.has(running));
    await supervise(cluster, async () => {
      cluster.startAll();
      await restartWhen("half done", () =>
        cluster.alive.some(({ running }) => running!.member.state.auth.revision > 1 + (seed % 3)),
      );
      await restartWhen("all serve", allServe);
      password = "another";
      await cluster.require("all serve again", allServe);
      for (const { running } of cluster.nodes) {
        const stored = running!.member.state.auth.credential("root");
        assert.ok(stored.ok && (await running!.passwords.compare("secret", stored.value.hash)));
      }
    });
  });
}
