/** Members that start on copies of their directories, taken file by file while they ran. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { UnusableFilesError } from "../../../src/start/refusal.ts";
import type { Image } from "../../support/fault-plans.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { install, PairCluster } from "./fault-pairs.ts";
import { overwrite } from "./healing-cluster.ts";

const STEP_KEYS = 10;
const isLog = (path: string): boolean => path.startsWith("member/wal/");
const isDatabase = (path: string): boolean => path.startsWith("member/snap/");

/** At which of the moments, STEP_KEYS writes apart, each part was copied. */
interface Moments {
  readonly log: number;
  readonly database: number;
  readonly markers: number;
}

const NAME_ORDER: Moments = { database: 0, log: 1, markers: 2 };

class CopiedCluster extends PairCluster {
  readonly moments: Image[][] = [];

  async live(): Promise<void> {
    this.startAll();
    await this.require("all members vote", () => this.isWhole);
    for (let moment = 0; moment < 5; moment++) {
      await this.put(moment * STEP_KEYS, (moment + 1) * STEP_KEYS);
      this.moments.push(await this.images());
    }
  }

  copyOf(at: number, { log, database, markers }: Moments): Image {
    const part = (moment: number, matches: (path: string) => boolean) =>
      [...this.moments[moment]![at]!].filter(([path]) => matches(path));
    const isMarker = (path: string): boolean => !isLog(path) && !isDatabase(path);
    return new Map([...part(log, isLog), ...part(database, isDatabase), ...part(markers, isMarker)]);
  }

  async putBack(at: number, moments: Moments): Promise<void> {
    const node = this.nodes[at]!;
    node.wipe();
    await this.await(install(node.disk, { files: this.copyOf(at, moments) }), 60_000, "a copy");
  }

  /** Overwrites the WAL in place with an earlier state of it. */
  async loseLogEnd(at: number, moment: number): Promise<void> {
    const node = this.nodes[at]!;
    this.crash(node, false);
    for (const [path, bytes] of this.moments[moment]![at]!)
      if (isLog(path)) await this.await(overwrite(node.disk, `data/${path}`, 0, bytes), 60_000, "a lost write");
  }

  keysAt({ alive, running }: SimulatedNode): number | undefined {
    if (!alive || !running!.member.isPublished) return undefined;
    const { index } = running!.member.state.store;
    return Array.from({ length: 100 }, (_, i) => index.get(`key${i}`)).filter(Boolean).length;
  }

  async requireKeys(count: number, nodes = this.nodes, withinMs = 60_000): Promise<void> {
    await this.require(`${count} keys are served`, () => nodes.every((node) => this.keysAt(node) === count), withinMs);
  }

  said(text: string): string[] {
    return this.log.lines.filter(({ message }) => message.includes(text)).map(({ fields }) => JSON.stringify(fields));
  }

  refusalAt(at: number): string | undefined {
    const reason = this.exits.get(this.nodes[at]!);
    return reason instanceof UnusableFilesError ? reason.clusterCase : reason?.message;
  }
}

function simulate(size: 1 | 3, run: (cluster: CopiedCluster) => Promise<void>, seed = 1): Promise<void> {
  const cluster = new CopiedCluster({ size, isAuto: false }, seed);
  return supervise(cluster, async () => {
    await cluster.live();
    await run(cluster);
    cluster.findings.raise();
  });
}

for (const [name, moments, keys, lacks] of [
  ["in the order of the names", NAME_ORDER, 20, /the original had reached entry/],
  ["with the database last", { markers: 0, log: 1, database: 2 }, 30, /and the database with entry/],
  ["with the WAL first", { log: 0, database: 1, markers: 2 }, 20, /database with entry \d+, but the original/],
  ["with the WAL last", { markers: 0, database: 1, log: 2 }, 30, undefined],
] as const)
  test(`the only member starts on a copy taken ${name}, and says what it lacks`, () =>
    simulate(1, async (cluster) => {
      const node = cluster.nodes[0]!;
      await cluster.putBack(0, moments);
      cluster.start(node);
      await cluster.requireKeys(keys);
      const said = cluster.said("is a copy");
      if (lacks === undefined) assert.deepEqual(said, []);
      else assert.match(said.join(), lacks);
      await cluster.put(90, 95);
      cluster.crash(node, true);
      cluster.start(node);
      await cluster.requireKeys(keys + 5);
      assert.deepEqual([cluster.exits.size, cluster.said("is a copy").length], [0, said.length]);
    }));

