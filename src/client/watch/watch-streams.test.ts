/** Tests watches that start after their stream's token has expired, against a fake member. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { until } from "../../../test/support/until.ts";
import { utf8Text } from "../../base/bytes.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import {
  AuthenticateResponse,
  AuthService,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { GrpcMethod, ServerCall } from "../../wire/grpc/server-call.ts";
import { EtcdClient } from "../etcd-client.ts";

const REFUSAL = { watchId: -1, created: true, canceled: true, cancelReason: etcdError("InvalidAuthToken").message };

/** `begun` records the key of every watch that the member creates. */
async function member(t: TestContext) {
  let token = 1;
  const begun: string[] = [];
  const streams = new Set<ServerCall>();
  const answer = (call: ServerCall, message: Uint8Array): void => {
    const { createRequest, progressRequest } = WatchRequest.decode(message);
    if (progressRequest !== undefined) call.send(WatchResponse.encode({ header: { revision: 9 }, watchId: -1 }));
    if (createRequest === undefined) return;
    const isValid = call.metadata("token") === String(token);
    if (isValid) begun.push(utf8Text(createRequest.key));
    const created = { header: { revision: 5 }, watchId: createRequest.watchId, created: true };
    call.send(WatchResponse.encode(isValid ? created : REFUSAL));
  };
  const open = (call: ServerCall): void => {
    streams.add(call);
    setCallbacks(call, { onMessage: (message) => answer(call, message), onCancel: () => void streams.delete(call) });
  };
  const login = (call: ServerCall): void => call.reply(AuthenticateResponse.encode({ token: String(token) }));
  const router = new Map<string, GrpcMethod>([
    [AuthService.authenticate.path, { kind: "unary", handle: login }],
    [WatchService.watch.path, { kind: "stream", clientStreams: true, open }],
  ]);
  const { transport, port } = await echoTransport({ router });
  const client = new EtcdClient({ endpoints: `127.0.0.1:${port}`, auth: { username: "root", password: "secret" } });
  t.after(async () => {
    await client.close();
    transport.destroy();
  });
  const watch = async (key: string) => {
    const watcher = client.watch(key);
    await watcher.established;
    return watcher;
  };
  return { watch, begun, streams, expire: () => token++ };
}

test("running watches are not recreated when a new watch needs a new token", async (t) => {
  const { watch, begun, streams, expire } = await member(t);
  const quiet = await watch("quiet");
  expire();
  const [a, b] = await Promise.all([watch("a"), watch("b")]);
  const c = await watch("c");
  assert.deepEqual([begun, streams.size], [["quiet", "a", "b", "c"], 2]);
  const told = Promise.all([quiet, a, b, c].map((watcher) => once(watcher, "progress")));
  a.requestProgress();
  await told;
  await quiet.cancel();
  await until(() => streams.size === 1);
  await Promise.all([a.cancel(), b.cancel(), c.cancel()]);
  await until(() => streams.size === 0);
});

test("running watches get a new token when their stream breaks", async (t) => {
  const { watch, begun, streams, expire } = await member(t);
  const quiet = await watch("quiet");
  expire();
  await watch("a");
  [...streams][0]!.fail(etcdError("NoLeader"));
  await once(quiet, "connected");
  assert.deepEqual(begun, ["quiet", "a", "quiet"]);
});

test("closed streams are reused, and there are never more than eight", async (t) => {
  const { watch, begun, streams, expire } = await member(t);
  let last = await watch("first");
  for (let i = 0; i < 10; i++) {
    expire();
    const next = await watch(`passing ${i}`);
    await last.cancel();
    last = next;
  }
  assert.equal(begun.length, 11);
  for (let i = 0; i < 9; i++) {
    expire();
    await watch(`lasting ${i}`);
  }
  assert.equal(streams.size, 8);
});
