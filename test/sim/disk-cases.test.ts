/** Members of a cluster whose disks are stalled, full or damaged. For a single member, see disk-faults.test.ts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { AlarmRequest, AlarmType, PutRequest } from "../../src/base/proto/generated/rpc.ts";
import { probeRead } from "../../src/etcd/api/services/health-source.ts";
import { Wal } from "../../src/etcd/disk/wal/wal.ts";
import { readWal } from "../../src/etcd/disk/wal/wal-reader.ts";
import { handOverLeadership } from "../../src/etcd/member/raft/leadership-transfer.ts";
import { MessageType, NONE, newMessage } from "../../src/etcd/raft/types.ts";
import { readCompactionMarks } from "../../src/etcd/state/mvcc/compaction-marks.ts";
import { FakeCall } from "../support/fake-call.ts";
import { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { runScenario } from "./scenario.ts";
import { clusterOf, compact, grant, put, requestPut, settled } from "./serving-cluster.ts";

test("a leader whose disk stalls hands over, and the other members keep writing", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 20_000 });
    cluster.blameDisk(leader);
    const others = cluster.nodes.filter((node) => node !== leader);
    await cluster.await(requestPut(others[0]!, "before"), 2000, "a put, by two of three disks");
    const isReplaced = (): boolean => cluster.leader !== leader;
    for (let i = 0; i < 10 && !isReplaced(); i++) {
      await cluster.await(requestPut(others[0]!, "meanwhile"), 2000, "a put");
      await cluster.runUntil(isReplaced, 200);
    }
    assert.ok(isReplaced(), "another one leads");
    await cluster.await(requestPut(others[0]!, "after"), 2000, "a put");
    assert.ok(leader.alive && !leader.running!.member.isLeader);
    await cluster.run(25_000);
    const { store } = leader.running!.member.state;
    assert.equal(store.revision, others[0]!.running!.member.state.store.revision, "it has caught up");
  }
});

test("a leader whose disk stalls hands over even if there are no further writes", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 20_000 });
    cluster.blameDisk(leader);
    await put(cluster, cluster.nodes.find((node) => node !== leader)!, "last", "1");
    assert.ok(await cluster.runUntil(() => cluster.leader !== leader && cluster.leader !== undefined, 3000));
  }
});

test("a stopping leader skips a follower whose disk stalls, and stays for the vote", async () => {
  for (let seed = 1; seed <= 40; seed++) {
    const place = seed % 2;
    const { cluster, leader } = await clusterOf(3, seed);
    const followers = cluster.nodes.filter((node) => node !== leader);
    // A new member does not campaign before it has caught up.
    assert.ok(await cluster.runUntil(() => followers.every(({ running }) => running!.member.isPublished), 5000));
    followers[place]!.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 20_000 });
    cluster.blameDisk(followers[place]!);
    await put(cluster, leader, "key", "1");
    await cluster.await(handOverLeadership(leader.running!.member), 500, "the transfer");
    assert.ok(cluster.leader === followers[1 - place], `seed ${seed}`);
  }
});

test("a member reports a stalled disk in its log and its health checks for as long as it lasts", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const told = (): number => cluster.log.text(1000).split("a write of the log has not ended").length - 1;
  follower.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 60_000 });
  cluster.blameDisk(follower);
  await cluster.await(requestPut(leader, "key"), 2000, "a put, by two of three disks");
  const answers = [probeRead(follower.running!.member, true), probeRead(follower.running!.member, false)];
  await cluster.run(5000);
  assert.equal(told(), 0);
  await cluster.run(5000);
  assert.equal(told(), 1);
  assert.deepEqual(await Promise.all(answers), [undefined, "context deadline exceeded"]);
  await cluster.run(60_000);
  assert.equal(told(), 1);
  const answer = probeRead(follower.running!.member, false);
  await cluster.run(100);
  assert.equal(await answer, undefined);
});

test("members whose disks stall together keep their leader", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    // Lets all disks write the first entries. A follower whose disk had written more would justify an election.
    await cluster.run(1000);
    for (const node of cluster.nodes) {
      const stallMs = node === leader ? 780 : 800;
      node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs, times: 3 });
      cluster.blameDisk(node);
    }
    const { member } = leader.running!;
    const term = member.header.raftTerm;
    for (const key of ["one", "two"]) await cluster.await(requestPut(leader, key), 3000, `a put, seed ${seed}`);
    assert.deepEqual([cluster.leader?.name, member.header.raftTerm], [leader.name, term]);
  }
});

test("busy members whose disks stall together keep their leader, even if the followers have written more", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    // No busy machines: a slow member falls behind, and may be writing nothing when the others' disks stall.
    const { cluster, leader } = await clusterOf(3, seed, {}, { busy: false });
    const { member } = leader.running!;
    const term = member.header.raftTerm;
    let isWriting = true;
    const write = async (node: SimulatedNode): Promise<void> => {
      // A packet may be lost.
      while (isWriting) await requestPut(node, node.name).catch(() => undefined);
    };
    const writers = [...cluster.nodes, ...cluster.nodes].map(write);
    await cluster.run(500);
    for (const node of [leader, ...cluster.nodes.filter((each) => each !== leader)]) {
      node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: node === leader ? 2900 : 3000, times: 100 });
      cluster.blameDisk(node);
      await cluster.run(10);
    }
    await cluster.run(100);
    for (const { disk } of cluster.nodes) disk.clearFaults();
    await cluster.run(5000);
    isWriting = false;
    await cluster.await(Promise.all(writers), 10_000, "the last puts");
    assert.deepEqual([cluster.leader?.name, member.header.raftTerm], [leader.name, term], `seed ${seed}`);
  }
});

/** From now on, each sync of that file takes about `stallMs`. */
function slowDown(cluster: SimulatedCluster, node: SimulatedNode, path: string, aboutMs: number): void {
  node.disk.inject({
    operations: ["datasync"],
    path,
    times: Number.POSITIVE_INFINITY,
    get stallMs() {
      return aboutMs * (0.7 + cluster.random.integer(600) / 1000);
    },
  });
  cluster.blameDisk(node);
}

