/** Stock etcd catches up from the WAL of our leader, with default flags, where a stock leader would send a snapshot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { ProcessCluster, type ProcessMember } from "./process-cluster.ts";
import { missing } from "./reference.ts";

async function write({ admin }: ProcessMember, count: number, valueBytes: number): Promise<void> {
  const value = new Uint8Array(valueBytes).fill(120);
  for (let done = 0; done < count; done += 100)
    await Promise.all(Array.from({ length: 100 }, (_, i) => admin.put({ key: utf8(`k${i}`), value }, 20_000)));
}

test("a stock member that has missed 6,000 entries and a restart of the leader needs no snapshot", {
  skip: missing("etcd"),
  timeout: 120_000,
}, async () => {
  const cluster = await ProcessCluster.start(["ours", "ours", "real"], { flags: ["--snapshot-count=1000"] });
  try {
    const [first, second, stock] = cluster.members as [ProcessMember, ProcessMember, ProcessMember];
    await cluster.moveLeader(first);
    await write(first, 100, 20_000);
    await cluster.stop(stock, "SIGKILL");
    await write(first, 3000, 100);
    await cluster.restart(second, "SIGKILL");
    await write(first, 3000, 100);
    await cluster.moveLeader(second);
    cluster.spawn(stock, "existing");
    await cluster.ready();
    const { hashes } = await cluster.hashes();
    assert.deepEqual(hashes, [hashes[0], hashes[0], hashes[0]]);
    assert.doesNotMatch(cluster.log(stock), /applying snapshot/);
    const metrics = await (await fetch(`${second.url}/metrics`)).text();
    assert.ok(Number(/^etcd_ts_wal_served_bytes_total (\S+)/m.exec(metrics)![1]) > 500_000);
  } finally {
    await cluster.close();
  }
});
