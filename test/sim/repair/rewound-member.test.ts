/** The only member is put back on older files. No revision is used twice, and a move costs no key history. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Image } from "../../support/fault-plans.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { install, PairCluster } from "./fault-pairs.ts";

class RewoundCluster extends PairCluster {
  get node(): SimulatedNode {
    return this.nodes[0]!;
  }

  get store() {
    return this.node.running!.member.state.store;
  }

  async image(): Promise<Image> {
    await this.run(2000);
    return (await this.images())[0]!;
  }

  /** Replaces the folder `member`, and keeps the data directory itself. */
  async putBackInPlace(files: Image): Promise<void> {
    this.crash(this.node, false);
    await this.await(this.node.disk.rename("data/member", "old"), 5000, "the removal");
    await this.await(install(this.node.disk, { files }), 60_000, "a copy");
  }

  async moveTo(files: Image): Promise<void> {
    this.node.wipe();
    await this.await(install(this.node.disk, { files }), 60_000, "a copy");
  }

  async serve(): Promise<void> {
    this.start(this.node);
    await this.require("the member serves", () => this.isWhole);
    assert.deepEqual([this.exits.size, this.store.index.get("key4") !== undefined], [0, true]);
  }
}

function simulate(run: (cluster: RewoundCluster) => Promise<void>): Promise<void> {
  const cluster = new RewoundCluster({ size: 1, isAuto: false }, 1);
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.require("the member serves", () => cluster.isWhole);
    await cluster.put(0, 5);
    await run(cluster);
    cluster.findings.raise();
  });
}

test("a copy in a new directory uses no revision twice, and keeps its key history, since it may be a move", () =>
  simulate(async (cluster) => {
    const old = await cluster.image();
    await cluster.put(5, 10);
    const { revision: seen, compactRevision } = cluster.store;
    await cluster.moveTo(old);
    await cluster.serve();
    assert.ok(cluster.store.revision > seen);
    assert.equal(cluster.store.compactRevision, compactRevision);
  }));

test("a copy that is put back in place raises the revision once, keeps its key history, and gives both to a new member", () =>
  simulate(async (cluster) => {
    const old = await cluster.image();
    await cluster.put(5, 10);
    const { revision: seen, compactRevision } = cluster.store;
    await cluster.putBackInPlace(old);
    await cluster.serve();
    const { revision } = cluster.store;
    assert.ok(revision > seen);
    cluster.crash(cluster.node, true);
    await cluster.serve();
    const joiner = cluster.prepareJoin();
    joiner.onStart = undefined;
    cluster.flags.set(joiner, { join: [`http://${cluster.node.name}:2379`] });
    cluster.start(joiner);
    await cluster.require("both members vote", () => cluster.isWhole);
    for (const { store } of cluster.nodes.map(({ running }) => running!.member.state))
      assert.deepEqual([store.revision, store.compactRevision], [revision, compactRevision]);
  }));

test("a copy that shows lost writes is compacted above them, whenever the power fails during its start", async () => {
  for (let operations = 40; operations < 400; operations += 60)
    await simulate(async (cluster) => {
      const old = await cluster.image();
      await cluster.put(5, 10);
      const seen = cluster.store.revision;
      const mark = (await cluster.image()).get("member/wal-mark")!;
      await cluster.moveTo(new Map(old).set("member/wal-mark", mark));
      const end = cluster.node.disk.operations + operations;
      cluster.start(cluster.node);
      await cluster.world.runWhile(() => cluster.node.disk.operations < end && !cluster.isWhole);
      cluster.crash(cluster.node, true);
      await cluster.serve();
      assert.ok(cluster.store.compactRevision > seen + 1);
    });
});
