import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeCall } from "../../../test/support/fake-call.ts";
import type { QueuedCaller } from "../cancellation.ts";
import { Semaphore } from "./semaphore.ts";

function jobsOf(semaphore: Semaphore) {
  const started = new Map<string, PromiseWithResolvers<string>>();
  const run = (name: string, call?: QueuedCaller): Promise<string> =>
    semaphore
      .run(() => started.set(name, Promise.withResolvers()).get(name)!.promise, call)
      .catch((error: Error) => error.message);
  return { started, run };
}

test("queued jobs start in order as running jobs finish or fail", async () => {
  const { started, run } = jobsOf(new Semaphore({ activeMax: 2 }));
  const outcomes = ["a", "b", "c", "d"].map((name) => run(name));
  await nextTurn();
  assert.deepEqual([...started.keys()], ["a", "b"]);
  started.get("b")!.reject(new Error("failed"));
  await nextTurn();
  assert.deepEqual([...started.keys()], ["a", "b", "c"]);
  for (const name of ["a", "c", "d"]) {
    started.get(name)!.resolve(name);
    await nextTurn();
  }
  assert.deepEqual(await Promise.all(outcomes), ["a", "failed", "c", "d"]);
  void run("e");
  void run("f");
  assert.equal(started.size, 6);
});

test("cancelling removes a queued job, but does not stop a running one", async () => {
  const { started, run } = jobsOf(new Semaphore({ activeMax: 1, waitingMax: 1 }));
  const [leaving, late] = [new FakeCall(), new FakeCall()];
  void run("first");
  const left = run("left", leaving);
  assert.equal(await run("refused"), "etcdserver: too many requests");
  leaving.cancel();
  assert.match(await left, /canceled/);
  assert.match(await run("gone before", leaving), /canceled/);
  const second = run("second", late);
  started.get("first")!.resolve("");
  await nextTurn();
  late.cancel();
  started.get("second")!.resolve("done");
  assert.equal(await second, "done");
  assert.deepEqual([...started.keys()], ["first", "second"]);
});

const from = (remoteAddress: string): QueuedCaller => ({
  cancelled: false,
  onCancel: undefined,
  connection: { remoteAddress },
});

test("hosts are served round-robin, however many ports each one uses", async () => {
  const semaphore = new Semaphore({ activeMax: 1 });
  const addresses = ["a:1", "a:2", "a:3", "a:4", "[::1]:1", "[::1]:2", "b:1"];
  const order: string[] = [];
  await Promise.all(addresses.map((address) => semaphore.run(async () => order.push(address), from(address))));
  assert.deepEqual(order, ["a:1", "a:2", "[::1]:1", "b:1", "a:3", "[::1]:2", "a:4"]);
});

test("a full queue rejects jobs of the host with the most queued jobs, until the hosts' shares are even", async () => {
  const semaphore = new Semaphore({ activeMax: 1, waitingMax: 4 });
  const addresses = ["a:0", "a:1", "a:2", "a:3", "a:4", "a:5", "b:1", "b:2", "b:3"];
  const outcomes = await Promise.allSettled(addresses.map((address) => semaphore.run(nextTurn, from(address))));
  const refused = addresses.filter((_, i) => outcomes[i]!.status === "rejected");
  assert.deepEqual(refused, ["a:1", "a:2", "a:5", "b:3"]);
});
