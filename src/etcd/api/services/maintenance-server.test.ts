import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterOf } from "../../../../test/sim/serving-cluster.ts";
import { FakeCall } from "../../../../test/support/fake-call.ts";

test("defragmentations run one at a time, and those cancelled in the queue never start", async () => {
  const { cluster, leader } = await clusterOf(1, 1, {});
  const calls = Array.from({ length: 20 }, () => new FakeCall());
  const outcomes = Promise.allSettled(calls.map((call) => leader.running!.maintenance.defragment(call)));
  for (const call of calls.slice(0, -1)) call.cancel();
  await cluster.await(outcomes, 5000, "the defragmentations");
  const steps = cluster.log.text(100).match(/(starting|finished)(?= defragment\b)/g);
  assert.deepEqual(steps, ["starting", "finished", "starting", "finished"]);
});
