import assert from "node:assert/strict";
import { test } from "node:test";
import type { Source } from "../../inspect/source/source.ts";
import { MomentCache } from "./moment-cache.ts";

test("MomentCache reuses sources, closes only idle ones, and retries a failed open", async () => {
  const log: string[] = [];
  const cache = new MomentCache(async ({ timeMs }) => {
    log.push(`open ${timeMs}`);
    if (timeMs === 0) throw new Error("gap");
    return { close: async () => void log.push(`close ${timeMs}`) } as Source;
  });
  const use = (timeMs: number, work = async (): Promise<void> => {}): Promise<void> =>
    cache.use({ timeMs, history: undefined }, work);
  await use(1, async () => {
    for (const timeMs of [2, 3, 2, 4]) await use(timeMs);
  });
  await assert.rejects(use(0), /gap/);
  await assert.rejects(use(0), /gap/);
  await cache.close();
  assert.equal(log.join(", "), "open 1, open 2, open 3, open 4, close 3, close 1, open 0, open 0, close 2, close 4");
});
