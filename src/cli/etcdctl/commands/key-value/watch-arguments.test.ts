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

  it("takes no word of the command for a key, and drops no key", () => {
    assert.deepEqual(parse("watch k -- echo echo", "k echo echo"), [["k"], ["echo", "echo"]]);
    assert.match(String(parse("watch a b c", "a b c")), /^bad number of arguments/);
    assert.match(String(parse("watch a -- echo", "a echo", "env")), /conflicting environment key/);
    for (const [line, envKey] of [
      ["watch a b c", ""],
      ["watch a -- echo", "env"],
    ] as const) {
      const input = { processArgs: [], args: line.split(" "), envKey, envRangeEnd: "", interactive: true };
      assert.equal(watchArguments(input).ok, false, line);
    }
  });
});
