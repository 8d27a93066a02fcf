/** Each chunk of a backup is hashed on the event loop, so its size decides how long concurrent puts wait. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../src/base/io/clock.ts";
import { clusterOf, put } from "./serving-cluster.ts";

for (const [chunkMs, kibibytes] of [
  [0, 512],
  [3, 128],
] as const)
  test(`a snapshot whose chunks take ${chunkMs} ms is streamed in chunks of at most ${kibibytes} KiB`, async () => {
    const { cluster, leader } = await clusterOf(1, 1, {}, { busy: false });
    for (let i = 0; i < 10; i++) await put(cluster, leader, `k${i}`, "v".repeat(100_000));
    const { maintenance, member } = leader.running!;
    const backup = await cluster.await(maintenance.snapshot(), 1000, "a backup");
    const lengths: number[] = [];
    const read = async (): Promise<void> => {
      for await (const chunk of backup.chunks) {
        lengths.push(chunk.length);
        if (chunkMs > 0) await sleep(member.clock, chunkMs);
      }
    };
    await cluster.await(read(), 1000, "its chunks");
    assert.equal(Math.max(...lengths), kibibytes * 1024);
    assert.equal(
      lengths.reduce((sum, length) => sum + length),
      backup.totalBytes,
    );
  });
