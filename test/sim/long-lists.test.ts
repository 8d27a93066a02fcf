/** Long lists whose client stops reading, or whose disk stalls. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { etcdError } from "../../src/base/errors/etcd-error.ts";
import { CompareTarget, KVService, RangeRequest, TxnRequest, TxnResponse } from "../../src/base/proto/generated/rpc.ts";
import { kvMethods } from "../../src/etcd/api/grpc/kv.ts";
import { ConditionalTxn } from "../../src/etcd/state/kv/conditional-txn.ts";
import { LargeRange } from "../../src/etcd/state/kv/large-range.ts";
import { planRange } from "../../src/etcd/state/kv/range-plan.ts";
import { planReadonlyTxn } from "../../src/etcd/state/kv/txn.ts";
import { FakeCall, OpenGate } from "../support/fake-call.ts";
import { fallBehind, SNAPSHOTS } from "./lagging-follower.ts";
import type { SimulatedNode } from "./node.ts";
import { PiecesCall } from "./pieces-call.ts";
import { clusterOf, compact, put } from "./serving-cluster.ts";

const KEYS = 40;
const VALUE_BYTES = 50_000;

test("a list whose client stops reading pins no old pages, and can continue until its revision is compacted", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  const { member, kv } = leader.running!;
  const write = async (character: string): Promise<void> => {
    for (let i = 0; i < KEYS; i++) await put(cluster, leader, `k${i}`, character.repeat(VALUE_BYTES));
  };
  await write("a");
  const request = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l") });
  const lists = [0, 1].map(() => {
    const call = new PiecesCall();
    return { call, read: kv.streamLarge(planRange(kv.store, request).large!, call) };
  });
  const { revision } = kv.store;
  const readOn = async (list: (typeof lists)[0]): Promise<void> => {
    list.call.takesMore = true;
    list.call.onDrain?.();
    await cluster.await(list.read, 10_000, "the rest of a list");
  };
  await cluster.run(1000);
  assert.equal(member.state.backend.openReaders, 2);
  await write("b");
  await cluster.run(20_000);
  assert.equal(member.state.backend.openReaders, 0);

  await compact(cluster, leader, revision);
  await cluster.run(1000);
  await readOn(lists[0]!);
  assert.ok(lists[0]!.call.bytes > KEYS * VALUE_BYTES);
  await compact(cluster, leader, revision + 1);
  await assert.rejects(readOn(lists[1]!), /required revision has been compacted/);
});

test("a long list does not wait for earlier writes to be committed to the database", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  const { kv } = leader.running!;
  leader.disk.inject({ operations: ["datasync"], path: "snap/db", stallMs: 60_000 });
  cluster.blameDisk(leader);
  for (let i = 0; i < KEYS; i++) {
    await put(cluster, leader, `k${i}`, "a".repeat(100));
    // A commit begins, and the others are buffered behind it.
    if (i === KEYS / 2) await cluster.run(200);
  }
  const call = new PiecesCall();
  call.takesMore = true;
  const request = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l") });
  const { large } = planRange(kv.store, request, { keys: 10, bytes: 1000, entries: 10 });
  await cluster.await(kv.streamLarge(large!, call), 100, "the list");
  assert.ok(call.bytes > KEYS * 100);
});

test("a transaction that compares many values sees the state at its start, even if a leader's snapshot replaces the database", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  for (let i = 0; i < KEYS; i++) await put(cluster, leader, `k${i}`, "old");
  await cluster.run(1000);
  const { member, kv } = follower.running!;
  const { state } = member;
  const all = { key: utf8("k"), rangeEnd: utf8("l") };
  const compare = [{ ...all, target: CompareTarget.VALUE, value: utf8("old") }];
  const request = TxnRequest.decode(TxnRequest.encode({ compare, success: [{ requestRange: all }] }));
  await fallBehind(cluster, leader, follower);
  const { large } = planReadonlyTxn(kv.store, request, kv.header, { keys: 10, bytes: 1000, entries: 10 });
  assert.ok(large instanceof ConditionalTxn);
  // Simulates conditions that take long to evaluate.
  const slow = t.mock.method(large, "prepare", () => false);
  const call = new FakeCall();
  const read = kv.streamLarge(large, call);
  assert.ok(await cluster.runUntil(() => member.state !== state, 10_000));
  await cluster.run(200);
  slow.mock.restore();
  await cluster.await(read, 1000, "the answer");
  const { succeeded, responses } = TxnResponse.decode(call.sent[0]!);
  assert.deepEqual([succeeded, responses[0]!.responseRange!.kvs.length], [true, KEYS]);
});

/** Puts `k0`, and lists all keys. */
function putAndList({ running }: SimulatedNode, call: FakeCall): void {
  const method = kvMethods(new OpenGate(), running!.kv).get(KVService.txn.path);
  assert.ok(method?.kind === "unary");
  const requestPut = { key: utf8("k0"), value: utf8("p") };
  const requestRange = { key: utf8("k"), rangeEnd: utf8("l") };
  method.handle(call, TxnRequest.encode({ success: [{ requestPut }, { requestRange }] }));
}

