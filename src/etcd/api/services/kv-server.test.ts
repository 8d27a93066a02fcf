import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall, OpenGate } from "../../../../test/support/fake-call.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { steppedClock } from "../../../../test/support/stepped-clock.ts";
import { StoppedClock } from "../../../../test/support/stopped-clock.ts";
import { latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { PutRequest, RangeRequest, RangeResponse, SortOrder, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { UnaryMethod } from "../../../wire/grpc/server-call.ts";
import { Features } from "../../member/features.ts";
import type { Member } from "../../member/member.ts";
import { MemberMetrics } from "../../member/metrics/member-metrics.ts";
import { BackendQuota } from "../../state/apply/quota-cost.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import { RESPONSE_CHUNK_BYTES } from "../../state/kv/large-range.ts";
import { planRange } from "../../state/kv/range-plan.ts";
import { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import type { Bucket } from "../../state/mvcc/backend.ts";
import { Store } from "../../state/mvcc/store.ts";
import { kvMethods } from "../grpc/kv.ts";
import type { TimedRead } from "../grpc/kv-server.ts";
import { MemberKvServer } from "./kv-server.ts";

const memory = { readBytesMax: Number.POSITIVE_INFINITY, responseBytesMax: Number.POSITIVE_INFINITY };

test("near the quota a put is charged for its key and value only, and one that does not fit raises and logs the alarm once", async () => {
  const put = PutRequest.encode({ key: utf8("k"), value: new Uint8Array(100), lease: 5n, prevKv: true });
  const costBytes = 256 + 101;
  for (const [bytesMax, expected] of [
    [1000 + costBytes + 1, [RequestField.Put]],
    [1000 + costBytes, [RequestField.Alarm]],
  ] as const) {
    const proposed: RequestField[] = [];
    const logged: string[] = [];
    const member = {
      features: new Features(SILENT_LOGGER),
      clock: new NodeClock(),
      config: { maxTxnOps: 128 },
      state: {
        quota: new BackendQuota(bytesMax),
        backend: { sizeBytes: 1000, dataBytes: 1000 },
        alarms: { isRaised: () => false, get: () => [] },
        auth: { rootInfo: () => undefined },
      },
      logger: { warn: (message: string) => void logged.push(message) },
      outOfSpace: false,
      memberId: 1n,
      proposer: {
        propose: (field: RequestField, _request: unknown, _identity: unknown, waiting: { settle(): void }) => {
          proposed.push(field);
          if (field === RequestField.Alarm) waiting.settle();
        },
      },
    };
    const server = new MemberKvServer(member as unknown as Member);
    const call = new FakeCall();
    (kvMethods(new OpenGate(), server).get("/etcdserverpb.KV/Put") as UnaryMethod).handle(call, put);
    assert.deepEqual(proposed, expected);
    const isRaised = expected[0] === RequestField.Alarm;
    assert.deepEqual(logged, isRaised ? ["message exceeded backend quota; raising alarm"] : []);
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(call.error?.message, isRaised ? "etcdserver: mvcc: database space exceeded" : undefined);
  }
});

test("a streamed range has its declared length even if a new term lengthens the header meanwhile", async () => {
  const clock = new NodeClock();
  const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 127);
  const backend = new MemoryBackend();
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  store.beginWrite();
  for (const key of ["a", "b", "c"]) store.put(key, utf8(key), utf8("value"), 0n);
  store.endWrite();
  backend.endBatch();
  const chunks: Uint8Array[] = [];
  let announcedBytes = 0;
  class ListCall extends FakeCall {
    override beginMessage(bytes: number = 0): boolean {
      announcedBytes = bytes;
      // Change the term before the call's first asynchronous step.
      queueMicrotask(() => {
        header.raftTerm = 128;
      });
      return true;
    }
    override continueMessage(...parts: Uint8Array[]): boolean {
      for (const part of parts) chunks.push(part.slice());
      return true;
    }
  }
  const member = {
    clock,
    header,
    config: { maxTxnOps: 128 },
    state: { store, memory, backend: { pinWithBuffers: () => backend.pin() } },
  };
  const request = RangeRequest.create({ key: utf8("a"), rangeEnd: utf8("z") });
  const { large } = planRange(store, request, { keys: 1, bytes: 1, entries: 1 });
  const call = new ListCall();
  await new MemberKvServer(member as unknown as Member).streamLarge(large!, call);
  const response = Buffer.concat(chunks);
  assert.equal(response.length, announcedBytes);
  assert.deepEqual(
    RangeResponse.decode(response).kvs.map(({ key }) => latin1(key)),
    ["a", "b", "c"],
  );
});

test("the chunks of a streamed range take a few milliseconds each on a slow disk, and grow on a fast one", async () => {
  const clock = new StoppedClock();
  let reads = 0;
  const backend = new MemoryBackend();
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  store.beginWrite();
  for (let i = 0; i < 4000; i++) store.put(`k${i}`, utf8(`k${i}`), new Uint8Array(200), 0n);
  store.endWrite();
  backend.endBatch();
  const get = (bucket: Bucket, key: Uint8Array): Uint8Array | undefined => {
    if (reads++ < 1000) clock.nowMs += 0.5;
    return backend.get(bucket, key);
  };
  const chunks: { bytes: number; endMs: number }[] = [];
  class ListCall extends FakeCall {
    override beginMessage(): boolean {
      return true;
    }
    override continueMessage(...parts: Uint8Array[]): boolean {
      chunks.push({ bytes: parts[0]!.length, endMs: clock.nowMs });
      return true;
    }
  }
  const member = {
    clock,
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 1),
    config: { maxTxnOps: 128 },
    state: { store, memory, backend: { pinWithBuffers: () => Promise.resolve({ get, release: () => undefined }) } },
  };
  const { large } = planRange(store, RangeRequest.create({ key: utf8("a"), rangeEnd: utf8("z") }));
  await new MemberKvServer(member as unknown as Member).streamLarge(large!, new ListCall());
  assert.equal(clock.nowMs, 500);
  const longestMs = Math.max(...chunks.map(({ endMs }, i) => endMs - (chunks[i - 1]?.endMs ?? 0)));
  assert.ok(longestMs <= 10, `${longestMs} ms`);
  assert.ok(chunks.some(({ bytes }) => bytes >= RESPONSE_CHUNK_BYTES));
});

/** Returns a store with the keys k1000 to k3999. */
function filledStore(): Store {
  const store = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  store.beginWrite();
  for (let i = 1000; i < 4000; i++) store.put(`k${i}`, utf8(`k${i}`), utf8("value"), 0n);
  store.endWrite();
  return store;
}

const ALL = { key: utf8("k"), rangeEnd: utf8("l") };

test("reads of a few keys skip ahead of queued large ranges, within their own time budget", () => {
  const { clock, nextTurn, pass } = steppedClock();
  const slowRequests = { limits: { applyMs: 100, unaryMs: 100 } };
  const member = { clock, config: {}, metrics: new MemberMetrics(), slowRequests, state: { store: filledStore() } };
  const server = new MemberKvServer(member as unknown as Member);
  const served: string[] = [];
  const read = (name: string, request: RangeRequest | TxnRequest, ms = 0): void =>
    server.waitTurn(
      () => {
        const timed = { type: "Range", request, startMs: clock.now(), executedMs: clock.now(), call: {} } as TimedRead;
        pass(ms);
        served.push(name);
        server.observe(timed, new Uint8Array(0), undefined);
      },
      new FakeCall(),
      request,
    );
  const one = RangeRequest.create({ key: utf8("k1000") });
  const txnOf = (requestRange: Partial<RangeRequest>): TxnRequest =>
    TxnRequest.decode(TxnRequest.encode({ failure: [{ requestRange }] }));
  read("list", RangeRequest.create(ALL), 4);
  read("page", RangeRequest.create({ ...ALL, limit: 500 }));
  read("first of a filter", RangeRequest.create({ ...ALL, limit: 1, minModRevision: 2 }));
  read("txn with a list", txnOf(ALL));
  read("first", RangeRequest.create({ ...ALL, limit: 1 }));
  read("small prefix", RangeRequest.create({ key: utf8("k200"), rangeEnd: utf8("k201") }));
  read("txn with a get", txnOf(one));
  read("slow get", one, 4);
  read("get", one);
  assert.deepEqual(served.splice(0), ["list", "first", "small prefix", "txn with a get", "slow get"]);
  nextTurn();
  assert.deepEqual(served, ["page", "first of a filter", "txn with a list", "get"]);
});

test("a large keys-only range is served from the index, and does not wait for a commit", async () => {
  const store = filledStore();
  const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 1);
  const member = { clock: new NodeClock(), header, config: {}, state: { store, memory, backend: {} } };
  const { large } = planRange(store, RangeRequest.create({ ...ALL, keysOnly: true }));
  const call = new FakeCall();
  await new MemberKvServer(member as unknown as Member).streamLarge(large!, call);
  assert.equal(RangeResponse.decode(call.sent[0]!).kvs.length, 3000);
});

