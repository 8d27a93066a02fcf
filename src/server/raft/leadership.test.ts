import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { etcdError } from "../../base/etcd-error.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import type { MemberHost } from "../member-host.ts";
import { Leadership } from "./leadership.ts";
import type { RaftDriver } from "./raft-driver.ts";

/** Member 1, which leads and has not ticked for a minute. `read` happens while it asks the others. */
function stalledLeader(read: (member: { isLeader: boolean; clock: HandClock }) => void): {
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
    node: { basicStatus: () => ({ hardState: { term: 1 } }) },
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

test("a leader that stood still is not confirmed by a read that failed, nor by one that its successor answered", async () => {
  const unanswered = stalledLeader(() => {
    throw etcdError("Timeout");
  });
  assert.equal(await unanswered.leadership.confirm(), false);
  const deposed = stalledLeader((member) => void (member.isLeader = false));
  assert.equal(await deposed.leadership.confirm(), false);
});

test("a confirmation counts from when it was asked for: the leader may have stood still again before it heard the answer", async () => {
  for (const tookMs of [10, 60_000]) {
    const { leadership } = stalledLeader(({ clock }) => clock.advance(tookMs));
    await leadership.confirm();
    assert.equal(leadership.hasTickedInTime, tookMs === 10);
  }
});

test("a leader that is followed by another gives up the leases, and asks that one for its reads", () => {
  const { leadership, told } = stalledLeader(() => undefined);
  leadership.changed({ leader: 2n, isLeader: false });
  assert.deepEqual(told, ["lessor", "reads"]);
});