test("a power failure at any step of a copy's first start loses none of its keys", async () => {
  for (let operations = 20; operations < 260; operations += 17)
    await simulate(1, async (cluster) => {
      const node = cluster.nodes[0]!;
      await cluster.putBack(0, { log: 0, database: 1, markers: 2 });
      const end = node.disk.operations + operations;
      cluster.start(node);
      await cluster.world.runWhile(() => node.disk.operations < end);
      cluster.crash(node, true);
      cluster.start(node);
      await cluster.requireKeys(20);
      assert.equal(cluster.exits.size, 0);
    });
});

test("a hole that a slow copy has left in the WAL counts as its end", () =>
  simulate(1, async (cluster) => {
    const node = cluster.nodes[0]!;
    const files = cluster.copyOf(0, { database: 0, log: 4, markers: 4 });
    const [path, early] = [...cluster.moments[1]![0]!].find(([each]) => each.endsWith(".wal"))!;
    const bytes = files.get(path)!.slice();
    const from = early.findLastIndex((byte) => byte !== 0);
    const to = from - (from % 4096) + 4096;
    bytes.set(early.subarray(0, to));
    node.wipe();
    await cluster.await(install(node.disk, { files: files.set(path, bytes) }), 60_000, "a copy");
    cluster.start(node);
    await cluster.requireKeys(20);
    assert.match(cluster.said("is a copy").join(), /zeros in place of records.*the original had reached entry/);
  }));

test("lost writes count as damage again once the member has run in the moved directory", () =>
  simulate(1, async (cluster) => {
    const node = cluster.nodes[0]!;
    await cluster.putBack(0, { log: 4, database: 4, markers: 4 });
    cluster.start(node);
    await cluster.requireKeys(50);
    await cluster.run(2000);
    await cluster.loseLogEnd(0, 2);
    cluster.start(node);
    await cluster.require("the start is refused", () => cluster.exits.has(node));
    assert.equal(cluster.refusalAt(0), "alone");
  }));

for (const [name, each] of [
  ["all lack writes", (moment: number) => ({ database: 0, log: moment, markers: 4 })],
  ["none shows a lack", (moment: number) => ({ database: moment, log: moment, markers: moment })],
  ["have their data in the database", (moment: number) => ({ database: moment, log: 0, markers: 4 })],
  ["only the older ones lack writes", (moment: number) => ({ database: 0, log: moment, markers: 3 })],
] as const)
  test(`three copies of different ages elect the longest log, if they ${name}`, async () => {
    for (const seed of [1, 2, 3])
      await simulate(
        3,
        async (cluster) => {
          const moments = [0, 1, 2].map((at) => 1 + ((at + seed) % 3));
          for (const node of cluster.nodes) cluster.crash(node, false);
          for (const [at, moment] of moments.entries()) await cluster.putBack(at, each(moment));
          // The member with the newest copy starts last.
          for (const [at, node] of cluster.nodes.entries())
            cluster.world.setTimer(moments[at] === 3 ? 6000 : 0, () => cluster.start(node));
          await cluster.requireKeys(40);
          assert.equal(cluster.exits.size, 0);
        },
        seed,
      );
  });

test("a copy that lacks writes does not elect a lagging member while the third is down", () =>
  simulate(3, async (cluster) => {
    const [first, copy, laggard] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
    cluster.crash(laggard, false);
    await cluster.run(8000);
    await cluster.put(50, 60);
    cluster.crash(first, false);
    await cluster.putBack(1, NAME_ORDER);
    for (const node of [copy, laggard]) cluster.start(node);
    await cluster.run(60_000);
    assert.equal(cluster.leader, undefined);
    cluster.start(first);
    await cluster.requireKeys(60);
  }));

test("a copy that looks complete gives no quorum while the third member is down, and names the way out", () =>
  simulate(3, async (cluster) => {
    cluster.crash(cluster.nodes[2]!, false);
    await cluster.putBack(1, { log: 4, database: 4, markers: 4 });
    await cluster.run(5000);
    cluster.start(cluster.nodes[1]!);
    await cluster.run(120_000);
    assert.equal(cluster.leader, undefined);
    assert.match(cluster.said("does not vote until").at(-1)!, /is a copy.*start the other members.*etcdutl vouch/);
    cluster.start(cluster.nodes[2]!);
    await cluster.requireKeys(50);
  }));

