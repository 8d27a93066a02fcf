/** A page of the last WAL segment is zeroed after a kill, when neither the database nor `wal-mark` has got that far. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { damageOf } from "../../../src/base/errors/damage-error.ts";
import type { SimulatedNode } from "../node.ts";
import { DIRS, type HealingCluster, healing, overwrite, segmentsOf } from "./healing-cluster.ts";

const PAGE_BYTES = 4096;
const config = {
  walSegmentBytes: 256 * 1024,
  snapshotCount: 10_000,
  backendBatchIntervalMs: 600_000,
  scrubIntervalMs: 0,
};

async function killAndZero(cluster: HealingCluster, node: SimulatedNode) {
  cluster.crash(node, false);
  const { disk } = node;
  const path = (await cluster.await(segmentsOf(disk), 1000, "the segments")).at(-1)!;
  const at = Buffer.from(disk.contents(path)).indexOf(`value of ${cluster.acknowledged.at(-25)} `);
  assert.ok(at > 2 * PAGE_BYTES, "the entry is in the last segment");
  await cluster.await(overwrite(disk, path, at - (at % PAGE_BYTES), new Uint8Array(PAGE_BYTES)), 1000, "the zeros");
  await cluster.await(disk.remove(`${DIRS.member}/wal-mark`), 1000, "the removal");
  return path;
}

test("the only member stops on the hole, and leaves its WAL as it is", () =>
  healing({ members: 1, config }, async (cluster) => {
    const node = cluster.nodes[0]!;
    await cluster.fill(20);
    const early = node.disk.contents(DIRS.db).slice();
    await cluster.fill(40);
    const path = await killAndZero(cluster, node);
    await cluster.await(overwrite(node.disk, DIRS.db, 0, early), 1000, "the database before its last commits");
    const before = Buffer.from(node.disk.contents(path));
    cluster.start(node);
    await cluster.require("it exits", () => cluster.exited.has(node), 30_000);
    assert.equal(damageOf(cluster.exited.get(node))?.part, "wal");
    assert.match(String(cluster.exited.get(node)), /zeros in place of records that were synced/);
    assert.ok(before.equals(node.disk.contents(path)));
  }));

test("a follower forms no majority with a laggard, and rejoins under a new ID", () =>
  healing({ config }, async (cluster) => {
    await cluster.fill(20);
    const leader = cluster.leader!;
    const [victim, laggard] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
    const { memberId } = victim.running!.member;
    cluster.network.isolate(laggard);
    await cluster.fill(40, leader);
    cluster.network.isolate(leader);
    await killAndZero(cluster, victim);
    cluster.network.rejoin(laggard);
    cluster.start(victim);
    await cluster.run(15_000);
    cluster.network.rejoin(leader);
    await cluster.requireHealed();
    assert.notEqual(victim.running!.member.memberId, memberId);
  }));
