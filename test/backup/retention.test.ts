/** Retention of scheduled snapshots, which have only their own times as evidence. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Archive } from "../../src/backup/archive/archive.ts";
import { StoreWriter } from "../../src/backup/writer/archive-writer.ts";
import { utf8 } from "../../src/base/bytes.ts";
import { MemoryStore } from "./memory-store.ts";

const HISTORY = "20270101T140000Z-c1-snapshots-00000001";
const HOUR_MS = 3_600_000;
const START_MS = Date.UTC(2027, 0, 1);

/** Takes a snapshot at each of these hours by the job's clock, keeps three hours, and returns which ones are left. */
async function kept(hours: readonly number[]): Promise<number[]> {
  const store = new MemoryStore();
  const writer = new StoreWriter(store);
  for (const [index, hour] of hours.entries()) {
    const timeMs = START_MS + hour * HOUR_MS;
    await writer.beginBase(HISTORY, { index, timeMs, writer: "1.1", databaseBytes: 1 });
    await writer.appendBase(utf8("x"));
    await writer.finishBase({ revision: index + 1, anchor: "0", etcdVersion: "3.7.1" });
    await writer.expire(HISTORY, timeMs - 3 * HOUR_MS, { retentionMs: 3 * HOUR_MS });
  }
  return (await new Archive(store).bases(HISTORY)).bases.map(({ index }) => index);
}

test("hourly snapshots keep their window, whether the clock is right or jumps either way", async () => {
  for (const hours of [
    [0, 1, 2, 3, 4, 5, 6],
    [0, 1, 2, 3, 4, 5, 726],
    [0, 1, 2, 3, 4, 725, 726],
  ])
    assert.deepEqual(await kept(hours), [3, 4, 5, 6], hours.join());
  assert.deepEqual(await kept([0, 1, 2, 3, 4, -715, 6]), [2, 3, 4, 5, 6]);
  assert.deepEqual(await kept([0, -719, 2]), [0, 1, 2]);
});
