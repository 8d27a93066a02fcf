/**
 * Tests the leasing layer against a fake cluster, with late responses and outages.
 * `test/apps/proxy/leasing-layers.test.ts` tests it against a real member.
 */
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { resultsDuring } from "../../../../test/support/built-in-calls.ts";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { Event, EventType, KeyValue } from "../../../base/proto/generated/kv.ts";
import * as rpc from "../../../base/proto/generated/rpc.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { CallScope } from "../call-scope.ts";
import type { KvLayer } from "../kv/kv-layer.ts";
import { localError } from "../upstream.ts";
import type { UpstreamListener, UpstreamWatchOptions } from "../watch/upstream-watches.ts";
import { LeasingKv } from "./leasing-kv.ts";
import { createdAt, createdBefore } from "./leasing-requests.ts";
import { REVOKE } from "./leasing-session.ts";

const KEY = utf8("k");
const OWN_LEASE = 5n;
const NO_LEADER = localError(GrpcCode.Unavailable, "etcdserver: no leader");
const NO_USER = localError(GrpcCode.InvalidArgument, "etcdserver: user name is empty");
const PUT = rpc.PutRequest.create({ key: KEY, value: utf8("put") });

const scope = (token = ""): CallScope => new CallScope({ token, requireLeader: false });
const stored = (value: string): KeyValue => KeyValue.create({ key: KEY, value: utf8(value) });
const revoked = (modRevision: number, lease = OWN_LEASE): KeyValue =>
  KeyValue.create({ key: utf8("lk/k"), value: utf8(REVOKE), lease, modRevision });

async function leasing(t: TestContext) {
  const clock = new HandClock();
  const txns: { request: rpc.TxnRequest; resolve(reply: rpc.TxnResponse): void; reject(error: Error): void }[] = [];
  const watches: (UpstreamWatchOptions & { readonly listener: UpstreamListener })[] = [];
  const lease = Object.assign(new EventEmitter(), {
    id: OWN_LEASE,
    isCertain: true,
    revoke: t.mock.fn(async () => {}),
  });
  const below: Pick<KvLayer, "range" | "txn"> = {
    range: async () => rpc.RangeResponse.create({ kvs: [stored("of the cluster")] }),
    txn: (request) => new Promise((resolve, reject) => txns.push({ request, resolve, reject })),
  };
  const kv = new LeasingKv({
    below: below as KvLayer,
    client: { isClosed: false, lease: async () => lease } as unknown as EtcdClient,
    start: (options, listener) => {
      watches.push({ ...options, listener });
      return { cancel: () => undefined };
    },
    clock,
    logger: SILENT_LOGGER,
    prefix: "lk/",
  });
  void kv.run();
  await nextTurn();
  const { listener } = watches[0]!;
  listener.onResponse(rpc.WatchResponse.create({ created: true }));
  const played = {
    kv,
    below,
    lease,
    txns,
    watches,
    read: async () => utf8Text((await kv.range(rpc.RangeRequest.create({ key: KEY }), scope())).kvs[0]!.value),
    /**
     * Responds to the transaction with this number. With `inTheWay`, a conflicting leasing key, its conditions fail.
     */
    answer(number: number, revision: number, inTheWay?: KeyValue): Promise<void> {
      const responseRange = rpc.RangeResponse.create({ kvs: [inTheWay ?? stored("owned")] });
      const responses = [rpc.ResponseOp.create({ responseRange }), rpc.ResponseOp.create({})];
      const header = rpc.ResponseHeader.create({ revision });
      txns[number]!.resolve(rpc.TxnResponse.create({ header, responses, succeeded: inTheWay === undefined }));
      return nextTurn();
    },
    async own(): Promise<void> {
      await Promise.all([played.read(), played.answer(0, 10)]);
      assert.equal(await played.read(), "owned");
    },
    revoke: (revision: number) =>
      listener.onResponse(rpc.WatchResponse.create({ events: [Event.create({ kv: revoked(revision) })] })),
    release: (revision: number) =>
      listener.onResponse(
        rpc.WatchResponse.create({ events: [Event.create({ type: EventType.DELETE, kv: revoked(revision, 0n) })] }),
      ),
    /** Returns whether a read is served from memory. */
    async isInMemory(request: Partial<rpc.RangeRequest> = {}, token = ""): Promise<boolean> {
      const reply = await kv.range(rpc.RangeRequest.create({ key: KEY, serializable: true, ...request }), scope(token));
      return utf8Text(reply.kvs[0]!.value) !== "of the cluster";
    },
    async wait(): Promise<void> {
      await nextTurn();
      clock.advance(3000);
      await nextTurn();
    },
  };
  return played;
}

