import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { BackendFatalError } from "../disk/bolt/errors.ts";
import { failOnDiskErrors } from "./disk-error-guard.ts";

test("a callback that writes to a failed database stops the member, not the process, and other errors are rethrown", () => {
  const machine = new HandClock();
  const failures: Error[] = [];
  const clock = failOnDiskErrors(machine, (error) => void failures.push(error));
  const fatal = new BackendFatalError("db", new Error("input/output error"));
  for (const error of [fatal, new TypeError("a bug")])
    clock.nextTurn(() => {
      throw error;
    });
  assert.throws(() => machine.settle(), TypeError);
  assert.deepEqual(failures, [fatal]);
});
