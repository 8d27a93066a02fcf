/** Members with damaged files heal with no operator. SIM_SEED and SIM_SEEDS choose the runs under faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { damageOf } from "../../../src/base/errors/damage-error.ts";
import { CorruptionChecker } from "../../../src/etcd/api/services/corruption-checker.ts";
import { WalDamagedError } from "../../../src/etcd/disk/wal/wal-problem.ts";
import { RawNode } from "../../../src/etcd/raft/raw-node.ts";
import { damageText, dropChecksums, LIES, lieAboutWrites } from "../bit-rot.ts";
import type { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { compact } from "../serving-cluster.ts";
import { DIRS, type HealingCluster, healing, overwrite, segmentsOf } from "./healing-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 1);
const PAGE_BYTES = 4096;

const idOf = (node: SimulatedNode): bigint => node.running!.member.memberId;
const follower = (cluster: HealingCluster): SimulatedNode => cluster.nodes.find((node) => node !== cluster.leader)!;
const violates = (pattern: RegExp) => (error: Error) => pattern.test(String(error.cause));

async function flipValue(disk: SimulatedDisk): Promise<void> {
  assert.ok(damageText(disk, "value of key7 ") > 0, "the value is in the file");
}

/** The last segment that has a value, and where its first value is. */
async function valueInLog(disk: SimulatedDisk): Promise<{ path: string; at: number }> {
  const places = (await segmentsOf(disk)).map((path) => ({
    path,
    at: Buffer.from(disk.contents(path)).indexOf("value of"),
  }));
  return places.findLast(({ at }) => at >= 0)!;
}

async function flipLog(disk: SimulatedDisk): Promise<void> {
  const { path, at } = await valueInLog(disk);
  disk.flipBit(path, at, 0);
}

/** Looks like a torn write, though many writes follow it. */
async function zeroLastEntries(disk: SimulatedDisk, key: string): Promise<void> {
  const path = (await segmentsOf(disk)).at(-1)!;
  const at = Buffer.from(disk.contents(path)).indexOf(`value of ${key} `);
  assert.ok(at > 1024, "the entry is in the last segment");
  await overwrite(disk, path, at - (at % 512), new Uint8Array(1024));
}

const DATABASE_DAMAGE: Record<string, (disk: SimulatedDisk) => Promise<unknown>> = {
  "a flipped bit": flipValue,
  zeros: (disk) => overwrite(disk, DIRS.db, 0, new Uint8Array(disk.contents(DIRS.db).length)),
  "a cut": (disk) => overwrite(disk, DIRS.db, 3 * PAGE_BYTES, "cut"),
};

for (const [members, method, config] of [
  [3, "peer", { autoBootstrap: false }],
  [1, "log", { maxWals: 0 }],
] as const)
  test(`a stopped member of ${members} rebuilds its database by "${method}", three times a day at most`, () =>
    healing({ members, config }, async (cluster) => {
      const victim = cluster.nodes[0]!;
      const id = idOf(victim);
      await cluster.fill(200);
      for (const damage of Object.values(DATABASE_DAMAGE)) {
        await cluster.whileStopped(victim, damage);
        await cluster.requireHealed();
      }
      assert.deepEqual([idOf(victim), cluster.methods.get(victim.name)], [id, [method, method, method]]);
      const aside = await cluster.await(victim.disk.list("data/set-aside"), 1000, "a list");
      assert.deepEqual(aside, ["db-2", "db-3", "repairs.json"]);
      await cluster.whileStopped(victim, flipValue);
      await cluster.require("it exits", () => cluster.exited.has(victim));
      assert.equal(damageOf(cluster.exited.get(victim))?.part, "database");
      assert.match(cluster.log.text(50), /repaired 3 times within 24 hours/);
    }));

test("the only member replays its WAL onto an outdated database, and survives a lost newest transaction", () =>
  healing({ members: 1, config: { maxWals: 8, scrubIntervalMs: 0 } }, async (cluster) => {
    const [node] = cluster.nodes as [SimulatedNode];
    await cluster.fill(600);
    const early = node.disk.contents(DIRS.db).slice();
    await cluster.fill(150);
    await cluster.whileStopped(node, (disk) => overwrite(disk, DIRS.db, 0, early));
    await cluster.requireHealed();
    await cluster.run(2000);
    node.disk.alterWrite = (path, write) =>
      path === DIRS.db && write.position >= 2 * PAGE_BYTES ? { ...write, parts: [] } : write;
    const { backend } = node.running!.member.state;
    const { commits } = backend;
    cluster.write();
    await cluster.require("a commit", () => backend.commits > commits);
    cluster.crash(node, true);
    node.disk.alterWrite = undefined;
    cluster.start(node);
    await cluster.requireHealed();
    assert.deepEqual(cluster.methods.get(node.name), ["outdated", "previous-transaction"]);
  }));