test("a key revoked during its read is not owned, even if an older write finishes in between", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  void proxy.kv.deleteRange(rpc.DeleteRangeRequest.create({ key: KEY }), scope());
  proxy.revoke(12);
  await proxy.wait();
  void proxy.read();
  proxy.revoke(21);
  await proxy.answer(1, 11);
  await proxy.answer(3, 20);
  assert.equal(await proxy.read(), "of the cluster");
});

test("reads do not wait for the owner's writes to finish", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  void proxy.kv.put(PUT, scope());
  assert.equal(await Promise.race([proxy.read(), nextTurn()]), "of the cluster");
  await proxy.answer(1, 11);
  assert.equal(await proxy.read(), "put");
});

test("a value written with one token is not served from memory to another", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  await Promise.all([proxy.kv.put(PUT, scope("root")), proxy.answer(1, 11)]);
  assert.equal(await proxy.read(), "of the cluster");
});

test("deleting a leasing key is retried through an outage, unless permission is denied", async (t) => {
  const proxy = await leasing(t);
  proxy.revoke(12);
  proxy.lease.isCertain = false;
  for (const error of [NO_LEADER, NO_USER]) {
    proxy.txns.at(-1)!.reject(error);
    await proxy.wait();
    assert.equal(proxy.txns.length, 2);
  }
});

test("the lease of a lost session is revoked once there is a leader again, unless permission is denied", async (t) => {
  for (const [error, attempts] of [
    [NO_LEADER, 2],
    [NO_USER, 1],
  ] as const) {
    const proxy = await leasing(t);
    proxy.lease.revoke.mock.mockImplementationOnce(() => Promise.reject(error));
    proxy.watches[0]!.listener.onRefused(NO_LEADER);
    for (let i = 0; i < 3; i++) await proxy.wait();
    assert.deepEqual([proxy.lease.revoke.mock.callCount(), proxy.watches.length], [attempts, 2]);
  }
});

test("a write watches for the owner's release from a fresh revision, since the first revocation may be compacted", async (t) => {
  const proxy = await leasing(t);
  void proxy.kv.put(PUT, scope());
  await proxy.answer(0, 100, revoked(7, 6n));
  await proxy.answer(proxy.txns.length - 1, 101);
  assert.equal(proxy.watches[1]!.startRevision, 102);
});

test("a range is not deleted before its owners release their keys, even if the watch on them ends", async (t) => {
  const proxy = await leasing(t);
  proxy.below.range = async () => rpc.RangeResponse.create({ kvs: [revoked(7, 6n)] });
  const isDeleting = (): boolean => proxy.txns.at(-1)!.request.success[0]!.requestDeleteRange !== undefined;
  void proxy.kv.deleteRange(rpc.DeleteRangeRequest.create({ key: KEY, rangeEnd: utf8("l") }), scope());
  const ends: ((listener: UpstreamListener) => void)[] = [
    (listener) => listener.onRefused(NO_LEADER),
    (listener) => listener.onResponse(rpc.WatchResponse.create({ canceled: true, compactRevision: 200 })),
    (listener) => listener.onResponse(rpc.WatchResponse.create({ events: [Event.create({ type: EventType.DELETE })] })),
  ];
  await nextTurn();
  for (const [number, end] of ends.entries()) {
    assert.equal(isDeleting(), false);
    await proxy.answer(number, 100 + number);
    end(proxy.watches.at(-1)!.listener);
    await proxy.wait();
  }
  assert.equal(isDeleting(), true);
});

test("a write revokes the owner again after its watch resumes, since the cluster may have been restored", async (t) => {
  const proxy = await leasing(t);
  void proxy.kv.put(PUT, scope());
  await proxy.answer(0, 100, revoked(7, 6n));
  await proxy.answer(1, 101);
  proxy.watches[1]!.listener.onResumed?.();
  await proxy.wait();
  assert.deepEqual(proxy.txns[2]?.request, proxy.txns[1]!.request);
});

