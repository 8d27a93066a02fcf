/**
 * A revision at which no key exists has one hash before it is compacted and another one after, as in etcd. Healthy
 * members must not take that for damage.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { AlarmType, DeleteRangeRequest } from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, compact, put, settled } from "./serving-cluster.ts";

/** All members have lost their last key, in revision 3. */
async function emptied(): Promise<{ cluster: SimulatedCluster; leader: SimulatedNode; follower: SimulatedNode }> {
  const { cluster, leader } = await clusterOf(3, 1);
  await put(cluster, leader, "lock", "held");
  await compact(cluster, leader, 2);
  await cluster.run(500);
  const request = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: utf8("lock") }));
  await cluster.await(leader.running!.member.proposer.request(RequestField.DeleteRange, request), 1000, "a deletion");
  await settled(cluster);
  return { cluster, leader, follower: cluster.nodes.find((node) => node !== leader)! };
}

/** The member receives no more entries, but still sends and serves other requests. */
function stall({ running }: SimulatedNode): void {
  running!.member.raft.stop();
}

async function alarmsOf(cluster: SimulatedCluster, { running }: SimulatedNode): Promise<unknown> {
  await cluster.run(500);
  return running!.member.state.alarms.get(AlarmType.CORRUPT);
}

test("a member that has missed the compaction of a store without keys passes its initial check, and that of compaction hashes", async () => {
  const { cluster, leader, follower } = await emptied();
  stall(follower);
  await compact(cluster, leader, 3);
  await cluster.run(500);
  await cluster.await(leader.running!.corruption.compactHashCheck(), 10_000, "the check of the leader");
  assert.deepEqual(await alarmsOf(cluster, leader), []);
  await cluster.await(follower.running!.corruption.initialCheck(), 10_000, "the initial check");
});

test("the periodic check raises no alarm when a store without keys is compacted after the leader has hashed it", async () => {
  const { cluster, leader } = await emptied();
  const { maintenance, corruption } = leader.running!;
  const hashOf = maintenance.hashKv.bind(maintenance);
  let goOn = (): void => undefined;
  const compacted = new Promise<void>((resolve) => (goOn = resolve));
  maintenance.hashKv = async (revision) => {
    const hash = await hashOf(revision);
    await compacted;
    return hash;
  };
  const check = corruption.periodicCheck();
  await compact(cluster, leader, 3);
  await cluster.run(500);
  goOn();
  await cluster.await(check, 10_000, "the check");
  assert.deepEqual(await alarmsOf(cluster, leader), []);
});
