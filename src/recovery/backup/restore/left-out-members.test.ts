import assert from "node:assert/strict";
import { test } from "node:test";
import { changing } from "../../../base/text/printed-command.ts";
import { createMember, type Member } from "../../../etcd/state/membership/member.ts";
import { presentMembers } from "./left-out-members.ts";

const member = (id: bigint, name: string, host = name): Member =>
  createMember({ id, name, peerURLs: [`http://${host}:1`] });
const [A, B, C] = [member(1n, "a"), member(2n, "b"), member(3n, "c")];
const SOURCE = { members: [A, B, C], removedIds: new Set<bigint>(), clusterId: undefined, later: undefined };
const REQUEST = { name: "a", expectedState: undefined, commandWith: (list: string) => changing`etcdutl ${list}` };
const old = (members: Member[], ...removed: bigint[]) => ({
  owner: undefined,
  members,
  removedIds: new Set(removed),
  revision: 1,
  hasRun: true,
});
const names = (...args: Parameters<typeof presentMembers>): string =>
  presentMembers(...args)
    .seats.map(({ name }) => name)
    .join("");

test("a member is left out if the old data, a copy of it or the archive shows its removal", () => {
  assert.equal(names(SOURCE, [old([A, C], 2n)], REQUEST), "ac");
  assert.equal(names(SOURCE, [old([member(8n, "a"), member(9n, "c")]), old([A, C], 2n)], REQUEST), "ac");
  assert.equal(names({ ...SOURCE, later: { removedIds: new Set([2n]), added: [] } }, [old([A, B, C])], REQUEST), "ac");
});

test("a member stays if it was replaced, or if the old data is from before it joined", () => {
  assert.equal(names(SOURCE, [old([A, member(9n, "b"), C], 2n)], REQUEST), "abc");
  assert.equal(
    names({ ...SOURCE, later: { removedIds: new Set([2n]), added: [member(9n, "", "b")] } }, [], REQUEST),
    "abc",
  );
  assert.equal(names(SOURCE, [old([A])], REQUEST), "abc");
});

test("the operator chooses if the other machines could not be told, or the removed member is the one to restore", () => {
  const known = [old([A, C], 2n)];
  const choices = /since removed: "b".*a=http:\/\/a:1,c=http:\/\/c:1\n.*a=http:\/\/a:1,b=/s;
  assert.throws(() => presentMembers(SOURCE, known, { ...REQUEST, expectedState: "0" }), choices);
  assert.throws(
    () => presentMembers({ ...SOURCE, members: [A, B, { ...C, isLearner: true }] }, known, REQUEST),
    choices,
  );
  assert.throws(() => presentMembers(SOURCE, known, { ...REQUEST, name: "b" }), /since removed: "b"/);
});
