import assert from "node:assert/strict";
import { test } from "node:test";
import { createMember } from "../../../etcd/state/membership/member.ts";
import type { PeerState } from "./bootstrap-step.ts";
import { hasLostSupport, restoredStatus, restoredStep } from "./restored-step.ts";

/** Creates voters 1 to 3, and learner 4. */
const members = (started: bigint[] = []) =>
  [1n, 2n, 3n, 4n].map((id) =>
    createMember({ id, peerURLs: [`${id}`], isLearner: id === 4n, clientURLs: started.includes(id) ? ["c"] : [] }),
  );
const silent: PeerState = { kind: "silent", reason: "refused" };
const running = (clusterId: bigint, started?: bigint[]): PeerState => ({
  kind: "member",
  clusterId,
  members: members(started),
});
const waiting = (clusterId: bigint, list = members()): PeerState => ({
  kind: "empty",
  status: { name: "", instance: "", ...restoredStatus({ clusterId, memberId: 0n, members: list }) },
});

/**
 * Runs restoredStep() for a member with cluster ID 5. Returns the cluster ID that it adopts, or else the kind of step.
 */
function step(memberId: bigint, ...peers: PeerState[]): bigint | string {
  const own = { clusterId: 5n, memberId, members: members() };
  const next = restoredStep(own, new Map(peers.map((state, at) => [`peer${at}`, state])));
  return next.kind === "adopt" ? next.clusterId : next.kind;
}

test("a restored voter adopts the majority's cluster ID, or else the highest ID among the waiting members", () => {
  assert.equal(step(1n, silent, silent), "wait");
  assert.equal(step(1n, waiting(3n), silent), "wait");
  assert.equal(step(1n, waiting(3n), waiting(9n)), 9n);
  assert.equal(step(1n, waiting(5n), waiting(9n)), "start");
  assert.equal(step(1n, waiting(3n), running(3n)), 3n);
  assert.equal(step(1n, running(5n), silent), "start");
});

test("a restored voter does not join a running minority, a different restored state, or a cluster it has run in", () => {
  assert.equal(step(1n, running(9n, [2n, 3n]), silent), "wait");
  assert.equal(step(1n, waiting(9n, members().slice(1)), silent), "wait");
  assert.equal(step(1n, running(9n, [1n]), running(9n, [1n])), "wait");
  assert.equal(step(1n, running(5n, [1n]), silent), "known");
});

test("a restored learner does not count towards the majority", () => {
  assert.equal(step(4n, waiting(5n), silent, silent), "wait");
  assert.equal(step(4n, waiting(3n), waiting(3n), silent), 3n);
});

test("a restored voter notices that a peer has gone over to another cluster ID", () => {
  const own = { clusterId: 5n, memberId: 1n, members: members() };
  const hasLost = (before: PeerState, after: PeerState): boolean =>
    hasLostSupport(own, new Map([["b", before]]), new Map([["b", after]]));
  for (const after of [waiting(9n), running(9n)]) assert.equal(hasLost(waiting(5n), after), true);
  for (const after of [waiting(5n), running(5n), silent]) assert.equal(hasLost(waiting(5n), after), false);
  assert.equal(hasLost(waiting(3n), waiting(9n)), false);
});