test("the read of a free lock and a RangeStream of one key do not wait for long reads", async () => {
  const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 1);
  const { clock, nextTurn, pass } = steppedClock();
  const member = { clock, header, config: { maxRequestBytes: 1 << 20 }, state: { store: filledStore(), memory } };
  const server = new MemberKvServer(member as unknown as Member);
  for (let i = 0; i < 100; i++) void server.readInTurn(RangeRequest.create(ALL), () => pass(4));
  const served: string[] = [];
  void server.readInTurn(RangeRequest.create({ key: utf8("lock/"), rangeEnd: utf8("lock0") }), () =>
    served.push("lock"),
  );
  void server
    .rangeStream(RangeRequest.create({ key: utf8("k1000") }), new FakeCall())
    .then(() => served.push("stream"));
  for (let turn = 0; turn < 10; turn++) {
    nextTurn();
    await new Promise(setImmediate);
  }
  assert.deepEqual(served, ["lock", "stream"]);
});

test("a cancelled read does not wait for the queued large ranges", () => {
  const { clock, nextTurn, pass } = steppedClock();
  const slowRequests = { limits: { applyMs: 100, unaryMs: 100 } };
  const member = { clock, config: {}, metrics: new MemberMetrics(), slowRequests, state: { store: filledStore() } };
  const server = new MemberKvServer(member as unknown as Member);
  const request = RangeRequest.create(ALL);
  const slow = { type: "Range", request, startMs: clock.now(), executedMs: clock.now(), call: {} } as TimedRead;
  pass(4);
  server.observe(slow, new Uint8Array(0), undefined);
  const call = new FakeCall();
  let told = 0;
  server.waitTurn(() => told++, call, request);
  assert.equal(told, 0);
  call.cancel();
  assert.equal(told, 1);
  nextTurn();
  assert.equal(told, 1);
});

