import assert from "node:assert/strict";
import { test } from "node:test";
import { staticMembers } from "../../../etcd/state/membership/bootstrap-members.ts";
import { createMember, memberId } from "../../../etcd/state/membership/member.ts";
import { recognize, tokenClaim } from "./cluster-recognition.ts";
import { secondClusterRisk } from "./rejoin-safety.ts";

const DEFAULT = "etcd-cluster";

/**
 * Parses a member list. `a` is member a at host a, `a@x` is member a at host x, and `@a` is an unstarted member at host
 * a.
 */
function entries(text: string): [string, string[]][] {
  return text.split(" ").map((word) => {
    const [name, host = name] = word.split("@");
    return [name!, [`http://${host}:2380`]];
  });
}

const membersOf = (text: string, token = "random") =>
  entries(text).map(([name, peerURLs]) => createMember({ id: memberId(peerURLs, token, undefined), name, peerURLs }));

interface Case {
  /** The --initial-cluster of member a, which is looking for its cluster. `token` is its --initial-cluster-token. */
  list?: string;
  token?: string;
  /** The token from which the cluster's member IDs were derived. */
  founded?: string;
  /**
   * The responder's token: `auto` with --initial-cluster-state=auto, `plain` without it. If neither is set, the
   * responder is stock etcd.
   */
  auto?: string;
  plain?: string;
}

const CASES: [what: string, members: string, flags: Case, isOwn: boolean][] = [
  ["that lists it", "a b c", { auto: DEFAULT }, true],
  ["that grows from three to five", "b c d", { list: "a b c d e", auto: DEFAULT }, true],
  ["that grows from one to three", "b", { token: "t", auto: "t" }, true],
  ["that has outgrown the list", "b x y", { list: "a b", auto: DEFAULT }, true],
  ["whose other members are unlisted", "a x y", { list: "a", token: "t", plain: DEFAULT }, true],
  ["in which an operator has added it", "@a x", { list: "a", token: "t" }, true],
  ["in which a member has moved", "a b c@x", { auto: DEFAULT }, true],
  ["that stock etcd founded with its token", "b", { token: "t", founded: "t" }, true],
  ["that stock etcd founded with a token that it leaves out", "b c", { founded: "t" }, true],
  ["whose members state a token that it leaves out", "a b c", { founded: "t", plain: "t" }, true],
  ["restored by stock etcd", "a b c", { token: "t", founded: "restored" }, true],
  ["recovered, and started with its usual flags", "c", { token: "t", auto: "t" }, true],
  ["recovered, and started without a token", "c", { token: "t", plain: DEFAULT }, true],
  ["of an earlier release", "b", {}, true],
  ["with other names", "x@b", { auto: DEFAULT }, false],
  ["with the same names at other URLs", "a@x b@y c@z", { founded: DEFAULT, auto: DEFAULT }, false],
  ["with a listed name at another listed URL", "c@b", { auto: DEFAULT }, false],
  ["with one member in common, among others", "b x y", { auto: DEFAULT }, false],
  ["with one member in common and another token", "b", { token: "t", founded: "u", plain: "u" }, false],
  ["with one member in common and a token that it lacks", "b", { auto: "u" }, false],
  ["with one member in common and the default token", "b", { token: "t", founded: DEFAULT }, false],
  ["of stock etcd with one member in common and an unknown token", "b", { token: "t", founded: "u" }, false],
  ["with the same members and another token", "a b c", { token: "t", auto: "u" }, false],
];

for (const [what, members, { list = "a b c", token = DEFAULT, founded, auto, plain }, isOwn] of CASES) {
  test(`a cluster ${what} is ${isOwn ? "its own" : "not recognized"}`, () => {
    const stated = auto ?? plain;
    const claim = stated && tokenClaim({ initialClusterToken: stated, autoBootstrap: auto !== undefined, join: [] });
    const sighting = { clusterId: 9n, members: membersOf(members, founded), tokenClaim: claim };
    const seeker = { name: "a", peerUrls: ["http://a:2380"], initialCluster: new Map(entries(list)), token };
    assert.equal(recognize({ ...seeker, knownIds: [] }, [sighting])[0]!.doubt === undefined, isOwn);
    assert.equal(recognize({ ...seeker, knownIds: [9n] }, [sighting])[0]!.doubt, undefined);
  });
}

test("a cluster whose ID derives from --initial-cluster and the token is recognized, whatever its current members", () => {
  const initialCluster = new Map(entries("a b c"));
  const planned = staticMembers(initialCluster, "t");
  assert.ok(planned.ok);
  const seeker = { name: "a", peerUrls: ["http://a:2380"], initialCluster, token: "t", knownIds: [] };
  assert.equal(recognize(seeker, [{ clusterId: planned.clusterId, members: membersOf("x y") }])[0]!.doubt, undefined);
});

test("secondClusterRisk() reports an --initial-cluster that lists no other member or omits a quorum", () => {
  const isRisky = (list: string, cluster: string, flags = {}): boolean => {
    const members = membersOf(cluster);
    const usual = { name: "a", initialCluster: new Map(entries(list)), initialClusterState: "new", join: [] } as const;
    return secondClusterRisk({ ...usual, ...flags }, members[0]!.id, members) !== undefined;
  };
  assert.deepEqual([isRisky("a", "a b"), isRisky("a b", "a b c d e")], [true, true]);
  assert.deepEqual([isRisky("a", "a"), isRisky("a", "a @b"), isRisky("a b c", "a b c d e")], [false, false, false]);
  assert.equal(isRisky("a", "a b", { join: ["http://b:2379"] }), false);
  assert.equal(isRisky("a", "a b", { initialClusterState: "existing" }), false);
  assert.equal(isRisky("a", "a b", { initialClusterState: "existing", autoBootstrap: true }), true);
});
