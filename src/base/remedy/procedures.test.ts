import assert from "node:assert/strict";
import { test } from "node:test";
import { ProblemError, problem, problemOf, remedyFields, remedyLines, withLead } from "./problem.ts";
import {
  checkVolume,
  type JoinFacts,
  moveAside,
  readmit,
  recoverCluster,
  replaceMember,
  restoreCommand,
} from "./procedures.ts";

const member = { name: "a", dataDir: "/my data", peerUrls: ["http://a:2380"] };
const files = { member: { path: "/data/member", siblings: ["member"] } };

test("moveAside() never names a target that exists", () => {
  const target = (siblings: string[]): string => moveAside({ path: "/data/member", siblings }, "damaged").at(-1)!;
  assert.equal(target(["member"]), "/data/member.damaged");
  assert.equal(target(["member.damaged", "member.damaged2"]), "/data/member.damaged3");
});

test("a replacement asks for its flags before the move, and leaves a separate WAL directory in place", () => {
  const wal = { path: "/wal", names: ["0.tmp", "1.wal", "2.wal", "damaged"] };
  const fields = remedyFields(replaceMember(member, { urls: ["http://b:2379"] }, { ...files, wal }));
  assert.equal(
    fields.command,
    "mkdir /wal/damaged2 && mv /wal/1.wal /wal/2.wal /wal/damaged2 && mv /data/member /data/member.damaged",
  );
  assert.match(fields["next-step"]!, /^first add `--join=http:\/\/b:2379 --join-replace` .*`mkdir .*Start it again$/);
});

test("a replacement names the flags for a login, unless it is known which it needs", () => {
  for (const known of [files, undefined]) {
    const text = (join: JoinFacts): string => remedyFields(replaceMember(member, join, known))["next-step"]!;
    assert.match(text({}), /if users are enabled, also --join-cert .* or --join-user=root/);
    for (const join of [{ credentials: [] }, { isAuto: true }]) assert.doesNotMatch(text(join), /users/);
  }
});

test("a removed member is told to add only the flags that it lacks", () => {
  const text = (join: Parameters<typeof readmit>[1]): string => readmit(files, join)[0]!.text;
  assert.match(text({ hasIncarnation: false }), /`--join=CLIENT_URL_OF_ANOTHER_MEMBER`/);
  assert.doesNotMatch(text({ hasIncarnation: false, isSet: true }), /--join/);
  assert.match(text({ hasIncarnation: true }), /--join-incarnation/);
});

test("only a member that is known to be alone is rebuilt as a cluster of one", () => {
  for (const isAlone of [true, false])
    for (const words of [restoreCommand({ member, isAlone }), recoverCluster({ member, isAlone })[0]!.command!])
      assert.equal(words.includes("--initial-cluster=a=http://a:2380"), isAlone);
});

test("the log's command is never that of an alternative, and a terminal shows each on a line of its own", () => {
  const remedy = [...checkVolume("--data-dir"), ...withLead("Otherwise", recoverCluster({ member, isAlone: true }))];
  assert.equal(remedyFields(remedy).command, undefined);
  const [, text, command] = remedyLines(remedy, "");
  assert.match(text!, /^Otherwise stop it, .*:$/);
  assert.match(command!, /^ {2}etcdutl recover '\/my data' --member=a /);
});

test("an error that wraps another keeps its problem", () => {
  const attached = problem("it is locked", "Stop the other process.");
  const cause = new ProblemError("locked", { problem: attached });
  assert.equal(problemOf(new ProblemError("cannot open", { cause })), attached);
  assert.equal(problemOf(new Error("other")), undefined);
});
