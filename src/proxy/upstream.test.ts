import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../test/support/fake-call.ts";
import { GrpcCode } from "../base/grpc-code.ts";
import { SILENT_LOGGER } from "../io/logger.ts";
import { GrpcError } from "../net/transport/client/grpc-error.ts";
import { KVService } from "../proto/generated/rpc.ts";
import { ownScope } from "./call-scope.ts";
import { Upstream } from "./upstream.ts";

test("a write goes to the next endpoint only when it has certainly not been done", (t) => {
  const upstream = new Upstream({
    clock: new HandClock(),
    logger: SILENT_LOGGER,
    endpoints: ["127.0.0.1:1", "127.0.0.1:2"],
    tls: undefined,
    keepalive: undefined,
    sendBytesMax: 1,
    receiveBytesMax: 1,
    syncIntervalMs: 0,
  });
  t.after(() => upstream.close());
  for (const unprocessed of [false, true]) {
    const error = new GrpcError({ code: GrpcCode.Unavailable, message: "gone", trailers: [], unprocessed });
    for (const { path } of [KVService.put, KVService.deleteRange, KVService.txn])
      assert.equal(upstream.goesToNext(path, error, 1, ownScope()), unprocessed, path);
  }
});
