import assert from "node:assert/strict";
import { test } from "node:test";
import { newToken, parseSeats, restoredCluster } from "./restored-cluster.ts";

test("a later restore of the same state has the same member IDs and a higher cluster ID", () => {
  const seats = parseSeats("a=http://a:2380,b=http://b:2380");
  const restores = Array.from({ length: 20 }, (_, second) =>
    restoredCluster(seats, { name: "a", token: newToken(1.8e12 + second * 1000, "0123abcd"), contents: 1 }),
  );
  for (const [at, later] of restores.slice(1).entries()) {
    assert.deepEqual(later.members, restores[at]!.members);
    assert.ok(later.clusterId > restores[at]!.clusterId);
  }
});
