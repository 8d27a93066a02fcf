import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { FakeCall, HandClock } from "../../../test/support/fake-call.ts";
import { GrpcCode } from "../../base/grpc-code.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import {
  ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../proto/generated/rpc.ts";
import type { KvLayer } from "../kv/kv-layer.ts";
import { ProxyCounters } from "../proxy-counters.ts";
import type { UpstreamListener } from "./upstream-watches.ts";
import { watchProxy } from "./watch-proxy.ts";

/** A client's stream with one request, and the watches that the cluster has. */
async function watching(createRequest: Partial<WatchCreateRequest>): Promise<[FakeCall, UpstreamListener[]]> {
  const upstream: UpstreamListener[] = [];
  const method = watchProxy({
    start: (_options, listener) => {
      upstream.push(listener);
      return { cancel: () => void upstream.splice(upstream.indexOf(listener), 1) };
    },
    kv: { range: async () => undefined } as unknown as KvLayer,
    counters: new ProxyCounters(),
    clock: new HandClock(),
    logger: SILENT_LOGGER,
  }).get(WatchService.watch.path);
  assert.ok(method?.kind === "stream");
  const call = new FakeCall();
  method.open(call);
  call.onMessage!(WatchRequest.encode({ createRequest }));
  await turn();
  return [call, upstream];
}

test("a watch that could be too large for the cluster is refused: it would end the stream that others share", async () => {
  const [call, upstream] = await watching({ rangeEnd: new Uint8Array(3 << 20).fill(1) });
  assert.equal(upstream.length, 0);
  assert.equal(WatchResponse.decode(call.sent[0]!).cancelReason, "etcdserver: request is too large");
});

test("a client for which too much waits loses its stream with the code at which clients resume", async () => {
  const [call, upstream] = await watching({ key: Uint8Array.of(1) });
  Object.assign(call, { bufferedBytes: 65 << 20 });
  upstream[0]!.onResponse(WatchResponse.create({ header: ResponseHeader.create({ revision: 1 }), created: true }));
  assert.equal(call.error?.code, GrpcCode.Unavailable);
});

test("a watch whose confirmation is too much for its stream leaves the watch that it has joined", async () => {
  const createRequest = { key: Uint8Array.of(1), startRevision: 5 };
  const [call, upstream] = await watching(createRequest);
  upstream[0]!.onResponse(WatchResponse.create({ header: ResponseHeader.create({ revision: 1 }), created: true }));
  Object.assign(call, { bufferedBytes: 65 << 20 });
  call.onMessage!(WatchRequest.encode({ createRequest }));
  await turn();
  assert.deepEqual([call.error?.code, upstream.length], [GrpcCode.Unavailable, 0]);
});
