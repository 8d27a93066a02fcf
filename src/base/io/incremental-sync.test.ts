import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { IncrementalSync } from "./incremental-sync.ts";

/** Creates an IncrementalSync with a step of ten bytes, whose syncs the test completes by hand. */
function heldSyncs(): { syncs: IncrementalSync; started: PromiseWithResolvers<void>[] } {
  const started: PromiseWithResolvers<void>[] = [];
  const sync = (): Promise<void> => {
    started.push(Promise.withResolvers<void>());
    return started.at(-1)!.promise;
  };
  return { syncs: new IncrementalSync(sync, 10), started };
}

const waits = (promise: Promise<void>): Promise<boolean> =>
  Promise.race([promise.then(() => false), setImmediate(true)]);

test("a writer gets at most one step ahead of the syncs", async () => {
  const { syncs, started } = heldSyncs();
  assert.deepEqual([await waits(syncs.wrote(9)), started.length], [false, 0]);
  assert.deepEqual([await waits(syncs.wrote(1)), started.length], [false, 1]);
  assert.deepEqual([await waits(syncs.wrote(9)), started.length], [false, 1]);
  const held = syncs.wrote(1);
  assert.deepEqual([await waits(held), started.length], [true, 1]);
  started[0]!.resolve();
  assert.deepEqual([await waits(held), started.length], [false, 2]);
  assert.equal(await waits(syncs.close()), true);
  started[1]!.resolve();
  assert.equal(await waits(syncs.close()), false);
});

test("a background sync failure surfaces later, and no further sync starts", async () => {
  const { syncs, started } = heldSyncs();
  const lost = new Error("lost pages");
  await syncs.wrote(10);
  started[0]!.reject(lost);
  await setImmediate();
  await assert.rejects(syncs.wrote(10), lost);
  await assert.rejects(syncs.close(), lost);
  assert.equal(started.length, 1);
});
