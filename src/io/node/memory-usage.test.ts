import assert from "node:assert/strict";
import { test } from "node:test";
import { chosenOldSpaceBytes, memoryLimits } from "./memory-usage.ts";

test("the size of the old generation is that of the last option, in either spelling; 0 leaves it to V8", () => {
  const megabytes = (...options: string[]): number => chosenOldSpaceBytes(options) / 2 ** 20;
  assert.equal(megabytes("--no-warnings --max-old-space-size=64", "--max_old_space_size=96", "--expose-gc"), 96);
  assert.equal(megabytes("--max-semi-space-size=64"), Number.POSITIVE_INFINITY);
  assert.equal(megabytes("--max-old-space-size=64", "--max-old-space-size=0"), Number.POSITIVE_INFINITY);
});

test("the heap that budgets are shares of is no larger than the old generation that was chosen", (t) => {
  const { NODE_OPTIONS } = process.env;
  t.after(() => {
    if (NODE_OPTIONS === undefined) delete process.env.NODE_OPTIONS;
    else process.env.NODE_OPTIONS = NODE_OPTIONS;
  });
  process.env.NODE_OPTIONS = "--max-old-space-size=96";
  assert.equal(memoryLimits().heapBytes, 96 * 2 ** 20);
});