test("members whose WALs are all slow keep their leader, so leases expire, until the leader's disk stalls", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { snapshotCatchupEntries: 5000 }, { busy: false });
  const { member } = leader.running!;
  const term = member.header.raftTerm;
  await grant(cluster, leader, 77n, 5);
  for (const node of cluster.nodes) slowDown(cluster, node, ".wal", 600);
  const writes = cluster.world.setRepeating(400, () => void requestPut(leader, "key").catch(() => undefined));
  await cluster.run(10_000);
  assert.deepEqual([member.header.raftTerm, member.state.lessor.has(77n)], [term, false]);
  leader.disk.clearFaults();
  leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 60_000 });
  await cluster.run(1000);
  writes.cancel();
  assert.ok(await cluster.runUntil(() => !member.isLeader, 10_000));
});

test("a leader is elected even if each WAL write takes longer than an election timeout", async () => {
  // Elections time out after 500 to 1000 ms. With three members, an election needs two consecutive writes: the
  // candidate's, then a voter's.
  for (const { members, stallMs } of [
    { members: 1, stallMs: 1100 },
    { members: 3, stallMs: 550 },
  ]) {
    const cluster = new SimulatedCluster({ seed: 1, members });
    for (const node of cluster.nodes) {
      node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs, times: Number.POSITIVE_INFINITY });
      cluster.blameDisk(node);
    }
    cluster.startAll();
    const serves = (): boolean => cluster.leader?.running?.member.isPublished === true;
    assert.ok(await cluster.runUntil(serves, 20_000), `${members} members`);
  }
});

test("of two candidates on slow disks, the one that gets the third vote waits for it", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed, {}, { busy: false });
    // Waits until the entries of the start are replicated: a leader with a longer log would reject both candidates.
    await cluster.run(1000);
    await settled(cluster);
    const term = leader.running!.member.header.raftTerm;
    for (const node of cluster.nodes) slowDown(cluster, node, ".wal", 300);
    // As if each had received a leadership transfer: both campaign at once, and the leader votes.
    const { memberId: from } = leader.running!.member;
    for (const { member } of cluster.nodes.filter((node) => node !== leader).map(({ running }) => running!))
      member.raft.driver.step({ ...newMessage(MessageType.MsgTimeoutNow, member.memberId), from, term });
    assert.ok(await cluster.runUntil(() => cluster.leader !== undefined && cluster.leader !== leader, 5000));
    assert.equal(cluster.leader!.running!.member.node.basicStatus().hardState.term, term + 1, `seed ${seed}`);
  }
});

