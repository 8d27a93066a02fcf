/**
 * State that a member has replaced, or needed only for its start, is garbage-collected. The key index is much of its
 * memory, so there must never be two.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { EtcdClient } from "../../../src/client/index.ts";
import { BoltFile } from "../../../src/etcd/disk/bolt/bolt-file.ts";
import { ContentsCollector } from "../../../src/etcd/disk/wal/wal-reader.ts";
import type { Member } from "../../../src/etcd/member/member.ts";
import { StoreRestore } from "../../../src/etcd/state/mvcc/store-restore.ts";
import { busyClient } from "../../support/busy-client.ts";
import { collectGarbage, instancesOf } from "../../support/garbage.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { until } from "../../support/until.ts";

const SNAPSHOTS = { snapshotCount: 10, snapshotCatchupEntries: 2 };

async function isCollected(reference: WeakRef<object>): Promise<boolean> {
  // A WeakRef that was dereferenced keeps its target alive until the end of the current job.
  await nextTurn();
  collectGarbage();
  return reference.deref() === undefined;
}

function weakParts({ state }: Member): [string, WeakRef<object>][] {
  const { store, lessor, backend } = state;
  return Object.entries({ index: store.index, lessor, backend }).map(([name, part]) => [name, new WeakRef(part)]);
}

test("a member retains neither what it read at startup, nor its file from before a defragmentation", async (t) => {
  const cluster = await LocalCluster.start(1, SNAPSHOTS);
  t.after(() => cluster.close());
  const { clientUrl } = cluster.members[0]!;
  await (await busyClient(clientUrl)).close();
  await cluster.stopMember(0);
  await cluster.startMember(0);
  await using _client = await busyClient(clientUrl);
  await until(() => instancesOf(BoltFile) === 1, "there is one file");
  assert.deepEqual([instancesOf(StoreRestore), instancesOf(ContentsCollector)], [0, 0]);
});

test("a follower releases its old database when it installs a snapshot, although its clients stay connected", async (t) => {
  const cluster = await LocalCluster.start(3, { ...SNAPSHOTS, electionTimeoutMs: 2000 });
  t.after(() => cluster.close());
  const leader = cluster.members.find(({ server }) => server!.running.member.isLeader)!;
  const follower = cluster.members.find((other) => other !== leader)!;
  const { member } = follower.server!.running;
  await using _client = await busyClient(follower.clientUrl);
  const parts = weakParts(member);

  await using writer = new EtcdClient({ endpoints: leader.clientUrl });
  const deaf = t.mock.method(member.raft.driver, "step", () => undefined);
  for (let i = 0; i < 60; i++) await writer.put("missed", "v");
  deaf.mock.restore();
  for (const [name, part] of parts) await until(() => isCollected(part), `the old ${name} is gone`);
  await until(() => member.state.store.index.get("missed") !== undefined, "it has caught up");
});

test("a stopped member is garbage-collected", async (t) => {
  const cluster = await LocalCluster.start(1, {});
  t.after(() => cluster.close());
  await (await busyClient(cluster.members[0]!.clientUrl)).close();
  const parts = weakParts(cluster.members[0]!.server!.running.member);
  await cluster.stopMember(0);
  for (const [name, part] of parts) await until(() => isCollected(part), `its ${name} is gone`);
});
