/**
 * Tests how a standby handles its source cluster's errors, in the wording of each etcd release, and slow connections.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import {
  AuthenticateRequest,
  AuthenticateResponse,
  AuthService,
  HashKVResponse,
  MaintenanceService,
} from "../../base/proto/generated/rpc.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { SourceCalls } from "./source-calls.ts";
import type { SourceLink } from "./source-link.ts";

/**
 * A fake source that rejects calls with `details` until it has issued a token for the password "secret", the second of
 * two.
 */
function sourceThatSays(details: string): SourceCalls {
  const link: SourceLink = {
    async unary(path, request, { metadata }) {
      if (path === AuthService.authenticate.path) {
        if (AuthenticateRequest.decode(request).password === "secret")
          return AuthenticateResponse.encode({ token: "new" });
        const { message } = ETCD_ERRORS.AuthFailed;
        throw new GrpcError({ code: GrpcCode.InvalidArgument, message, trailers: [], unprocessed: false });
      }
      if (metadata?.["token"] === "new") return HashKVResponse.encode({ hash: 7 });
      throw new GrpcError({ code: GrpcCode.Unknown, message: details, trailers: [], unprocessed: false });
    },
    open: () => assert.fail("no stream is expected"),
    close: () => undefined,
  };
  const dialer = { dial: async () => link, password: () => "secret" };
  return new SourceCalls("http://source:2379", link, { clock: new NodeClock(), dialer, user: "standby" });
}

test("a standby logs in again after an outdated token, also with etcd 3.5's error messages", async () => {
  for (const details of [
    "etcdserver: invalid auth token",
    "auth: invalid auth token",
    "auth: revision in header is old",
  ])
    assert.equal((await sourceThatSays(details).unary(MaintenanceService.hashKV, {})).hash, 7, details);
});

test("a missing role or user causes a SourceRefusal with a hint, also with etcd 3.5's error messages", async () => {
  for (const details of ["etcdserver: permission denied", "auth: permission denied", "auth: user not found"])
    await assert.rejects(sourceThatSays(details).unary(MaintenanceService.hashKV, {}), {
      name: "SourceRefusal",
      message: /the root role/,
    });
});

/** A fake connection on which a response takes `delayMs`, while other streams deliver `bytesPerMs`. */
function sourceBehindQueue(delayMs: number, bytesPerMs: number): { calls: SourceCalls; timeouts: number[] } {
  const timeouts: number[] = [];
  const link = {
    receivedBytes: 1e6,
    async unary(_path, _request, { timeoutMs }) {
      timeouts.push(timeoutMs!);
      link.receivedBytes += bytesPerMs * Math.min(delayMs, timeoutMs!);
      if (delayMs < timeoutMs!) return HashKVResponse.encode({ hash: 7 });
      const message = "context deadline exceeded";
      throw new GrpcError({ code: GrpcCode.DeadlineExceeded, message, trailers: [], unprocessed: false });
    },
    open: () => assert.fail("no stream is expected"),
    close: () => undefined,
  } satisfies SourceLink;
  const dialer = { dial: async () => link, password: () => "" };
  return { calls: new SourceCalls("http://source:2379", link, { clock: new NodeClock(), dialer, user: "" }), timeouts };
}

test("a call succeeds if its response is queued behind a stream on a slow connection", async () => {
  for (const bytesPerMs of [4, 250]) {
    const { calls } = sourceBehindQueue(17_000, bytesPerMs);
    assert.equal((await calls.unary(MaintenanceService.hashKV, {})).hash, 7);
  }
});

test("a call times out after 5 s on an idle connection, and is retried only twice on a busy one", async () => {
  for (const [bytesPerMs, options, expected] of [
    [0, {}, [5000]],
    [2, {}, [5000]],
    [250, {}, [5000, 60_000, 300_000]],
    [250, { timeoutMs: 70_000 }, [70_000]],
  ] as const) {
    const { calls, timeouts } = sourceBehindQueue(Infinity, bytesPerMs);
    await assert.rejects(calls.unary(MaintenanceService.hashKV, {}, options), /deadline exceeded/);
    assert.deepEqual(timeouts, expected);
  }
});