test("snapshots that come faster than the disk saves them do not pile up and delay shutdown", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { snapshotCount: 1 });
  slowDown(cluster, leader, "snap/", 300);
  for (let i = 0; i < 40; i++) await put(cluster, leader, "key", "value");
  const { appliedIndex } = leader.running!.member;
  await cluster.await(cluster.stop(leader), 6000, "the stop");
  const saved = cluster.log.lines.findLast(({ message }) => message === "saved snapshot to disk")!;
  assert.ok(Number(saved.fields["snapshot-index"]) >= appliedIndex - 1, "the newest one is saved");
});

test("a follower whose disk stalls notices that its leader is gone", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const [stalled, other] = cluster.nodes.filter((node) => node !== leader);
  stalled!.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 20_000 });
  cluster.blameDisk(stalled!);
  await put(cluster, leader, "key", "value");
  for (const node of [leader, other!]) cluster.crash(node, false);
  assert.ok(await cluster.runUntil(() => stalled!.running!.member.leader === NONE, 2000));
});

test("a leader with a full disk hands over even if there are no further writes", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const { member } = leader.running!;
    cluster.blameDisk(leader);
    leader.disk.capacityBytes = leader.disk.usedBytes;
    for (let i = 0; i < 60 && !member.outOfSpace; i++) {
      const put = requestPut(leader, `k${i}`, 2000);
      await cluster.await(
        put.catch(() => undefined),
        10_000,
        `put ${i}`,
      );
    }
    assert.ok(await cluster.runUntil(() => cluster.leader !== leader && cluster.leader !== undefined, 5000));
  }
});

test("members whose disks are full lose nothing: a leader hands over, and a follower waits for free space", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const victim = seed % 2 === 0 ? leader : cluster.nodes.find((node) => node !== leader)!;
    cluster.blameDisk(victim);
    victim.disk.capacityBytes = victim.disk.usedBytes + 8192;
    const other = cluster.nodes.find((node) => node !== leader && node !== victim)!;
    let answered = 0;
    for (let i = 0; i < 60; i++) {
      const call = requestPut(other, `k${i}`, 20_000).then(
        () => {
          answered++;
        },
        () => undefined,
      );
      await cluster.await(call, 10_000, `put ${i}`);
    }
    assert.ok(answered > 40, `${answered} of 60 puts`);
    assert.notEqual(cluster.leader, victim);
    assert.equal(victim.end, undefined, "it goes on");
    victim.disk.capacityBytes = 1e12;
    const isEqual = (): boolean =>
      victim.running!.member.state.store.revision === other.running!.member.state.store.revision;
    assert.ok(await cluster.runUntil(isEqual, 20_000), "it has caught up");
    const request = PutRequest.encode(PutRequest.create({ key: utf8("k"), value: new Uint8Array(1000) }));
    assert.ok(await cluster.runUntil(() => victim.running!.kv.hasSpaceForPut(request), 5000), "it takes writes again");
  }
});

/** Opens a stream that requires a leader on that member. Returns the stream, or the text of its rejection. */
function insisting({ running }: SimulatedNode): FakeCall | string {
  const call = Object.assign(new FakeCall(), {
    metadata: (name: string) => (name === "hasleader" ? "true" : undefined),
  });
  return running!.gate.admitStream(call)?.message ?? call;
}

test("a follower that lags because of a full disk rejects clients that require a leader, whose watches would get no events", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { catchupBytes: 100_000 });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const { member } = follower.running!;
  cluster.blameDisk(follower);
  const stream = insisting(follower) as FakeCall;
  follower.disk.inject({ operations: ["write"], path: "snap/db", times: 1000, code: "ENOSPC" });
  await put(cluster, leader, "key", "1");
  await cluster.run(10_000);
  assert.deepEqual([member.outOfSpace, stream.error], [true, undefined], "it keeps up so far");
  follower.disk.inject({ operations: ["write"], path: ".wal", times: 1000, code: "ENOSPC" });
  await put(cluster, leader, "key", "2");
  await cluster.run(10_000);
  assert.deepEqual([member.state.store.revision, stream.error], [3, undefined], "it keeps up in memory");
  for (let i = 0; i < 20; i++) await cluster.await(requestPut(leader, "key", 10_000), 2000, "a put");
  await cluster.run(10_000);
  assert.ok(member.state.store.revision < leader.running!.member.state.store.revision);
  assert.deepEqual([stream.error?.message, insisting(follower)], ["etcdserver: no leader", "etcdserver: no leader"]);
  follower.disk.clearFaults();
  await cluster.run(10_000);
  assert.ok(insisting(follower) instanceof FakeCall);
});

