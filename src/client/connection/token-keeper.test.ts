/**
 * Tests that the client recovers transparently from tokens that are forgotten, not yet issued, or temporarily
 * unavailable.
 */

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { freePort } from "../../../test/support/free-port.ts";
import { withoutLongTimers } from "../../../test/support/long-timers.ts";
import { until } from "../../../test/support/until.ts";
import { utf8 } from "../../base/bytes.ts";
import { type EtcdErrorName, etcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import {
  AuthenticateResponse,
  AuthService,
  KVService,
  LeaseKeepAliveResponse,
  LeaseService,
  MaintenanceService,
  PutResponse,
  SnapshotResponse,
  WatchResponse,
  WatchService,
} from "../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import { SimpleTokens } from "../../etcd/api/services/auth/simple-tokens.ts";
import { type Etcd, startEtcd } from "../../start/index.ts";
import { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import type { GrpcMethod, ServerCall } from "../../wire/grpc/server-call.ts";
import { EtcdClient } from "../etcd-client.ts";
import { Caller } from "./caller.ts";
import { ConnectionPool, type OnChannel, type PoolOptions } from "./connection-pool.ts";
import { parseEndpoint } from "./endpoint.ts";
import { TokenKeeper } from "./token-keeper.ts";

const auth = { username: "root", password: "secret" };
const POOL_OPTIONS: PoolOptions = {
  clock: new NodeClock(),
  tls: undefined,
  dialTimeoutMs: 5000,
  keepalive: {},
  userAgent: "",
  messageBytesMax: 1000,
};

async function enableAuth(etcd: Etcd): Promise<void> {
  await using admin = new EtcdClient({ endpoints: etcd.clientUrl });
  await admin.auth.addUser(auth.username, auth.password);
  await admin.auth.addRole("root");
  await admin.auth.grantRole("root", "root");
  await admin.auth.enable();
}

/** `use` may restart the server, which then forgets all tokens. */
async function withServer(use: (client: EtcdClient, stop: () => Promise<() => Promise<void>>) => Promise<void>) {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-tokens-"));
  let etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port } = etcd;
  const client = new EtcdClient({ endpoints: etcd.clientUrl, auth });
  try {
    await enableAuth(etcd);
    await use(client, async () => {
      await etcd.close();
      return async () => {
        etcd = await startEtcd({ dataDir, port });
      };
    });
  } finally {
    await client.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
}

test("a read that was retried many times during an outage still gets a new token", async () => {
  await withServer(async (client, stop) => {
    await client.put("a", "1");
    const start = await stop();
    const reading = client.get("a");
    await delay(400);
    await start();
    assert.equal((await reading)?.value, "1");
  });
});

test("a stream restarts with a new token when the server has forgotten the old one", async () => {
  await withServer(async (client, stop) => {
    await client.put("a", "1");
    await (await stop())();
    const keys: string[] = [];
    for await (const { key } of client.entries({ prefix: "" })) keys.push(key);
    assert.deepEqual(keys, ["a"]);
    await (await stop())();
    let bytes = 0;
    for await (const piece of client.maintenance.snapshot()) bytes += piece.length;
    assert.ok(bytes > 0);
  });
});

test("the first call waits for a server that is down, whether or not it needs a token", async () => {
  await withServer(async (client, stop) => {
    const start = await stop();
    const writing = client.put("a", "1");
    await delay(200);
    await start();
    assert.equal((await writing).header.revision, 2);
  });
});

test("a client created before authentication was enabled gets a token afterwards", async () => {
  const etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl, auth });
  try {
    await client.put("a", "1");
    await enableAuth(etcd);
    assert.equal((await client.get("a"))?.value, "1");
    await client.watch("a").established;
  } finally {
    await client.close();
    await etcd.close();
  }
});

