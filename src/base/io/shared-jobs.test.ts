import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeCall } from "../../../test/support/fake-call.ts";
import type { Cancellable } from "../cancellation.ts";
import { SharedJobs } from "./shared-jobs.ts";

function sharedJobs() {
  const jobs = new SharedJobs<string>();
  const started: (PromiseWithResolvers<string> & { callers: Cancellable })[] = [];
  const start = (callers: Cancellable): Promise<string> => {
    started.push({ ...Promise.withResolvers<string>(), callers });
    return started.at(-1)!.promise;
  };
  const run = (key: string, call?: FakeCall): Promise<string> =>
    jobs.run(key, start, call).catch((error: Error) => error.message);
  return { started, run };
}

test("callers with the same key share one result while the job runs", async () => {
  const { started, run } = sharedJobs();
  const outcomes = [run("a"), run("b"), run("a"), run("b")];
  started[0]!.resolve("value");
  started[1]!.reject(new Error("failure"));
  assert.deepEqual(await Promise.all(outcomes), ["value", "failure", "value", "failure"]);
  void run("a");
  assert.equal(started.length, 3);
});

test("a job is cancelled when its last caller cancels, and its late completion does not affect the next job", async () => {
  const { started, run } = sharedJobs();
  const calls = [new FakeCall(), new FakeCall()];
  const outcomes = calls.map((call) => run("a", call));
  calls[0]!.cancel();
  assert.match(await outcomes[0]!, /canceled/);
  assert.equal(started[0]!.callers.cancelled, false);
  calls[1]!.cancel();
  assert.equal(started[0]!.callers.cancelled, true);
  const next = run("a");
  started[0]!.resolve("old");
  await nextTurn();
  const joined = run("a");
  started[1]!.resolve("new");
  assert.deepEqual(await Promise.all([next, joined]), ["new", "new"]);
});