test("on a congested connection, a read with limit 1 waits if its sort order may return a large value", () => {
  const store = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  store.beginWrite();
  for (const key of ["k1", "k2", "k3"]) store.put(key, utf8(key), new Uint8Array(key === "k3" ? 1_000_000 : 1), 0n);
  store.endWrite();
  const server = new MemberKvServer({ clock: new NodeClock(), config: {}, state: { store } } as unknown as Member);
  const waits = (request: Partial<RangeRequest>): boolean => {
    const call = new FakeCall();
    call.isCongested = true;
    server.waitTurn(() => undefined, call, RangeRequest.create({ ...ALL, limit: 1, ...request }));
    return call.delayed.length > 0;
  };
  assert.equal(waits({}), false);
  assert.equal(waits({ sortOrder: SortOrder.DESCEND }), true);
});

test("a physical compaction call stops waiting when its client disconnects", { timeout: 5000 }, async (t) => {
  const call = new FakeCall();
  const job = { isDone: false };
  t.after(() => Object.assign(job, { isDone: true }));
  const member = {
    clock: new NodeClock(),
    config: { maxTxnOps: 128 },
    proposer: { request: async () => ({ applied: { compaction: job } }) },
  };
  const server = new MemberKvServer(member as unknown as Member);
  const answer = server.compact({ revision: 5, physical: true }, undefined, undefined, call);
  call.cancel();
  await assert.rejects(answer, { kind: "Canceled" });
});