test("a call's timeout applies while its token is fetched", { timeout: 60_000 }, async () => {
  const silent = createServer();
  await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
  const { port } = silent.address() as AddressInfo;
  const client = new EtcdClient({ endpoints: `127.0.0.1:${port}`, auth, dialTimeoutMs: 5000 });
  await withoutLongTimers(() => assert.rejects(client.get("a", { timeoutMs: 100 }), { kind: "CallTimeout" }));
  await client.close();
  silent.close();
});

/** A client whose token is from a later Raft index than its server has, as after a restore from a snapshot. */
async function clientAfterRestore(t: TestContext): Promise<EtcdClient> {
  const old = await startEtcd({ port: await freePort() });
  const client = new EtcdClient({ endpoints: old.clientUrl, auth });
  t.after(() => client.close());
  await using writer = new EtcdClient({ endpoints: old.clientUrl });
  await Promise.all(Array.from({ length: 50 }, () => writer.put("key", "")));
  await enableAuth(old);
  await client.get("key");
  await old.close();
  const restored = await startEtcd({ port: old.port });
  t.after(() => restored.close());
  await enableAuth(restored);
  return client;
}

/**
 * A client of a restored member that, like etcd, never responds to the old token. `held` counts the calls that sent
 * that token.
 */
async function clientAfterEtcdRestore(t: TestContext): Promise<{ client: EtcdClient; held: () => number }> {
  const { identify } = SimpleTokens.prototype;
  const { mock } = t.mock.method(SimpleTokens.prototype, "identify");
  const client = await clientAfterRestore(t);
  const old = mock.calls[0]!.arguments[0];
  let held = 0;
  mock.mockImplementation(function (this: SimpleTokens, ...args: Parameters<typeof identify>) {
    if (args[0] === old) held++;
    else identify.apply(this, args);
  });
  return { client, held: () => held };
}

test("calls that time out while a restored member waits for their login get a new token", async (t) => {
  const { client } = await clientAfterEtcdRestore(t);
  await until(async () => (await client.count("key", { timeoutMs: 200 }).catch(() => undefined)) === 0);
});

test("a watch does not send its old token to a restored member, where etcd would never respond", async (t) => {
  const { client, held } = await clientAfterEtcdRestore(t);
  // Allow the login as much time as this machine needs.
  t.mock.method(AbortSignal, "timeout", () => new AbortController().signal);
  await client.watch("key").established;
  assert.equal(held(), 0);
});

test("streams opened with the old token switch to the new one after a slow or failed login", async (t) => {
  const { client, held } = await clientAfterEtcdRestore(t);
  const { mock } = t.mock.method(TokenKeeper.prototype, "refresh", () => Promise.resolve(undefined));
  const refusals = t.mock.method(TokenKeeper.prototype, "forget");
  const answered = Promise.all([client.watch("key").established, once(client.leases.keepAlive(1n, 60), "lost")]);
  await until(() => held() >= 2);
  mock.restore();
  await answered;
  assert.equal(refusals.mock.callCount(), 0);
});

test("streams whose old token a restored member rejects at once get a new one", async (t) => {
  const client = await clientAfterRestore(t);
  t.mock.method(TokenKeeper.prototype, "refresh", () => Promise.resolve(undefined));
  const refusals = t.mock.method(TokenKeeper.prototype, "forget");
  const watcher = client.watch("key");
  await Promise.all([watcher.established, once(client.leases.keepAlive(1n, 60), "lost")]);
  assert.ok(refusals.mock.callCount() > 0);
  await client.put("key", "new");
  assert.equal((await watcher.next()).value?.kv.value, "new");
});

test("a timeout does not cause a new login while the token's connection is up", async () => {
  await withServer(async (client) => {
    const pool = new ConnectionPool(POOL_OPTIONS, [parseEndpoint(client.endpoints[0]!, false)]);
    const tokens = new TokenKeeper(pool, auth);
    await tokens.renew();
    const { token } = tokens;
    await tokens.refresh();
    pool.close();
    assert.equal(tokens.token, token);
  });
});

