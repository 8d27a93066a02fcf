/**
 * A database that is ahead of the WAL and has a different history: a backup that was put in place by hand, or a copy
 * that was made later than the WAL's.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadConsistentIndex, saveConsistentIndex } from "../../src/etcd/state/apply/consistent-index.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { DurabilityChecker } from "./durability-checker.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put, settled } from "./serving-cluster.ts";

const REFUSAL = /database file \(data\/member\/snap\/db index \d+, term \d+\) has another history than the cluster/;

/** Stops a follower, whose database then claims more entries than there are. */
async function withDatabaseAhead(entries: number) {
  const { cluster, leader } = await clusterOf(3, 1);
  await cluster.run(5000);
  await settled(cluster);
  const node = cluster.nodes.find((each) => each !== leader)!;
  const { backend } = node.running!.member.state;
  const { index, term } = loadConsistentIndex(backend);
  DurabilityChecker.of(node.running!.member).excuse();
  saveConsistentIndex(backend, index + entries, term);
  backend.endBatch();
  await cluster.await(backend.commit(), 1000, "the commit");
  cluster.crash(node, true);
  node.onEnd = undefined;
  return { cluster, leader, node };
}

async function assertRefused(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  cluster.start(node);
  await cluster.run(5000);
  assert.match(String(node.end), REFUSAL);
  cluster.crash(node, false);
}

test("a member whose database claims to have applied an entry that it just proposed reports that, and does not hang", async () => {
  const { cluster, node } = await withDatabaseAhead(100_000);
  await assertRefused(cluster, node);
});

test("a member whose database claims to have applied a later leader's entries refuses to run, at every start", async () => {
  const { cluster, leader, node } = await withDatabaseAhead(3);
  const other = cluster.alive.find((each) => each !== leader)!;
  leader.running!.member.transferLeader(other.running!.member.memberId);
  assert.ok(await cluster.runUntil(() => cluster.leader === other, 5000));
  for (let i = 0; i < 5; i++) await put(cluster, other, "key", "value");
  for (let i = 0; i < 2; i++) await assertRefused(cluster, node);
});
