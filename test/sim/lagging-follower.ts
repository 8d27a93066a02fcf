/** Sets up a follower that needs a snapshot from its leader to catch up. */
import assert from "node:assert/strict";
import type { MemberConfig } from "../../src/server/config/member-config.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put } from "./serving-cluster.ts";

/** A follower that is a little behind is sent a snapshot. */
export const SNAPSHOTS = { snapshotCount: 10, snapshotCatchupEntries: 2 };

/** A follower that has to catch up by snapshot, and nobody writes any more. */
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
  // A member that has never caught up cannot tell that it is not an old one that has lost its disk.
  await cluster.await(follower.running!.member.ready, 10_000, "the follower's start");
  await fallBehind(cluster, leader, follower);
  return { cluster, leader, follower };
}

/** `last` is done when the follower has fallen behind and cannot be reached yet. */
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