test("a late rejection of an old token keeps the new token", async () => {
  await withServer(async (client) => {
    await client.put("a", "1");
    const pool = new ConnectionPool(
      POOL_OPTIONS,
      client.endpoints.map((text) => parseEndpoint(text, false)),
    );
    const tokens = new TokenKeeper(pool, auth);
    await tokens.renew();
    const old = tokens.token;
    tokens.forget(old);
    assert.ok(tokens.isMissing);
    await tokens.renew();
    tokens.forget(old);
    assert.ok(!tokens.isMissing && tokens.token !== old);
    pool.close();
  });
});

test("a login that times out is retried, like one that found no connection", async () => {
  /** The first login gets no response, as if the member had no leader for longer than the login timeout. */
  class LatePool extends ConnectionPool {
    logins = 0;
    override whenReady(onChannel: OnChannel): () => void {
      if (this.logins++ > 0) return super.whenReady(onChannel);
      const late = new GrpcError({
        code: GrpcCode.DeadlineExceeded,
        message: "late",
        trailers: [],
        unprocessed: false,
      });
      onChannel({ unary: () => Promise.reject(late) } as unknown as GrpcChannel, undefined);
      return () => undefined;
    }
  }
  await using etcd = await startEtcd();
  await enableAuth(etcd);
  const { clock } = POOL_OPTIONS;
  const pool = new LatePool(POOL_OPTIONS, [parseEndpoint(etcd.clientUrl, false)]);
  const tokens = new TokenKeeper(pool, auth);
  const caller = new Caller({ clock, pool, tokens, timeoutMs: undefined, attemptsMax: 100, retryDelayMs: 1 });
  try {
    const { count } = await caller.unary(KVService.range, { key: utf8("a") }, "read");
    assert.equal(count, 0);
    assert.ok(pool.logins > 1);
  } finally {
    caller.close();
    pool.close();
  }
});

/** Starts a fake member with these methods, and returns its endpoint. */
async function played(t: TestContext, methods: Record<string, GrpcMethod>): Promise<string> {
  const { transport, port } = await echoTransport({ router: new Map(Object.entries(methods)) });
  t.after(() => transport.close(0));
  return `127.0.0.1:${port}`;
}

test("the login timeout is the dial timeout, and at least five seconds", async (t) => {
  const endpoints = await played(t, {});
  const { mock } = t.mock.method(GrpcChannel.prototype, "unary");
  for (const dialTimeoutMs of [4000, 30_000]) {
    await using client = new EtcdClient({ endpoints, auth, dialTimeoutMs });
    await assert.rejects(client.get("a"), { code: GrpcCode.Unimplemented });
  }
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[2]?.timeoutMs),
    [5000, 30_000],
  );
});

test("a new token is first sent to the member that issued it", async (t) => {
  // This member is partitioned and learns of no login.
  let refusals = 0;
  const refuse = (call: ServerCall): void => {
    refusals++;
    call.fail(etcdError("InvalidAuthToken"));
  };
  const endpoint = await played(t, { [KVService.put.path]: { kind: "unary", handle: refuse } });
  await using etcd = await startEtcd();
  await enableAuth(etcd);
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth });
  await client.put("a", "");
  client.setEndpoints([etcd.clientUrl, endpoint]);
  while (refusals < 3) await client.put("a", "");
});

const TOKEN = AuthenticateResponse.encode({ token: "given" });

/** A client of two members: one issues and accepts tokens, and the other learns of no login. */
async function oneIgnorant(t: TestContext): Promise<EtcdClient> {
  let refusals = 0;
  const refuse = (call: ServerCall): void => {
    refusals++;
    call.fail(etcdError("InvalidAuthToken"));
  };
  let logins = 0;
  const login = (call: ServerCall): void => call.reply(AuthenticateResponse.encode({ token: `token.${logins++}` }));
  const endpoints = await Promise.all([
    played(t, {
      [AuthService.authenticate.path]: { kind: "unary", handle: login },
      [KVService.range.path]: { kind: "unary", handle: (call) => call.reply(new Uint8Array(0)) },
      [KVService.rangeStream.path]: { kind: "stream", open: (call) => call.end() },
    }),
    played(t, {
      [AuthService.authenticate.path]: { kind: "unary", handle: (call) => call.fail(etcdError("Timeout")) },
      [KVService.range.path]: { kind: "unary", handle: refuse },
    }),
  ]);
  const client = new EtcdClient({ endpoints, auth, retryDelayMs: 1 });
  t.after(() => client.close());
  while (refusals === 0) await client.get("a");
  return client;
}

