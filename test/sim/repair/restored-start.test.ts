/** Restored members come to one cluster ID, and forgotten ones neither join with their data nor found a rival. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { dataDir, makeDurableDirectory } from "../../../src/etcd/disk/data-dir.ts";
import { surveyDataDir } from "../../../src/recovery/survey/survey.ts";
import type { JoinEnvironment } from "../../../src/start/join/join-environment.ts";
import { adoptClusterId } from "../../../src/start/restored-start.ts";
import { restore, takeBackup } from "../backup.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { put } from "../serving-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";

const SEEDS = Number(process.env.SIM_SEEDS ?? 6);

class RestoredCluster extends RepairCluster {
  readonly refusals = new Map<SimulatedNode, string>();
  backup: Uint8Array = new Uint8Array(0);
  #restores = 0n;

  constructor(seed: number, members: number) {
    super({ seed, members, config: { autoBootstrap: false } });
    // The checkers of Raft and of the revisions assume one history.
    for (const node of this.nodes) node.onStart = undefined;
  }

  protected override onStarted(): void {}

  /** A member that waits probes the others. */
  protected override isDialed(node: SimulatedNode): boolean {
    return super.isDialed(node) || this.nodes.some((other) => this.joins.emptyMember(other) !== undefined);
  }

  protected override onExit(node: SimulatedNode, reason: unknown): void {
    this.refusals.set(node, (reason as Error).message);
  }

  /** The one-step restore, typed without a token: the same member IDs, and a higher cluster ID each time. */
  async restoreInOneStep(node: SimulatedNode): Promise<void> {
    this.crash(node, false);
    node.wipe();
    const { world: clock } = this;
    const fresh = Object.create(node, { process: { value: clock }, logger: { value: node.logger } }) as SimulatedNode;
    const location = { fileSystem: node.disk, clock, logger: node.logger, dirs: dataDir("data", "") };
    const run = async (): Promise<void> => {
      await restore(this, fresh, { backup: this.backup });
      const survey = await surveyDataDir(location, { isThorough: false });
      await adoptClusterId(location as unknown as JoinEnvironment, survey, ++this.#restores);
    };
    await this.await(run(), 10_000, "a restore");
  }

  serves(node: SimulatedNode): boolean {
    return node.alive && node.running?.member.isPublished === true;
  }

  keysOf(node: SimulatedNode): string[] {
    return ["before", "after", "attempt"].filter((key) => node.running!.member.state.store.index.get(key));
  }
}

/** `story` begins with all members down, and a backup that lacks the key "after". */
function simulate(seed: number, members: number, story: (cluster: RestoredCluster) => Promise<void>): Promise<void> {
  const cluster = new RestoredCluster(seed, members);
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.require("all members vote", () => cluster.isWhole);
    await put(cluster, cluster.nodes[0]!, "before", "1");
    await cluster.run(1000);
    cluster.backup = await takeBackup(cluster);
    await put(cluster, cluster.nodes[0]!, "after", "1");
    await cluster.run(1000);
    for (const node of cluster.nodes) cluster.crash(node, false);
    await story(cluster);
  });
}

test("members that were restored separately form one cluster, in any order and through crashes (seeded)", async () => {
  for (let seed = 1; seed <= SEEDS; seed++)
    await simulate(seed, seed % 3 === 0 ? 5 : 3, async (cluster) => {
      const { nodes, random } = cluster;
      const shuffled = () => nodes.map((node) => ({ node, at: random.integer(1000) })).sort((a, b) => a.at - b.at);
      for (const { node } of shuffled()) await cluster.restoreInOneStep(node);
      for (const { node } of shuffled()) {
        cluster.start(node);
        if (random.chance(0.4)) {
          await cluster.crashSoon(node);
          cluster.start(node);
        }
        await cluster.run(random.integer([20, 600, 8000][random.integer(3)]!));
      }
      await cluster.require("all members vote", () => cluster.isWhole, 30_000);
      assert.equal(new Set(nodes.map(({ running }) => running!.member.clusterId)).size, 1);
      for (const node of nodes) assert.deepEqual(cluster.keysOf(node), ["before"]);
    });
});

