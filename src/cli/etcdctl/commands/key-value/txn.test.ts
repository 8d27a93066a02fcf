import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Compare, CompareResult, CompareTarget } from "../../../../base/proto/generated/rpc.ts";
import { parseCompare } from "./txn.ts";

describe("parseCompare()", () => {
  it("reads targets, operators and values", () => {
    const compare = parseCompare('mod("k") != "12"');
    assert.equal(compare.target, CompareTarget.MOD);
    assert.equal(compare.result, CompareResult.NOT_EQUAL);
    assert.equal(compare.modRevision, 12);
    assert.throws(() => parseCompare('mod("k") != 12'), /malformed comparison: mod\("k"\) != 12; got mod\("k"\) != ""/);
  });

  it("supports every target and operator, and reads lease IDs as hexadecimal", () => {
    const key = Uint8Array.of(107);
    for (const [line, expected] of [
      ['ver("k") < "12"', { target: CompareTarget.VERSION, result: CompareResult.LESS, version: 12 }],
      ['c("k") > "12"', { target: CompareTarget.CREATE, result: CompareResult.GREATER, createRevision: 12 }],
      ['val("k") = "k"', { target: CompareTarget.VALUE, result: CompareResult.EQUAL, value: key }],
      ['lease("k") = "12"', { target: CompareTarget.LEASE, result: CompareResult.EQUAL, lease: 0x12n }],
    ] as const)
      assert.deepEqual(Compare.encode(parseCompare(line)), Compare.encode({ key, ...expected }), line);
  });

  it("rejects text after the value", () => {
    for (const line of ['mod("a") > "0" && mod("b") = "1"', 'value("k") = "{"a":1}"', 'value("k") = "a" "b"'])
      assert.throws(() => parseCompare(line), /text after the value/, line);
  });

  it("rejects an unknown operator, which the server would treat as =", () => {
    assert.throws(() => parseCompare('mod("k") >= "12"'), /unknown operator >=/);
  });
});