for (const moments of [NAME_ORDER, { log: 1, database: 1, markers: 1 }])
  test(`a copy catches up under a leader that remembers more of it (${JSON.stringify(moments)})`, () =>
    simulate(3, async (cluster) => {
      const at = cluster.nodes.findIndex((node) => node !== cluster.leader);
      await cluster.putBack(at, moments);
      cluster.start(cluster.nodes[at]!);
      await cluster.requireKeys(50);
      assert.equal(cluster.exits.size, 0);
      await cluster.run(1000);
      cluster.crash(cluster.nodes.find((_, other) => other !== at)!, false);
      await cluster.requireWritable();
    }));

for (const isAuto of [false, true])
  test(`a copy from before the cluster grew never leads, and is ${isAuto ? "replaced" : "refused"}`, () =>
    simulate(1, async (cluster) => {
      const first = cluster.nodes[0]!;
      for (const node of [cluster.prepareJoin(), cluster.prepareJoin()]) {
        node.onStart = undefined;
        cluster.flags.set(node, { join: [`http://${first.name}:2379`] });
        cluster.start(node);
      }
      await cluster.require("all members vote", () => cluster.isWhole);
      await cluster.put(50, 60);
      await cluster.putBack(0, NAME_ORDER);
      await cluster.run(8000);
      const leaders = cluster.said("started as single-node").length;
      cluster.flags.set(first, { autoBootstrap: isAuto });
      cluster.start(first);
      if (isAuto) await cluster.requireKeys(60);
      else await cluster.require("the start is refused", () => cluster.refusalAt(0) === "quorum");
      assert.equal(cluster.said("started as single-node").length, leaders);
    }));

test("a refusal knows whether the other members have a quorum", () =>
  simulate(3, async (cluster) => {
    await cluster.loseLogEnd(0, 2);
    cluster.start(cluster.nodes[0]!);
    await cluster.require("the start is refused", () => cluster.exits.size === 1);
    assert.equal(cluster.refusalAt(0), "quorum");
    cluster.crash(cluster.nodes[1]!, false);
    await cluster.run(15_000);
    assert.equal(cluster.refusalAt(0), "no-quorum");
  }));

test("--force-new-cluster forces once, and again after a start without it", () =>
  simulate(3, async (cluster) => {
    const [first, ...others] = cluster.nodes as [SimulatedNode, ...SimulatedNode[]];
    const voters = (): number | undefined =>
      cluster.keysAt(first) === undefined ? undefined : first.running!.member.confState.voters.length;
    const restartAlone = async (forceNewCluster: boolean): Promise<void> => {
      for (const node of cluster.nodes) cluster.crash(node, true);
      cluster.flags.set(first, { forceNewCluster });
      cluster.start(first);
      await cluster.run(15_000);
    };
    await restartAlone(true);
    assert.equal(voters(), 1);
    for (const node of others) {
      node.wipe();
      cluster.flags.set(node, { join: [`http://${first.name}:2379`] });
      cluster.start(node);
    }
    await cluster.require("all members vote", () => cluster.isWhole);
    await cluster.run(1000);
    for (let restarts = 0; restarts < 2; restarts++) {
      await restartAlone(true);
      assert.equal(voters(), undefined);
    }
    assert.match(cluster.said("ignoring --force-new-cluster").at(-1)!, /start once without the flag/);
    for (const node of others) cluster.start(node);
    await cluster.require("all members vote", () => cluster.isWhole);
    await restartAlone(false);
    await restartAlone(true);
    assert.equal(voters(), 1);
  }));

test("no acknowledged write is lost if one member after another is put back, beside crashes and partitions", async () => {
  for (let seed = 1; seed <= Number(process.env.SIM_SEEDS ?? 3); seed++)
    await simulate(
      3,
      async (cluster) => {
        for (let round = 0; round < 4; round++) {
          const at = cluster.random.integer(3);
          const writer = cluster.world.setRepeating(100, () => cluster.write());
          cluster.network.isolate(cluster.nodes[cluster.random.integer(3)]!);
          await cluster.run(cluster.random.integer(6000));
          writer.cancel();
          await cluster.putBack(at, NAME_ORDER);
          for (const node of cluster.nodes) cluster.network.rejoin(node);
          cluster.start(cluster.nodes[at]!);
          await cluster.harm(10_000);
          await cluster.requireRepaired();
          await cluster.run(1000);
        }
        assert.deepEqual([...cluster.exits.values()], []);
      },
      seed,
    );
});
