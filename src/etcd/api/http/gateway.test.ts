import assert from "node:assert/strict";
import { PassThrough, Readable } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { until } from "../../../../test/support/until.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { KVService, LeaseService, MaintenanceService } from "../../../base/proto/generated/rpc.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { TransportMetrics } from "../../../wire/server/transport-metrics.ts";
import { Charge } from "../../../wire/socket/charge.ts";
import { gatewayHandler } from "./gateway.ts";

test("the gateway aborts a request whose body is still incomplete after five minutes", async () => {
  const clock = new SimulatedClock();
  const gateway = gatewayHandler({
    methods: new Map([[KVService.put.path, { kind: "unary", handle: () => assert.fail("half a request was served") }]]),
    metrics: new TransportMetrics(false),
    clock,
    logger: SILENT_LOGGER,
    messageBytesMax: 1000,
  });
  const body = new PassThrough();
  body.write('{"key":');
  let abortedMs: number | undefined;
  const exchange = {
    method: "POST",
    path: "/v3/kv/put",
    charge: new Charge(),
    header: () => undefined,
    bodyStream: () => body,
    abort() {
      abortedMs = clock.now();
    },
  };
  gateway(exchange as unknown as HttpExchange);
  await clock.run(1_000_000);
  assert.equal(abortedMs, 300_000);
});

/** Posts the body to a gateway that has only this method, and returns the response statuses. */
function posted(path: string, method: [string, GrpcMethod], body: string, cancelled = false): number[] {
  const statuses: number[] = [];
  const exchange = {
    method: "POST",
    path,
    cancelled,
    charge: new Charge(),
    header: () => undefined,
    bodyStream: () => Readable.from([Buffer.from(body)]),
    respond: (status: number) => statuses.push(status),
  };
  gatewayHandler({
    methods: new Map([method]),
    metrics: new TransportMetrics(false),
    clock: new NodeClock(),
    logger: SILENT_LOGGER,
    messageBytesMax: 1000,
  })(exchange as unknown as HttpExchange);
  return statuses;
}

test("a WebSocket that closes before its first message does not start a defragmentation", async (t) => {
  const handle = t.mock.fn();
  const method: [string, GrpcMethod] = [MaintenanceService.defragment.path, { kind: "unary", handle }];
  const statuses = posted("/v3/maintenance/defragment", method, "", true);
  await until(() => statuses.length > 0, "the request is over");
  assert.equal(handle.mock.callCount(), 0);
});

test("a method that throws produces an error response, and its call is cancelled", async (t) => {
  const onCancel = t.mock.fn();
  const handle = (call: ServerCall): void => {
    call.onCancel = onCancel;
    throw new Error("a bug");
  };
  const statuses = posted("/v3/kv/put", [KVService.put.path, { kind: "unary", handle }], "{}");
  await until(() => statuses.length > 0, "it is answered");
  assert.deepEqual([statuses, onCancel.mock.callCount()], [[500], 1]);
});

test("a paused stream receives no more messages from the body until it resumes", async () => {
  const calls: ServerCall[] = [];
  const open = (call: ServerCall): void => {
    call.onMessage = () => {
      calls.push(call);
      call.pauseReceiving();
    };
  };
  posted("/v3/lease/keepalive", [LeaseService.leaseKeepAlive.path, { kind: "stream", open }], "{} {} {}");
  for (const count of [1, 2, 3]) {
    await until(() => calls.length >= count, "the next message comes");
    await nextTurn();
    assert.equal(calls.length, count);
    calls[0]!.resumeReceiving();
  }
});
