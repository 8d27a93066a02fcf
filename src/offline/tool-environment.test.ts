import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../io/clock.ts";
import { BoltLockedError } from "../storage/bolt/errors.ts";
import { withLockWait } from "./tool-environment.ts";

test("a locked database is waited for until the timeout, and with 0 as long as it takes", async () => {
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