test("a list in a write transaction follows its client's pace and shows that write's revision, while others write and compact", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  for (let i = 0; i < KEYS; i++) await put(cluster, leader, `k${i}`, "a".repeat(VALUE_BYTES));
  const { member, kv } = follower.running!;
  const [slow, quick] = [new PiecesCall(), new FakeCall()];
  for (const call of [slow, quick]) putAndList(follower, call);
  assert.ok(await cluster.runUntil(() => slow.bytes > 0, 1000));
  for (let i = 0; i < KEYS; i++) await put(cluster, follower, `k${i}`, "b");
  await compact(cluster, leader, kv.store.revision);
  await cluster.run(2000);
  assert.deepEqual([kv.store.compaction, member.state.backend.openReaders], [undefined, 1]);
  assert.ok(slow.bytes < VALUE_BYTES, `${slow.bytes} bytes were sent`);
  slow.takesMore = true;
  slow.onDrain?.();
  assert.ok(await cluster.runUntil(() => slow.ended, 1000));
  assert.deepEqual([slow.error, slow.bytes, member.state.backend.openReaders], [undefined, quick.sent[0]!.length, 0]);
  const { kvs } = TxnResponse.decode(quick.sent[0]!).responses[1]!.responseRange!;
  assert.deepEqual(
    kvs.map(({ value }) => value.length),
    [1, ...Array(KEYS - 1).fill(VALUE_BYTES)],
  );
});

for (const fate of ["is cancelled", "has waited too long", "is beyond the quota"])
  test(`the list of a write that ${fate} frees its memory, and blocks no compaction`, async (t) => {
    const { cluster, leader } = await clusterOf(1, 1, { keysPerStep: 1 });
    for (let i = 0; i < KEYS; i++) await put(cluster, leader, `k${i}`, "a".repeat(VALUE_BYTES));
    const { member, kv } = leader.running!;
    const call = new FakeCall();
    if (fate === "is beyond the quota") t.mock.method(member.state.quota, "hasSpace", () => false);
    // As if the quota had been reached after the check of the request.
    t.mock.method(kv, "hasSpaceForTxn", () => true);
    const { prepare } = LargeRange.prototype;
    t.mock.method(LargeRange.prototype, "prepare", function (this: LargeRange, ...args: Parameters<typeof prepare>) {
      if (fate === "is cancelled") call.cancel();
      if (fate === "has waited too long")
        member.raft.pending.expire(Number.POSITIVE_INFINITY, () => etcdError("Timeout"));
      return prepare.apply(this, args);
    });
    const { mock: closed } = t.mock.method(LargeRange.prototype, "close");
    const { revision } = kv.store;
    putAndList(leader, call);
    await cluster.run(2000);
    assert.deepEqual([kv.store.revision, call.finished, call.sent, closed.callCount()], [revision + 1, true, [], 1]);
    assert.deepEqual([kv.store.isHeldBelow(Number.POSITIVE_INFINITY), member.state.backend.openReaders], [false, 0]);
  });
