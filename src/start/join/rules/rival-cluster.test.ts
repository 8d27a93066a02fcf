import assert from "node:assert/strict";
import { test } from "node:test";
import { createMember } from "../../../etcd/state/membership/member.ts";
import type { PeerState } from "./bootstrap-step.ts";
import { classifyFounders, findRival } from "./rival-cluster.ts";

/** Each letter in `listed` and `responding` is a member's peer URL. A capital letter is a learner. */
function rivalOf(clusterId: bigint, listed: string, responding: string) {
  const members = listed
    .split("")
    .map((url, i) => createMember({ id: BigInt(i), peerURLs: [url], isLearner: url < "a" }));
  return findRival(1n, new Map(responding.split("").map((url) => [url, { kind: "member", clusterId, members }])))
    ?.clusterId;
}

test("another cluster is a rival only if a majority of its voters responds", () => {
  assert.equal(rivalOf(2n, "a", "a"), 2n);
  assert.equal(rivalOf(2n, "abc", "ab"), 2n);
  assert.equal(rivalOf(2n, "aB", "a"), 2n);
  assert.equal(rivalOf(2n, "abc", "a"), undefined);
  assert.equal(rivalOf(2n, "abC", "aC"), undefined);
  assert.equal(rivalOf(2n, "", "a"), undefined);
  assert.equal(rivalOf(1n, "abc", "ab"), undefined);
});

test("classifyFounders() distinguishes a cluster that has run, with or without this member, from a rival and a stray member", () => {
  const running = (clusterId: bigint, ids: bigint[], started: bigint[]): PeerState => ({
    kind: "member",
    clusterId,
    members: ids.map((id) => createMember({ id, peerURLs: [`${id}`], clientURLs: started.includes(id) ? ["c"] : [] })),
  });
  const waiting = (configuration: string): PeerState => ({
    kind: "empty",
    status: { name: "b", instance: "1", configuration, proposal: undefined },
  });
  const find = (state: PeerState, token = "etcd-cluster") =>
    classifyFounders(
      { clusterId: 1n, own: createMember({ id: 7n, peerURLs: ["7"] }), token },
      new Map([
        ["8", state],
        ["9", state],
      ]),
    );
  assert.equal(find({ kind: "silent", reason: "" }), "none");
  assert.equal(find(running(1n, [7n, 8n, 9n], [])), "none");
  assert.equal(find(running(1n, [7n, 8n, 9n], [8n, 9n])), "running");
  assert.equal(find(running(1n, [7n, 8n, 9n], [7n])), "known");
  assert.equal(find(running(2n, [8n], [8n])), "rival");
  assert.equal(find(running(2n, [5n, 6n, 8n], [8n])), "none");
  const former = (clientURLs: string[]): PeerState => ({
    kind: "member",
    clusterId: 2n,
    members: ["7", "8", "9"].map((url) => createMember({ id: 10n + BigInt(url), peerURLs: [url], clientURLs })),
  });
  assert.deepEqual(
    [find(former(["c"])), find(former([]), "new"), find(former(["c"]), "new")],
    ["rival", "rival", "none"],
  );
  assert.equal(find(waiting("restored 5")), "rival");
  assert.equal(find(waiting("")), "none");
});

test("classifyFounders() takes one survivor of this member's restored cluster for a rival, unless the token is new", () => {
  const find = (urls: string, token: string) => {
    const members = urls
      .split("")
      .map((url, i) => createMember({ id: BigInt(10 + i), peerURLs: [url], clientURLs: ["c"] }));
    return classifyFounders(
      { clusterId: 1n, own: createMember({ id: 7n, peerURLs: ["a"] }), token },
      new Map<string, PeerState>([
        ["b", { kind: "silent", reason: "" }],
        ["c", { kind: "member", clusterId: 2n, members }],
      ]),
    );
  };
  assert.deepEqual(
    [find("abc", "etcd-cluster"), find("abc", "new"), find("cxy", "etcd-cluster")],
    ["rival", "none", "none"],
  );
});
