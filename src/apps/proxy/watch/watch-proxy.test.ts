import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { FakeCall, HandClock } from "../../../../test/support/fake-call.ts";
import { liveBytes } from "../../../../test/support/garbage.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import {
  FilterType,
  ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../../base/proto/generated/rpc.ts";
import { Charge, type ChargeKind } from "../../../wire/socket/charge.ts";
import type { KvLayer } from "../kv/kv-layer.ts";
import { ProxyCounters } from "../proxy-counters.ts";
import type { UpstreamListener } from "./upstream-watches.ts";
import { watchProxy } from "./watch-proxy.ts";

/** A client's stream with one request, and the watches on the cluster. */
async function watching(
  createRequest: Partial<WatchCreateRequest>,
  range: (...read: Parameters<KvLayer["range"]>) => Promise<unknown> = async () => undefined,
): Promise<[FakeCall, UpstreamListener[]]> {
  const upstream: UpstreamListener[] = [];
  const method = watchProxy({
    start: (_options, listener) => {
      upstream.push(listener);
      return { cancel: () => void upstream.splice(upstream.indexOf(listener), 1) };
    },
    kv: { range } as unknown as KvLayer,
    counters: new ProxyCounters(),
    clock: new HandClock(),
    logger: SILENT_LOGGER,
  }).get(WatchService.watch.path);
  assert.ok(method?.kind === "stream");
  const call = Object.assign(new FakeCall(), { metadata: (name: string) => (name === "token" ? "alice" : undefined) });
  method.open(call);
  call.onMessage!(WatchRequest.encode({ createRequest }));
  await turn();
  return [call, upstream];
}

test("a watch request that may be too large for the cluster is rejected, to protect the shared stream", async () => {
  const [call, upstream] = await watching({ rangeEnd: new Uint8Array(3 << 20).fill(1) });
  assert.equal(upstream.length, 0);
  assert.equal(WatchResponse.decode(call.sent[0]!).cancelReason, "etcdserver: request is too large");
});

test("a client with too much buffered data loses its stream, with a code that makes it resume", async () => {
  const [call, upstream] = await watching({ key: Uint8Array.of(1) });
  Object.assign(call, { bufferedBytes: 65 << 20 });
  upstream[0]!.onResponse(WatchResponse.create({ header: ResponseHeader.create({ revision: 1 }), created: true }));
  assert.equal(call.error?.code, GrpcCode.Unavailable);
});

test("a watch whose create response overflows its stream leaves the broadcast that it joined", async () => {
  const createRequest = { key: Uint8Array.of(1), startRevision: 5 };
  const [call, upstream] = await watching(createRequest);
  upstream[0]!.onResponse(WatchResponse.create({ header: ResponseHeader.create({ revision: 1 }), created: true }));
  Object.assign(call, { bufferedBytes: 65 << 20 });
  call.onMessage!(WatchRequest.encode({ createRequest }));
  await turn();
  assert.deepEqual([call.error?.code, upstream.length], [GrpcCode.Unavailable, 0]);
});

/** Summarizes the responses sent to the client, one line each. */
async function answersTo(call: FakeCall, ...requests: Parameters<typeof WatchRequest.encode>[0][]): Promise<string[]> {
  call.sent.length = 0;
  for (const request of requests) call.onMessage!(WatchRequest.encode(request));
  await turn();
  return call.sent
    .map((message) => WatchResponse.decode(message))
    .map(({ watchId, canceled, cancelReason }) =>
      `${watchId} ${canceled ? `canceled ${cancelReason}` : "created"}`.trim(),
    );
}

const KEY = Uint8Array.of(5);
const CREATED = WatchResponse.create({ header: ResponseHeader.create({ revision: 1 }), created: true });

test("a cancel request gets one response, and the last one cancels the cluster watch", async () => {
  const createRequest = { key: KEY, startRevision: 5 };
  const [call, upstream] = await watching({ ...createRequest, watchId: 1 });
  upstream[0]!.onResponse(CREATED);
  assert.deepEqual(await answersTo(call, { createRequest }, { createRequest }), ["0 created", "2 created"]);
  const cancel = (...ids: number[]): Promise<string[]> =>
    answersTo(call, ...ids.map((watchId) => ({ cancelRequest: { watchId } })));
  assert.deepEqual([await cancel(1, 1, 0), upstream.length], [["1 canceled", "0 canceled"], 1]);
  assert.deepEqual([await cancel(2), upstream.length], [["2 canceled"], 0]);
});

test("a compacted watch stays until the client cancels it, as on a member, but a rejected watch is removed", async () => {
  for (const [end, answers] of [
    [{ compactRevision: 9 }, ["0 canceled"]],
    [{ cancelReason: "denied" }, []],
  ] as const) {
    const [call, upstream] = await watching({ key: KEY, startRevision: 5 });
    upstream[0]!.onResponse(CREATED);
    upstream[0]!.onResponse(WatchResponse.create({ canceled: true, ...end }));
    const cancelRequest = { watchId: 0 };
    assert.deepEqual(await answersTo(call, { cancelRequest }, { cancelRequest }), answers);
  }
});

