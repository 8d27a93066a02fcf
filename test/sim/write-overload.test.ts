/** More large writes arrive at once than a member's proposal window holds (ADR 0052). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterOf, requestPut } from "./serving-cluster.ts";

for (const at of ["leader", "follower"]) {
  test(`smaller writes overtake the large ones that wait at a ${at}, and each is applied once`, async () => {
    const config = { proposalWindowBytes: 200_000, snapshotCatchupEntries: 5000 };
    const { cluster, leader } = await clusterOf(3, 1, config, { busy: false });
    const node = at === "leader" ? leader : cluster.nodes.find((each) => each !== leader)!;
    const { store } = node.running!.member.state;
    const before = store.revision;
    const answered: number[] = [];
    const sizes = [...Array.from({ length: 60 }, () => 100_000), 1000, 10];
    const puts = sizes.map((bytes) => requestPut(node, "key", bytes).then(() => answered.push(bytes)));
    // Less time than it would take if the proposal window were checked only at each tick.
    await cluster.await(Promise.all(puts), 150, "the puts");
    assert.deepEqual(answered.slice(0, 4), [100_000, 100_000, 1000, 10]);
    await cluster.run(3000);
    assert.equal(store.revision, before + sizes.length);
  });
}

test("writes that wait at a follower are not lost with its leader", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { proposalWindowBytes: 200_000 });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  cluster.network.isolate(leader);
  const puts = Array.from({ length: 20 }, () => requestPut(follower, "key", 100_000));
  await cluster.await(Promise.all(puts), 10_000, "the puts");
  assert.equal(follower.running!.member.state.store.revision, 1 + puts.length);
});

test("a member whose syncs are slow batches more writes into each", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { proposalWindowBytes: 20_000 }, { busy: false });
  leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 100, times: 1000 });
  const puts = Array.from({ length: 160 }, () => requestPut(leader, "key", 10_000));
  await cluster.await(Promise.all(puts), 4000, "the puts");
});

test("large writes are rejected and not applied when the queue is full", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { proposalWindowBytes: 100_000, waitingProposalBytes: 100_000 });
  const { store } = leader.running!.member.state;
  const before = store.revision;
  const taken = [1, 2].map(() => requestPut(leader, "key", 100_000));
  await assert.rejects(requestPut(leader, "key", 100_000), { kind: "RequestTooManyRequests" });
  await cluster.await(Promise.all(taken), 1000, "the puts");
  await cluster.run(3000);
  assert.equal(store.revision, before + 2);
});