test("a key whose leasing key was deleted during its read is not owned", async (t) => {
  const proxy = await leasing(t);
  void proxy.read();
  const deletion = Event.create({ type: EventType.DELETE, kv: revoked(11, 0n) });
  proxy.watches[0]!.listener.onResponse(rpc.WatchResponse.create({ events: [deletion] }));
  await proxy.answer(0, 10);
  assert.equal(await Promise.race([proxy.read(), nextTurn()]), undefined);
  await proxy.answer(1, 12);
  assert.equal(await proxy.read(), "owned");
});

test("a write whose watch is rejected waits before it revokes the owner again", async (t) => {
  const proxy = await leasing(t);
  void proxy.kv.put(PUT, scope());
  await proxy.answer(0, 100, revoked(7, 6n));
  await proxy.answer(1, 101);
  proxy.watches[1]!.listener.onRefused(NO_LEADER);
  await nextTurn();
  assert.equal(proxy.txns.length, 2);
  await proxy.wait();
  assert.equal(proxy.txns.length, 3);
});

test("the revision of reads from memory follows the cluster even without other requests", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  proxy.below.range = async () => rpc.RangeResponse.create({ header: rpc.ResponseHeader.create({ revision: 50 }) });
  proxy.lease.emit("renewed", 60);
  await nextTurn();
  const { header, kvs } = await proxy.kv.range(rpc.RangeRequest.create({ key: KEY }), scope());
  assert.deepEqual([header?.revision, kvs], [50, [stored("owned")]]);
});

test("after a write with no response, the key is not served from memory", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  const put = proxy.kv.put(PUT, scope());
  proxy.txns[1]!.reject(NO_LEADER);
  await assert.rejects(put, NO_LEADER);
  const read = proxy.read();
  // Failing to reacquire the key does not fail the read.
  proxy.txns[2]?.reject(NO_USER);
  assert.equal(await read, "of the cluster");
});

test("memory serves only current single-key reads with the owner's token, while the lease is certain", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  assert.equal(await proxy.isInMemory(), true);
  assert.equal(await proxy.isInMemory({ rangeEnd: utf8("l") }), false);
  assert.equal(await proxy.isInMemory({ revision: 3 }), false);
  assert.equal(await proxy.isInMemory({}, "other"), false);
  proxy.lease.isCertain = false;
  assert.equal(await proxy.isInMemory(), false);
});

test("modifying a response, as a namespace does, does not change the cached value", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  const read = () => proxy.kv.range(rpc.RangeRequest.create({ key: KEY }), scope());
  (await read()).kvs[0]!.key = utf8("");
  assert.deepEqual((await read()).kvs, [stored("owned")]);
});

test("a key is dropped when its leasing key is deleted, but not when an earlier leasing key is", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  proxy.release(9);
  assert.equal(await proxy.isInMemory(), true);
  proxy.release(11);
  assert.equal(await proxy.isInMemory(), false);
});

test("a new session owns no key of the old one, even after a late response, and none before its watch starts", async (t) => {
  const ends: ((proxy: Awaited<ReturnType<typeof leasing>>) => void)[] = [
    ({ watches }) => watches[0]!.listener.onResponse(rpc.WatchResponse.create({ canceled: true })),
    ({ lease }) => lease.emit("lost", NO_LEADER),
  ];
  for (const [number, end] of ends.entries()) {
    const proxy = await leasing(t);
    void proxy.read();
    const isLate = number === 0;
    if (!isLate) await proxy.answer(0, 10);
    end(proxy);
    proxy.lease.id++;
    await proxy.wait();
    assert.equal(await Promise.race([proxy.read(), nextTurn()]), "of the cluster");
    proxy.watches[1]!.listener.onResponse(rpc.WatchResponse.create({ created: true }));
    if (isLate) await proxy.answer(0, 10);
    assert.equal(await proxy.isInMemory(), false);
  }
});

test("a key whose leasing key belongs to another proxy is not cached", async (t) => {
  const proxy = await leasing(t);
  await Promise.all([proxy.read(), proxy.answer(0, 10, revoked(7, 6n))]);
  assert.equal(await proxy.isInMemory(), false);
});

