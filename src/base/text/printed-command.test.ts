import assert from "node:assert/strict";
import { test } from "node:test";
import { changing, inlineCommand, reading } from "./printed-command.ts";

test("an interpolated string stays one word, and an array adds one word per element", () => {
  const command = changing`${["etcdctl", "--user=a b"]} put ${"a; b"} ${""} ${[]}
    --lease=${7}${"f "}`;
  assert.deepEqual(command, ["etcdctl", "--user=a b", "put", "a; b", "", "--lease=7f "]);
  assert.equal(command.effect, "changing");
});

test("inlineCommand() quotes for the shell", () => {
  const command = reading`df -h ${"/my data"}`;
  assert.equal(inlineCommand(command), "`df -h '/my data'`");
  assert.equal(command.effect, "reading");
});

test("an array cannot be part of a word", () => {
  assert.throws(() => reading`ls --hide=${["a"]}`, /between spaces/);
  assert.throws(() => reading`ls ${["a"]}/b`, /between spaces/);
});
