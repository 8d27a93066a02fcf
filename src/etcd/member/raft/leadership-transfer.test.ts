import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NONE } from "../../raft/types.ts";
import type { MemberHost } from "../member-host.ts";
import { handOverLeadership, transferTo } from "./leadership-transfer.ts";

/** Member 1 leads voters 2 to 5 and learner 6. Raft aborts each transfer at once, unless the test changes `status`. */
function leader() {
  const members = [1n, 2n, 3n, 4n, 5n, 6n].map((id) => ({ id, match: id === 2n ? 8 : 9 }));
  const connectedSinceMs = new Map([2n, 4n, 3n, 6n].map((id, order) => [id, order]));
  const asked: bigint[] = [];
  const status = { hardState: { commit: 9 }, leadTransferee: NONE };
  const member = {
    memberId: 1n,
    leader: 1n,
    isLeader: true,
    clock: new SimulatedClock(),
    config: { heartbeatIntervalMs: 100, electionTicks: 10 },
    logger: SILENT_LOGGER,
    node: { leader: 1n, basicStatus: () => status, withProgress: members.forEach.bind(members) },
    state: { cluster: { members: () => members, votingMembers: () => members.slice(0, 5) } },
    peers: { activeSinceMs: (id: bigint) => connectedSinceMs.get(id) },
    transferLeader: (id: bigint) => assert.ok(asked.push(id) < 10),
  };
  return { member, host: member as unknown as MemberHost, asked, status, connectedSinceMs };
}

test("a stopping leader tries each connected voter once, ordered by replication progress and then by connection time", async () => {
  const { member, host, asked } = leader();
  await member.clock.runUntil(handOverLeadership(host));
  assert.deepEqual(asked, [4n, 3n, 2n]);
});

test("transferTo() waits until the next leader is known or the transferee disconnects", async () => {
  for (const isGone of [false, true]) {
    const { member, host, status, connectedSinceMs } = leader();
    const { clock } = member;
    const startMs = clock.now();
    const hearOf = (id: bigint): void => void (member.leader = member.node.leader = id);
    status.leadTransferee = 3n;
    clock.setTimer(95, () => (isGone ? connectedSinceMs.delete(3n) : hearOf(NONE)));
    clock.setTimer(495, () => hearOf(3n));
    await clock.runUntil(transferTo(host, 3n, Number.POSITIVE_INFINITY));
    assert.equal(clock.now() - startMs, isGone ? 100 : 500);
  }
});