test("a key is dropped after a write whose resulting state is unknown", async (t) => {
  const failure = [rpc.RequestOp.create({ requestPut: PUT })];
  const writes: ((kv: LeasingKv) => Promise<unknown>)[] = [
    (kv) => kv.put({ ...PUT, lease: 7n }, scope()),
    (kv) => kv.put({ ...PUT, ignoreLease: true }, scope()),
    (kv) => kv.put({ ...PUT, ignoreValue: true }, scope()),
    (kv) => kv.txn(rpc.TxnRequest.create({ failure }), scope()),
    (kv) => kv.deleteRange(rpc.DeleteRangeRequest.create({ key: KEY, rangeEnd: utf8("l") }), scope()),
  ];
  for (const write of writes) {
    const proxy = await leasing(t);
    await proxy.own();
    t.mock.method(proxy.below, "range", async () => rpc.RangeResponse.create());
    const writing = write(proxy.kv);
    await nextTurn();
    t.mock.restoreAll();
    await Promise.all([writing, proxy.answer(1, 11)]);
    assert.equal(await proxy.isInMemory(), false, String(write));
  }
});

test("a key is dropped after a write with no response, and after write responses that arrive out of order", async (t) => {
  const failing = await leasing(t);
  await failing.own();
  const writing = failing.kv.put(PUT, scope());
  failing.txns[1]!.reject(NO_LEADER);
  await assert.rejects(writing);
  assert.equal(await failing.isInMemory(), false);

  const overtaken = await leasing(t);
  await overtaken.own();
  for (let i = 0; i < 2; i++) void overtaken.kv.put(PUT, scope());
  await overtaken.answer(2, 12);
  await overtaken.answer(1, 11);
  assert.equal(await overtaken.isInMemory(), false);
});

test("an owner's write accepts its own leasing key, but revokes a later one with the writer's token", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  const leasingKey = { key: utf8("lk/k"), rangeEnd: utf8("") };
  void proxy.kv.put(PUT, scope("writer"));
  assert.deepEqual(proxy.txns[1]!.request.compare, [createdBefore(leasingKey, 11)]);
  await proxy.answer(1, 20, { ...revoked(15, 6n), createRevision: 15 });
  assert.equal(await proxy.isInMemory(), false);
  assert.deepEqual(proxy.txns[2]!.request.compare, [createdAt(leasingKey.key, 15)]);
  await proxy.answer(2, 21);
  assert.equal(proxy.watches[1]!.token, "writer");
});

test("a range delete is blocked by a leasing key newer than those that it revoked", async (t) => {
  const proxy = await leasing(t);
  proxy.below.range = async () => rpc.RangeResponse.create();
  void proxy.kv.deleteRange(rpc.DeleteRangeRequest.create({ key: KEY, rangeEnd: utf8("l") }), scope());
  await nextTurn();
  assert.deepEqual(proxy.txns[0]!.request.compare, [createdBefore({ key: utf8("lk/k"), rangeEnd: utf8("lk/l") }, 1)]);
});

test("giving a key up deletes neither a later leasing key nor one that is revoked from another owner", async (t) => {
  const proxy = await leasing(t);
  proxy.watches[0]!.listener.onResponse(rpc.WatchResponse.create({ events: [Event.create({ kv: revoked(11, 6n) })] }));
  proxy.revoke(12);
  assert.deepEqual(
    proxy.txns.map(({ request }) => request.compare),
    [[createdBefore({ key: utf8("lk/k"), rangeEnd: utf8("") }, 13)]],
  );
});

test("a transaction without conditions keeps the operations of its other branch, for the cluster to check", async (t) => {
  const proxy = await leasing(t);
  const request = rpc.TxnRequest.create({ failure: [rpc.RequestOp.create({ requestPut: PUT })] });
  void proxy.kv.txn(request, scope());
  assert.deepEqual(proxy.txns[0]!.request.success[0]?.requestTxn, request);
});

test("a key is dropped when a write finds a later leasing key, even one on the same lease", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  void proxy.kv.put(PUT, scope());
  await proxy.answer(1, 20, { ...revoked(15), createRevision: 15 });
  assert.notEqual(proxy.txns[2]!.request.success[0]!.requestDeleteRange, undefined);
  assert.equal(await proxy.isInMemory(), false);
});

test("a range delete first revokes all owners, however many there are", async (t) => {
  const proxy = await leasing(t);
  proxy.below.range = async () => rpc.RangeResponse.create({ kvs: Array(101).fill(revoked(7, 6n)) });
  const asks = t.mock.method(proxy.below, "txn", async ({ success }: rpc.TxnRequest) =>
    success[0]!.requestPut === undefined ? new Promise(() => undefined) : rpc.TxnResponse.create(),
  );
  void proxy.kv.deleteRange(rpc.DeleteRangeRequest.create({ key: KEY, rangeEnd: utf8("l") }), scope());
  await nextTurn();
  assert.equal(asks.mock.callCount(), 101 + 1);
});

