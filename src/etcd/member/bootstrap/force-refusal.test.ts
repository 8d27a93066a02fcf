import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfChange } from "../../../base/proto/generated/raft.ts";
import { type Entry, EntryType } from "../../raft/types.ts";
import { addChange, promoteChange, removeChange, updateChange } from "../../state/membership/conf-change-context.ts";
import { createMember } from "../../state/membership/member.ts";
import { forcedChanges, forceRefusal } from "./force-new-cluster.ts";

const OWN = 0xan;
const OTHER = 0xbn;

function database(members: Record<string, boolean>, removed: bigint[] = []) {
  const list = Object.entries(members).map(([id, isLearner]) => createMember({ id: BigInt(id), isLearner }));
  return { members: new Map(list.map((member) => [member.id, member])), removedIds: new Set(removed) };
}

const entries = (...changes: (Omit<ConfChange, "id"> | undefined)[]): Entry[] =>
  changes.map((change, i) => ({
    type: change === undefined ? EntryType.EntryNormal : EntryType.EntryConfChange,
    term: 1,
    index: i + 1,
    data: change === undefined ? new Uint8Array(0) : ConfChange.encode({ id: 0n, ...change }),
  }));
const addedAsLearner = addChange(createMember({ id: OWN, isLearner: true }));

test("--force-new-cluster is allowed for a voter, but not for a learner or a removed member", () => {
  const refusal = (own: ReturnType<typeof database>, ...changes: Omit<ConfChange, "id">[]): string | undefined =>
    forceRefusal({ ...own, memberId: OWN, entries: entries(...changes) });
  assert.equal(refusal(database({ 10: false, 11: false })), undefined);
  assert.equal(refusal(database({ 11: false }), addedAsLearner, promoteChange(OWN)), undefined);
  assert.match(refusal(database({ 10: true, 11: false }))!, /member a is a learner/);
  assert.match(refusal(database({ 11: false }), addedAsLearner, removeChange(OTHER))!, /member a is a learner/);
  const moved = updateChange(OWN, ["http://a:2"]);
  assert.match(refusal(database({ 10: true, 11: false }), moved)!, /member a is a learner/);
  assert.match(refusal(database({ 10: false }), removeChange(OWN))!, /member a was removed/);
  assert.match(refusal(database({ 11: false }, [OWN]))!, /member a was removed/);
});

test("a member that is missing from its database is added before the others are removed, so that a voter always remains", () => {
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
