/** Tests calls that wait for a connection: their errors, which endpoints are dialed, and what ends the wait. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { type Mock, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { FastClock } from "../../../test/support/fast-clock.ts";
import { StoppedClock } from "../../../test/support/stopped-clock.ts";
import { until } from "../../../test/support/until.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { WatchService } from "../../base/proto/generated/rpc.ts";
import { startEtcd } from "../../start/index.ts";
import { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { DEFAULT_KEEPALIVE } from "../../wire/http2/keepalive.ts";
import { EtcdError } from "../errors.ts";
import { EtcdClient } from "../etcd-client.ts";
import type { CallOptions } from "./call-options.ts";

test("a call that times out reports why no endpoint was reachable", async () => {
  const client = new EtcdClient({ endpoints: "127.0.0.1:1", timeoutMs: 100 });
  // The second call waits for the backoff after the first one.
  for (let i = 0; i < 2; i++)
    await assert.rejects(client.get("a"), (error: EtcdError) => {
      const { cause } = error;
      assert.deepEqual([error.kind, cause instanceof EtcdError && cause.kind], ["CallTimeout", "NotConnected"]);
      assert.match(String(cause), /cannot connect to 127\.0\.0\.1:1: .*ECONNREFUSED/);
      return true;
    });
  await client.close();
});

test("watches and calls without a timeout warn once per client when they cannot connect, and keep retrying", async (t) => {
  for (const use of [
    (client: EtcdClient) => [client.get("a"), client.put("a", "1")],
    (client: EtcdClient) => [client.watch("a").established],
  ]) {
    const warned = new Promise((resolve) => t.mock.method(process, "emitWarning", resolve));
    const client = new EtcdClient({ endpoints: "127.0.0.1:1", dialTimeoutMs: 1e6, clock: new FastClock(100) });
    const calls = use(client).map((call) => assert.rejects(call, { kind: "ClientClosed" }));
    assert.match(String(await warned), /^cannot connect to 127\.0\.0\.1:1: .*ECONNREFUSED.*goes on trying$/);
    await client.close();
    await Promise.all(calls);
    assert.equal((process.emitWarning as unknown as Mock<() => void>).mock.callCount(), 1);
    t.mock.restoreAll();
  }
});

test("an error's stack trace shows the failed call, even if several calls wait for one connection", async () => {
  const client = new EtcdClient({ endpoints: "127.0.0.1:1", attemptsMax: 1 });
  const firstCaller = async (): Promise<unknown> => await client.get("a");
  const secondCaller = async (): Promise<unknown> => await client.put("a", "1");
  const [first, second] = await Promise.allSettled([firstCaller(), secondCaller()]);
  assert.match((first as PromiseRejectedResult).reason.stack, /^EtcdError: cannot connect .*\n[\s\S]*firstCaller/);
  assert.match((second as PromiseRejectedResult).reason.stack, /^EtcdError: cannot connect .*\n[\s\S]*secondCaller/);
  await client.close();
});

test("a call that waits for an endpoint moves to the endpoints that replace it", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, timeoutMs: 5000 });
  try {
    const writing = client.put("k", "1");
    client.setEndpoints(etcd.clientUrl);
    assert.equal((await writing).header.revision, 2);
  } finally {
    await client.close();
    await proxy.close();
    await etcd.close();
  }
});

test("an endpoint that comes back is redialed while the dial to another one hangs", async (t) => {
  const silent = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(silent, "listening");
  await using etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  t.after(() => silent.close());
  t.after(() => proxy.close());
  const endpoints = [(silent.address() as AddressInfo).port, proxy.port].map((port) => `127.0.0.1:${port}`);
  proxy.refuses = true;
  await using hasty = new EtcdClient({ endpoints, dialTimeoutMs: 300, attemptsMax: 1 });
  await using client = new EtcdClient({ endpoints, dialTimeoutMs: 60_000, timeoutMs: 10_000 });
  const writing = client.put("k", "1");
  await assert.rejects(hasty.get("k"), { kind: "NotConnected" });
  proxy.refuses = false;
  assert.equal((await writing).header.revision, 2);
});

test("an endpoint that fails at once does not fail waiting calls before the other endpoints are tried", async (t) => {
  await using etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  t.after(() => proxy.close());
  // The test controls when each dial backoff ends.
  const clock = new StoppedClock();
  const good = `127.0.0.1:${proxy.port}`;
  await using client = new EtcdClient({ endpoints: good, attemptsMax: 1, clock });
  proxy.refuses = true;
  await assert.rejects(client.put("k", "1"), { kind: "NotConnected" });
  proxy.refuses = false;
  let hellos = 0;
  const plain = createServer((socket) => {
    socket.on("error", () => undefined).on("close", () => hellos++);
    socket.resume().end("HTTP/1.1 400 Bad Request\r\n\r\n");
  }).listen(0, "127.0.0.1");
  await once(plain, "listening");
  t.after(() => plain.close());
  client.setEndpoints([good, `127.0.0.1:${(plain.address() as AddressInfo).port}`]);
  const outcome = client.put("k", "1").then(({ header }) => header.revision, String);
  await until(() => hellos > 0);
  clock.nowMs += 1000;
  assert.equal(await outcome, 2);
});

test("close() fails calls in flight, including those on a removed endpoint", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    await client.get("k");
    proxy.freeze();
    const reading = client.get("k").then(
      () => "answered",
      (error: EtcdError) => error.kind,
    );
    client.setEndpoints(etcd.clientUrl);
    await client.get("k");
    await client.close();
    assert.equal(await Promise.race([reading, delay(2000, "waits")]), "ClientClosed");
  } finally {
    await client.close();
    await proxy.close();
    await etcd.close();
  }
});

test("waiting for a member's connection or for a token respects the caller's timeout and signal", async () => {
  const silent = createServer().listen(0, "127.0.0.1");
  await once(silent, "listening");
  const endpoint = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const client = new EtcdClient({ endpoints: endpoint, dialTimeoutMs: 3000 });
  const auth = { username: "root", password: "x" };
  const user = new EtcdClient({ endpoints: endpoint, dialTimeoutMs: 3000, auth });
  const hasty = new EtcdClient({ endpoints: endpoint, dialTimeoutMs: 3000, timeoutMs: 20 });
  const first = async (options: CallOptions): Promise<unknown> =>
    await client.maintenance.snapshot({ endpoint, ...options }).next();
  const withToken = async (options: CallOptions): Promise<unknown> => await user.maintenance.snapshot(options).next();
  const kindOf = (call: Promise<unknown>): Promise<unknown> =>
    Promise.race([call.catch((error: EtcdError) => error.kind), delay(2000, "waits")]);
  try {
    for (const ask of [
      first,
      withToken,
      (options: CallOptions) => client.entries({ prefix: "" }, options).next(),
      (options: CallOptions) => client.maintenance.status({ endpoint, ...options }),
    ]) {
      assert.equal(await kindOf(ask({ timeoutMs: 20 })), "CallTimeout");
      assert.equal(await kindOf(ask({ signal: AbortSignal.timeout(20) })), "Aborted");
    }
    for (const ask of [
      () => hasty.entries({ prefix: "" }).next(),
      () => hasty.maintenance.snapshot().next(),
      () => hasty.maintenance.status(),
    ])
      assert.equal(await kindOf(ask()), "CallTimeout", "the client's own timeout holds too");
  } finally {
    await hasty.close();
    await client.close();
    await user.close();
    silent.close();
  }
});

test("setEndpoints() and close() abort dials in progress", { timeout: 20_000 }, async () => {
  const ends: Promise<unknown>[] = [];
  const silent = createServer((socket) => ends.push(once(socket.resume(), "close"))).listen(0, "127.0.0.1");
  await once(silent, "listening");
  const endpoints = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const client = new EtcdClient({ endpoints, dialTimeoutMs: 60_000 });
  const reading = client.get("a").catch((error: EtcdError) => error.kind);
  const asking = client.maintenance.status({ endpoint: endpoints }).catch((error: EtcdError) => error.kind);
  while (ends.length < 1) await delay(5);
  client.setEndpoints(`http://${endpoints}`);
  assert.equal(await asking, "NotConnected");
  while (ends.length < 2) await delay(5);
  await client.close();
  await Promise.all(ends);
  assert.equal(await reading, "ClientClosed");
  silent.close();
});

test("the periodic sync reports its failures, and adopts the members' URLs once it succeeds", async (t) => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const other = await echoTransport();
  const codes: number[] = [];
  const client = new EtcdClient({
    endpoints: `127.0.0.1:${other.port}`,
    syncIntervalMs: 10,
    onSyncError: ({ code }) => codes.push(code),
  });
  t.after(() => Promise.all([client.close(), proxy.close(), etcd.close(), other.transport.close(0)]));
  await until(() => codes.length > 0, "a sync has failed");
  assert.equal(codes[0], GrpcCode.Unimplemented);
  client.setEndpoints(`127.0.0.1:${proxy.port}`);
  await until(() => client.endpoints.join() === etcd.clientUrl, "the member's URL is the endpoint");
});

test("after a GOAWAY for too many pings, the client pings less often on its next connection", async (t) => {
  const keepalive = { ...DEFAULT_KEEPALIVE, minTimeMs: 100 };
  const router = new Map([
    [WatchService.watch.path, { kind: "stream", clientStreams: true, open: () => undefined } as const],
  ]);
  const { transport, port } = await echoTransport({ keepalive, router });
  t.after(() => transport.destroy());
  const dials = t.mock.method(GrpcChannel, "startDialling").mock;
  await using client = new EtcdClient({ endpoints: `127.0.0.1:${port}`, keepaliveIntervalMs: 4 });
  client.watch("a");
  await until(() => dials.callCount() >= 3, "two more connections");
  const intervals = dials.calls.slice(0, 3).map((dial) => dial.arguments[0]?.keepalive?.intervalMs);
  assert.deepEqual(intervals, [4, 8, 16]);
});
