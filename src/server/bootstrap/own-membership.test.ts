import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../test/support/memory-backend.ts";
import { addChange, promoteChange, removeChange, updateChange } from "../../core/membership/conf-change-context.ts";
import { createMember } from "../../core/membership/member.ts";
import { saveMember, saveMemberRemoval } from "../../core/membership/membership-store.ts";
import { type Entry, EntryType } from "../../core/raft/types.ts";
import { ConfChange } from "../../proto/generated/raft.ts";
import { dataDir } from "../../storage/data-dir.ts";
import { forcedChanges } from "./force-new-cluster.ts";
import { forceRefusal, holdsOnlyFirstMember, restartRefusal } from "./own-membership.ts";

const DIRS = dataDir("/data", "");
const OWN = 0xan;
const OTHER = 0xbn;

function database(index: number, members: Record<string, boolean>, removed: bigint[] = []) {
  const backend = new MemoryBackend();
  for (const [id, isLearner] of Object.entries(members))
    saveMember(backend, createMember({ id: BigInt(id), isLearner }));
  for (const id of removed) saveMemberRemoval(backend, id);
  return { backend, consistent: { index, term: 1 } };
}

const entries = (...changes: (Omit<ConfChange, "id"> | undefined)[]): Entry[] =>
  changes.map((change, i) => ({
    type: change === undefined ? EntryType.EntryNormal : EntryType.EntryConfChange,
    term: 1,
    index: i + 1,
    data: change === undefined ? new Uint8Array(0) : ConfChange.encode({ id: 0n, ...change }),
  }));
const added = addChange(createMember({ id: OWN }));
const addedAsLearner = addChange(createMember({ id: OWN, isLearner: true }));

test("a member starts again when its database knows it, or does not have the entry yet that added it", () => {
  const log = { memberId: OWN, confState: undefined, entries: entries(undefined, added) };
  assert.equal(restartRefusal(database(2, { 10: false, 11: false }), log, DIRS), undefined);
  assert.equal(restartRefusal(database(1, { 11: false }), log, DIRS), undefined);
  assert.equal(restartRefusal(database(9, { 11: false }), { ...log, entries: [] }, DIRS), undefined);
});

test("a member that was removed, or has the database of another cluster, does not start again", () => {
  const log = { memberId: OWN, confState: undefined, entries: entries(undefined, added) };
  assert.match(restartRefusal(database(9, { 11: false }, [OWN]), log, DIRS)!, /^member a has been permanently removed/);
  const foreign =
    "database file (/data/member/snap/db) is of another cluster: its members are b, and by the log this is member a";
  assert.equal(restartRefusal(database(2, { 11: false }), log, DIRS), foreign);
  const confState = { voters: [OWN], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  assert.equal(restartRefusal(database(9, { 11: false }), { ...log, confState, entries: [] }, DIRS), foreign);
  const learner = { ...log, confState: { ...confState, voters: [OTHER], learners: [OWN] }, entries: [] };
  assert.equal(restartRefusal(database(9, { 11: false }), learner, DIRS), foreign);
});

test("a cluster of its own is for voters: not for learners, not for who was removed", () => {
  const refusal = (own: ReturnType<typeof database>, ...changes: Omit<ConfChange, "id">[]): string | undefined =>
    forceRefusal(own, { memberId: OWN, entries: entries(...changes) });
  assert.equal(refusal(database(0, { 10: false, 11: false })), undefined);
  assert.equal(refusal(database(0, { 11: false }), addedAsLearner, promoteChange(OWN)), undefined);
  assert.match(refusal(database(0, { 10: true, 11: false }))!, /member a is a learner/);
  assert.match(refusal(database(0, { 11: false }), addedAsLearner, removeChange(OTHER))!, /member a is a learner/);
  const moved = updateChange(OWN, ["http://a:2"]);
  assert.match(refusal(database(0, { 10: true, 11: false }), moved)!, /member a is a learner/);
  assert.match(refusal(database(0, { 10: false }), removeChange(OWN))!, /member a was removed/);
  assert.match(refusal(database(0, { 11: false }, [OWN]))!, /member a was removed/);
});

test("a member that its database does not know is added before the others go: a voter is left at every step", () => {
  const members = new Map([[OTHER, createMember({ id: OTHER })]]);
  const forced = forcedChanges({ members, entries: [], memberId: OWN, term: 3, commit: 7, peerUrls: ["http://a:1"] });
  assert.deepEqual(
    forced.map(({ index, data }) => [index, ConfChange.decode(data).nodeId]),
    [
      [8, OWN],
      [9, OTHER],
      [10, OWN],
    ],
  );
});

test("only the member that the first entry added is taken for one whose first start was cut short behind it", () => {
  const databases = [database(1, { 10: false }), database(1, { 11: false }), database(2, { 10: false })];
  assert.deepEqual(
    databases.map((each) => holdsOnlyFirstMember(each, OWN)),
    [true, false, false],
  );
});
