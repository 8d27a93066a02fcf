/** Starts a simulated cluster and makes calls to it, for tests that drive it step by step. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import {
  CompactionRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
} from "../../src/base/proto/generated/rpc.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { encodeRaftRequest, RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";

/** `SEED_SHIFT=1000` runs these tests with different seeds, and so different timings. */
const SEED_SHIFT = Number(process.env.SEED_SHIFT ?? 0);

export async function clusterOf(
  members: number,
  seed: number,
  config: Partial<MemberConfig> = {},
  { busy = true }: { readonly busy?: boolean } = {},
): Promise<{ cluster: SimulatedCluster; leader: SimulatedNode }> {
  const cluster = new SimulatedCluster({ seed: seed + SEED_SHIFT, members, config, busy });
  cluster.startAll();
  const ready = (): boolean => cluster.alive.length === members && cluster.leader?.running?.member.isPublished === true;
  assert.ok(await cluster.runUntil(ready, 10_000));
  return { cluster, leader: cluster.leader! };
}

/** Waits until all members have applied every committed entry. */
export async function settled(cluster: SimulatedCluster): Promise<void> {
  const isSettled = (): boolean =>
    cluster.alive.every(({ running }) => running!.member.appliedIndex === cluster.raft.committedIndex);
  assert.ok(await cluster.runUntil(isSettled, 10_000));
}

export async function put(cluster: SimulatedCluster, node: SimulatedNode, key: string, value: string): Promise<void> {
  const { member } = node.running!;
  const bytes = PutRequest.encode(PutRequest.create({ key: utf8(key), value: utf8(value) }));
  await cluster.await(
    member.proposer.request(RequestField.Put, bytes, { identity: member.state.auth.rootInfo() }),
    5000,
    "a put",
  );
}

/** Sends a put to a member, and settles with its response. For tests that do other work meanwhile. */
export function requestPut({ running }: SimulatedNode, key: string, valueBytes = 10): Promise<unknown> {
  const request = PutRequest.create({ key: utf8(key), value: new Uint8Array(valueBytes) });
  return running!.member.proposer.request(RequestField.Put, PutRequest.encode(request));
}

export async function compact(cluster: SimulatedCluster, node: SimulatedNode, revision: number): Promise<void> {
  const request = CompactionRequest.encode({ revision, physical: false });
  await cluster.await(node.running!.member.proposer.request(RequestField.Compaction, request), 5000, "a compaction");
}

export async function grant(cluster: SimulatedCluster, node: SimulatedNode, id: bigint, ttl: number): Promise<void> {
  const request = LeaseGrantRequest.encode({ id, ttl });
  await cluster.await(node.running!.member.proposer.request(RequestField.LeaseGrant, request), 1000, "a grant");
}

/**
 * Revokes the lease and grants it again for 60 s, just before the leader's next proposal. `way` says whether these
 * requests go through "the leader" or a follower.
 */
export function grantAgainBeforeNextProposal(t: TestContext, leader: SimulatedNode, id: bigint, way: string): void {
  const { node, proposer } = leader.running!.member;
  const requests = [
    [RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id })],
    [RequestField.LeaseGrant, LeaseGrantRequest.encode({ id, ttl: 60 })],
  ] as const;
  t.mock.method(proposer, "propose", (...next: Parameters<typeof proposer.propose>) => {
    t.mock.restoreAll();
    for (const [field, request] of requests) {
      if (way === "the leader") proposer.propose(field, request, undefined, { settle: () => undefined });
      // Proposals that followers forward enter the log immediately.
      else node.propose(encodeRaftRequest(field, request, 0n));
    }
    proposer.propose(...next);
  });
}
