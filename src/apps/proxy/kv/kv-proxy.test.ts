/** Tests concurrent reads and writes through the proxy's cache. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { FakeCall, HandClock } from "../../../../test/support/fake-call.ts";
import { startLocalProxy } from "../../../../test/support/local-proxy.ts";
import { StoppedClock } from "../../../../test/support/stopped-clock.ts";
import { utf8 } from "../../../base/bytes.ts";
import {
  CompactionRequest,
  DeleteRangeRequest,
  KVService,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../client/etcd-client.ts";
import { compare, op } from "../../../client/index.ts";
import { startEtcd } from "../../../start/index.ts";
import type { UnaryMethod } from "../../../wire/grpc/server-call.ts";
import { ProxyCounters } from "../proxy-counters.ts";
import type { Upstream } from "../upstream.ts";
import type { KvLayer } from "./kv-layer.ts";
import { kvProxy } from "./kv-proxy.ts";
import { RangeCache } from "./range-cache.ts";

test("a read that was in flight during a write is not cached", async () => {
  const etcd = await startEtcd();
  const proxy = await startLocalProxy([etcd.clientUrl]);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  const writes = {
    put: (value: string) => client.put("k", value),
    txn: (value: string) => client.txn().then(op.put("k", value)).commit(),
  };
  const reads = {
    get: () => client.get("k"),
    txn: () => client.txn().if(compare.exists("k")).then(op.get("k")).else(op.get("k")).commit(),
  };
  try {
    for (const [written, write] of Object.entries(writes)) {
      for (const [asked, read] of Object.entries(reads)) {
        for (let i = 0; i < 10; i++) {
          const value = `${written} ${asked} ${i}`;
          await Promise.all([read(), write(value), read()]);
          assert.equal((await client.get("k", { serializable: true }))?.value, value);
        }
      }
    }
  } finally {
    await client.close();
    await proxy.close();
    await etcd.close();
  }
});

test("a response from a member that has not applied a recent write is not cached", async () => {
  const revisions = { written: 7, read: 0 };
  const header = (revision: number): ResponseHeader => ResponseHeader.create({ revision });
  const layers = {
    put: () => Promise.resolve(PutResponse.create({ header: header(revisions.written) })),
    range: () => Promise.resolve(RangeResponse.create({ header: header(revisions.read) })),
  } as unknown as KvLayer;
  const counters = new ProxyCounters();
  const clock = new HandClock();
  const upstream = { unary: async () => new Uint8Array(0) } as unknown as Upstream;
  const methods = kvProxy({ clock, upstream, layers, keepsOrder: false, counters });
  const ask = async (path: string, request: Uint8Array): Promise<number | undefined> => {
    const call = new FakeCall();
    (methods.get(path) as UnaryMethod).handle(call, request);
    while (!call.ended) await new Promise((resolve) => setImmediate(resolve));
    return RangeResponse.decode(call.sent[0]!).header?.revision;
  };
  const read = async (key: string, revision: number): Promise<number | undefined> => {
    revisions.read = revision;
    return ask(KVService.range.path, RangeRequest.encode({ key: utf8(key), serializable: true }));
  };
  await ask(KVService.put.path, PutRequest.encode({ key: utf8("k") }));
  // The read goes to the cluster until a member has the write, and is cached from then on.
  assert.deepEqual([await read("k", 5), await read("k", 6), await read("k", 7), await read("k", 8)], [5, 6, 7, 7]);
  // This key was not written.
  assert.deepEqual([await read("other", 5), await read("other", 8)], [5, 5]);
});

type Txn = Parameters<typeof TxnRequest.encode>[0];
type TxnAnswer = Parameters<typeof TxnResponse.encode>[0];

const key = utf8("k");
const [GET, PUT, DELETE] = [{ requestRange: { key } }, { requestPut: { key } }, { requestDeleteRange: { key } }];

/** The proxy in front of a fake cluster whose responses the test supplies. */
function playedCluster() {
  const asked: PromiseWithResolvers<Uint8Array>[] = [];
  /** The requests with which the proxy checks that anonymous reads are still served. */
  const probes: PromiseWithResolvers<Uint8Array>[] = [];
  const unary = (path: string, request: Uint8Array): Promise<Uint8Array> => {
    const list = path === KVService.range.path && RangeRequest.decode(request).countOnly ? probes : asked;
    return list[list.push(Promise.withResolvers()) - 1]!.promise;
  };
  const upstream = { unary } as unknown as Upstream;
  const counters = new ProxyCounters();
  const methods = kvProxy({ clock: new HandClock(), upstream, layers: undefined, keepsOrder: false, counters });
  let forwarded = 0;
  /** Sends a request, and returns a function that responds to it. Without a revision, the response is an error. */
  const send = ({ path }: { readonly path: string }, request: Uint8Array, token?: string) => {
    const call = Object.assign(new FakeCall(), { metadata: () => token });
    (methods.get(path) as UnaryMethod).handle(call, request);
    const waiting = asked.pop();
    if (waiting !== undefined) forwarded++;
    return (revision?: number, rest: TxnAnswer = {}): Promise<void> => {
      if (revision === undefined) waiting?.reject(new Error("no answer"));
      else waiting?.resolve(TxnResponse.encode({ header: { revision }, ...rest }));
      return turn();
    };
  };
  const read = (token?: string) => send(KVService.range, RangeRequest.encode({ key, serializable: true }), token);
  return {
    send,
    read,
    txn: (request: Txn, token?: string) => send(KVService.txn, TxnRequest.encode(request), token),
    probes,
    counters,
    /** True if the read is not forwarded. */
    isKept(token?: string): boolean {
      const before = forwarded;
      read(token);
      return forwarded === before;
    },
  };
}

