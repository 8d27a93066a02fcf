/** Members whose data may be old or gone vote only on evidence, whenever and in whatever order they start. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import type { MemberNetwork } from "../../../src/etcd/member/member-parts.ts";
import { claimDirectory } from "../../../src/recovery/markers/member-record.ts";
import type { UnusableFilesError } from "../../../src/start/refusal.ts";
import type { RepairArchive } from "../../../src/start/repair/repair-environment.ts";
import type { Image } from "../../support/fault-plans.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { install, PairCluster } from "./fault-pairs.ts";

const SEEDS = Number(process.env.SIM_SEEDS ?? 8);
type Three = [SimulatedNode, SimulatedNode, SimulatedNode];

class EvidenceCluster extends PairCluster {
  /** Joins under whatever ID a peer lists for the member's URL, even one that has run, as the real server does. */
  protected override networkOf(node: SimulatedNode): MemberNetwork {
    const joinExisting = async () => {
      const { member, cluster } = this.alive.find((other) => other !== node)!.running!;
      const members = cluster.members();
      const localId = members.find(({ peerURLs }) => peerURLs[0] === node.peerUrls[0])!.id;
      return { clusterId: member.clusterId, members, localId };
    };
    return { ...super.networkOf(node), joinExisting };
  }

  /** Undefined if the member does not serve. */
  keysAt({ alive, running }: SimulatedNode): number | undefined {
    if (!alive || !running!.member.isPublished) return undefined;
    return Array.from({ length: 50 }, (_, i) => running!.member.state.store.index.get(`key${i}`)).filter(Boolean)
      .length;
  }

  /** Fails if a member serves any other number of keys before `nodes` serve `count`. */
  async requireKeys(count: number, nodes = this.nodes, withinMs = 60_000): Promise<void> {
    const isServed = (): boolean => {
      for (const node of this.nodes) assert.equal(this.keysAt(node) ?? count, count, `the keys of ${node.name}`);
      return nodes.every((node) => this.keysAt(node) === count);
    };
    await this.require(`${count} keys are served`, isServed, withinMs);
  }

  async requireSilence(hint: RegExp): Promise<void> {
    await this.run(90_000);
    assert.deepEqual(
      this.nodes.flatMap((node) => this.keysAt(node) ?? []),
      [],
    );
    assert.match(
      JSON.stringify(this.log.lines.filter(({ level }) => level === "warn").map(({ fields }) => fields)),
      hint,
    );
  }

  async putBack(node: SimulatedNode, files: Image): Promise<void> {
    node.wipe();
    await this.await(install(node.disk, { files }), 60_000, "a copy");
  }
}

function simulate(size: 1 | 3, seed: number, run: (cluster: EvidenceCluster, nodes: Three) => Promise<void>) {
  const cluster = new EvidenceCluster({ size, isAuto: false }, seed);
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.require("all members vote", () => cluster.isWhole);
    await cluster.put(0, 5);
    await run(cluster, cluster.nodes as Three);
    cluster.findings.raise();
  });
}

test("copies of different ages and terms that start in any order, at any time, serve only the newest data", async () => {
  for (let seed = 1; seed <= SEEDS; seed++)
    await simulate(3, seed, async (cluster, nodes) => {
      const { random, world } = cluster;
      const moments = [await cluster.images()];
      for (let keys = 5; keys < 20; keys += 5) {
        const next = nodes[random.integer(3)]!;
        cluster.leader!.running!.member.transferLeader(next.running!.member.memberId);
        await cluster.require("the leader changes", () => cluster.leader === next);
        await cluster.put(keys, keys + 5);
        moments.push(await cluster.images());
      }
      const ages = nodes.map(() => random.integer(moments.length));
      for (const [at, node] of nodes.entries()) await cluster.putBack(node, moments[ages[at]!]![at]!);
      for (const node of nodes) {
        const startMs = random.chance(0.3) ? 0 : random.integer(300_000);
        world.setTimer(startMs, () => cluster.start(node));
        if (random.chance(0.6)) continue;
        world.setTimer(startMs + 1 + random.integer(20_000), () => {
          cluster.crash(node, true);
          cluster.start(node);
        });
      }
      await cluster.requireKeys(5 + 5 * Math.max(...ages), nodes, 400_000);
      assert.equal(cluster.exits.size, 0);
    });
});

