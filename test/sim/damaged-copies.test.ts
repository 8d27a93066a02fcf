/**
 * A member's database is damaged on disk, which it does not notice because it has the pages in memory. Copies of that
 * file must not be accepted as valid.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { WalEntries } from "../../src/etcd/member/raft/wal-entries.ts";
import { checkSame, fallBehind, laggingFollower, SNAPSHOTS } from "./lagging-follower.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put } from "./serving-cluster.ts";

const PATH = "data/member/snap/db";
const VALUE = "the marker";

/** The byte to damage, by where the value is. */
const PLACES: Record<string, (valueAt: number) => number> = {
  "the head of a page": (valueAt) => valueAt - (valueAt % 4096),
  "the length of a value": (valueAt) => valueAt - 1,
};

for (const [what, place] of Object.entries(PLACES)) {
  const damage = ({ disk }: SimulatedNode): void => {
    const file = Buffer.from(disk.contents(PATH));
    for (let at = file.indexOf(VALUE); at >= 0; at = file.indexOf(VALUE, at + 1)) disk.flipBit(PATH, place(at), 6);
  };

  test(`a follower keeps its own database, and catches up with another leader: ${what}`, async () => {
    const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
    const [follower, next] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
    await put(cluster, leader, "first", VALUE);
    await fallBehind(cluster, leader, follower, async () => {
      await cluster.run(200);
      damage(leader);
    });
    assert.ok(await cluster.runUntil(() => next.running!.member.isLeader, 3000), "the leader hands over");
    assert.equal(follower.end, undefined, "it goes on");
    await checkSame(cluster, next, follower);
    assert.equal(leader.running!.member.state.backend.openReaders, 0);
  });

  test(`members with the same damage do not pass the leadership around for ever: ${what}`, async (t) => {
    // As after a purge of the WAL. A damaged leader would otherwise send its log.
    t.mock.method(WalEntries.prototype, "termBefore", () => "snapshot");
    const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
    const [follower, next] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
    await put(cluster, leader, "first", VALUE);
    await fallBehind(cluster, leader, follower, async () => {
      await cluster.run(200);
      for (const node of [leader, next]) damage(node);
    });
    await cluster.run(10_000);
    const { member } = cluster.leader!.running!;
    assert.ok(!(await cluster.runUntil(() => !member.isLeader, 20_000)));
    assert.ok(follower.running!.member.appliedIndex < member.appliedIndex);
  });

  test(`a backup that could not be restored fails: ${what}`, async () => {
    const { cluster, leader } = await clusterOf(1, 1);
    await put(cluster, leader, "first", VALUE);
    await cluster.run(200);
    const backUp = async (): Promise<void> => {
      for await (const _ of (await leader.running!.maintenance.snapshot()).chunks);
    };
    await cluster.await(backUp(), 1000, "a backup");
    damage(leader);
    await assert.rejects(cluster.await(backUp(), 1000, "a backup"), { name: "BoltDamagedError", path: PATH });
    assert.match(cluster.log.text(5), /the database is damaged/);
    assert.equal(leader.running!.member.state.backend.openReaders, 0);
  });
}

test("a leader that cannot read its database for a follower hands over", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const [follower, next] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  await fallBehind(cluster, leader, follower, () => cluster.run(200));
  leader.disk.inject({ operations: ["read"], path: PATH, code: "EIO", times: 1000 });
  await checkSame(cluster, next, follower);
  assert.equal(leader.end, undefined);
});

test("a leader stays leader if a follower rejects its intact database", async () => {
  const { cluster, leader, follower } = await laggingFollower(1);
  follower.disk.inject({ operations: ["rename"], code: "EIO", times: 2 });
  assert.ok(!(await cluster.runUntil(() => !leader.running!.member.isLeader, 3000)));
  await checkSame(cluster, leader, follower);
  assert.equal(leader.running!.member.state.backend.openReaders, 0);
});
