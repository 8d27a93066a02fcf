/**
 * A member crashes between two steps of each action of the start table, and must then reach the same result. A step is
 * a call that creates, renames, removes or syncs a file or directory. SIM_STEPS=all tries every step, and the default
 * a sample that SIM_SEED chooses.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { dataDir } from "../../../src/etcd/disk/data-dir.ts";
import { surveyDataDir } from "../../../src/recovery/survey/survey.ts";
import type { JoinEnvironment } from "../../../src/start/join/join-environment.ts";
import type { RepairArchive } from "../../../src/start/repair/repair-environment.ts";
import { adoptClusterId } from "../../../src/start/restored-start.ts";
import { restore, takeBackup } from "../backup.ts";
import type { SimulatedNode } from "../node.ts";
import { SeededRandom } from "../random.ts";
import { supervise } from "../scenario.ts";
import { install, PairCluster } from "./fault-pairs.ts";
import { segmentsOf } from "./healing-cluster.ts";
import { archiveOf } from "./snapshot-archive.ts";

const KEYS = 5;
const SAMPLE = 5;

interface Story {
  readonly actions: string;
  readonly size: 1 | 3;
  readonly isAuto: boolean;
  /** A log message that shows that the start took these actions. */
  readonly message: string;
  /** Leaves the first node stopped, with the files and flags that lead to the actions. */
  prepare(cluster: PairCluster, node: SimulatedNode): Promise<unknown>;
  readonly keys?: number;
}

async function live(cluster: PairCluster): Promise<void> {
  cluster.startAll();
  await cluster.require("all members vote", () => cluster.isWhole);
  await cluster.put(0, KEYS);
}

async function loseFiles(cluster: PairCluster, node: SimulatedNode, which: "wal" | "db"): Promise<void> {
  await cluster.await(node.stopInProcess(), 30_000, "a stop");
  const paths = which === "db" ? ["data/member/snap/db"] : await cluster.await(segmentsOf(node.disk), 5000, "a list");
  for (const path of paths) await cluster.await(node.disk.remove(path), 5000, "a loss");
  for (const part of ["snap", "wal"])
    await cluster.await(node.disk.syncDirectory(`data/member/${part}`), 5000, "a sync");
  cluster.crash(node, false);
}

async function grow(cluster: PairCluster, first: SimulatedNode): Promise<void> {
  for (const node of [cluster.prepareJoin(), cluster.prepareJoin()]) {
    node.onStart = undefined;
    cluster.flags.set(node, { join: [`http://${first.name}:2379`] });
    cluster.start(node);
  }
  await cluster.require("all members vote", () => cluster.isWhole);
}

