import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfChange, ConfChangeType } from "../../../base/proto/generated/raft.ts";
import { type Entry, EntryType, newEntry } from "../../raft/types.ts";
import { createMember } from "../../state/membership/member.ts";
import { forcedChanges } from "./force-new-cluster.ts";

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode, ConfChangeUpdateNode } = ConfChangeType;

function changeEntry(type: ConfChangeType, nodeId: bigint): Entry {
  return { ...newEntry(ConfChange.encode({ type, nodeId })), type: EntryType.EntryConfChange };
}

/**
 * Returns the changes that member 1 appends after entry 10, given the members in its database and the unapplied
 * entries.
 */
function forced(ids: readonly bigint[], ...entries: Entry[]): [index: number, type: ConfChangeType, id: bigint][] {
  const members = new Map(ids.map((id) => [id, createMember({ id, peerURLs: [`http://m${id}:2380`] })]));
  const changes = forcedChanges({ members, entries, memberId: 1n, term: 3, commit: 10, peerUrls: ["http://m1:2380"] });
  return changes.map(({ index, data }) => {
    const { type, nodeId } = ConfChange.decode(data);
    return [index, type, nodeId];
  });
}

test("voters and learners that appear only in the log are removed too, and no member is removed twice", () => {
  const log = [
    changeEntry(ConfChangeAddLearnerNode, 5n),
    newEntry(Uint8Array.of(0xff)),
    changeEntry(ConfChangeAddNode, 4n),
    changeEntry(ConfChangeRemoveNode, 2n),
    changeEntry(ConfChangeUpdateNode, 3n),
  ];
  assert.deepEqual(forced([1n, 2n, 3n], ...log), [
    [11, ConfChangeRemoveNode, 3n],
    [12, ConfChangeRemoveNode, 4n],
    [13, ConfChangeRemoveNode, 5n],
  ]);
});

test("a member that is not in the cluster adds itself before it removes the last voter", () => {
  assert.deepEqual(forced([2n]), [
    [11, ConfChangeAddNode, 1n],
    [12, ConfChangeRemoveNode, 2n],
    [13, ConfChangeUpdateNode, 1n],
  ]);
});
