import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NONE } from "../../raft/types.ts";
import type { MemberHost } from "../member-host.ts";
import { Leadership } from "./leadership.ts";
import type { RaftDriver } from "./raft-driver.ts";

/** Member 1, which leads and has not ticked for a minute. `read` runs in place of its linearizable read. */
function stalledLeader(
  read: (member: { isLeader: boolean; clock: HandClock }) => void,
  raftLeader = 1n,
): {
  leadership: Leadership;
  told: string[];
} {
  const told: string[] = [];
  const member = {
    memberId: 1n,
    isLeader: true,
    clock: new HandClock(),
    config: { heartbeatIntervalMs: 100, electionTicks: 10 },
    logger: SILENT_LOGGER,
    metrics: {},
    slowness: { warn() {} },
    node: { leader: raftLeader, basicStatus: () => ({ hardState: { term: 1 } }) },
    state: { lessor: { demote: () => told.push("lessor") } },
    reads: { leaderChanged: () => told.push("reads") },
    onLeaderChange: [],
    linearizableRead: async (): Promise<void> => read(member),
  };
  const leadership = new Leadership(member as unknown as MemberHost, {} as RaftDriver);
  leadership.changed({ leader: 1n, isLeader: true });
  member.clock.advance(60_000);
  told.length = 0;
  return { leadership, told };
}

test("a paused leader is not confirmed by a failed read, or by a read that its successor served", async () => {
  const unanswered = stalledLeader(() => {
    throw etcdError("Timeout");
  });
  assert.equal(await unanswered.leadership.confirm(), false);
  const deposed = stalledLeader((member) => void (member.isLeader = false));
  assert.equal(await deposed.leadership.confirm(), false);
});

test("a paused leader does not wait for a read once Raft knows its successor", async () => {
  let reads = 0;
  const { leadership } = stalledLeader(() => void reads++, 2n);
  assert.equal(await leadership.confirm(), false);
  assert.equal(reads, 0);
});

test("a confirmation is dated from its request, because the leader may have been paused again before the response", async () => {
  for (const tookMs of [10, 60_000]) {
    const { leadership } = stalledLeader(({ clock }) => clock.advance(tookMs));
    await leadership.confirm();
    assert.equal(leadership.hasTickedInTime, tookMs === 10);
  }
});

test("a replaced leader demotes its lessor, and resends its reads to the new leader", () => {
  const { leadership, told } = stalledLeader(() => undefined);
  leadership.changed({ leader: 2n, isLeader: false });
  assert.deepEqual(told, ["lessor", "reads"]);
});

/** Member 1 of three, which learned of the given leader after ten seconds and ticked at that time. */
function oneOfThree(leader: bigint, connectedSinceMs: Readonly<Record<string, number>> = {}) {
  const members = () => [1n, 2n, 3n].map((id) => ({ id }));
  const member = {
    memberId: 1n,
    isLeader: leader === 1n,
    clock: new HandClock(),
    config: { heartbeatIntervalMs: 100, electionTicks: 10 },
    logger: SILENT_LOGGER,
    metrics: { heartbeatSendFailures: 0 },
    slowness: { warn() {} },
    node: { basicStatus: () => ({ hardState: { term: 1 } }) },
    state: {
      lessor: { demote: () => undefined },
      cluster: { members, votingMembers: members, isRemoved: (id: bigint) => id === 4n },
    },
    peers: { activeSinceMs: (id: bigint) => connectedSinceMs[String(id)], isCutOff: () => false },
    reads: { leaderChanged: () => undefined },
    onLeaderChange: [],
    linearizableRead: async () => undefined,
  };
  const driver = { lastTickMs: 10_000, node: {}, schedule: () => undefined };
  const leadership = new Leadership(member as unknown as MemberHost, driver as unknown as RaftDriver);
  member.clock.advance(10_000);
  leadership.changed({ leader, isLeader: member.isLeader });
  return { leadership, member };
}

test("a timeout error says whether an election or a lost connection may be the cause", () => {
  for (const [leader, connectedSinceMs, startMs, kind] of [
    [1n, { 2: 0 }, 9000, "TimeoutDueToLeaderFail"],
    [1n, { 2: 0 }, 8000, "Timeout"],
    [1n, { 2: 0 }, 11_000, "Timeout"],
    [1n, { 2: 12_000 }, 11_000, "TimeoutDueToConnectionLost"],
    [2n, { 2: 0 }, 9000, "Timeout"],
    [2n, { 3: 0 }, 9000, "TimeoutDueToConnectionLost"],
    [NONE, {}, 9000, "Timeout"],
  ] as const)
    assert.equal(oneOfThree(leader, connectedSinceMs).leadership.timeoutError(startMs).kind, kind);
});

test("a tick that is a heartbeat interval late is counted in the metrics", () => {
  const { leadership, member } = oneOfThree(1n);
  const tickAfter = (ms: number) => {
    member.clock.advance(ms);
    leadership.tick();
    return member.metrics.heartbeatSendFailures;
  };
  assert.deepEqual([200, 1, 99].map(tickAfter), [0, 1, 2]);
});

test("a leader is in doubt after its removal, and after a pause until a quorum has responded", async () => {
  assert.deepEqual([oneOfThree(2n).leadership.isInDoubt, oneOfThree(4n).leadership.isInDoubt], [false, true]);
  const { leadership, member } = oneOfThree(1n);
  member.clock.advance(900);
  assert.equal(leadership.isInDoubt, true);
  await turn();
  assert.equal(leadership.isInDoubt, false);
});
