/** Tests back-pressure on clients that send requests faster than they get responses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall, HandClock } from "../../../test/support/fake-call.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseService,
  RangeResponse,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../base/proto/generated/rpc.ts";
import type { CallListener } from "../../wire/client/grpc-client-call.ts";
import type { GrpcMethod } from "../../wire/grpc/server-call.ts";
import type { KvLayer } from "./kv/kv-layer.ts";
import { leaseProxy } from "./lease/lease-proxy.ts";
import { ProxyCounters } from "./proxy-counters.ts";
import type { Upstream } from "./upstream.ts";
import type { StartWatch } from "./watch/watch-broadcast.ts";
import { watchProxy } from "./watch/watch-proxy.ts";

const REQUESTS = 1000;
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

function openStream(methods: ReadonlyMap<string, GrpcMethod>, path: string): FakeCall {
  const call = new FakeCall();
  const method = methods.get(path);
  assert.ok(method?.kind === "stream");
  method.open(call);
  return call;
}

test("the proxy stops reading a client's watch requests until the cluster responds", async () => {
  const waiting: ((reply: RangeResponse) => void)[] = [];
  const kv = { range: () => new Promise((resolve) => waiting.push(resolve)) } as unknown as KvLayer;
  const start: StartWatch = (_request, listener) => {
    queueMicrotask(() => listener.onResponse(WatchResponse.create({ created: true })));
    return { cancel: () => undefined };
  };
  const methods = watchProxy({
    start,
    kv,
    counters: new ProxyCounters(),
    clock: new HandClock(),
    logger: SILENT_LOGGER,
  });
  const call = openStream(methods, WatchService.watch.path);
  for (let i = 0; i < REQUESTS; i++) call.onMessage!(WatchRequest.encode({ createRequest: {} }));
  assert.equal(call.receiving, false);
  for (let i = 0; i < REQUESTS; i++) {
    await settled();
    waiting.pop()!(RangeResponse.create());
  }
  await settled();
  assert.equal(call.receiving, true);
});

test("the proxy stops reading a client's keep-alives until the client reads the responses", async () => {
  let listener: CallListener | undefined;
  const upstream = {
    clock: new HandClock(),
    connect: async () => (listens: CallListener) => {
      listener = listens;
      return { send: () => true };
    },
  } as unknown as Upstream;
  const call = openStream(leaseProxy(upstream, undefined), LeaseService.leaseKeepAlive.path);
  call.room = 1;
  for (let i = 0; i < REQUESTS; i++) call.onMessage!(LeaseKeepAliveRequest.encode({ id: 1n }));
  assert.equal(call.receiving, false);
  await settled();
  listener!.onMessage(LeaseKeepAliveResponse.encode({ id: 1n, ttl: 5 }));
  assert.deepEqual([call.sent.length, call.receiving], [REQUESTS, false]);
  call.drain(REQUESTS);
  assert.equal(call.receiving, true);
});
