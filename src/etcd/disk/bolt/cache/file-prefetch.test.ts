import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { allChunks, FilePrefetch, usedChunks } from "./file-prefetch.ts";

test("a prefetch starts only once, and stops after the read that is in flight", async () => {
  const done: number[] = [];
  const read = async (into: Uint8Array, position: number): Promise<number> => {
    await setImmediate();
    done.push(position);
    return into.length;
  };
  const prefetch = new FilePrefetch({ read }, allChunks(2 ** 30));
  prefetch.begin();
  prefetch.begin();
  await setImmediate();
  await prefetch.stop();
  assert.deepEqual(done, [0, 4 * 2 ** 20]);
});

test("usedChunks() omits chunks without a used page, and chunks beyond the memory limit", () => {
  const used = new Uint8Array(5 * 1024 + 1);
  for (const id of [0, 2 * 1024 + 1023, 3 * 1024, 5 * 1024]) used[id] = 1;
  const megabytes = (bytesMax: number): number[] =>
    usedChunks(used, { pageSize: 4096, bytesMax }).map((at) => at / 2 ** 20);
  assert.deepEqual(megabytes(Number.POSITIVE_INFINITY), [0, 8, 12, 20]);
  assert.deepEqual(megabytes(8 * 2 ** 20), [0, 8]);
});
