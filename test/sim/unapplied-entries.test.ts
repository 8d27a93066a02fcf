/**
 * A member with unapplied entries in its log must neither serve from the earlier state, nor mistake an old entry for a
 * new request.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { LeaderRequest, LeaderResponse } from "../../src/base/proto/generated/election.ts";
import {
  LeaseRevokeRequest,
  MemberListRequest,
  MemberListResponse,
  RangeRequest,
  RangeResponse,
} from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import { FakeCall } from "../support/fake-call.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, grant, put, settled } from "./serving-cluster.ts";

function ask({ running }: SimulatedNode, path: string, request: Uint8Array): FakeCall {
  const call = new FakeCall();
  const method = running!.methods.get(path)!;
  assert.ok(method.kind === "unary");
  method.handle(call, request);
  return call;
}

test("a follower returns keys, elections and members only after it has applied all acknowledged writes", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1, { strictReconfigCheck: false }, { busy: false });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  await settled(cluster);
  const { mock } = t.mock.getter(follower.running!.member.state.backend, "isBehind", () => true);
  const learner = createMember({ id: 7n, peerURLs: ["http://127.0.0.1:20500"], isLearner: true });
  await put(cluster, leader, "n/1", "v");
  const range = ask(follower, "/etcdserverpb.KV/Range", RangeRequest.encode({ key: utf8("n/1") }));
  const elected = ask(follower, "/v3electionpb.Election/Leader", LeaderRequest.encode({ name: utf8("n") }));
  await cluster.await(leader.running!.cluster.addMember(learner), 1000, "the addition");
  const list = ask(follower, "/etcdserverpb.Cluster/MemberList", MemberListRequest.encode({ linearizable: true }));
  await cluster.run(500);
  assert.deepEqual([range.ended, elected.ended, list.ended], [false, false, false]);
  mock.restore();
  await cluster.run(500);
  assert.equal(RangeResponse.decode(range.sent[0]!).count, 1);
  assert.deepEqual(LeaderResponse.decode(elected.sent[0]!).kv?.value, utf8("v"));
  assert.equal(MemberListResponse.decode(list.sent[0]!).members.length, 4);
});

test("a leader reports no TTL for a lease whose revocation a follower has acknowledged", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1, {}, { busy: false });
  const { proposer } = cluster.nodes.find((node) => node !== leader)!.running!.member;
  const { member, leases } = leader.running!;
  await grant(cluster, leader, 77n, 60);
  const { mock } = t.mock.getter(member.state.backend, "isBehind", () => true);
  await cluster.await(
    proposer.request(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id: 77n })),
    500,
    "the end",
  );
  const denied = assert.rejects(leases.timeToLive({ id: 77n, keys: false }), { kind: "LeaseNotFound" });
  mock.restore();
  await cluster.await(denied, 1000, "the answer");
});

test("a restarted member uses no request ID that an entry from its previous run may have", async () => {
  const { cluster, leader } = await clusterOf(1, 1, {}, { busy: false });
  for (let i = 0; i < 10; i++) await put(cluster, leader, "key", "value");
  const last = leader.running!.member.raft.ids.next();
  cluster.crash(leader, false);
  cluster.start(leader);
  assert.ok(await cluster.runUntil(() => leader.alive, 10_000));
  assert.ok(leader.running!.member.raft.ids.next() > last);
});