test("no concurrent call fails because one member knows no token", async (t) => {
  const client = await oneIgnorant(t);
  await Promise.all(Array.from({ length: 64 }, () => client.get("a")));
});

test("entries() moves away from a member that knows no token", async (t) => {
  const client = await oneIgnorant(t);
  await Promise.all([1, 2].map(() => client.entries({ prefix: "a" }).next()));
});

test("renewals move from an unresponsive member to one where their unused token has expired", async (t) => {
  let logins = 0;
  const login = (call: ServerCall): void => call.reply(AuthenticateResponse.encode({ token: `token.${logins++}` }));
  const asked = Promise.withResolvers<void>();
  const silent = await played(t, {
    [AuthService.authenticate.path]: { kind: "unary", handle: (call) => void (logins === 0 && login(call)) },
    [LeaseService.leaseKeepAlive.path]: { kind: "stream", clientStreams: true, open: () => asked.resolve() },
  });
  const renew = (call: ServerCall): void => {
    if (call.metadata("token") === "token.0") call.fail(etcdError("InvalidAuthToken"));
    else call.send(LeaseKeepAliveResponse.encode({ id: 1n, ttl: 1 }));
  };
  const good = await played(t, {
    [AuthService.authenticate.path]: { kind: "unary", handle: login },
    [LeaseService.leaseKeepAlive.path]: { kind: "stream", clientStreams: true, open: renew },
  });
  await using client = new EtcdClient({ endpoints: silent, auth });
  const renewed = once(client.leases.keepAlive(1n, 1), "renewed", { signal: AbortSignal.timeout(20_000) });
  await asked.promise;
  client.setEndpoints([silent, good]);
  await renewed;
});

test("the old token is no longer sent after authentication is disabled, because etcd 3.4.23 rejects it", async (t) => {
  let logins = 0;
  const login = (call: ServerCall): void =>
    logins++ === 0 ? call.reply(TOKEN) : call.fail(etcdError("AuthNotEnabled"));
  const put = (call: ServerCall): void =>
    call.metadata("token") === undefined
      ? call.reply(PutResponse.encode({}))
      : call.fail(etcdError("InvalidAuthToken"));
  const endpoints = await played(t, {
    [AuthService.authenticate.path]: { kind: "unary", handle: login },
    [KVService.put.path]: { kind: "unary", handle: put },
  });
  await using client = new EtcdClient({ endpoints, auth });
  await client.put("a", "");
  assert.equal(logins, 2);
});

/** Sends this response to every request on a watch stream. */
function answering(response: Parameters<typeof WatchResponse.encode>[0]): GrpcMethod {
  const open = (call: ServerCall): void =>
    setCallbacks(call, { onMessage: () => void call.send(WatchResponse.encode(response)) });
  return { kind: "stream", clientStreams: true, open };
}

for (const refusal of ["raft proposal dropped", "etcdserver: too many requests"])
  test(`a login that gets "${refusal}" is made again, for a write and for a watch`, async (t) => {
    let logins = 0;
    const login = (call: ServerCall): void =>
      logins++ % 2 === 0 ? call.fail(textError(GrpcCode.Unknown, refusal)) : call.reply(TOKEN);
    const endpoints = await played(t, {
      [AuthService.authenticate.path]: { kind: "unary", handle: login },
      [KVService.put.path]: { kind: "unary", handle: (call) => call.reply(PutResponse.encode({})) },
      [WatchService.watch.path]: answering({ watchId: 1, created: true }),
    });
    await using writer = new EtcdClient({ endpoints, auth });
    await writer.put("a", "");
    await using watching = new EtcdClient({ endpoints, auth });
    await watching.watch("a").established;
    assert.equal(logins, 4);
  });