for (const state of ["new", "existing"] as const)
  test(`a wiped member with --initial-cluster-state=${state} elects no lagging member, even after a restart`, () =>
    simulate(3, 1, async (cluster, [a, b, c]) => {
      cluster.crash(c, false);
      await cluster.run(8000);
      await cluster.put(5, 10);
      cluster.crash(a, false);
      b.wipe();
      cluster.flags.set(b, { initialClusterState: state });
      for (const node of state === "new" ? [b, c] : [c, b]) {
        cluster.start(node);
        await cluster.run(20_000);
      }
      cluster.crash(b, true);
      cluster.start(b);
      await cluster.requireSilence(/know that it has run before.*etcdutl vouch/);
      cluster.start(a);
      await cluster.requireKeys(10);
    }));

for (const areCopies of [false, true])
  test(`a wiped first member that has founded a cluster of one stops for good when its peers return${areCopies ? " as copies" : ""}`, () =>
    simulate(1, 1, async (cluster, [a]) => {
      const others = [cluster.prepareJoin(), cluster.prepareJoin()];
      for (const node of others) {
        node.onStart = undefined;
        cluster.flags.set(node, { join: [`http://${a.name}:2379`] });
        cluster.start(node);
      }
      await cluster.require("all members vote", () => cluster.isWhole);
      await cluster.run(2000);
      const images = await cluster.images();
      for (const node of others) cluster.crash(node, false);
      if (areCopies) for (const [at, node] of others.entries()) await cluster.putBack(node, images[at + 1]!);
      a.wipe();
      cluster.start(a);
      await cluster.put(20, 22);
      for (const node of others) cluster.start(node);
      await cluster.require("the first member stops", () => cluster.exits.has(a));
      assert.match(cluster.exits.get(a)!.message, /is part of a larger one with the same ID/);
      await cluster.run(20_000);
      assert.match(cluster.exits.get(a)!.message, /the leader has counted on later ones/);
      assert.equal((cluster.exits.get(a) as UnusableFilesError).clusterCase, "quorum");
      if (!areCopies) await cluster.requireKeys(5, others);
    }));

for (const delayMs of [0, 5000])
  test(`of three members that are forced ${delayMs} ms apart, at most one keeps running`, () =>
    simulate(3, 1, async (cluster, nodes) => {
      for (const node of nodes) cluster.crash(node, false);
      for (const [at, node] of nodes.entries()) {
        cluster.flags.set(node, { forceNewCluster: true });
        cluster.world.setTimer(at * delayMs, () => cluster.start(node));
      }
      await cluster.run(60_000);
      const steady = nodes.filter((node) => node.alive && cluster.world.now() - node.startedMs > 10_000);
      assert.ok(steady.length <= 1 && cluster.exits.size >= 2, `${steady.length} members run`);
      for (const { message } of cluster.exits.values()) assert.match(message, /already runs it without this member/);
    }));

test("a founder that starts late for the first time gives a quorum while another one is down", async () => {
  const cluster = new EvidenceCluster({ size: 3, isAuto: false });
  const [a, b, c] = cluster.nodes as Three;
  await supervise(cluster, async () => {
    for (const node of [a, b]) cluster.start(node);
    await cluster.put(0, 5);
    cluster.crash(a, false);
    cluster.crash(b, false);
    cluster.start(c);
    await cluster.run(10_000);
    cluster.start(b);
    await cluster.requireKeys(5, [b, c], 15_000);
  });
});

for (const isMemberUpdated of [false, true])
  test(`a disk clone at another address ${isMemberUpdated ? "runs after `member update`" : "gives no quorum"}`, () =>
    simulate(3, 1, async (cluster, [a, b, c]) => {
      const { memberId } = c.running!.member;
      const x = cluster.prepareJoin();
      x.onStart = undefined;
      x.swapDisk(c.swapDisk());
      cluster.forget(c);
      cluster.flags.set(x, { name: c.name });
      cluster.start(x);
      await cluster.run(20_000);
      assert.equal(x.running, undefined);
      if (!isMemberUpdated) {
        assert.match(cluster.log.text(200), new RegExp(`member update \\w+ --peer-urls=${x.peerUrls[0]}`));
        return;
      }
      await cluster.await(a.running!.cluster.updateMember(memberId, [...x.peerUrls]), 10_000, "an update");
      await cluster.requireKeys(5, [a, b, x]);
    }));