test("a duplicate ID, an empty range and a negative revision are rejected, and the stream stays open", async () => {
  const [call, upstream] = await watching({ key: KEY, watchId: 1 });
  upstream[0]!.onResponse(CREATED);
  const odd = [{ watchId: 1 }, { rangeEnd: KEY }, { startRevision: -1 }];
  assert.deepEqual(await answersTo(call, ...odd.map((fields) => ({ createRequest: { key: KEY, ...fields } }))), [
    "-1 canceled mvcc: duplicate watch ID provided on the WatchStream",
    "-1 canceled",
    "-1 canceled etcdserver: mvcc: required revision has been compacted",
  ]);
  assert.deepEqual([call.finished, upstream.length], [false, 1]);
});

test("a watch is authorized by reading its whole range with its own token", async () => {
  const reads: unknown[] = [];
  const [call, upstream] = await watching(
    { key: Uint8Array.of(1), rangeEnd: Uint8Array.of(9) },
    async ({ key, rangeEnd }, { token }) => {
      reads.push([...key, ...rangeEnd, token]);
      throw etcdError("PermissionDenied");
    },
  );
  assert.deepEqual([reads, upstream], [[[1, 9, "alice"]], []]);
  assert.equal(WatchResponse.decode(call.sent[0]!).cancelReason, "etcdserver: permission denied");
});

test("no cluster watch remains after a cancel, or after a client disconnects during the permission check", async () => {
  const createRequest = { key: Uint8Array.of(1) };
  const [call, upstream] = await watching(createRequest);
  upstream[0]!.onResponse(WatchResponse.create({ created: true }));
  call.onMessage!(WatchRequest.encode({ cancelRequest: { watchId: 0 } }));
  const checked = Promise.withResolvers<void>();
  const [gone, ofGone] = await watching(createRequest, () => checked.promise);
  gone.cancel();
  checked.resolve();
  await turn();
  assert.deepEqual([upstream, ofGone], [[], []]);
});

test("a watch is charged to its client until it is cancelled, and a request until it has a response", async (t) => {
  const { mock } = t.mock.method(Charge.prototype, "set");
  const setBytes = (kind: ChargeKind): number[] =>
    mock.calls.filter((each) => each.arguments[0] === kind).map((each) => each.arguments[1]);
  const [call, upstream] = await watching({ key: new Uint8Array(10_000) });
  upstream[0]!.onResponse(CREATED);
  assert.ok(setBytes("watches").at(-1)! > 10_000);
  await answersTo(call, { cancelRequest: { watchId: 0 } });
  assert.equal(setBytes("watches").at(-1), 0);
  const [ofStream, withRequest, ...later] = setBytes("request");
  assert.ok(withRequest! > ofStream! + 10_000);
  assert.equal(later.at(-1), ofStream);
});

test("a client that closes its side of the stream loses its watches, as with etcd's proxy", async () => {
  const [call, upstream] = await watching({ key: KEY });
  call.onHalfClose!();
  await turn();
  assert.deepEqual([call.error?.code, upstream], [GrpcCode.Canceled, []]);
});

test("a watch with an empty key is authorized by a read of all keys", async () => {
  const reads: number[][] = [];
  await watching({}, async ({ key, rangeEnd }) => reads.push([...key, ...rangeEnd]));
  assert.deepEqual(reads, [[0, 0]]);
});

test("a queued request is not decoded yet, and a watch retains only the request's keys", async () => {
  const heldBytes = async (): Promise<number> => {
    await turn();
    return liveBytes();
  };
  const filters = Array.from({ length: 500_000 }, () => FilterType.NOPUT);
  const message = WatchRequest.encode({ createRequest: { key: KEY, rangeEnd: Uint8Array.of(9), filters } });
  const [call, upstream] = await watching({ key: Uint8Array.of(1) });
  const before = await heldBytes();
  for (let i = 0; i < 8; i++) call.onMessage!(message);
  assert.ok((await heldBytes()) - before < 8 * message.length + 2e6, "they wait for the first watch");
  for (let i = 0; i <= 8; i++) {
    upstream.at(-1)!.onResponse(CREATED);
    await turn();
  }
  assert.ok((await heldBytes()) - before < 2e6, "they watch");
  assert.deepEqual([call.sent.length, call.finished], [9, false]);
});

test("when memory is short, a stream's first watch is rejected, and a later one waits while cancels proceed", async (t) => {
  const [call, upstream] = await watching({ key: KEY });
  upstream[0]!.onResponse(CREATED);
  t.mock.method(Charge.prototype, "admits", () => false);
  assert.deepEqual([await answersTo(call, { createRequest: { key: Uint8Array.of(9) } }), call.error], [[], undefined]);
  assert.equal((await answersTo(call, { cancelRequest: { watchId: 0 } })).length, 1);
  const [newcomer] = await watching({ key: KEY });
  assert.deepEqual([newcomer.error?.code, upstream], [GrpcCode.Unavailable, []]);
});