test("the only member without a backup stops on a database from before an earlier start, as etcd does", () =>
  healing({ members: 1, config: { maxWals: 8, scrubIntervalMs: 0 } }, async (cluster) => {
    const [node] = cluster.nodes as [SimulatedNode];
    let early = new Uint8Array(0);
    await cluster.fill(600);
    await cluster.whileStopped(node, async (disk) => (early = disk.contents(DIRS.db).slice()));
    await cluster.requireHealed();
    await cluster.fill(150);
    await cluster.whileStopped(node, (disk) => overwrite(disk, DIRS.db, 0, early));
    await cluster.require("it exits", () => cluster.exited.has(node));
    assert.match(cluster.log.text(50), /from before an earlier start/);
  }));

test("the only member repairs from its cache; without a source it keeps running, and its files stay", (t) =>
  healing({ members: 1 }, async (cluster) => {
    const [node] = cluster.nodes as [SimulatedNode];
    await cluster.fill(200);
    await flipValue(node.disk);
    await cluster.require("it is repaired", () => cluster.methods.size > 0, 20_000);
    await cluster.requireHealed();
    t.mock.method(node.running!.member.defragmentation, "run", () => Promise.reject(new Error("not cached")));
    await flipValue(node.disk);
    await cluster.run(20_000);
    assert.ok(node.alive && node.running!.member.damage.database, "it runs, and reports the damage");
    await cluster.whileStopped(node, async () => undefined);
    await cluster.require("it exits", () => cluster.exited.has(node));
    assert.deepEqual(await cluster.await(node.disk.list("data/set-aside"), 1000, "a list"), ["repairs.json"]);
    assert.deepEqual(cluster.methods.get(node.name), ["memory"]);
  }));

test("the only member renews its WAL only beside a database that it has just verified", (t) =>
  healing({ members: 1, config: { scrubIntervalMs: 0 } }, async (cluster) => {
    const [node] = cluster.nodes as [SimulatedNode];
    await cluster.fill(200);
    const { member } = node.running!;
    const { path, at } = await cluster.await(valueInLog(node.disk), 1000, "a list");
    const segments = await cluster.await(segmentsOf(node.disk), 1000, "a list");
    const rewrite = t.mock.method(member.defragmentation, "run", () => Promise.reject(new Error("not cached")));
    // Nothing has read the damaged page yet.
    await flipValue(node.disk);
    node.disk.flipBit(path, at, 0);
    member.damage.wal = new WalDamagedError({ kind: "damaged", path, offset: at, reason: "wrong CRC" });
    await cluster.run(10_000);
    assert.ok(member.damage.database && member.damage.wal, "it reports both");
    assert.deepEqual(await cluster.await(segmentsOf(node.disk), 1000, "a list"), segments);
    assert.equal(cluster.methods.size, 0);
    rewrite.mock.restore();
    await cluster.require("both are repaired", () => cluster.methods.get(node.name)?.length === 2);
    await cluster.whileStopped(node, async () => undefined);
    await cluster.requireHealed();
    assert.deepEqual(cluster.methods.get(node.name), ["memory", "memory"]);
  }));

test("running members that are damaged together repair themselves one at a time, and keep their IDs", () =>
  healing({}, async (cluster) => {
    await cluster.fill(200);
    const ids = cluster.nodes.map(idOf);
    const victims = [cluster.leader!, follower(cluster)];
    cluster.world.setRepeating(10, () => cluster.findings.check(cluster.alive.length >= 2, () => "two are stopped"));
    for (const { disk } of victims) await flipValue(disk);
    for (const node of victims) cluster.checkRead(node);
    await cluster.require("both are repaired", () => cluster.methods.size === 2);
    await cluster.requireHealed();
    await cluster.await(flipLog(victims[0]!.disk), 1000, "a flip");
    await cluster.require("the WAL is renewed", () => cluster.methods.get(victims[0]!.name)!.length === 2);
    await cluster.whileStopped(victims[0]!, async () => undefined);
    await cluster.requireHealed();
    assert.deepEqual(cluster.nodes.map(idOf), ids);
    assert.deepEqual([...cluster.methods.values()].flat().sort(), ["memory", "peer", "peer"]);
  }));

test("a member whose WAL is damaged, lost or rolled back rejoins under a new ID", () =>
  healing({}, async (cluster) => {
    await cluster.fill(30);
    const victim = follower(cluster);
    const ids = new Set([idOf(victim)]);
    const healed = async (): Promise<void> => {
      await cluster.requireHealed();
      assert.ok(!ids.has(idOf(victim)), "it has a new ID");
      ids.add(idOf(victim));
      await cluster.fill(30);
    };
    await cluster.whileStopped(victim, flipLog);
    await healed();
    await cluster.whileStopped(victim, (disk) => disk.rename(DIRS.wal, "elsewhere"));
    await healed();
    const snapshot = victim.disk.contents(DIRS.db).slice();
    const segments = await cluster.await(segmentsOf(victim.disk), 1000, "a list");
    const files = new Map(
      [...segments, `${DIRS.member}/wal-mark`].map((path) => [path, victim.disk.contents(path).slice()]),
    );
    await cluster.fill(5);
    await cluster.whileStopped(victim, async (disk) => {
      for (const path of [...(await segmentsOf(disk)), DIRS.db, `${DIRS.member}/wal-mark`]) await disk.remove(path);
      for (const [path, bytes] of [...files, [DIRS.db, snapshot] as const]) await overwrite(disk, path, 0, bytes);
    });
    await healed();
    assert.deepEqual(cluster.methods.get(victim.name), ["rejoin", "rejoin", "rejoin"]);
  }));