test("a member that only listens elsewhere gives a quorum while another one is down", () =>
  simulate(3, 1, async (cluster, [a, b, c]) => {
    for (const node of [a, b]) cluster.crash(node, false);
    cluster.flags.set(b, { listenPeerUrls: [hostUrl("http", "0.0.0.0:2380")] });
    cluster.start(b);
    await cluster.requireKeys(5, [b, c], 15_000);
  }));

for (const isFlagNew of [false, true])
  test(`a copy of the only voter ${isFlagNew ? "waits for" : "ignores"} silent members that its flags list ${isFlagNew ? "since" : "as before"}`, () =>
    simulate(1, 1, async (cluster, [a]) => {
      const initialCluster = new Map([...a.config.initialCluster, ["b", [...cluster.prepareJoin().peerUrls]]]);
      if (!isFlagNew) {
        cluster.crash(a, false);
        cluster.flags.set(a, { initialCluster });
        cluster.start(a);
        await cluster.requireKeys(5, [a]);
        await cluster.run(1000);
      }
      cluster.forget(cluster.nodes[1]!);
      await cluster.putBack(a, (await cluster.images())[0]!);
      cluster.flags.set(a, { initialCluster });
      cluster.start(a);
      if (!isFlagNew) return await cluster.requireKeys(5, [a]);
      await cluster.require("the start is refused", () => cluster.exits.has(a));
      assert.match(
        cluster.exits.get(a)!.message,
        /only voter, but --initial-cluster now also lists.*--force-new-cluster/,
      );
      cluster.flags.set(a, { initialCluster, forceNewCluster: true });
      await cluster.requireKeys(5, [a]);
    }));

for (const isOneCurrent of [false, true])
  test(`members on volumes that are older than the backup elect ${isOneCurrent ? "the one that is not" : "nobody"}`, () =>
    simulate(3, 1, async (cluster, nodes) => {
      const old = await cluster.images();
      await cluster.put(5, 10);
      const index = cluster.leader!.running!.member.appliedIndex;
      const leadOver: RepairArchive["leadOver"] = async ({ lastIndex }) =>
        lastIndex < index ? { history: "h", index } : undefined;
      cluster.change = () => ({ backup: { leadOver } as RepairArchive }) as object;
      for (const node of nodes) cluster.crash(node, false);
      for (const [at, node] of nodes.entries()) {
        if (at === 0 && isOneCurrent) continue;
        await cluster.putBack(node, old[at]!);
        // Imitates a volume snapshot, which keeps its inodes.
        await cluster.await(claimDirectory({ fileSystem: node.disk, dirs: { root: "data" } }), 5000, "a claim");
      }
      for (const node of nodes.slice(1)) cluster.start(node);
      await cluster.requireSilence(/its backup has later writes.*etcdutl recover/);
      cluster.start(nodes[0]);
      await (isOneCurrent ? cluster.requireKeys(10) : cluster.requireSilence(/its backup has later writes/));
    }));

test("a copy that loses its power as soon as it has served votes again, although another voter is down", () =>
  simulate(3, 1, async (cluster, [a, b]) => {
    await cluster.putBack(a, (await cluster.images())[0]!);
    cluster.start(a);
    await cluster.require("the copy starts", () => a.running !== undefined);
    let isLost = false;
    void a.running!.member.ready.then(() => {
      for (const node of cluster.nodes) cluster.crash(node, true);
      isLost = true;
    });
    await cluster.require("the copy serves", () => isLost);
    for (const node of [a, b]) cluster.start(node);
    await cluster.requireKeys(5, [a, b]);
  }));

test("a member that rebuilds its lost folder snap from its own WAL votes, although another voter is down", () =>
  simulate(3, 1, async (cluster, [a, b]) => {
    for (const node of cluster.nodes) cluster.crash(node, false);
    await cluster.await(a.disk.rename("data/member/snap", "gone"), 5000, "the removal");
    for (const node of [a, b]) cluster.start(node);
    await cluster.requireKeys(5, [a, b]);
  }));
