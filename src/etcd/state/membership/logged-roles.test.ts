/** Tests the roles derived from the log. correct-members.test.ts tests how they are used to correct a database. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfChange } from "../../../base/proto/generated/raft.ts";
import { type Entry, EntryType } from "../../raft/types.ts";
import { outlineOf } from "../apply/log-outline.ts";
import { addChange, type MemberChange, promoteChange, removeChange, updateChange } from "./conf-change-context.ts";
import { coversDatabase, loggedRoles, type MembersLog } from "./logged-roles.ts";
import { createMember, type Member } from "./member.ts";

const voter = createMember({ id: 2n });
const learner = createMember({ id: 2n, isLearner: true });

/** Creates a log with the changes in term 1, followed by a normal entry of term 2. */
function logOf(changes: readonly MemberChange[]): MembersLog {
  const entries = changes.map((change, i): Entry => {
    return { type: EntryType.EntryConfChange, term: 1, index: i + 1, data: ConfChange.encode({ id: 0n, ...change }) };
  });
  entries.push({ type: EntryType.EntryNormal, term: 2, index: entries.length + 1, data: Uint8Array.of(0xff) });
  return { snapshot: { index: 0, confState: undefined }, log: outlineOf(0, entries), commit: 0 };
}

/** Returns the role of member 2 after the changes, given that the database stores it as `stored`. */
function roleAfter(changes: readonly MemberChange[], stored: Member, removed: readonly bigint[] = []): string {
  const log = logOf(changes);
  const roles = loggedRoles(log, log.log.lastIndex, { members: new Map([[2n, stored]]), removed: new Set(removed) });
  return roles.has(2n) ? (roles.get(2n) ? "learner" : "voter") : "none";
}

test("an addition or promotion in the log determines the role, whatever the database stores", () => {
  assert.equal(roleAfter([addChange(learner)], voter), "learner");
  assert.equal(roleAfter([addChange(learner), promoteChange(2n)], learner), "voter");
});

test("if the log adds an ID twice, the database determines which addition was accepted", () => {
  assert.equal(roleAfter([addChange(learner), addChange(voter)], learner), "learner");
  assert.equal(roleAfter([addChange(voter), addChange(learner)], voter), "voter");
});

test("a removal in the log counts only if the database confirms it", () => {
  assert.equal(roleAfter([addChange(voter), removeChange(2n)], voter, [2n]), "none");
  assert.equal(roleAfter([addChange(voter), removeChange(2n)], voter), "voter");
  assert.equal(roleAfter([addChange(voter), updateChange(2n, [])], voter, [2n]), "voter");
});

test("a log covers a database if it has the last applied entry with the same term", () => {
  const log = logOf([addChange(voter)]);
  assert.deepEqual(
    [coversDatabase(log, { index: 2, term: 2 }), coversDatabase(log, { index: 2, term: 1 })],
    [true, false],
  );
});
