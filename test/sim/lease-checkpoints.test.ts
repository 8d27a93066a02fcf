/** Lease checkpoints that are in flight in the log must not let the next leader expire a lease early. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseRevokeRequest } from "../../src/base/proto/generated/rpc.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { clusterOf, grant, grantAgainBeforeNextProposal } from "./serving-cluster.ts";

const CHECKPOINTS = { features: { ...DEFAULT_SERVER_CONFIG.features, LeaseCheckpoint: true }, leaseCheckpointMs: 1000 };

test("a checkpoint that is proposed while a renewal clears the last one does not shorten the renewed lease", async () => {
  // Tries the renewal at each offset between two checkpoints.
  for (let delayMs = 0; delayMs < 1000; delayMs += 100) {
    const { cluster, leader } = await clusterOf(1, 1, CHECKPOINTS, { busy: false });
    const { leases, member } = leader.running!;
    await grant(cluster, leader, 77n, 60);
    await cluster.run(30_000 + delayMs);
    leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 900 });
    const renewal = leases.renew(77n, undefined);
    await cluster.run(800);
    leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 300 });
    assert.equal(await cluster.await(renewal, 5000, "the renewal"), 60);
    for (let i = 0; i < 10; i++) {
      const { effectiveTtlSeconds } = member.state.lessor.lookup(77n)!;
      assert.ok(effectiveTtlSeconds >= 58, `a new leader would give it ${effectiveTtlSeconds} s (delay ${delayMs} ms)`);
      await cluster.run(100);
    }
  }
});

for (const way of ["the leader", "a follower"]) {
  test(`a lease that is granted again through ${way} does not get the checkpoint of the old one`, async (t) => {
    const { cluster, leader } = await clusterOf(3, 1, CHECKPOINTS, { busy: false });
    const { state } = leader.running!.member;
    await grant(cluster, leader, 77n, 5);
    grantAgainBeforeNextProposal(t, leader, 77n, way);
    assert.ok(await cluster.runUntil(() => state.lessor.lookup(77n)?.ttlSeconds === 60, 3000));
    await cluster.run(300);
    leader.process.kill();
    await cluster.run(20_000);
    assert.ok(cluster.leader!.running!.member.state.lessor.has(77n), "the lease lives");
  });
}

test("a pending checkpoint is dropped if its lease has been granted again", async (t) => {
  const { cluster, leader } = await clusterOf(1, 1, CHECKPOINTS, { busy: false });
  const { proposer, state } = leader.running!.member;
  await grant(cluster, leader, 77n, 5);
  const held = t.mock.method(proposer, "propose", () => undefined);
  assert.ok(await cluster.runUntil(() => held.mock.callCount() > 0, 3000));
  const checkpoint = held.mock.calls[0]!.arguments as Parameters<typeof proposer.propose>;
  held.mock.restore();
  const revocation = proposer.request(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id: 77n }));
  await cluster.await(revocation, 1000, "the revocation");
  await grant(cluster, leader, 77n, 60);
  proposer.propose(...checkpoint);
  await cluster.run(300);
  assert.equal(state.lessor.lookup(77n)!.effectiveTtlSeconds, 60);
});
