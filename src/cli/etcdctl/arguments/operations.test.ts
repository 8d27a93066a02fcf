/** Request fields that the printed output in `test/real/etcdctl-golden.test.ts` cannot show. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, latin1 } from "../../../base/bytes.ts";
import type { CommandSpec } from "../../cobra/command.ts";
import { Flag, FlagSet } from "../../cobra/flag-set.ts";
import { DEL, GET } from "../commands/key-value/single-key-commands.ts";
import { deleteRequest, rangeRequest } from "./operations.ts";

function flagsOf(command: CommandSpec, words: readonly string[]): FlagSet {
  const flags = new FlagSet(command.flags!.map((spec) => new Flag(spec)));
  assert.ok(flags.parse(words).ok);
  return flags;
}

test("del requests exactly the named keys, and warns about a range without --range", () => {
  for (const [args, flags, expected] of [
    [[""], [], ["", "", false]],
    [[""], ["--prefix"], ["\0", "\0", false]],
    [["a"], ["--prefix"], ["a", "b", false]],
    [["a"], ["--from-key"], ["a", "\0", false]],
    [["a", "c"], [], ["a", "c", true]],
    [["a", "c"], ["--range"], ["a", "c", false]],
  ] as const) {
    const { request, needsWarning } = deleteRequest(flagsOf(DEL, flags), args);
    assert.deepEqual([latin1(request.key!), latin1(request.rangeEnd ?? EMPTY_BYTES), needsWarning], expected);
  }
});

test("get is linearizable by default", () => {
  const isSerializable = (...flags: string[]) => rangeRequest(flagsOf(GET, flags), ["a"]).serializable;
  assert.deepEqual([isSerializable(), isSerializable("--consistency=s")], [false, true]);
});
