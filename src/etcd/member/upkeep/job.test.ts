import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { jobGroup } from "./job.ts";

test("a group waits for all its jobs to stop, and reports each one that failed to", async () => {
  let hasStopped = false;
  const failing = (reason: string) => ({ start() {}, stop: () => Promise.reject(new Error(reason)) });
  const slow = { start() {}, stop: () => setImmediate().then(() => void (hasStopped = true)) };
  await assert.rejects(async () => jobGroup(failing("one"), slow, failing("two")).stop(), { message: "one; two" });
  assert.ok(hasStopped);
});
