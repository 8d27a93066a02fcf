/** What `etcdutl snapshot restore` leaves on the disk of a machine that loses its power. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { restore, takeBackup } from "./backup.ts";
import { SimulatedCluster } from "./cluster.ts";
import { clusterOf } from "./serving-cluster.ts";

test("a restored data directory survives a power failure, and so does its separate WAL directory", async () => {
  const { cluster: lost } = await clusterOf(1, 1);
  const backup = await takeBackup(lost);
  for (const walDir of ["data/member/wal", "logs/etcd/wal"])
    for (let seed = 1; seed <= 10; seed++) {
      const cluster = new SimulatedCluster({ seed, members: 1 });
      const node = cluster.nodes[0]!;
      await cluster.await(restore(cluster, node, { backup, walDir }), 10_000, "the restoration");
      cluster.crash(node, true);
      for (const path of [walDir, "data/member/snap/db"])
        assert.ok((await cluster.await(node.disk.stat(path), 1000, "a look")) !== undefined, `${path}, seed ${seed}`);
      assert.deepEqual(await cluster.await(node.disk.list("data"), 1000, "a look"), ["member"], `seed ${seed}`);
    }
});