test("a member of the first attempt stays out of the second, also beside one that was never started", () =>
  simulate(1, 3, async (cluster) => {
    const [a, b, c] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
    for (const node of [a, c, b]) await cluster.restoreInOneStep(node);
    cluster.start(a);
    cluster.start(c);
    await cluster.require("the first attempt serves", () => cluster.serves(a) && cluster.serves(c));
    await put(cluster, a, "attempt", "1");
    await cluster.restoreInOneStep(a);
    cluster.start(b);
    await cluster.run(15_000);
    assert.equal(b.running, undefined, "one running member is no majority");
    cluster.start(a);
    await cluster.require("the second attempt serves", () => cluster.serves(a) && cluster.serves(b));
    assert.deepEqual([cluster.keysOf(a), cluster.keysOf(b)], [["before"], ["before"]]);
    assert.notEqual(c.running!.member.clusterId, a.running!.member.clusterId);
  }));

test("two forgotten empty members found no cluster beside a restored one", () =>
  simulate(1, 3, async (cluster) => {
    const [a, b, c] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
    await cluster.restoreInOneStep(a);
    cluster.start(a);
    await cluster.run(1000);
    for (const node of [b, c]) cluster.wipe(node);
    await cluster.run(15_000);
    for (const node of [b, c]) assert.match(cluster.refusals.get(node) ?? "", /were restored.*so it founds none/);
    assert.match(cluster.log.text(50), /waiting for the other restored members.*2 members must be restored/);
  }));

test("a restored member waits while a majority runs with the old data", () =>
  simulate(1, 3, async (cluster) => {
    const [a, b, c] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
    await cluster.restoreInOneStep(a);
    for (const node of [b, c, a]) cluster.start(node);
    await cluster.run(15_000);
    assert.equal(a.running, undefined);
    assert.match(cluster.log.text(400), /n2 runs with other data/);
  }));

test("a member that was restored as a cluster of one starts only once its old peers have no quorum", () =>
  simulate(1, 3, async (cluster) => {
    const [a, b, c] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
    a.wipe();
    const fresh = Object.create(a, { process: { value: cluster.world }, logger: { value: a.logger } }) as SimulatedNode;
    const alone = { nodes: [a] } as unknown as RestoredCluster;
    await cluster.await(restore(alone, fresh, { backup: cluster.backup }), 10_000, "a restore");
    for (const node of [b, c]) cluster.start(node);
    await cluster.require("the old cluster serves", () => cluster.serves(b) && cluster.serves(c));
    cluster.start(a);
    await cluster.run(10_000);
    assert.equal(a.running, undefined);
    assert.match(cluster.refusals.get(a) ?? "", /restored as a cluster of one.*have a quorum/);
    cluster.crash(c, false);
    cluster.crash(a, false);
    cluster.start(a);
    await cluster.require("it serves", () => cluster.serves(a));
    assert.deepEqual(cluster.keysOf(a), ["before"]);
  }));

for (const autoBootstrap of [false, true])
  test(`a forgotten founder that lists only itself founds no cluster, with auto ${autoBootstrap ? "on" : "off"}`, () =>
    simulate(1, 3, async (cluster) => {
      const [a, b] = cluster.nodes as [SimulatedNode, SimulatedNode];
      await cluster.restoreInOneStep(b);
      cluster.start(b);
      await cluster.run(1000);
      const listenPeerUrls = [hostUrl("http", "n1:2380")];
      cluster.flags.set(a, { autoBootstrap, listenPeerUrls, initialCluster: new Map([[a.name, a.peerUrls]]) });
      cluster.wipe(a);
      await cluster.run(30_000);
      assert.equal(a.running, undefined);
      if (!autoBootstrap) assert.match(cluster.refusals.get(a) ?? "", /were restored.*so it founds none/);
    }));

test("a member whose directory is restored while it waits starts over", () =>
  simulate(1, 3, async (cluster) => {
    const [a, b] = cluster.nodes as [SimulatedNode, SimulatedNode];
    await cluster.restoreInOneStep(b);
    await cluster.restoreInOneStep(a);
    cluster.start(a);
    await cluster.run(3000);
    await cluster.await(makeDurableDirectory(a.disk, "data/set-aside/restore-1"), 1000, "the move");
    await cluster.run(1000);
    assert.match(cluster.log.text(20), /restored while this member waited; it starts over/);
    cluster.start(b);
    await cluster.require("both serve", () => cluster.serves(a) && cluster.serves(b));
  }));