const READ_ANSWER = { succeeded: true, responses: [{ responseRange: {} }] };

test("a read, alone or in a transaction, is cached only without a token, and never serves a linearizable read", async (t) => {
  for (const inTxn of [false, true]) {
    const { send, read, txn, isKept } = playedCluster();
    await (inTxn ? txn({ success: [GET] }, "alice")(5, READ_ANSWER) : read("alice")(5));
    assert.deepEqual([isKept("alice"), isKept("bob"), isKept()], [false, false, false]);
    await (inTxn ? txn({ success: [GET] })(5, READ_ANSWER) : read()(5));
    assert.deepEqual([isKept("alice"), isKept()], [false, true]);
    const { mock } = t.mock.method(FakeCall.prototype, "reply");
    send(KVService.range, RangeRequest.encode({ key }));
    await turn();
    assert.equal(mock.callCount(), 0);
    mock.restore();
  }
});

test("cached reads share one check of anonymous access, but never one that was sent before them", async () => {
  const { read, probes, counters } = playedCluster();
  await read()(5);
  await read()();
  for (let i = 0; i < 100; i++) await read()();
  assert.deepEqual([probes.length, counters.cacheHits], [1, 0]);
  probes[0]!.resolve(new Uint8Array(0));
  await turn();
  assert.deepEqual([probes.length, counters.cacheHits], [2, 1]);
  probes[1]!.reject(new Error("user name is empty"));
  await turn();
  assert.deepEqual([probes.length, counters.cacheHits, counters.cacheMisses], [2, 1, 101]);
});

test("a revoked permission, or authentication that is enabled at another endpoint, ends access at once", async (t) => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  // The clock is stopped, so that no cache entry expires.
  const proxy = await startLocalProxy([etcd.clientUrl], {}, undefined, new StoppedClock());
  t.after(() => proxy.close());
  const viaProxy = { endpoints: `127.0.0.1:${proxy.port}`, timeoutMs: 60_000 };
  await using anybody = new EtcdClient(viaProxy);
  const { revision } = (await anybody.put("k", "v")).header;
  const reads = [{ serializable: true }, { serializable: true, revision }];
  for (const name of ["root", "alice"]) {
    await anybody.auth.addUser(name, name);
    await anybody.auth.grantRole(name, "root");
  }
  for (const options of reads) await anybody.range("k", options);
  await using direct = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs: 60_000 });
  await direct.auth.enable();
  for (const options of reads) await assert.rejects(anybody.range("k", options), { kind: "UserEmpty" });

  await using alice = new EtcdClient({ ...viaProxy, auth: { username: "alice", password: "alice" } });
  await using root = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "root" } });
  for (const options of reads) await alice.range("k", options);
  await root.auth.revokeRole("alice", "root");
  for (const options of reads) await assert.rejects(alice.range("k", options), { kind: "PermissionDenied" });
});