test("members whose database lost a meta page while they were down come back with everything", async () => {
  // Which seeds trigger the fault changes with the code, so this continues until three runs have had it.
  for (let seed = 1, damaged = 0; damaged < 3; seed++) {
    const { faults } = await runScenario({
      seed,
      members: 3,
      durationMs: 10_000,
      faults: ["metaPage", "maintain", "compact", "crashAtDisk"],
      faultEveryMs: 400,
    });
    if (faults.has("metaPage")) damaged++;
    assert.ok(seed < 10, "one run in three has the fault");
  }
});

test("a compaction that hits a full disk resumes when there is free space, and later ones run", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  const { member } = leader.running!;
  for (let i = 0; i < 60; i++) await put(cluster, leader, "key", `value ${i}`);
  cluster.blameDisk(leader);
  leader.disk.inject({ operations: ["write"], path: "snap/db", times: 4, code: "ENOSPC" });
  await compact(cluster, leader, 50);
  assert.ok(await cluster.runUntil(() => member.outOfSpace, 1000), "its disk is full");
  assert.ok(await cluster.runUntil(() => !member.outOfSpace, 5000), "there is room again");
  await compact(cluster, leader, 55);
  const finished = (): number | undefined => readCompactionMarks(member.state.backend).finished;
  assert.ok(await cluster.runUntil(() => finished() === 55, 5000), `finished ${finished()}`);
});

for (const members of [1, 3])
  test(`a power loss that tears the first entries of a new log does not keep the cluster from starting (members: ${members})`, async () => {
    const { cluster: whole } = await clusterOf(members, 1);
    const torn = new SimulatedCluster({ seed: 1, members });
    for (const [i, { disk }] of torn.nodes.entries()) {
      const directory = "data/member/wal";
      const log = await whole.await(readWal(whole.nodes[i]!.disk, directory, { index: 0, term: 0 }), 1000, "the log");
      assert.ok(log.ok);
      const { metadata, entries } = log.contents;
      const options = { fileSystem: disk, clock: torn.world, log: SILENT_LOGGER, directory, segmentBytes: 65536 };
      const write = async (): Promise<void> => {
        const wal = await Wal.create(options, metadata);
        // The lost HardState came after the entries.
        await wal.save(undefined, entries.slice(0, 1));
        await wal.close();
      };
      await torn.await(write(), 1000, "the torn log");
    }
    torn.startAll();
    assert.ok(await torn.runUntil(() => torn.leader?.running?.member.isPublished === true, 10_000));
  });

test("a member that is started on a full disk may exit, and starts once there is free space", async () => {
  const { cluster } = await clusterOf(3, 1);
  const node = cluster.nodes[0]!;
  cluster.blameDisk(node);
  node.disk.capacityBytes = node.disk.usedBytes;
  cluster.crash(node, true);
  node.disk.inject({ operations: ["open"], path: ".wal", code: "ENOSPC" });
  cluster.start(node);
  await cluster.run(1000);
  assert.ok(node.end !== undefined);
  node.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  cluster.crash(node, false);
  cluster.start(node);
  assert.ok(await cluster.runUntil(() => node.running?.member.isPublished === true, 10_000));
});

test("a member whose WAL runs out of space, as on btrfs, rejects writes, lists an alarm, and recovers", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  const { kv, maintenance } = leader.running!;
  const alarms = async (): Promise<unknown> => {
    const { alarms } = await cluster.await(maintenance.alarm(AlarmRequest.create(), undefined), 1000, "the alarms");
    return alarms.map(({ alarm }) => alarm);
  };
  const request = PutRequest.encode({ key: utf8("key") });
  leader.disk.inject({ operations: ["write"], path: ".wal", times: 3, code: "ENOSPC" });
  const waiting = requestPut(leader, "key");
  await cluster.run(500);
  assert.equal(kv.hasSpaceForPut(request), false);
  assert.deepEqual(await alarms(), [AlarmType.NOSPACE]);
  await cluster.await(waiting, 5000, "the put");
  assert.equal(kv.hasSpaceForPut(request), true);
  assert.deepEqual(await alarms(), []);
});