test("a watch whose new tokens are all rejected backs off between logins", async (t) => {
  let logins = 0;
  const login = (call: ServerCall): void => {
    logins++;
    call.reply(TOKEN);
  };
  const cancelReason = etcdError("InvalidAuthToken").message;
  const endpoints = await played(t, {
    [AuthService.authenticate.path]: { kind: "unary", handle: login },
    [WatchService.watch.path]: answering({ watchId: -1, created: true, canceled: true, cancelReason }),
  });
  await using client = new EtcdClient({ endpoints, auth });
  // Time moves only below, so each timer is set to the full backoff.
  let nowMs = Math.ceil(POOL_OPTIONS.clock.now());
  t.mock.method(NodeClock.prototype, "now", () => nowMs);
  const timers = t.mock.method(NodeClock.prototype, "setTimer");
  await once(client.watch("a"), "disconnected");
  for (const backoffMs of [20, 40, 80, 160, 320]) {
    await until(() => timers.mock.calls.some((call) => call.arguments[0] === backoffMs));
    nowMs += backoffMs;
  }
  assert.ok(logins <= 7, `${logins} logins`);
});

test("a response stream that has delivered data is not restarted with a new token", async (t) => {
  const open = (call: ServerCall): void => {
    call.send(SnapshotResponse.encode({ blob: utf8("head") }));
    call.fail(etcdError("InvalidAuthToken"));
  };
  const endpoints = await played(t, {
    [AuthService.authenticate.path]: { kind: "unary", handle: (call) => call.reply(TOKEN) },
    [MaintenanceService.snapshot.path]: { kind: "stream", open },
  });
  await using client = new EtcdClient({ endpoints, auth });
  const chunks = client.maintenance.snapshot();
  assert.equal((await chunks.next()).value?.length, 4);
  await assert.rejects(chunks.next(), { kind: "InvalidAuthToken" });
});

test("a watch stream that was replaced is cancelled", async (t) => {
  const streams = new EventEmitter();
  const cancelReason = etcdError("InvalidAuthToken").message;
  const refusal = WatchResponse.encode({ watchId: -1, created: true, canceled: true, cancelReason });
  const open = (call: ServerCall): void =>
    setCallbacks(call, { onMessage: () => void call.send(refusal), onCancel: () => void streams.emit("cancelled") });
  const endpoints = await played(t, {
    [AuthService.authenticate.path]: { kind: "unary", handle: (call) => call.reply(TOKEN) },
    [WatchService.watch.path]: { kind: "stream", clientStreams: true, open },
  });
  await using client = new EtcdClient({ endpoints, auth });
  client.watch("a");
  await once(streams, "cancelled", { signal: AbortSignal.timeout(10_000) });
});

test("a keep-alive stream that was replaced is cancelled", async (t) => {
  const streams = new EventEmitter();
  const keepSilent = (call: ServerCall): void => {
    setCallbacks(call, { onCancel: () => void streams.emit("cancelled") });
    streams.emit("opened");
  };
  const renew = (call: ServerCall): void => void call.send(LeaseKeepAliveResponse.encode({ id: 1n, ttl: 60 }));
  const member = (open: (call: ServerCall) => void): Promise<string> =>
    played(t, { [LeaseService.leaseKeepAlive.path]: { kind: "stream", clientStreams: true, open } });
  const [silent, good] = await Promise.all([member(keepSilent), member(renew)]);
  await using client = new EtcdClient({ endpoints: silent });
  client.leases.keepAlive(1n, 1);
  await once(streams, "opened");
  client.setEndpoints([silent, good]);
  await once(streams, "cancelled", { signal: AbortSignal.timeout(10_000) });
});