test("every kind of write, even a failed one, invalidates cached and pending reads and blocks older responses", async () => {
  const all = { key: utf8("a"), rangeEnd: utf8("z") };
  const nested = (succeeded: boolean): TxnAnswer => ({ responses: [{ responseTxn: { succeeded, responses: [{}] } }] });
  const writes: readonly (readonly [{ readonly path: string }, Uint8Array, TxnAnswer?])[] = [
    [KVService.put, PutRequest.encode({ key })],
    [KVService.deleteRange, DeleteRangeRequest.encode(all)],
    [KVService.txn, TxnRequest.encode({ success: [PUT] }), { succeeded: true, responses: [{}] }],
    [KVService.txn, TxnRequest.encode({ failure: [DELETE] }), { responses: [{}] }],
    [KVService.txn, TxnRequest.encode({ failure: [{ requestTxn: { success: [PUT] } }] }), nested(true)],
    [KVService.txn, TxnRequest.encode({ failure: [{ requestTxn: { failure: [PUT] } }] }), nested(false)],
  ];
  for (const [number, [method, request, answer]] of writes.entries()) {
    for (const revision of [6, undefined]) {
      const { send, read, txn, isKept } = playedCluster();
      await read("before")(5);
      const [answerRead, answerTxn] = [read("during"), txn({ success: [GET] }, "during")];
      await send(method, request)(revision, answer);
      await Promise.all([answerRead(5), answerTxn(5, READ_ANSWER)]);
      if (revision !== undefined)
        await Promise.all([read("after")(5), txn({ success: [GET] }, "after")(5, READ_ANSWER)]);
      assert.deepEqual(["before", "during", "after"].filter(isKept), [], `write ${number} at ${revision}`);
    }
  }
});

test("a key that a transaction compared is dropped from the cache", async () => {
  const { read, txn, isKept } = playedCluster();
  await read()(5);
  await txn({ compare: [{ key }] })(6);
  assert.equal(isKept(), false);
});

test("a read at a past revision is not served from the cache once that revision is compacted", async (t) => {
  const { send, probes } = playedCluster();
  const { mock } = t.mock.method(FakeCall.prototype, "fail");
  const read = () => send(KVService.range, RangeRequest.encode({ key, revision: 3, serializable: true }));
  await read()(5);
  await send(KVService.compact, CompactionRequest.encode({ revision: 4 }))(5);
  await read()(5);
  probes[0]!.resolve(new Uint8Array(0));
  await turn();
  assert.match(mock.calls[0]!.arguments[0].message, /compacted/);
});

test("a very large transaction, even a failed one, clears the cache in one pass and blocks older responses", async (t) => {
  const other = { requestDeleteRange: { key: utf8("a"), rangeEnd: utf8("b") } };
  const nested = { requestTxn: { success: Array(100).fill(other) } };
  const answer = { responseTxn: { succeeded: true, responses: Array(100).fill({}) } };
  const { mock } = t.mock.method(RangeCache.prototype, "invalidate");
  for (const revision of [6, undefined]) {
    const { read, txn, isKept } = playedCluster();
    await read("before")(5);
    const answerRead = read("during");
    mock.resetCalls();
    await txn({ success: Array(10).fill(nested) })(revision, { succeeded: true, responses: Array(10).fill(answer) });
    assert.equal(mock.callCount(), 1);
    await answerRead(5);
    if (revision !== undefined) await read("after")(5);
    assert.deepEqual(["before", "during", "after"].filter(isKept), []);
  }
});

test("a request that goes through layers is charged more memory than a forwarded one", (t) => {
  const never = (): Promise<never> => new Promise(() => undefined);
  const counted = (layers: KvLayer | undefined): number => {
    const upstream = { unary: never } as unknown as Upstream;
    const options = { clock: new HandClock(), upstream, layers, keepsOrder: false, counters: new ProxyCounters() };
    const call = new FakeCall();
    const { mock } = t.mock.method(call.charge, "set");
    (kvProxy(options).get(KVService.put.path) as UnaryMethod).handle(call, PutRequest.encode({ key: utf8("k") }));
    return mock.calls.at(-1)!.arguments[1];
  };
  assert.ok(counted({ put: never } as unknown as KvLayer) > 1.5 * counted(undefined));
});