test("a start removes old files immediately, because they may be filling the disk", async () => {
  const config = { snapshotCount: 5, maxSnapshots: 2, purgeMs: 3_600_000 };
  const { cluster, leader } = await clusterOf(1, 1, config);
  const snapshots = async (): Promise<number> => {
    const names = await cluster.await(leader.disk.list("/data/member/snap"), 1000, "the list");
    return names.filter((name) => name.endsWith(".snap")).length;
  };
  for (let i = 0; i < 50; i++) {
    await put(cluster, leader, "key", "value");
    await cluster.run(50);
  }
  assert.ok((await snapshots()) > 5);
  cluster.crash(leader, false);
  cluster.start(leader);
  await cluster.run(1000);
  assert.ok((await snapshots()) <= 3, "two, and one that this start may have added");
});

test("WAL segments beyond the limit do not wait for the periodic purge", async () => {
  const config = { snapshotCount: 5, maxWals: 3, walSegmentBytes: 16_384, purgeMs: 3_600_000 };
  const { cluster, leader } = await clusterOf(1, 1, config);
  for (let i = 0; i < 100; i++) {
    await put(cluster, leader, "key", "v".repeat(2000));
    await cluster.run(50);
  }
  await cluster.run(2000);
  const names = await cluster.await(leader.disk.list("/data/member/wal"), 1000, "the list");
  assert.equal(names.filter((name) => name.endsWith(".wal")).length, 3);
});

test("a member whose WAL fails during shutdown still closes its database", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  await put(cluster, leader, "key", "value");
  cluster.blameDisk(leader);
  leader.disk.inject({ operations: ["write"], path: "/wal/", times: 10, code: "EIO" });
  await cluster.await(cluster.stop(leader), 5000, "the stop");
  await cluster.run(100);
  assert.deepEqual(leader.disk.openPaths("named"), []);
});

test("a member whose last database commit fails does not report a clean shutdown", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { backendBatchIntervalMs: 60_000 });
  await put(cluster, leader, "key", "value");
  leader.disk.inject({ operations: ["write"], path: "snap/db", code: "EIO" });
  await assert.rejects(cluster.await(leader.stop(), 5000, "the stop"), { name: "BackendFatalError" });
});

test("a physical compaction returns only once its completion is in the file", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { backendBatchIntervalMs: 60_000 });
  for (let i = 0; i < 3; i++) await put(cluster, leader, "key", "value");
  const { member, kv } = leader.running!;
  const { backend, auth } = member.state;
  await cluster.await(kv.compact({ revision: 3, physical: true }, auth.rootInfo(), undefined), 5000, "the compaction");
  const file = backend.pinCommitted();
  assert.equal(readCompactionMarks(file).finished, 3);
  file.release();
});

test("a member reports an unwritable WAL directory at startup, not when the segment is full", async () => {
  const { cluster } = await clusterOf(1, 1);
  const node = cluster.nodes[0]!;
  cluster.crash(node, true);
  cluster.blameDisk(node);
  node.disk.inject({ operations: ["open"], path: "wal/.touch", code: "EACCES" });
  cluster.start(node);
  await cluster.run(1000);
  assert.ok(node.end !== undefined);
});

test("a follower whose WAL or database stalls accepts a bounded amount of entries, and the rest later", async () => {
  for (const path of [".wal", "snap/db"]) {
    const config = { catchupBytes: 200_000, backendBatchBytes: 20_000, snapshotCatchupEntries: 5000, maxWals: 10 };
    const { cluster, leader } = await clusterOf(3, 1, config);
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const { member } = follower.running!;
    follower.disk.inject({ operations: ["datasync"], path, stallMs: 20_000 });
    cluster.blameDisk(follower);
    for (let i = 0; i < 90; i++) await cluster.await(requestPut(leader, "key", 10_000), 2000, "a put");
    const entries = member.node.lastIndex - Math.min(member.appliedIndex, member.stored.storage.lastIndex());
    const held = entries + member.state.backend.borrowedBytes / 10_000;
    assert.ok(held >= 15 && held <= 25, `${held} entries wait for ${path}`);
    await cluster.run(25_000);
    assert.equal(member.state.store.revision, leader.running!.member.state.store.revision, path);
  }
});

