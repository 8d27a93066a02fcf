/** Writes in flight when a real etcd leader fails: etcd discards a forwarded proposal of an earlier term (ADR 0070). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ProcessCluster } from "./process-cluster.ts";
import { etcdctl, missing } from "./reference.ts";

const skip = missing("etcd", "etcdctl");

test("a write that was on its way to a paused or killed etcd leader is proposed again, and applied once", {
  skip,
  timeout: 120_000,
}, async (t) => {
  const cluster = await ProcessCluster.start(["real", "ours", "ours"]);
  t.after(() => cluster.close());
  const [leader, ...others] = cluster.members;
  for (const fault of ["paused", "killed"]) {
    await cluster.moveLeader(leader!);
    cluster.freeze(leader!);
    const writes = others.map(({ name, url }) =>
      fetch(`${url}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: btoa(`${fault}/${name}`) }) }),
    );
    if (fault === "killed") await cluster.stop(leader!, "SIGKILL");
    for (const response of await Promise.all(writes)) assert.equal(response.status, 200, await response.text());
    if (fault === "paused") cluster.thaw(leader!);
    await cluster.ready();
    // The old leader would have forwarded the originals before this write.
    etcdctl(cluster.running[0]!.url, "put", "after", fault);
    const { kvs } = JSON.parse(etcdctl(others[0]!.url, "get", "--prefix", fault, "-w", "json"));
    assert.deepEqual(
      kvs.map(({ version }: { version: number }) => version),
      [1, 1],
    );
  }
});
