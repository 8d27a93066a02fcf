import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { watchArguments } from "./watch-arguments.ts";

describe("watchArguments()", () => {
  const parse = (line: string, args: string, envKey = ""): unknown => {
    const processArgs = ["etcdctl", ...line.split(" ")];
    const outcome = watchArguments({ processArgs, args: args.split(" "), envKey, envRangeEnd: "", interactive: false });
    return outcome.ok ? [outcome.keys, outcome.command] : outcome.reason;
  };
  it("separates the per-event command from the keys", () => {
    assert.deepEqual(parse("watch foo -- echo hi", "foo echo hi"), [["foo"], ["echo", "hi"]]);
    assert.deepEqual(parse("watch foo --rev 1 bar -- echo hi", "foo bar echo hi"), [
      ["foo", "bar"],
      ["echo", "hi"],
    ]);
    assert.deepEqual(parse("watch -- echo hi", "echo hi", "env"), [["env"], ["echo", "hi"]]);
    assert.equal(parse("watch foo --", "foo"), "bad number of arguments (found separator --, but no commands)");
  });
});