test("a leader whose database is behind takes a bounded amount of its followers' proposals, and the rest later", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1, { catchupBytes: 200_000, backendBatchBytes: 20_000 });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const { member } = leader.running!;
  leader.disk.inject({ operations: ["datasync"], path: "snap/db", stallMs: 5000 });
  cluster.blameDisk(leader);
  // Simulates a leadership transfer that no member accepts.
  t.mock.method(member, "transferLeader", () => undefined);
  let heldMax = 0;
  for (let i = 0; i < 90; i++) {
    await cluster.await(requestPut(follower, "key", 10_000), 5000, "a put");
    const entries = member.node.basicStatus().hardState.commit - member.appliedIndex;
    heldMax = Math.max(heldMax, entries + member.state.backend.borrowedBytes / 10_000);
  }
  assert.ok(heldMax >= 15 && heldMax <= 25, `${heldMax} entries waited`);
});

test("a leader whose followers respond but write nothing accepts a bounded amount of proposals, and more once they write", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { catchupBytes: 20_000 });
  for (const node of cluster.nodes.filter((other) => other !== leader)) {
    node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 3000 });
    cluster.blameDisk(node);
  }
  const puts: Promise<unknown>[] = [];
  for (let i = 0; i < 90; i++) {
    puts.push(requestPut(leader, "key", 1000));
    await cluster.run(20);
  }
  const { node } = leader.running!.member;
  const held = node.lastIndex - node.basicStatus().hardState.commit;
  assert.ok(held >= 15 && held <= 25, `${held} entries are not committed`);
  await cluster.await(Promise.all(puts), 3000, "all puts");
});

test("the number of small writes that queue up during a slow commit is bounded", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { backendBatchBytes: 1 << 24, backendWaitingWrites: 20 });
  await cluster.run(500);
  leader.disk.inject({ operations: ["datasync"], path: "snap/db", stallMs: 3000 });
  cluster.blameDisk(leader);
  await put(cluster, leader, "key", "value");
  await cluster.run(1500);
  const { store } = leader.running!.member.state;
  const before = store.revision;
  const puts: Promise<unknown>[] = [];
  for (let i = 0; i < 40; i++) {
    puts.push(requestPut(leader, "key"));
    await cluster.run(20);
  }
  const applied = store.revision - before;
  assert.ok(applied >= 5 && applied <= 20, `${applied} were applied`);
  await cluster.await(Promise.all(puts), 3000, "all puts");
});

test("a leader whose database stalls hands over before its pending proposals time out", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { catchupBytes: 200_000, backendBatchBytes: 20_000 });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  leader.disk.inject({ operations: ["datasync"], path: "snap/db", stallMs: 20_000 });
  cluster.blameDisk(leader);
  for (let i = 0; i < 90; i++) await cluster.await(requestPut(follower, "key", 10_000), 2000, "a put");
  assert.notEqual(cluster.leader, leader);
});

test("members whose databases are all too slow do not pass the leadership round for ever", async () => {
  const { cluster } = await clusterOf(3, 1, { catchupBytes: 20_000, backendBatchBytes: 2000 }, { busy: false });
  for (const node of cluster.nodes) slowDown(cluster, node, "snap/db", 800);
  cluster.world.setRepeating(200, () => {
    for (const node of cluster.nodes) requestPut(node, "key", 2000).catch(() => undefined);
  });
  const term = (): number => cluster.nodes[0]!.running!.member.header.raftTerm;
  const first = term();
  await cluster.run(15_000);
  assert.ok(term() - first <= 6, `${term() - first} elections, though each has only two others to ask`);
  const { disk, running } = cluster.leader!;
  disk.clearFaults();
  disk.inject({ operations: ["datasync"], path: "snap/db", stallMs: 60_000 });
  assert.ok(await cluster.runUntil(() => !running!.member.isLeader, 10_000), "one whose disk stands still asks again");
});

test("a write that exceeds the quota only when it is applied gets its response after the alarm is raised", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { quotaBackendBytes: 1 });
  await assert.rejects(cluster.await(requestPut(leader, "key"), 1000, "an answer"), { kind: "NoSpace" });
  assert.ok(leader.running!.member.state.alarms.isRaised(AlarmType.NOSPACE));
});
