/** Tests how often a call is sent to a fake member. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { until } from "../../../test/support/until.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { AuthenticateResponse, AuthService, KVService, LeaseService } from "../../base/proto/generated/rpc.ts";
import type { GrpcMethod, ServerCall } from "../../wire/grpc/server-call.ts";
import { EtcdClient } from "../etcd-client.ts";
import { op } from "../kv/operation.ts";

const ATTEMPTS = 5;

/** A client whose logins succeed, and whose other calls go to `handle`. */
async function clientOf(t: TestContext, handle: (call: ServerCall) => void) {
  const calls: ServerCall[] = [];
  const router = new Map<string, GrpcMethod>();
  for (const { path } of [...Object.values(KVService), LeaseService.leaseGrant])
    router.set(path, { kind: "unary", handle: (call) => handle(calls[calls.push(call) - 1]!) });
  const login = AuthenticateResponse.encode({ token: "t" });
  router.set(AuthService.authenticate.path, { kind: "unary", handle: (call) => call.reply(login) });
  const member = await echoTransport({ router });
  const client = new EtcdClient({
    endpoints: `127.0.0.1:${member.port}`,
    auth: { username: "u", password: "p" },
    attemptsMax: ATTEMPTS,
    retryDelayMs: 0,
  });
  t.after(() => client.close().then(() => member.transport.close(0)));
  const arrivals = async (call: Promise<unknown>): Promise<number> => {
    await assert.rejects(call);
    return calls.splice(0).length;
  };
  return { client, calls, arrivals };
}

test("after an error with an unknown outcome, only read-only calls are retried", async (t) => {
  const { client, arrivals } = await clientOf(t, (call) => call.fail(etcdError("Timeout")));
  const [get, put] = [op.get("k"), op.put("k", "v")];
  const writes = [
    () => client.put("k", "v"),
    () => client.delete("k"),
    () => client.compact(1),
    () => client.lease(60),
    () => client.txn().then(get, put).commit(),
    () => client.txn().then(get).else(op.delete("k")).commit(),
    () => client.txn().then(client.txn().else(put).asOperation()).commit(),
    () => client.stm((transaction) => transaction.put("k", "v")),
  ];
  for (const write of writes) assert.equal(await arrivals(write()), 1, String(write));
  assert.equal(await arrivals(client.get("k")), ATTEMPTS);
  assert.equal(await arrivals(client.txn().then(client.txn().then(get).asOperation()).else(get).commit()), ATTEMPTS);
});

test("a write that certainly had no effect is retried, and a rejected read is not", async (t) => {
  let refusal: Parameters<ServerCall["fail"]>[0] = { code: GrpcCode.Unknown, message: "raft proposal dropped" };
  const { client, arrivals } = await clientOf(t, (call) => call.fail(refusal));
  assert.equal(await arrivals(client.put("k", "v")), ATTEMPTS);
  refusal = etcdError("PermissionDenied");
  assert.equal(await arrivals(client.get("k")), 1);
  // The call is sent with its first token and with two new ones.
  refusal = etcdError("InvalidAuthToken");
  assert.equal(await arrivals(client.put("k", "v")), 3);
});

test("a write aborted during the login is never sent, and one aborted in flight is cancelled", async (t) => {
  const { client, calls } = await clientOf(t, () => undefined);
  const [early, late] = [new AbortController(), new AbortController()];
  const writes = [client.put("k", "v", { signal: early.signal }), client.delete("k", { signal: late.signal })];
  const ended = Promise.all(writes.map((write) => assert.rejects(write, { kind: "Aborted" })));
  early.abort();
  await until(() => calls.length > 0);
  assert.equal(calls[0]!.method, KVService.deleteRange.path);
  late.abort();
  await ended;
  await until(() => calls[0]!.cancelled);
});
