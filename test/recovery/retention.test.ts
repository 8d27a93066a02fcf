/** Retention of scheduled snapshots, which have only their own times as evidence. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { ReplayedDatabase } from "../../src/etcd/member/bootstrap/replayed-database.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { expireSnapshots, type SnapshotPolicy } from "../../src/recovery/backup/writer/snapshot-retention.ts";
import { uploadSnapshot } from "../../src/recovery/backup/writer/snapshot-upload.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { MemoryStore } from "./memory-store.ts";

const HISTORY = "20270101T140000Z-c1-snapshots-00000001";
const HOUR_MS = 3_600_000;
const START_MS = Date.UTC(2027, 0, 1);

/** Takes a snapshot at each of these hours on the job's clock, and returns those that are retained. */
async function kept(
  hours: readonly number[],
  policy: SnapshotPolicy = { keep: 0, retentionMs: 3 * HOUR_MS },
): Promise<number[]> {
  const store = new MemoryStore();
  const writer = new StoreWriter(store);
  for (const [index, hour] of hours.entries()) {
    const timeMs = START_MS + hour * HOUR_MS;
    await writer.beginBase(HISTORY, { index, timeMs, writer: "1.1", databaseBytes: 1 });
    await writer.appendBase(utf8("x"));
    await writer.finishBase({ revision: index + 1, anchor: "0", etcdVersion: "3.7.1" });
    await expireSnapshots({ archive: new Archive(store), writer, history: HISTORY }, policy, timeMs);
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

test("a count keeps the newest snapshots, never fewer after a clock jump, and adds to a window", async () => {
  const hours = [0, 1, 2, 3, 4, 5, 6];
  for (const keep of [1, 2, 3, 7, 100])
    assert.deepEqual(await kept(hours, { keep, retentionMs: undefined }), hours.slice(-keep));
  assert.deepEqual(await kept([0, 1, 2, 3, -700], { keep: 3, retentionMs: undefined }), [1, 2, 3, 4]);
  assert.deepEqual(await kept([0, 1, 700, 3, 4, 5], { keep: 3, retentionMs: undefined }), [3, 4, 5]);
  assert.deepEqual(await kept(hours, { keep: 2, retentionMs: 3 * HOUR_MS }), [3, 4, 5, 6]);
  assert.deepEqual(await kept(hours, { keep: 5, retentionMs: HOUR_MS }), [2, 3, 4, 5, 6]);
  assert.deepEqual(await kept(hours, { keep: 2, retentionMs: 0 }), hours);
});

test("the snapshot of an idle cluster is the one that stays, also after the clock went back", async (t) => {
  const { environment } = processContext();
  const path = `${scratchFolder(t)}/db`;
  await (await ReplayedDatabase.open(environment, path)).close();
  const store = new MemoryStore();
  const [archive, writer] = [new Archive(store), new StoreWriter(store)];
  for (const hour of [0, 700, 2, 3]) {
    const snapshot = { path, timeMs: START_MS + hour * HOUR_MS, clusterId: 1n, memberId: 1n, etcdVersion: "3.7.1" };
    const { history, base } = await uploadSnapshot(environment, writer, snapshot, () => undefined);
    await expireSnapshots({ archive, writer, history }, { keep: 1, retentionMs: undefined }, base.timeMs);
    assert.deepEqual(
      (await archive.bases(history)).bases.map(({ key }) => key),
      [base.key],
    );
  }
});
