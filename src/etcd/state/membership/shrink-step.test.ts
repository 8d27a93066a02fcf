import assert from "node:assert/strict";
import { test } from "node:test";
import { createMember } from "./member.ts";
import { quorumOf } from "./reconfig-check.ts";
import { type SurveyedMember, shrinkStep } from "./shrink-step.ts";

const url = (at: number): string => `http://m${at}:2380`;
const URLS = [0, 1, 2, 3, 4].map(url);

/**
 * Creates one member per letter: L is the leader, v a voter, d a voter that is down, l a learner, and "-" no member.
 */
function cluster(letters: string): SurveyedMember[] {
  const members = letters.split("").map((letter, at) => ({
    ...createMember({ id: BigInt(at + 1), name: `m${at}`, peerURLs: [url(at)], isLearner: letter === "l" }),
    problem: letter === "d" ? "down" : undefined,
    isLeader: letter === "L",
  }));
  return members.filter((_, at) => letters[at] !== "-");
}

test("shrinkStep() checks the members that stay before it changes the voters", () => {
  for (const [letters, expected] of [
    ["Ldv--v", /done/],
    ["Ldvvv", /wait.*m1 \(2\): down/],
    ["Llvvv", /wait.*m1 \(2\) is a learner/],
    ["L-vvl", /wait.*no member has the peer URL http:..m1/],
    ["Lvvvvv", /refuse.*m5 \(6\) must be in exactly one/],
    ["vvvvL", /move-leader/],
    ["Ldvl", /remove/],
  ] as const) {
    const step = shrinkStep({ keep: URLS.slice(0, 3), remove: URLS.slice(3) }, cluster(letters));
    assert.match(`${step.kind} ${"reason" in step ? step.reason : ""}`, expected, letters);
  }
});

test("shrinking a cluster of up to five never removes the quorum, the current leader or a member that should stay", () => {
  const hasQuorum = (members: readonly SurveyedMember[]): boolean => {
    const voters = members.filter(({ isLearner }) => !isLearner);
    return voters.filter(({ problem }) => problem === undefined).length >= quorumOf(voters.length);
  };
  let removals = 0;
  for (let code = 0; code < 5 ** 5; code++) {
    const letters = code
      .toString(5)
      .padStart(5, "0")
      .replace(/./g, (digit) => "Lvdl-"[Number(digit)]!);
    const members = cluster(letters);
    for (let size = 1; size < 5 && hasQuorum(members); size++) {
      const step = shrinkStep({ keep: URLS.slice(0, size), remove: URLS.slice(size) }, members);
      if (step.kind !== "remove") continue;
      removals++;
      assert.ok(step.member.id > size && letters[Number(step.member.id) - 1] !== "L", letters);
      assert.ok(hasQuorum(members.filter((member) => member !== step.member)), letters);
    }
  }
  assert.ok(removals > 0);
});
