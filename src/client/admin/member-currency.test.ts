import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeMeta } from "../../etcd/disk/bolt/format/meta.ts";
import { startEtcd } from "../../start/index.ts";
import { EtcdClient } from "../etcd-client.ts";
import { SnapshotCurrency } from "./member-currency.ts";

const BRANCH_FLAG = 1;

test("a snapshot's index is read from its stream, whether the root bucket has one page or several", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs: 60_000 });
  const hasBranch = new Set<boolean>();
  for (let round = 0; round < 6; round++) {
    const name = `${round}`.repeat(100);
    await Promise.all([client.auth.addUser(name), client.auth.addRole(name), client.put(name, "v")]);
    await Promise.all([1, 2, 3, 4, 5, 6].map(() => client.lease(3600)));
    await client.cluster.update((await client.cluster.members())[0]!.id, [`http://${"h".repeat(180 * round + 1)}:1`]);
    const { raftAppliedIndex: index } = await client.maintenance.status();
    const chunks: Uint8Array[] = [];
    for await (const chunk of client.maintenance.snapshot()) chunks.push(chunk);
    const bytes = new Uint8Array(Buffer.concat(chunks));
    const decoded = decodeMeta(bytes);
    assert.ok(decoded.ok);
    hasBranch.add(bytes[decoded.meta.root * decoded.meta.pageSize + 8] === BRANCH_FLAG);
    const snapshot = new SnapshotCurrency();
    const chunkBytes = 7 + 1000 * round;
    for (let at = 0; at < bytes.length; at += chunkBytes) snapshot.take(bytes.subarray(at, at + chunkBytes));
    assert.equal(snapshot.doubt({ doubt: undefined, index }), undefined);
    assert.match(snapshot.doubt({ doubt: undefined, index: index + 100 })!, /ends at Raft index/);
  }
  assert.deepEqual(hasBranch, new Set([false, true]));
});