/**
 * A client whose connection has just broken, with a member that never responds to its first token. Later logins first
 * fail with `refusals`.
 */
async function withIgnoredToken(t: TestContext, refusals: EtcdErrorName[]) {
  const writtenWith: unknown[] = [];
  let logins = 0;
  const login = (call: ServerCall): void => {
    const refusal = logins++ === 0 ? undefined : refusals.shift();
    if (refusal !== undefined) call.fail(etcdError(refusal));
    else call.reply(AuthenticateResponse.encode({ token: logins === 1 ? "old" : "new" }));
  };
  const handle = (call: ServerCall): void => {
    if (call.method === KVService.put.path) writtenWith.push(call.metadata("token"));
    const isSnapshot = call.method === MaintenanceService.snapshot.path;
    const response = isSnapshot ? SnapshotResponse.encode({ blob: utf8("head") }) : new Uint8Array(0);
    if (call.metadata("token") === "new") call.reply(response);
  };
  const router = new Map<string, GrpcMethod>([
    [AuthService.authenticate.path, { kind: "unary", handle: login }],
    [KVService.put.path, { kind: "unary", handle }],
    [KVService.range.path, { kind: "unary", handle }],
    [MaintenanceService.snapshot.path, { kind: "stream", open: handle }],
    [WatchService.watch.path, { kind: "stream", open: handle }],
    [MaintenanceService.defragment.path, { kind: "unary", handle: (call) => call.reply(new Uint8Array(0)) }],
    [LeaseService.leaseLeases.path, { kind: "unary", handle: (call) => call.reply(new Uint8Array(0)) }],
    [KVService.deleteRange.path, { kind: "unary", handle: () => way.cut() }],
  ]);
  const { transport, port } = await echoTransport({ router });
  const way = await CutProxy.start(port);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${way.port}`, auth, retryDelayMs: 1 });
  t.after(() => Promise.all([client.close(), way.close(), transport.close(0)]));
  await assert.rejects(client.delete("a"));
  // The client does not treat a signal as a timeout.
  return { client, writtenWith, options: { signal: AbortSignal.timeout(10_000) } };
}

test("a read without a timeout that hangs on a restored etcd is retried after a login", async (t) => {
  const { client, options } = await withIgnoredToken(t, ["Timeout"]);
  await client.get("a", options);
});

test("snapshot() and entries() that hang on a restored etcd are retried after a login", async (t) => {
  const first = await withIgnoredToken(t, ["Timeout"]);
  await first.client.maintenance.snapshot(first.options).next();
  const second = await withIgnoredToken(t, ["Timeout"]);
  await second.client.entries({ prefix: "a" }, second.options).next();
});

test("a write without a timeout waits for a login instead of using a token in doubt, unless the password is rejected", async (t) => {
  const { client, options, writtenWith } = await withIgnoredToken(t, ["AuthFailed", "Timeout"]);
  await assert.rejects(client.put("a", "", options), { kind: "AuthFailed" });
  await client.put("a", "", options);
  assert.deepEqual(writtenWith, ["new"]);
});

test("reads and watches that hang on a restored etcd fail when it rejects the password", async (t) => {
  for (const read of [
    (client, options) => client.get("a", options),
    (client, options) => client.watch("a", options).established,
    (client, options) => client.maintenance.snapshot(options).next(),
    (client, options) => client.entries({ prefix: "a" }, options).next(),
  ] satisfies ((client: EtcdClient, options: { signal: AbortSignal }) => Promise<unknown>)[]) {
    const { client, options } = await withIgnoredToken(t, Array(10_000).fill("AuthFailed"));
    await assert.rejects(read(client, options), { kind: "AuthFailed" });
  }
});

test("while logins fail, a token in doubt is still used for calls that need no quorum", async (t) => {
  const { client, options } = await withIgnoredToken(t, Array(1000).fill("Timeout"));
  await client.leases.list(options);
  await client.maintenance.defragment({ ...options, endpoint: client.endpoints[0]! });
});
