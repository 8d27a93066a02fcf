import assert from "node:assert/strict";
import { test } from "node:test";
import { Entry, EntryType } from "../../base/proto/generated/raft.ts";
import { createMember } from "../../etcd/state/membership/member.ts";
import { planRecovery } from "./recovery-plan.ts";
import type { MemberFiles } from "./stopped-member.ts";

/** A member's data directory, in a cluster where members 1 to 3 are voters and 4 is a learner. */
function directory(memberId: bigint, term: number, index: number, changes: Partial<MemberFiles> = {}): MemberFiles {
  return {
    dataDir: `m${memberId}`,
    databasePath: "",
    identity: { memberId, clusterId: 9n },
    members: [1n, 2n, 3n, 4n].map((id) => createMember({ id, isLearner: id === 4n })),
    corruptIds: [],
    applied: { term: 1, index: 1 },
    commitIndex: 1,
    last: { term, index },
    entries: [],
    logProblem: undefined,
    ...changes,
  };
}

test("planRecovery() ranks sources by last term before log length, including learners and archives", () => {
  const [deposed, follower, learner] = [directory(1n, 2, 90), directory(2n, 3, 50), directory(4n, 3, 51)];
  assert.equal(planRecovery([deposed, follower]).chosen, follower);
  assert.equal(planRecovery([deposed, follower, learner]).chosen, learner);
  const archive = { history: "h", index: 49, timeMs: 0, highestRevision: 0, warnings: [], state: directory(3n, 3, 49) };
  assert.equal(planRecovery([deposed], archive).chosen, archive.state);
  assert.equal(planRecovery([deposed, follower], archive).chosen, follower);
});

test("a plan promises all acknowledged writes only if it has read a WAL from every majority", () => {
  const isComplete = (other: MemberFiles): boolean => planRecovery([directory(1n, 2, 5), other]).isComplete;
  assert.equal(isComplete(directory(2n, 2, 6)), true);
  assert.equal(isComplete(directory(1n, 2, 6)), false, "the same member twice");
  assert.equal(isComplete(directory(4n, 2, 6)), false, "a learner");
  assert.equal(isComplete(directory(2n, 2, 6, { logProblem: "damaged" })), false);
  assert.equal(
    isComplete(directory(2n, 2, 6, { entries: [Entry.create({ type: EntryType.EntryConfChange })] })),
    false,
  );
});

test("directories of different clusters are refused, also without a WAL", () => {
  const others = [
    { identity: { memberId: 2n, clusterId: 8n } },
    { identity: undefined, members: [createMember({ id: 7n })] },
  ];
  for (const other of others)
    assert.throws(() => planRecovery([directory(1n, 2, 5), directory(2n, 2, 5, other)]), /different clusters/);
});
