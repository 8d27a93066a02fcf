/** Each chunk of a backup is hashed on the event loop, so its size decides how long concurrent puts wait. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterOf, put } from "./serving-cluster.ts";

test("a snapshot is streamed in chunks of at most 128 KiB", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  for (let i = 0; i < 10; i++) await put(cluster, leader, `k${i}`, "v".repeat(100_000));
  const backup = await cluster.await(leader.running!.maintenance.snapshot(), 1000, "a backup");
  const lengths: number[] = [];
  const read = async (): Promise<void> => {
    for await (const piece of backup.chunks) lengths.push(piece.length);
  };
  await cluster.await(read(), 1000, "its pieces");
  assert.equal(Math.max(...lengths), 128 * 1024);
  assert.equal(
    lengths.reduce((sum, length) => sum + length),
    backup.totalBytes,
  );
});
