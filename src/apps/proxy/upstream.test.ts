import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { FakeCall, HandClock } from "../../../test/support/fake-call.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { KVService, Member } from "../../base/proto/generated/rpc.ts";
import { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { CallScope, ownScope } from "./call-scope.ts";
import { Upstream } from "./upstream.ts";

const ENDPOINTS = ["127.0.0.1:1", "127.0.0.1:2"];

function upstreamOf(t: TestContext, clock = new HandClock(), syncIntervalMs = 0): Upstream {
  const upstream = new Upstream({
    clock,
    logger: SILENT_LOGGER,
    endpoints: ENDPOINTS,
    tls: undefined,
    keepalive: undefined,
    sendBytesMax: 1,
    receiveBytesMax: 1,
    syncIntervalMs,
  });
  t.after(() => upstream.close());
  return upstream;
}

test("a write goes to the next endpoint only if it certainly had no effect", (t) => {
  const upstream = upstreamOf(t);
  for (const unprocessed of [false, true]) {
    const error = new GrpcError({ code: GrpcCode.Unavailable, message: "gone", trailers: [], unprocessed });
    for (const { path } of [KVService.put, KVService.deleteRange, KVService.txn])
      assert.equal(upstream.shouldRetry(path, error, 1, ownScope()), unprocessed, path);
  }
});

test("nothing is sent for a client that has disconnected", async (t) => {
  const call = new FakeCall();
  call.cancel();
  const asked = upstreamOf(t).unary(KVService.put.path, new Uint8Array(0), CallScope.of(call));
  await assert.rejects(asked, { code: GrpcCode.Canceled });
});

test("the dial timeout is twenty seconds, as in grpc-go", async (t) => {
  const clock = new HandClock();
  const dials = t.mock.method(GrpcChannel, "startDialling").mock;
  await assert.rejects(upstreamOf(t, clock).unary(KVService.put.path, new Uint8Array(0), ownScope()));
  assert.equal(dials.calls[0]!.arguments[0].dialTimeoutMs, 20_000);
});

test("an endpoint sync adopts the started voters, and keeps the endpoints if there are none", async (t) => {
  const clock = new HandClock();
  const upstream = upstreamOf(t, clock, 1000);
  const members = [
    Member.create({ name: "learner", isLearner: true, clientURLs: ["http://127.0.0.1:3"] }),
    Member.create({ clientURLs: ["http://127.0.0.1:4"] }),
  ];
  t.mock.method(upstream, "call", async () => ({ members }));
  const synced = async (): Promise<readonly string[]> => {
    clock.advance(1000);
    await turn();
    return upstream.endpoints;
  };
  assert.deepEqual(await synced(), ENDPOINTS);
  members.push(Member.create({ name: "voter", clientURLs: ["http://127.0.0.1:5"] }));
  assert.deepEqual(await synced(), ["http://127.0.0.1:5"]);
});