test("a member that has lost entries forms no majority with a laggard", async (t) => {
  const story = (hasMark: boolean) => async (cluster: HealingCluster) => {
    await cluster.fill(10);
    const leader = cluster.leader!;
    const [victim, laggard] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
    cluster.network.isolate(laggard);
    await cluster.fill(10, leader);
    cluster.network.isolate(leader);
    cluster.network.rejoin(laggard);
    await cluster.whileStopped(victim, async (disk) => {
      await zeroLastEntries(disk, cluster.acknowledged.at(-5)!);
      if (!hasMark) await disk.remove(`${DIRS.member}/wal-mark`);
    });
    await cluster.run(15_000);
    cluster.network.rejoin(leader);
    await cluster.requireHealed();
  };
  const config = { walSegmentBytes: 256 * 1024 };
  await healing({ config }, story(true));
  // In this run, only the member's database reveals the damage.
  await healing({ config }, story(false));
  t.mock.method(RawNode.prototype, "doubt", () => undefined);
  await assert.rejects(healing({ config }, story(false)), violates(/another entry|another history|other changes/));
});

/** As in a database that etcd wrote. */
async function rotUnnoticed(cluster: HealingCluster, node: SimulatedNode): Promise<void> {
  await cluster.whileStopped(node, (disk) => flipValue(disk).then(() => dropChecksums(disk)));
  await cluster.require("all members vote", () => cluster.isWhole);
}

test("a member whose hash a majority outvotes repairs itself", () =>
  healing({}, async (cluster) => {
    await cluster.fill(200);
    const victim = follower(cluster);
    await rotUnnoticed(cluster, victim);
    await compact(cluster, cluster.leader!, cluster.leader!.running!.member.state.store.revision);
    await cluster.require("it is repaired", () => cluster.methods.size > 0);
    await cluster.requireHealed();
    assert.deepEqual([...cluster.methods], [[victim.name, ["peer"]]]);
  }));

test("while two voters differ, a third copies from neither, and a joiner gets no vote", async (t) => {
  const story = async (cluster: HealingCluster): Promise<void> => {
    await cluster.fill(200);
    const [rotten, victim] = cluster.nodes as [SimulatedNode, SimulatedNode];
    await rotUnnoticed(cluster, rotten);
    await cluster.whileStopped(victim, flipValue);
    await cluster.require("it exits", () => cluster.exited.has(victim));
    assert.match(cluster.log.text(50), /differs from another voter's/);
    cluster.leader!.running!.member.transferLeader(idOf(rotten));
    await cluster.require("the rotten member leads", () => cluster.leader === rotten);
    cluster.wipe(victim);
    await cluster.require("it has joined", () => victim.running?.member.isPublished === true);
    await cluster.run(20_000);
    assert.ok(victim.running!.member.state.cluster.isLocalMemberLearner, "a copy of the damage has a vote");
  };
  await healing({}, story);
  t.mock.method(CorruptionChecker.prototype, "compareWithVoters", async () => "confirmed");
  await assert.rejects(healing({}, story), violates(/a copy of the damage has a vote/));
});

for (const [part, prefix] of [
  ["database", DIRS.db],
  ["WAL", DIRS.wal],
] as const)
  for (const [i, lie] of LIES.entries())
    test(`a disk that ${lie} writes of the ${part}, beside crashes and partitions`, async (t) => {
      for (let seed = FIRST; seed < FIRST + SEEDS; seed++)
        await healing({ seed: 10 * seed + i }, async (cluster) => {
          await cluster.fill(i % 2 === 0 ? 200 : 30);
          const victim = seed % 2 === 0 ? cluster.leader! : follower(cluster);
          const { disk } = victim;
          lieAboutWrites(disk, lie, cluster.random.fork(), prefix);
          // A disk that keeps corrupting writes uses up the daily limit of repairs.
          const lying = disk.alterWrite!;
          disk.alterWrite = (path, write) => (cluster.methods.size > 0 ? write : lying(path, write));
          await cluster.fill(
            40,
            cluster.nodes.find((node) => node !== victim),
          );
          disk.alterWrite = undefined;
          await cluster.harm(25_000);
          // A start reads all that is needed, and a supervisor restarts a process that has waited for peers in vain.
          cluster.crash(victim, false);
          cluster.start(victim);
          await cluster.requireHealed();
          t.diagnostic(`seed ${seed}: repaired by ${cluster.methods.get(victim.name)?.join() ?? "nothing"}`);
          assert.deepEqual(
            [...cluster.methods.keys()].filter((name) => name !== victim.name),
            [],
          );
        });
    });
