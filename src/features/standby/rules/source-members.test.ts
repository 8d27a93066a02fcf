import assert from "node:assert/strict";
import { test } from "node:test";
import { otherUrls, staleUrls, withList, withReached } from "./source-members.ts";

const listed = (id: bigint, ...clientUrls: string[]) => ({ id, isLearner: false, clientUrls });

test("otherUrls() omits non-TLS and local URLs unless --follow has such URLs too", () => {
  const members = withList([], [listed(1n, "https://a:1", "http://a:2", "https://localhost:1", "https://[::1]:1")]);
  assert.deepEqual(otherUrls(members, ["https://b:1"]), ["https://a:1"]);
  assert.deepEqual(otherUrls(members, ["http://a:2"]), ["https://a:1"]);
  assert.equal(otherUrls(members, ["http://127.0.0.1:1"]).length, 4);
});

test("a URL is attributed to the member that last responded there, and is stale once that member is removed", () => {
  let members = withReached(withList([], [listed(1n, "a"), listed(2n, "b")]), new Map([["alias", 1n]]));
  members = withReached(members, new Map([["alias", 2n]]));
  assert.deepEqual(
    members.map(({ reachedUrls }) => reachedUrls),
    [[], ["alias"]],
  );
  assert.deepEqual(staleUrls(members, ["a", "alias"]), []);
  assert.deepEqual(staleUrls(withList(members, [listed(1n, "a")]), ["a", "alias"]), ["alias"]);
});

test("a member that has changed its URL does not count as down when its old URL is silent", () => {
  const members = withReached(withList([], [listed(1n, "a")]), new Map([["a", 1n]]));
  assert.deepEqual(withList(members, [listed(1n, "b")])[0]!.reachedUrls, []);
});
