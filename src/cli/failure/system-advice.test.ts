import assert from "node:assert/strict";
import { test } from "node:test";
import { permissionStep } from "./system-advice.ts";

test("the advised chown is recursive only for a member's own files", () => {
  const commands = (entries: string[] | undefined): string[] => {
    const { command, andThen = [] } = permissionStep({ flag: "--data-dir", path: "/srv", owner: "7", entries });
    return command === undefined ? [] : [command, ...andThen].map((words) => words.join(" "));
  };
  for (const entries of [[], ["member", "member.removed", "lost+found"], ["0.tmp"]])
    assert.deepEqual(commands(entries), ["mkdir -p /srv", "chown -R 7 /srv"]);
  assert.deepEqual(commands(["member", "members", "mysql"]), ["chown 7 /srv", "chown -R 7 /srv/member"]);
  assert.deepEqual(commands(["mysql"]), []);
  assert.deepEqual(commands(undefined), ["chown 7 /srv"]);
});
