/** The parts of a database file, as far as stock etcd reports them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileSpace } from "../../src/apps/doctor/file-space.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { missing } from "./reference.ts";

test("on etcd, history counts as overhead", { skip: missing("etcd") }, async (t) => {
  const cluster = await ProcessCluster.start(["real"]);
  t.after(() => cluster.close());
  await using client = new EtcdClient({ endpoints: cluster.endpoints });
  for (let i = 0; i < 10; i++) await client.put("key", "x".repeat(100_000));
  // The defragmentation commits the buffered writes.
  await client.maintenance.defragment();
  const file = (await fileSpace(client, { scannedBytes: 100_003, dialTimeoutMs: 60_000 }))!;
  assert.deepEqual([file.liveBytes, file.historyBytes, file.resources], [100_003, undefined, []]);
  assert.ok(file.overheadBytes >= 900_000);
  assert.equal(file.liveBytes + file.overheadBytes + file.freeBytes, file.sizeBytes);
});
