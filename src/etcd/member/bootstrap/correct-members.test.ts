import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../../test/sim/disk.ts";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { ConfChange, ConfState } from "../../../base/proto/generated/raft.ts";
import { confStateOfSnapshot } from "../../../recovery/survey/log-survey.ts";
import { Snapshotter } from "../../disk/snap/snapshotter.ts";
import { type Entry, EntryType, NONE } from "../../raft/types.ts";
import { outlineOf } from "../../state/apply/log-outline.ts";
import { addChange, removeChange } from "../../state/membership/conf-change-context.ts";
import { confStateOf } from "../../state/membership/conf-state-json.ts";
import type { MembersLog } from "../../state/membership/logged-roles.ts";
import { createMember, sortedIds } from "../../state/membership/member.ts";
import { loadMembers, loadRemovedIds, saveMember, saveMemberRemoval } from "../../state/membership/membership-store.ts";
import { correctMembers } from "./correct-members.ts";

const changes = [addChange(createMember({ id: 3n })), removeChange(2n), addChange(createMember({ id: 4n }))];
const entries = changes.map((change, i): Entry => {
  return { type: EntryType.EntryConfChange, term: 1, index: 11 + i, data: ConfChange.encode({ id: 0n, ...change }) };
});
const snapshot = { index: 10, confState: ConfState.create({ voters: [1n, 2n] }) };

/** Corrects a database with members 1, 2, 3 and 9 and removed IDs 1, 2 and 8. Returns both lists afterwards. */
function left(index: number, snapshot: MembersLog["snapshot"], entries: Entry[]): string {
  const backend = new MemoryBackend();
  for (const id of [1n, 2n, 8n]) saveMemberRemoval(backend, id);
  for (const id of [1n, 2n, 3n, 9n]) saveMember(backend, createMember({ id }));
  correctMembers(
    { backend, consistent: { index } },
    { snapshot, log: outlineOf(snapshot.index, entries), commit: snapshot.index },
    NONE,
  );
  return [loadMembers(backend).keys(), loadRemovedIds(backend)].map((ids) => sortedIds(ids).join()).join(" ");
}

test("the members are corrected to the snapshot's configuration plus the later entries that the database has applied", () => {
  assert.equal(left(13, snapshot, entries), "1,3 2,8");
  assert.equal(left(11, snapshot, entries), "1,2,3 8");
  assert.equal(left(10, snapshot, []), "1,2 8");
  assert.equal(left(13, { index: 0, confState: undefined }, entries), "3 1,2,8");
});

test("no member is dropped if the log does not show which members were added", () => {
  assert.equal(left(14, snapshot, entries), "1,2,3,9 1,2,8");
  assert.equal(left(13, { index: 10, confState: undefined }, entries), "1,2,3,9 1,2,8");
});

test("no member is dropped if the log lacks the initial members, which etcd applies before it writes them", () => {
  const firstOfLeader: Entry = { type: EntryType.EntryNormal, term: 1, index: 1, data: new Uint8Array(0) };
  const addition = { ...entries[0]!, index: 2 };
  assert.equal(left(2, { index: 0, confState: undefined }, [firstOfLeader, addition]), "1,2,3,9 1,2,8");
});

test("no member is dropped because of entries that a later leader overwrote, since etcd applies new entries before it writes them", () => {
  const isKept = (term: number, commit: number): boolean => {
    const backend = new MemoryBackend();
    for (const id of [1n, 9n]) saveMember(backend, createMember({ id }));
    correctMembers(
      { backend, consistent: { index: 13, term } },
      { snapshot, log: outlineOf(snapshot.index, entries), commit },
      NONE,
    );
    return loadMembers(backend).has(9n);
  };
  assert.equal(isKept(2, 10), true);
  assert.equal(isKept(1, 10), false);
  // etcd 3.4 writes no term, and leaves an existing term unchanged.
  assert.equal(isKept(0, 10), false);
  assert.equal(isKept(2, 13), false);
});

test("a correction is skipped if it would leave no voter or drop this member", () => {
  const votersLeft = (ids: bigint[], confState: Partial<ConfState>): bigint[] => {
    const backend = new MemoryBackend();
    for (const id of ids) saveMember(backend, createMember({ id }));
    saveMemberRemoval(backend, 2n);
    const start = { index: 11, confState: ConfState.create(confState) };
    correctMembers(
      { backend, consistent: { index: 12 } },
      { snapshot: start, log: outlineOf(11, [entries[1]!]), commit: 12 },
      1n,
    );
    return confStateOf([...loadMembers(backend).values()]).voters;
  };
  // etcd 3.7 treats a learner as a voter if 3.6.11 has updated its peer URLs, and allows the other voters to be
  // removed.
  assert.deepEqual(votersLeft([1n], { voters: [2n], learners: [1n] }), [1n]);
  assert.deepEqual(votersLeft([1n, 3n], { voters: [2n, 3n], learners: [1n] }), [3n]);
  assert.deepEqual(votersLeft([1n, 3n], { voters: [2n, 3n] }), [1n, 3n]);
});

test("the configuration of an etcd 3.4 snapshot is read from the snapshot file", async () => {
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  const ofLog = { index: 10, term: 2, confState: undefined };
  await clock.runUntil(
    (async () => {
      await disk.makeDirectory("/snap");
      assert.equal(await confStateOfSnapshot(disk, "/snap", ofLog), undefined);
      const { confState } = snapshot;
      const snapshotter = new Snapshotter({ fileSystem: disk, log: SILENT_LOGGER, directory: "/snap" });
      await snapshotter.save({ data: new Uint8Array(9), metadata: { ...ofLog, confState } });
      assert.deepEqual(await confStateOfSnapshot(disk, "/snap", ofLog), confState);
    })(),
  );
});
