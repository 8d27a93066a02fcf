/** The pages that a snapshot of the database keeps from reuse neither reach the quota nor fill the disk. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType } from "../../../src/base/proto/generated/rpc.ts";
import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { compact, requestPut } from "../serving-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";
import { guardOf, stateOf } from "./runaway-cluster.ts";

const QUOTA_BYTES = 1_000_000;
/** These keys take 70% of the quota. */
const KEYS = 85;
const VALUE_BYTES = 7000;

const cancellations = (cluster: RepairCluster) =>
  cluster.log.lines.filter(({ message }) => message.includes("cancelled the oldest snapshot"));

function simulate(
  { members = 1, ...flags }: { members?: number } & Partial<MemberConfig>,
  story: (cluster: RepairCluster, leader: SimulatedNode) => Promise<void>,
): Promise<void> {
  const config = { quotaBackendBytes: QUOTA_BYTES, autoMaintenance: false, ...flags };
  const cluster = new RepairCluster({ seed: 1, members, config });
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.require("a cluster", () => cluster.isWhole && cluster.leader !== undefined);
    await rewrite(cluster, cluster.leader!);
    await story(cluster, cluster.leader!);
  });
}

/** Replaces every value, with compactions between, so that the data does not grow. Rejects if a write is refused. */
async function rewrite(cluster: RepairCluster, node: SimulatedNode): Promise<void> {
  for (let i = 0; i < KEYS; i++) {
    await cluster.await(requestPut(node, `/registry/pods/${i}`, VALUE_BYTES), 5000, "a put");
    if (i % 5 < 4) continue;
    await compact(cluster, node, stateOf(node).store.revision);
    await cluster.run(300);
    assertUnrestricted(node);
  }
}

function assertUnrestricted(node: SimulatedNode): void {
  assert.ok(!stateOf(node).alarms.isRaised(AlarmType.NOSPACE), "NOSPACE is raised");
  assert.notEqual(guardOf(node)?.isRestricting, true, "the guard refuses writes");
}

/** Begins a snapshot download and stalls it. The returned function reads the rest. */
async function stalledSnapshot(cluster: RepairCluster, node: SimulatedNode): Promise<() => Promise<void>> {
  const { chunks, totalBytes } = await cluster.await(node.running!.maintenance.snapshot(), 1000, "a snapshot");
  const iterator = chunks[Symbol.asyncIterator]();
  let bytes = (await cluster.await(iterator.next(), 1000, "its first chunk")).value.length;
  const read = async (): Promise<void> => {
    for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) bytes += next.value.length;
    assert.equal(bytes, totalBytes);
  };
  return () => cluster.await(read(), 1000, "the rest");
}

test("a file that a snapshot took past the quota raises no alarm: not then, after a restart, or on a follower", () =>
  simulate({ members: 3 }, async (cluster, leader) => {
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const finish = await stalledSnapshot(cluster, leader);
    await rewrite(cluster, leader);
    cluster.crash(follower, true);
    await finish();
    assert.ok(stateOf(leader).backend.sizeBytes > 1.3 * QUOTA_BYTES);
    // More than the database has, so that a snapshot is cheaper than the log.
    for (let round = 0; round < 4; round++) await rewrite(cluster, leader);
    cluster.start(follower);
    await cluster.require("the follower is back", () => cluster.isWhole);
    await rewrite(cluster, follower);
    assert.ok(stateOf(follower).backend.sizeBytes > 1.3 * QUOTA_BYTES, "it has received the leader's file");
    cluster.crash(leader, true);
    cluster.start(leader);
    await cluster.require("the restart", () => cluster.isWhole);
    await rewrite(cluster, leader);
    // Real data must still fill the quota.
    for (let i = 0; !stateOf(leader).alarms.isRaised(AlarmType.NOSPACE); i++) {
      assert.ok(i * VALUE_BYTES < 0.4 * QUOTA_BYTES, "the quota has no effect");
      requestPut(leader, `more/${i}`, VALUE_BYTES).catch(() => undefined);
      await cluster.run(200);
    }
  }));

test("the quota guard refuses nothing for a snapshot", () =>
  simulate({ autoMaintenance: true, quotaGuard: "always" }, async (cluster, node) => {
    assert.ok(guardOf(node)!.reserveBytes > 0);
    const finish = await stalledSnapshot(cluster, node);
    await rewrite(cluster, node);
    assert.ok(stateOf(node).backend.sizeBytes > 1.3 * QUOTA_BYTES);
    await finish();
    await rewrite(cluster, node);
  }));

test("if snapshots together pin more than the quota, the oldest is cancelled", () =>
  simulate({}, async (cluster, node) => {
    const older = await stalledSnapshot(cluster, node);
    await rewrite(cluster, node);
    const newer = await stalledSnapshot(cluster, node);
    await rewrite(cluster, node);
    assert.equal(cancellations(cluster).length, 1);
    await assert.rejects(older(), /cancelled: snapshots keep .* more than the quota/);
    await newer();
  }));

test("a snapshot is cancelled before it fills the disk, but not if it pins little space", () =>
  simulate({ quotaBackendBytes: -1 }, async (cluster, node) => {
    const disk = node.disk;
    disk.availableBytes = () => Promise.resolve(200_000);
    const idle = await stalledSnapshot(cluster, node);
    await cluster.run(2000);
    await idle();
    const busy = await stalledSnapshot(cluster, node);
    await rewrite(cluster, node);
    await assert.rejects(busy(), /cancelled: the disk is almost full/);
    assert.ok(stateOf(node).backend.sizeBytes < 1.3 * QUOTA_BYTES);
  }));
