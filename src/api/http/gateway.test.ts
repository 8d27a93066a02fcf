import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import type { HttpExchange } from "../../net/transport/http/http-exchange.ts";
import { TransportMetrics } from "../../net/transport/server/transport-metrics.ts";
import { Charge } from "../../net/transport/socket/charge.ts";
import { KVService } from "../../proto/generated/rpc.ts";
import { gatewayHandler } from "./gateway.ts";

test("a request that is never finished is cut off after five minutes: the clients' listeners set no limit", async () => {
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
