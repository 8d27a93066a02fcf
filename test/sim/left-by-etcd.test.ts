/** Data directories that etcd creates and can restart from, but that our members would never create. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { databaseFileName, parseSnapshotFileName } from "../../src/etcd/disk/snap/format/snapshot-file.ts";
import { saveConsistentIndex } from "../../src/etcd/state/apply/consistent-index.ts";
import { saveMember } from "../../src/etcd/state/membership/membership-store.ts";
import { SimulatedCluster } from "./cluster.ts";
import { checkSame } from "./lagging-follower.ts";
import { memberNetwork } from "./member-network.ts";
import { clusterOf, put, settled } from "./serving-cluster.ts";

for (const members of [1, 3])
  test(`the bootstrap is repeated if the database has only the first member and the WAL is empty (members: ${members})`, async () => {
    const cluster = new SimulatedCluster({ seed: 1, members });
    let firstName: string | undefined;
    for (const node of cluster.nodes) {
      const { onStart } = node;
      node.onStart = ({ member }) => {
        node.onStart = onStart;
        member.raft.log.append = () => new Promise(() => undefined);
        const { backend, cluster: planned } = member.state;
        firstName = planned.members()[0]!.name;
        saveMember(backend, planned.members()[0]!);
        saveConsistentIndex(backend, 1, 1);
        backend.endBatch();
        void backend.commit().then(() => cluster.crash(node, true));
      };
    }
    cluster.startAll();
    assert.ok(await cluster.runUntil(() => cluster.crashes === members, 5000));
    const first = cluster.nodes.find(({ name }) => name === firstName)!;
    // Started with other flags, the member would lead a cluster of its own.
    const options = { network: memberNetwork(cluster.network, first), config: { initialClusterToken: "another" } };
    await assert.rejects(cluster.await(first.start(options), 5000, "the start"), /repeat its flags/);
    cluster.crash(first, false);
    cluster.startAll();
    await cluster.run(5000);
    await put(cluster, cluster.leader!, "key", "value");
    await settled(cluster);
    for (const { running } of cluster.nodes) assert.equal(running!.member.state.cluster.members().length, members);
  });

test("the bootstrap is not repeated if the database has more than the first member, even if the WAL is empty", async () => {
  const cluster = new SimulatedCluster({ seed: 1, members: 3 });
  const [node, ...others] = cluster.nodes;
  const { onStart } = node!;
  node!.onStart = (running) => {
    node!.onStart = onStart;
    running.member.raft.log.append = () => undefined;
  };
  cluster.startAll();
  await cluster.run(5000);
  await put(cluster, cluster.leader!, "key", "value");
  await cluster.run(1000);
  // Crashes all members, so that no leader remembers what the member had acknowledged.
  for (const each of cluster.nodes) cluster.crash(each, true);
  // etcd keeps no mark of its WAL.
  await cluster.await(node!.disk.remove("data/member/wal-mark"), 1000, "a removal");
  cluster.startAll();
  await cluster.run(5000);
  await checkSame(cluster, others[0]!, node!);
});

test("a member loses nothing by starting on a received database that etcd ignored, because the WAL continues it", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const node = cluster.nodes.find((each) => each !== leader)!;
  for (let i = 0; i < 70; i++) await put(cluster, leader, "key", "earlier");
  await cluster.run(1000);
  const earlier = node.disk.contents("data/member/snap/db").slice();
  for (let i = 0; i < 10; i++) await put(cluster, leader, "key", "later");
  await cluster.run(1000);
  const { revision } = node.running!.member.state.store;
  cluster.crash(node, true);
  // etcd keeps the second copy of a database that was sent twice until its next snapshot.
  const leave = async (): Promise<void> => {
    const snapshots = (await node.disk.list("data/member/snap")).map(parseSnapshotFileName);
    const { index } = snapshots.findLast((found) => found !== undefined)!;
    const file = await node.disk.open(`data/member/snap/${databaseFileName(index)}`, "create");
    await file.writevDurable([earlier], 0);
    await file.close();
  };
  await cluster.await(leave(), 1000, "the copy");
  cluster.start(node);
  assert.ok(await cluster.runUntil(() => node.alive && node.running!.member.isPublished, 5000));
  assert.equal(node.running!.member.state.store.revision, revision);
});
