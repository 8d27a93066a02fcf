import assert from "node:assert/strict";
import { test } from "node:test";
import { absentMembers } from "./ignored-list.ts";

function absent(listed: string, present: string, removedCount = 0): string {
  const list = new Map(listed.split("").map((name) => [name, [`http://${name}:2380`]]));
  const members = present.split("").map((name) => ({ name, peerURLs: [`http://${name.toLowerCase()}:2380`] }));
  return absentMembers(list, { members, removedCount }).join("");
}

test("a list that is longer than the cluster has ever been is not in force", () => {
  assert.equal(absent("abc", "a"), "bc");
  assert.equal(absent("abc", "A"), "bc");
  assert.equal(absent("abcde", "abc", 1), "de");
});

test("a member on a copied data directory does not also count as the original", () => {
  const list = new Map(["a", "b", "c"].map((name) => [name, [`http://${name}:2380`]]));
  const members = [{ name: "b", peerURLs: ["http://a:2380"] }];
  assert.deepEqual(absentMembers(list, { members, removedCount: 0 }), ["a", "c"]);
});

test("the list of a cluster that has grown, shrunk, moved or replaced members is accepted", () => {
  assert.deepEqual(
    [absent("a", "abc"), absent("abc", "a", 2), absent("abc", "xyz"), absent("abc", "abd", 1)],
    ["", "", "", ""],
  );
});