const STORIES: readonly Story[] = [
  {
    ...{ actions: "found and discard", size: 3, isAuto: false, message: "starting local member", keys: 0 },
    prepare: async (cluster) => cluster.nodes.slice(1).map((node) => cluster.start(node)),
  },
  {
    ...{ actions: "set-aside and join", size: 3, isAuto: true, message: "set this member's data aside" },
    prepare: (cluster, node) => live(cluster).then(() => loseFiles(cluster, node, "wal")),
  },
  {
    ...{ actions: "set-aside after a removal", size: 3, isAuto: true, message: "set this member's data aside" },
    async prepare(cluster, node) {
      cluster.flags.set(node, { joinIncarnation: "first" });
      await live(cluster);
      await cluster.run(6000);
      await cluster.await(
        cluster.nodes[1]!.running!.cluster.removeMember(node.running!.member.memberId),
        9000,
        "removal",
      );
      cluster.flags.set(node, { joinIncarnation: "second" });
      await cluster.require("it exits", () => cluster.exits.has(node));
      cluster.exits.clear();
      await cluster.run(100);
      // The supervisor starts it.
      return "supervised";
    },
  },
  {
    ...{ actions: "set-aside, restore and discard", size: 1, isAuto: true, message: "a new cluster from the backup" },
    async prepare(cluster, node) {
      await live(cluster);
      const snapshot = await takeBackup(cluster);
      const backup = {
        restoreLoss: async () => undefined,
        leadOver: async () => undefined,
      } as unknown as RepairArchive;
      cluster.change = () => ({ archive: archiveOf(cluster, node, snapshot), backup });
      cluster.flags.set(node, { initialClusterFromBackup: true });
      await loseFiles(cluster, node, "wal");
    },
  },
  {
    ...{ actions: "remember", size: 1, isAuto: false, message: "so it starts no new one" },
    async prepare(cluster, node) {
      await live(cluster);
      await grow(cluster, node);
      cluster.flags.set(node, { listenPeerUrls: [hostUrl("http", `${node.name}:2380`)] });
      node.wipe();
    },
  },
  {
    ...{ actions: "distrust", size: 1, isAuto: true, message: "set this member's data aside" },
    async prepare(cluster, node) {
      await live(cluster);
      const files = (await cluster.images())[0]!;
      await grow(cluster, node);
      node.wipe();
      await cluster.await(install(node.disk, { files }), 60_000, "a copy");
    },
  },
  {
    ...{ actions: "accept and restart", size: 1, isAuto: false, message: "is a copy", keys: KEYS + 1 },
    async prepare(cluster, node) {
      await live(cluster);
      const log = [...(await cluster.images())[0]!].filter(([path]) => path.endsWith(".wal"));
      await cluster.put(KEYS, KEYS + 1);
      const files = new Map([...(await cluster.images())[0]!, ...log]);
      node.wipe();
      await cluster.await(install(node.disk, { files }), 60_000, "a copy");
    },
  },
  {
    ...{ actions: "repair", size: 3, isAuto: false, message: "repaired this member" },
    prepare: (cluster, node) => live(cluster).then(() => loseFiles(cluster, node, "db")),
  },
  {
    ...{ actions: "force", size: 3, isAuto: false, message: "forcing restart member" },
    async prepare(cluster, node) {
      await live(cluster);
      for (const each of cluster.nodes) cluster.crash(each, false);
      for (const other of cluster.nodes.slice(1)) cluster.forget(other);
      cluster.flags.set(node, { forceNewCluster: true });
    },
  },
  {
    ...{ actions: "adopt", size: 3, isAuto: false, message: "took the cluster ID" },
    async prepare(cluster, first) {
      await live(cluster);
      const backup = await takeBackup(cluster);
      for (const node of cluster.nodes) node.wipe();
      for (const node of cluster.nodes) {
        const [clock, logger] = [cluster.world, { ...node.logger, info() {}, warn() {} }];
        const fresh = Object.create(node, {
          process: { value: clock },
          logger: { value: node.logger },
        }) as SimulatedNode;
        const location = { fileSystem: node.disk, clock, logger, dirs: dataDir("data", "") };
        await cluster.await(restore(cluster, fresh, { backup }), 10_000, "a restore");
        const survey = await cluster.await(surveyDataDir(location, { isThorough: false }), 10_000, "a survey");
        const adopted = adoptClusterId(location as unknown as JoinEnvironment, survey, node === first ? 1n : 2n);
        await cluster.await(adopted, 10_000, "a cluster ID");
      }
      for (const node of cluster.nodes.slice(1)) cluster.start(node);
    },
  },
];

/** Runs a story with a crash before the given step, and resolves to the number of steps until the member served. */
async function run(story: Story, crashStep: number): Promise<number> {
  const cluster = new PairCluster(story, crashStep + 1);
  let steps = 0;
  await supervise(cluster, async () => {
    const node = cluster.nodes[0]!;
    const isSupervised = (await story.prepare(cluster, node)) === "supervised";
    const { disk } = node;
    let [isDying, isDead] = [false, false];
    const since = cluster.world.now();
    for (const name of ["rename", "remove", "makeDirectory", "syncDirectory"] as const) {
      const original = (disk[name] as (...args: string[]) => Promise<void>).bind(disk);
      disk[name] = (...args: string[]) => {
        if (++steps === crashStep) {
          isDying = true;
          disk.dieAt(disk.operations + 1, () => (isDead = true));
        }
        return original(...args);
      };
    }
    if (!isSupervised) cluster.start(node);
    await cluster.require("the member crashes or serves", () => isDead || (cluster.isWhole && !isDying));
    const stepsTaken = steps;
    // Later steps are not part of the start.
    steps = Number.POSITIVE_INFINITY;
    if (isDead) {
      cluster.crash(node, crashStep % 3 > 0);
      cluster.start(node);
    }
    const hasKeys = ({ running }: SimulatedNode): boolean =>
      Array.from({ length: story.keys ?? KEYS }).every((_, i) => running!.member.state.store.index.get(`key${i}`));
    await cluster.require("all members serve every key", () => cluster.isWhole && cluster.nodes.every(hasKeys));
    await cluster.requireWritable();
    assert.deepEqual([...cluster.exits.values()], []);
    const said = cluster.log.lines.filter(({ atMs }) => atMs >= since).map(({ message }) => message);
    if (crashStep === 0)
      assert.ok(
        said.some((message) => message.includes(story.message)),
        story.message,
      );
    steps = stepsTaken;
  });
  return steps;
}

for (const story of STORIES)
  test(`a crash between the steps of ${story.actions} changes nothing in the result`, async (t) => {
    const count = await run(story, 0);
    const random = new SeededRandom(Number(process.env.SIM_SEED ?? 1));
    const isAll = process.env.SIM_STEPS === "all";
    const steps = Array.from({ length: isAll ? count : SAMPLE }, (_, at) => 1 + (isAll ? at : random.integer(count)));
    for (const step of steps) await run(story, step);
    t.diagnostic(`${steps.length} of ${count} steps`);
  });
