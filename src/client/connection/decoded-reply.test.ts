/** Tests malformed responses from a fake member. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { FastClock } from "../../../test/support/fast-clock.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import {
  AuthService,
  LeaseKeepAliveResponse,
  LeaseService,
  WatchResponse,
  WatchService,
} from "../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { GrpcMethod, ServerCall } from "../../wire/grpc/server-call.ts";
import { EtcdClient, type EtcdClientOptions } from "../etcd-client.ts";

/** A field that is longer than its message. */
const MALFORMED = Uint8Array.of(0x0a, 0x7f);
const FAILURE = { name: "EtcdError", code: GrpcCode.Internal, message: /^malformed reply/ };

/** The member sends a malformed message on the first stream, and `sound` on later ones. */
async function clientOf(t: TestContext, path: string, sound: Uint8Array, options: EtcdClientOptions = {}) {
  let streams = 0;
  const open = (call: ServerCall): void => {
    const answer = streams++ === 0 ? MALFORMED : sound;
    setCallbacks(call, { onMessage: () => void call.send(answer) });
  };
  const router = new Map<string, GrpcMethod>([
    [AuthService.authenticate.path, { kind: "unary", handle: (call) => call.reply(MALFORMED) }],
    [path, { kind: "stream", clientStreams: true, open }],
  ]);
  const { transport, port } = await echoTransport({ router });
  const client = new EtcdClient({ endpoints: `127.0.0.1:${port}`, ...options });
  t.after(async () => {
    await client.close();
    transport.destroy();
  });
  return client;
}

const CREATED = WatchResponse.encode({ header: { revision: 5 }, created: true });
const RENEWED = LeaseKeepAliveResponse.encode({ id: 1n, ttl: 60 });

test("watches continue on a new stream after a malformed response", async (t) => {
  const watcher = (await clientOf(t, WatchService.watch.path, CREATED)).watch("a");
  const [error] = await once(watcher, "disconnected");
  assert.match(error.message, FAILURE.message);
  assert.equal(await watcher.established, 5);
});

test("leases are renewed on a new stream after a malformed response", async (t) => {
  const client = await clientOf(t, LeaseService.leaseKeepAlive.path, RENEWED, { clock: new FastClock(5) });
  assert.deepEqual(await once(client.leases.keepAlive(1n, 60), "renewed"), [60]);
});

test("a call rejects with an EtcdError when its stream or its login gets a malformed response", async (t) => {
  for (const auth of [undefined, { username: "root", password: "secret" }]) {
    const client = await clientOf(t, LeaseService.leaseKeepAlive.path, RENEWED, { auth });
    await assert.rejects(client.leases.keepAliveOnce(1n), FAILURE);
  }
});
