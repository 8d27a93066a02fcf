/** Sets up a follower that needs a snapshot from its leader to catch up. */
import assert from "node:assert/strict";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put } from "./serving-cluster.ts";

/** With these settings, even a slightly lagging follower is sent a snapshot. */
export const SNAPSHOTS = { snapshotCount: 10, snapshotCatchupEntries: 2 };

/** Sets up a follower that must catch up by snapshot, with no further writes. */
export async function laggingFollower(
  seed: number,
  config: Partial<MemberConfig> = {},
): Promise<{
  cluster: SimulatedCluster;
  leader: SimulatedNode;
  follower: SimulatedNode;
}> {
  const { cluster, leader } = await clusterOf(3, seed, { ...SNAPSHOTS, ...config });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  // A member that has never caught up cannot distinguish itself from an old member that has lost its disk.
  await cluster.await(follower.running!.member.ready, 10_000, "the follower's start");
  await fallBehind(cluster, leader, follower);
  return { cluster, leader, follower };
}

/** `last` runs when the follower has fallen behind and is still unreachable. */
export async function fallBehind(
  cluster: SimulatedCluster,
  leader: SimulatedNode,
  follower: SimulatedNode,
  last?: () => Promise<void>,
): Promise<void> {
  for (const other of cluster.nodes) {
    cluster.network.block(other.name, follower.name);
    cluster.network.block(follower.name, other.name);
  }
  for (let i = 0; i < 60; i++) await put(cluster, leader, `k${i}`, "v".repeat(100));
  await last?.();
  cluster.network.healAll();
}

export async function checkSame(
  cluster: SimulatedCluster,
  leader: SimulatedNode,
  follower: SimulatedNode,
): Promise<void> {
  const { appliedIndex, state } = leader.running!.member;
  const caughtUp = (): boolean => (follower.running?.member.appliedIndex ?? 0) >= appliedIndex;
  assert.ok(await cluster.runUntil(caughtUp, 10_000));
  const hashes = [leader, follower].map((node) => node.running!.maintenance.hashKv(state.store.revision));
  const [ours, theirs] = await cluster.await(Promise.all(hashes), 10_000, "hashes");
  assert.equal(theirs!.hash, ours!.hash);
}
