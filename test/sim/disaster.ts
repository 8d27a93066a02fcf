/**
 * Simulates the loss of a cluster and the recovery of a new one, either from one member's disk (--force-new-cluster) or
 * from a backup (`etcdutl snapshot restore`). The new cluster has its own checkers, which know the old cluster's data.
 * New clients then use it under all kinds of faults.
 */
// The server imports this lazily, which would take real time that is not simulated.
import "../../src/etcd/member/bootstrap/force-new-cluster.ts";
import { restore, takeBackup } from "./backup.ts";
import { SimulatedCluster } from "./cluster.ts";
import { Crowd } from "./crowd.ts";
import { Nemesis } from "./nemesis.ts";
import type { SimulatedNode } from "./node.ts";
import { runOn, type ScenarioResult, supervise, variantOf } from "./scenario.ts";
import { Violation } from "./violation.ts";

const START_MS = 30_000;

export interface DisasterOptions {
  readonly seed: number;
  /** How long the second cluster runs under load and faults. */
  readonly durationMs: number;
}

/** All members but the first are lost permanently, and an operator forces a new cluster from that one. */
export async function loseMajority({ seed, durationMs }: DisasterOptions): Promise<ScenarioResult> {
  const lost = new SimulatedCluster({ seed, members: 3, busy: true, config: variantOf(seed) });
  const left = lost.nodes[0]!;
  const revision = await supervise(lost, async () => {
    await useAndHarm(lost);
    if (!(await lost.runUntil(() => left.alive, START_MS))) throw new Violation(`${left.name} does not start`);
    return left.running!.member.state.store.revision;
  });
  let forceNewCluster = true;
  const cluster = new SimulatedCluster({
    seed: seed + 1_000_000,
    members: 1,
    busy: true,
    config: variantOf(seed),
    drawConfig: () => ({ forceNewCluster }),
    plant: ({ member }) => {
      // The survivor may hold a database from the leader that was installed but not yet in use. A WAL replay before the
      // start may have created later revisions, which the cluster then records.
      const known = Math.min(lost.revisions.newest, Math.max(revision, member.state.store.revision));
      if (cluster.revisions.newest === 1) cluster.revisions.goOnFrom(lost.revisions, known);
    },
  });
  return supervise(cluster, async () => {
    const node = cluster.nodes[0]!;
    node.disk = left.disk.crash({ clock: node.process });
    for (let attempt = 0; attempt < 3; attempt++) await startAndLose(cluster, node);
    await startAll(cluster);
    const { store } = node.running!.member.state;
    cluster.findings.check(
      store.revision >= revision,
      () => `revision ${store.revision} is left of ${revision}, which ${left.name} had applied`,
    );
    cluster.crash(node, true);
    forceNewCluster = false;
    return runOn(cluster, { durationMs });
  });
}

/** A cluster is lost with all its disks; three new members begin with a backup. */
export async function restoreBackup({ seed, durationMs }: DisasterOptions): Promise<ScenarioResult> {
  const lost = new SimulatedCluster({ seed, members: 3, busy: true, config: variantOf(seed) });
  const backup = await supervise(lost, async () => {
    await useAndHarm(lost);
    return takeBackup(lost);
  });
  const revisionBump = seed % 2 === 0 ? 0 : 1000;
  const cluster = new SimulatedCluster({
    seed: seed + 1_000_000,
    members: 3,
    busy: true,
    config: variantOf(seed),
    plant: ({ member }) => {
      const { revision, compactRevision } = member.state.store;
      // Clients of the lost cluster know later revisions than the backup holds. Their watches must be cancelled,
      // instead of silently skipping new events.
      cluster.findings.check(
        revisionBump === 0 || revision === 1 || compactRevision > lost.revisions.newest,
        () => `${member.config.name} goes on from ${lost.revisions.newest}, which clients know, at ${compactRevision}`,
      );
      if (cluster.revisions.newest === 1) cluster.revisions.goOnFrom(lost.revisions, revision - revisionBump, revision);
    },
  });
  return supervise(cluster, async () => {
    const restored = Promise.all(cluster.nodes.map((node) => restore(cluster, node, { backup, revisionBump })));
    await cluster.await(restored, START_MS, "the restoration");
    // The restored files must be durable once the command has exited.
    for (const node of cluster.nodes) cluster.crash(node, true);
    await startAll(cluster);
    for (const node of cluster.nodes) cluster.crash(node, true);
    return runOn(cluster, { durationMs });
  });
}

async function useAndHarm(cluster: SimulatedCluster): Promise<void> {
  const { random } = cluster;
  const faults = ["crash", "partition", "lag", "compact", "transfer", "longWrite", "diskStall"] as const;
  const crowd = new Crowd(cluster);
  const nemesis = new Nemesis(cluster, { random: random.fork(), faults, meanMs: 1500 });
  cluster.startAll();
  crowd.start();
  nemesis.start();
  await cluster.run(4000 + random.integer(6000));
}

async function startAll(cluster: SimulatedCluster): Promise<void> {
  for (const node of cluster.nodes) if (!node.process.alive || node.lives === 0) cluster.start(node);
  const isServing = (): boolean => cluster.nodes.every(({ running }) => running?.member.isPublished === true);
  if (!(await cluster.runUntil(isServing, START_MS))) throw new Violation("the new cluster does not serve");
}

/** Starts the node, and cuts the power at a random disk operation of the start. */
async function startAndLose(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  const { process, disk } = node;
  disk.dieAt(disk.operations + 1 + cluster.random.integer(150), () => process.kill());
  cluster.start(node);
  await cluster.runUntil(() => !process.alive, 3000);
  cluster.crash(node, true);
}
