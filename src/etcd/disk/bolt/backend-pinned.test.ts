import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, clock, dump, options, PATH, put } from "../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { yieldTurn } from "../../../base/io/clock.ts";
import { BoltBackend } from "./backend.ts";

test("a stalled backup retains only its own pages, so the file does not grow with every write", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  put(backend, 0, 2000, "a");
  const before = dump(backend);
  const snapshot = await backend.snapshot();
  for (let round = 0; round < 30; round++) {
    put(backend, 0, 2000, "b");
    await backend.commit();
  }
  assert.ok(backend.sizeBytes < 5 * snapshot.sizeBytes, `${backend.sizeBytes} bytes beside ${snapshot.sizeBytes}`);
  await checked(backend);
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshot) chunks.push(chunk);
  const disk = new MemoryDisk();
  disk.setContents(PATH, concatBytes(chunks));
  const copy = await BoltBackend.open(options(disk));
  assert.equal(dump(copy), before);
  await Promise.all([copy.close(), backend.close()]);
});

test("releasing a reader twice does not affect another reader of the same transaction", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  const [first, second] = [await backend.pin(), await backend.pin()];
  first.release();
  first.release();
  assert.equal(backend.openReaders, 1);
  second.release();
  await backend.close();
});

for (const way of ["pin", "pinWithBuffers"] as const)
  test(`${way}() during a commit returns a reader that sees that commit's writes, also after the commit finishes`, async () => {
    const backend = await BoltBackend.open(options(new MemoryDisk()));
    put(backend, 0, 20, "a");
    const before = dump(backend);
    const committed = backend.commit();
    await yieldTurn(clock);
    const reader = await backend[way]();
    await committed;
    assert.equal(dump(reader), before);
    reader.release();
    await backend.close();
  });
