import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, options, PATH, put } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";

test("a commit that fills many gaps issues its writes together, not one per event-loop iteration", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk, { batchIntervalMs: 1e6 }));
  put(backend, 0, 5000, "a");
  await backend.commit();
  // Free scattered leaves, as a compaction does. They become reusable after the next commit.
  for (let i = 0; i < 5000; i++) if (i % 200 < 60) backend.delete(Bucket.Key, utf8(`k${String(i).padStart(6, "0")}`));
  backend.endBatch();
  await backend.commit();
  put(backend, 0, 1, "b");
  await backend.commit();

  let turn = 0;
  let next = setImmediate(function count() {
    turn++;
    next = setImmediate(count);
  });
  const turns: number[] = [];
  disk.onOperation = (operation, path) => void (operation === "write" && path === PATH && turns.push(turn));
  put(backend, 5000, 5800, "c");
  await backend.commit();
  clearImmediate(next);
  disk.onOperation = undefined;
  assert.ok(turns.length > 10, `${turns.length} writes`);
  assert.equal(new Set(turns).size, 3, "the first write, the other pages, then the meta page");
  assert.notEqual(turns[0], turns[1], "a stalled file system holds only one thread");
  await checked(backend);
  await backend.close();
});