test("a key whose own leasing key blocked a write stays owned, and is read from memory after the retry", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  void proxy.kv.put(PUT, scope());
  await proxy.answer(1, 11, { ...revoked(10), createRevision: 10 });
  await proxy.answer(2, 12);
  assert.equal(await proxy.read(), "put");
});

test("a read that finds the leasing key of a concurrent local read keeps it, whichever response comes first", async (t) => {
  for (const order of [
    [0, 1],
    [1, 0],
  ]) {
    const proxy = await leasing(t);
    for (const _ of order) void proxy.read();
    const responses = [stored("owned"), revoked(10)].map((kv) =>
      rpc.ResponseOp.create({ responseRange: rpc.RangeResponse.create({ kvs: [kv] }) }),
    );
    const header = rpc.ResponseHeader.create({ revision: 10 });
    for (const number of order) {
      proxy.txns[number]!.resolve(rpc.TxnResponse.create({ header, responses, succeeded: number === 0 }));
      await nextTurn();
    }
    assert.deepEqual([proxy.txns.length, await proxy.isInMemory()], [2, true]);
  }
});

test("no key is owned after an outage as long as the lease's TTL", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  proxy.lease.emit("uncertain");
  await nextTurn();
  assert.deepEqual([await proxy.isInMemory(), proxy.lease.revoke.mock.callCount()], [false, 1]);
});

test("no key is owned once the cluster's revision goes back, but a lagging member does not cause that", async (t) => {
  for (const revision of [10, 9]) {
    const proxy = await leasing(t);
    await proxy.own();
    proxy.below.range = async ({ serializable }) => {
      const header = rpc.ResponseHeader.create({ revision: serializable ? 8 : revision });
      return rpc.RangeResponse.create({ header, kvs: [stored("of the cluster")] });
    };
    proxy.lease.emit("renewed", 60);
    await nextTurn();
    assert.equal(await proxy.isInMemory(), revision === 10);
  }
});

test("giving up a key does not scan all keys given up before", async (t) => {
  const proxy = await leasing(t);
  proxy.revoke(11);
  const walks = resultsDuring(Map.prototype, Symbol.iterator, () => proxy.revoke(12));
  assert.equal(walks.length, 0);
  for (let i = 0; i < 11; i++) await proxy.wait();
  assert.equal(
    resultsDuring(Map.prototype, Symbol.iterator, () => proxy.revoke(13)).length,
    1,
    "old ones go in the end",
  );
});

test("no key is owned after the session's watch resumes, since the cluster may have been restored", async (t) => {
  const proxy = await leasing(t);
  await proxy.own();
  proxy.watches[0]!.listener.onResumed?.();
  await nextTurn();
  assert.deepEqual([await proxy.isInMemory(), proxy.lease.revoke.mock.callCount()], [false, 1]);
});

test("an owned key does not retain the buffer of the response or request that held its value", async (t) => {
  const proxy = await leasing(t);
  const slab = new Uint8Array(65_536).fill(KEY[0]!);
  const views = { key: slab.subarray(0, 1), value: slab.subarray(1, 101) };
  const heldBytes = async (): Promise<number[]> => {
    const { kvs } = await proxy.kv.range(rpc.RangeRequest.create({ key: KEY }), scope());
    return [kvs[0]!.key.buffer.byteLength, kvs[0]!.value.buffer.byteLength];
  };
  void proxy.read();
  const responseRange = rpc.RangeResponse.create({ kvs: [KeyValue.create(views)] });
  const responses = [rpc.ResponseOp.create({ responseRange }), rpc.ResponseOp.create({})];
  const header = rpc.ResponseHeader.create({ revision: 10 });
  proxy.txns[0]!.resolve(rpc.TxnResponse.create({ header, responses, succeeded: true }));
  await nextTurn();
  assert.deepEqual(await heldBytes(), [1, 100]);
  await Promise.all([proxy.kv.put(rpc.PutRequest.create(views), scope()), proxy.answer(1, 11)]);
  assert.deepEqual(await heldBytes(), [1, 100]);
});
