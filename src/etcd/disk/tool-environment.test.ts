import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../../base/io/clock.ts";
import { BoltLockedError } from "./bolt/errors.ts";
import { withLockWait } from "./tool-environment.ts";

test("withLockWait() waits for a locked database until the timeout, or indefinitely if the timeout is 0", async () => {
  let nowMs = 0;
  const clock: Partial<Clock> = {
    now: () => nowMs,
    setTimer(ms, callback) {
      nowMs += ms;
      queueMicrotask(callback);
      return { cancel() {} };
    },
  };
  const open = async (): Promise<string> => {
    if (nowMs < 60_000) throw new BoltLockedError("db");
    return "opened";
  };
  await assert.rejects(withLockWait(clock as Clock, 10_000, open), /timeout: db is locked/);
  assert.equal(nowMs, 10_000);
  assert.equal(await withLockWait(clock as Clock, 0, open), "opened");
});
