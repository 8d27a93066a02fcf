import assert from "node:assert/strict";
import { test } from "node:test";
import { createMember, type Member } from "../../../etcd/state/membership/member.ts";
import { type Joiner, type JoinStep, joinStep } from "./join-step.ts";

const URLS = ["http://b:2380"];
const JOINER: Joiner = {
  name: "b",
  peerUrls: URLS,
  mayReplace: true,
  learnersMax: 1,
  hasRequestedAdd: false,
  urlOwner: "self",
};
const OTHER = { peerURLs: ["http://c:2380"] };

const CASES: readonly [string, Partial<Member>, Partial<Joiner>, JoinStep["kind"]][] = [
  ["an unrelated voter", { ...OTHER, name: "c" }, {}, "add"],
  ["another learner", { ...OTHER, isLearner: true }, {}, "wait"],
  ["another learner, with room for two", { ...OTHER, isLearner: true }, { learnersMax: 2 }, "add"],
  ["the learner that it has added", { isLearner: true }, { hasRequestedAdd: true }, "adopt"],
  ["the learner of an interrupted join", { isLearner: true }, { mayReplace: false }, "adopt"],
  ["a voter that an operator has added", {}, {}, "adopt"],
  ["its predecessor", { name: "b" }, {}, "remove"],
  ["its predecessor, without permission", { name: "b" }, { mayReplace: false }, "refuse"],
  ["its predecessor, which responds", { name: "b" }, { urlOwner: "other" }, "wait"],
  ["its predecessor, which may be cut off", { name: "b" }, { urlOwner: "unknown" }, "wait"],
  ["its name at another URL", { ...OTHER, name: "b" }, {}, "refuse"],
  ["its URL under another name", { name: "c" }, {}, "refuse"],
  ["its name with a further URL", { name: "b", peerURLs: [...URLS, ...OTHER.peerURLs] }, {}, "refuse"],
];

for (const [found, member, joiner, kind] of CASES) {
  test(`a joiner that finds ${found}: ${kind}`, () => {
    const members = [
      createMember({ id: 1n, name: "a", peerURLs: ["http://a:2380"] }),
      createMember({ peerURLs: URLS, ...member, id: 2n }),
    ];
    const step = joinStep({ ...JOINER, ...joiner }, members);
    assert.equal(step.kind, kind);
    if ("id" in step) assert.equal(step.id, 2n);
  });
}
