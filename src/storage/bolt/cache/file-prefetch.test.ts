import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { FilePrefetch } from "./file-prefetch.ts";

test("a prefetch begins once, and stops behind the read that is under way", async () => {
  const done: number[] = [];
  const read = async (into: Uint8Array, position: number): Promise<number> => {
    await setImmediate();
    done.push(position);
    return into.length;
  };
  const prefetch = new FilePrefetch({ read }, 2 ** 30);
  prefetch.begin();
  prefetch.begin();
  await setImmediate();
  await prefetch.stop();
  assert.deepEqual(done, [0, 2 ** 20]);
});
