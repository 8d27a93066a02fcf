import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { chosenOldSpaceBytes, memoryLimits } from "./memory-usage.ts";

const SOURCE = fileURLToPath(import.meta.url.replace(".test.", "."));

test("the last --max-old-space-size sets the old generation's size, in either spelling, and 0 means V8's default", () => {
  const megabytes = (...options: string[]): number => chosenOldSpaceBytes(options, 1000 * 2 ** 20) / 2 ** 20;
  assert.equal(megabytes("--no-warnings --max-old-space-size=64", "--max_old_space_size=96", "--expose-gc"), 96);
  assert.equal(megabytes("--max-semi-space-size=64"), Number.POSITIVE_INFINITY);
  assert.equal(megabytes("--max-old-space-size=64", "--max-old-space-size=0"), Number.POSITIVE_INFINITY);
});

test("--max-old-space-size-percentage overrides --max-old-space-size, in either order", () => {
  const megabytes = (...options: string[]): number => chosenOldSpaceBytes(options, 1000 * 2 ** 20) / 2 ** 20;
  assert.equal(megabytes("--max-old-space-size-percentage=12.5", "--max-old-space-size=500"), 125);
  assert.equal(megabytes("--max-old-space-size-percentage=50", "--max-old-space-size-percentage", "25"), 250);
});

test("in a worker thread, the heap limit is the old generation size from its resource limits", async () => {
  const program = `
    require("node:worker_threads").parentPort.postMessage(require(${JSON.stringify(SOURCE)}).memoryLimits());`;
  const worker = new Worker(program, { eval: true, execArgv: [], resourceLimits: { maxOldGenerationSizeMb: 96 } });
  const [limits] = await once(worker, "message");
  await worker.terminate();
  assert.equal(limits.heapBytes, 96 * 2 ** 20);
});

test("memoryLimits() reports a heap no larger than --max-old-space-size", (t) => {
  const { NODE_OPTIONS } = process.env;
  t.after(() => {
    if (NODE_OPTIONS === undefined) delete process.env.NODE_OPTIONS;
    else process.env.NODE_OPTIONS = NODE_OPTIONS;
  });
  process.env.NODE_OPTIONS = "--max-old-space-size=96";
  assert.equal(memoryLimits().heapBytes, 96 * 2 ** 20);
});
