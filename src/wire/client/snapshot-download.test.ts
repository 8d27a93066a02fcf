import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { StreamEnded } from "./response-body.ts";
import { ChecksumMismatch, downloadSnapshot, type SnapshotSource, verifiedChunks } from "./snapshot-download.ts";
import { firstAttemptLimits } from "./snapshot-limits.ts";

const DATABASE = Buffer.from(Array.from({ length: 70 }, (_, i) => i));
const SNAPSHOT = Buffer.concat([DATABASE, createHash("sha256").update(DATABASE).digest()]);

async function* split(bytes: Uint8Array, chunkBytes: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes);
}

test("the checksum is verified wherever the chunks end", async () => {
  for (let size = 1; size <= SNAPSHOT.length; size++) {
    assert.deepEqual(await buffer(verifiedChunks(split(SNAPSHOT, size), "snapshot")), SNAPSHOT);
    assert.deepEqual(await buffer(verifiedChunks(split(SNAPSHOT, size), "database")), DATABASE);
    for (const bad of [SNAPSHOT.subarray(0, size - 1), SNAPSHOT.map((byte, at) => (at === size - 1 ? ~byte : byte))])
      await assert.rejects(buffer(verifiedChunks(split(bad, size), "snapshot")), ChecksumMismatch);
  }
});

test("a download starts over after a stall, but not after a failure within its limits", async () => {
  const clock = new SimulatedClock();
  const restarts: string[] = [];
  const download = (firstMs: number): Promise<Buffer> => {
    let calls = 0;
    const source: SnapshotSource = {
      async *body({ reasonToEnd }) {
        yield SNAPSHOT.subarray(0, 50);
        if (calls++ > 0) return yield SNAPSHOT.subarray(50);
        await clock.run(firstMs);
        throw new StreamEnded(reasonToEnd!() ?? "the server's own deadline");
      },
    };
    const restart = async ({ message }: Error): Promise<void> => void restarts.push(message);
    return downloadSnapshot(source, {
      clock,
      limits: firstAttemptLimits(70),
      form: "database",
      store: buffer,
      restart,
    });
  };
  assert.deepEqual(await download(30_000), DATABASE);
  await assert.rejects(download(1000), /own deadline/);
  assert.deepEqual(restarts, ["it has stood still for 30 s"]);
});
