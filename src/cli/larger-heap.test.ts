import assert from "node:assert/strict";
import { test } from "node:test";
import { restartWithLargerHeap } from "./larger-heap.ts";

test("a database that cannot be examined causes no restart with a larger heap", (t) => {
  const { execve } = process as { execve?: unknown };
  const restart = t.mock.fn();
  Object.assign(process, { execve: restart });
  t.after(() => Object.assign(process, { execve }));
  restartWithLargerHeap(`/${"long".repeat(100)}/db`);
  assert.equal(restart.mock.callCount(), 0);
});
