import assert from "node:assert/strict";
import { test } from "node:test";
import { differenceOf, type Parts, type SampledEndpoint, type StateSample } from "./state-comparison.ts";

type Round = readonly [index: number, replicated?: Parts, changes?: Partial<StateSample>];

function endpoint(url: string, memberId: string, ...rounds: Round[]): SampledEndpoint {
  const usual = { isCurrent: true, term: 2, leaderId: "1", own: {} };
  const samples = rounds.map(([index, replicated = {}, changes]) => ({
    ...usual,
    fromIndex: index,
    toIndex: index,
    replicated,
    ...changes,
  }));
  return { url, memberId, samples };
}

const idle = (url: string, id: string, ...round: Round): SampledEndpoint => endpoint(url, id, round, round, round);
const leases = (...ids: string[]): Parts => ({ leases: ids });

test("a lasting difference is found under writes, although no two samples have the same index", () => {
  const a = endpoint("a", "1", [10, leases("x", "p")], [21, leases("x", "q")], [30, leases("x")]);
  const b = endpoint("b", "2", [11, leases()], [20, leases("r")], [31, leases("s")]);
  assert.deepEqual(differenceOf(a, b)?.evidence, ["leases: x at a, but not at b"]);
  assert.equal(differenceOf(b, a)?.kind, "state");
});

test("state that changes between the rounds is no difference", () => {
  const at = (index: number): Round => [index, { revision: [String(index)] }];
  assert.equal(
    differenceOf(endpoint("a", "1", at(10), at(21), at(30)), endpoint("b", "2", at(11), at(20), at(31))),
    undefined,
  );
});

test("a member that lags, or has not applied what it has committed, is not compared", () => {
  const a = idle("a", "1", 10, leases("x"));
  assert.equal(differenceOf(a, idle("b", "2", 9, leases(), { isCurrent: false }))?.kind, "unknown");
  assert.equal(differenceOf(a, idle("b", "2", 9, leases(), { toIndex: 10 }))?.kind, "unknown");
  assert.equal(differenceOf(a, endpoint("b", "2"))?.kind, "unknown");
});

test("a part that one member does not report is not compared", () => {
  assert.equal(differenceOf(idle("a", "1", 10, leases("x")), idle("b", "2", 10, { leases: undefined })), undefined);
});

test("two leaders of one term, or a linearizable read that misses entries, prove separate clusters", () => {
  const a = idle("a", "1", 10);
  assert.equal(differenceOf(a, idle("b", "2", 10, {}, { leaderId: "2" }))?.kind, "split");
  assert.equal(differenceOf(a, idle("b", "2", 12, {}, { leaderId: "2", term: 3 }))?.kind, "split");
  const deposed = idle("a", "1", 10, {}, { isCurrent: false });
  assert.equal(differenceOf(deposed, idle("b", "2", 12, {}, { leaderId: "2", term: 3 }))?.kind, "unknown");
});

test("one member ID with two start times is two processes, unless the member restarts meanwhile", () => {
  const started = (time: string): Round => [10, {}, { own: { "start time": [time] } }];
  const [early, late] = [started("100"), started("200")];
  assert.equal(differenceOf(idle("a", "1", ...early), idle("b", "1", ...late))?.kind, "copies");
  assert.equal(differenceOf(endpoint("a", "1", early, late, late), idle("b", "1", ...late)), undefined);
});
