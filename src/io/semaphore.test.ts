import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeCall } from "../../test/support/fake-call.ts";
import { type Settlement, settlement } from "../base/settlement.ts";
import { Semaphore } from "./semaphore.ts";

function jobsOf(semaphore: Semaphore) {
  const begun = new Map<string, Settlement<string>>();
  const run = (name: string, call?: FakeCall): Promise<string> =>
    semaphore.run(() => begun.set(name, settlement()).get(name)!.promise, call).catch((error: Error) => error.message);
  return { begun, run };
}

test("jobs begin in order as others end, also as they fail", async () => {
  const { begun, run } = jobsOf(new Semaphore({ activeMax: 2 }));
  const outcomes = ["a", "b", "c", "d"].map((name) => run(name));
  await nextTurn();
  assert.deepEqual([...begun.keys()], ["a", "b"]);
  begun.get("b")!.reject(new Error("failed"));
  await nextTurn();
  assert.deepEqual([...begun.keys()], ["a", "b", "c"]);
  for (const name of ["a", "c", "d"]) {
    begun.get(name)!.resolve(name);
    await nextTurn();
  }
  assert.deepEqual(await Promise.all(outcomes), ["a", "failed", "c", "d"]);
  void run("e");
  void run("f");
  assert.equal(begun.size, 6);
});

test("who goes away gives up the place in the queue, but not a job that has begun", async () => {
  const { begun, run } = jobsOf(new Semaphore({ activeMax: 1, waitingMax: 1 }));
  const [leaving, late] = [new FakeCall(), new FakeCall()];
  void run("first");
  const left = run("left", leaving);
  assert.equal(await run("refused"), "etcdserver: too many requests");
  leaving.cancel();
  assert.match(await left, /canceled/);
  assert.match(await run("gone before", leaving), /canceled/);
  const second = run("second", late);
  begun.get("first")!.resolve("");
  await nextTurn();
  late.cancel();
  begun.get("second")!.resolve("done");
  assert.equal(await second, "done");
  assert.deepEqual([...begun.keys()], ["first", "second"]);
});
