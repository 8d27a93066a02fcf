/** Tests round-robin, failover, the retry policy, and tokens that the server no longer knows. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer as createHttp2Server, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { CertificateAuthority } from "../../../test/support/certificate-authority.ts";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { startLocalProxy } from "../../../test/support/local-proxy.ts";
import { until } from "../../../test/support/until.ts";
import { ETCD_ERRORS, etcdError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { hostUrl } from "../../base/go/go-url.ts";
import { AuthService, KVService, LeaseService, WatchService } from "../../base/proto/generated/rpc.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { startEtcd } from "../../start/index.ts";
import type { GrpcMethod, ServerCall } from "../../wire/grpc/server-call.ts";
import { EtcdError, errorOfStatus } from "../errors.ts";
import { EtcdClient } from "../etcd-client.ts";
import { parseEndpoint } from "./endpoint.ts";

test("endpoints are parsed in the forms that etcd's clients accept", () => {
  const address = (text: string): unknown => parseEndpoint(text, false).address;
  assert.deepEqual(address("http://10.0.0.1:2379"), { host: "10.0.0.1", port: 2379 });
  assert.deepEqual(address("example.com:1"), { host: "example.com", port: 1 });
  assert.deepEqual(address("https://[::1]:3/path"), { host: "::1", port: 3 });
  assert.deepEqual(address("localhost"), { host: "localhost", port: 2379 });
  assert.deepEqual(address("unix:///run/etcd.sock"), { socketPath: "/run/etcd.sock" });
  assert.equal(parseEndpoint("https://a:1", false).tls, true);
  assert.equal(parseEndpoint("http://a:1", true).tls, false);
  assert.equal(parseEndpoint("a:1", true).tls, true);
  for (const text of ["", "a:b", "a:1:2", "http://", "a:99999"])
    assert.throws(() => parseEndpoint(text, false), TypeError);
});

test("calls rotate over all endpoints, and continue when only one is left", async () => {
  const etcd = await startEtcd();
  const proxies = await Promise.all([1, 2, 3].map(() => CutProxy.start(etcd.port)));
  const client = new EtcdClient({ endpoints: proxies.map(({ port }) => `127.0.0.1:${port}`) });
  try {
    for (let i = 0; i < 30; i++) await client.put("k", String(i));
    assert.deepEqual(
      proxies.map(({ connections }) => connections),
      [1, 1, 1],
    );
    for (const proxy of proxies.slice(0, 2)) {
      proxy.refuses = true;
      proxy.cut();
      for (let i = 0; i < 30; i++) assert.equal((await client.get("k"))?.value, "29");
    }
    // One endpoint comes back, and the last remaining one stops.
    proxies[0]!.refuses = false;
    proxies[2]!.refuses = true;
    proxies[2]!.cut();
    for (let i = 0; i < 30; i++) assert.equal((await client.get("k"))?.value, "29");
    assert.ok(proxies[0]!.connections >= 2);
    client.setEndpoints(etcd.clientUrl);
    assert.equal((await client.get("k"))?.value, "29");
    await until(() => proxies[0]!.open === 0, "connections to endpoints that are no more are closed");
  } finally {
    await client.close();
    await Promise.all(proxies.map((proxy) => proxy.close()));
    await etcd.close();
  }
});

test("a call that a learner rejects goes to another endpoint", async () => {
  const refuse = (call: ServerCall): void => call.fail(etcdError("NotSupportedForLearner"));
  const learner = await echoTransport({
    router: new Map<string, GrpcMethod>([
      [KVService.put.path, { kind: "unary", handle: refuse }],
      [KVService.range.path, { kind: "unary", handle: refuse }],
      [WatchService.watch.path, { kind: "stream", clientStreams: true, open: refuse }],
    ]),
  });
  await using etcd = await startEtcd();
  const learnerUrl = `127.0.0.1:${learner.port}`;
  try {
    await using client = new EtcdClient({ endpoints: [learnerUrl, etcd.clientUrl] });
    for (let i = 0; i < 4; i++) {
      await client.put("k", String(i));
      await client.watch("k").established;
      const values: string[] = [];
      for await (const { value } of client.entries({ prefix: "k" })) values.push(value);
      assert.deepEqual(values, [String(i)]);
    }
    const proxy = await startLocalProxy([learnerUrl, etcd.clientUrl]);
    await using behind = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
    for (let i = 0; i < 4; i++) {
      await behind.put("k", String(i));
      await behind.watch("k").established;
    }
    await proxy.close();
    await using alone = new EtcdClient({ endpoints: learnerUrl, attemptsMax: 2 });
    await assert.rejects(alone.put("k", ""), { kind: "NotSupportedForLearner" });
    await assert.rejects(alone.watch("k").established, { kind: "NotSupportedForLearner" });
  } finally {
    await learner.transport.close(0);
  }
});

test("a login or keepAliveOnce() that a learner rejects goes to another endpoint", async (t) => {
  const refuse = (call: ServerCall): void => call.fail(etcdError("NotSupportedForLearner"));
  const learner = await echoTransport({
    router: new Map<string, GrpcMethod>([
      [AuthService.authenticate.path, { kind: "unary", handle: refuse }],
      [LeaseService.leaseGrant.path, { kind: "unary", handle: refuse }],
      [LeaseService.leaseKeepAlive.path, { kind: "stream", clientStreams: true, open: refuse }],
    ]),
  });
  t.after(() => learner.transport.close(0));
  await using etcd = await startEtcd();
  const learnerUrl = `127.0.0.1:${learner.port}`;
  await using client = new EtcdClient({ endpoints: learnerUrl, auth: { username: "root", password: "x" } });
  await assert.rejects(client.lease(60), { kind: "NotSupportedForLearner" });
  client.setEndpoints([learnerUrl, etcd.clientUrl]);
  const lease = await client.lease(60);
  for (let i = 0; i < 4; i++) assert.equal(await lease.keepAliveOnce(), 60);
});

test("while connections break all the time no read fails and no write happens twice", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  const direct = new EtcdClient({ endpoints: etcd.clientUrl });
  let cutting = true;
  const cuts = (async () => {
    for (let i = 0; cutting; i++) {
      await delay(15 + (i % 7) * 5);
      proxy.refuses = i % 4 === 0;
      proxy.cut();
    }
  })();
  const sent: string[] = [];
  const acknowledged = new Set<string>();
  let unknown = 0;
  try {
    await direct.put("stays", "1");
    await Promise.all([
      ...Array.from({ length: 10 }, async (_, worker) => {
        for (let i = 0; i < 40; i++) {
          const key = `w/${worker}/${i}`;
          sent.push(key);
          try {
            await client.put(key, "x");
            acknowledged.add(key);
          } catch (error) {
            assert.ok(error instanceof EtcdError && error.kind === "ConnectionLost", String(error));
            assert.equal(error.unprocessed, false);
            unknown++;
          }
          await delay(1);
        }
      }),
      ...Array.from({ length: 5 }, async () => {
        for (let i = 0; i < 60; i++) {
          assert.equal((await client.get("stays"))?.value, "1");
          await delay(1);
        }
      }),
    ]);
    cutting = false;
    await cuts;
    const stored = await direct.range({ prefix: "w/" });
    for (const kv of stored.kvs) assert.equal(kv.version, 1, `${kv.key} was written twice`);
    const keys = new Set(stored.kvs.map((kv) => kv.key));
    for (const key of acknowledged) assert.ok(keys.has(key), `${key} was acknowledged and lost`);
    assert.ok(unknown > 0, "no connection broke under a write: the test shows nothing");
    assert.equal(acknowledged.size + unknown, sent.length);
  } finally {
    cutting = false;
    await cuts;
    await client.close();
    await direct.close();
    await proxy.close();
    await etcd.close();
  }
});

test("a user's token is fetched, and fetched again when the server has forgotten it", async () => {
  const etcd = await startEtcd();
  const admin = new EtcdClient({ endpoints: etcd.clientUrl });
  const auth = { username: "root", password: "secret" };
  await admin.auth.addUser("root", "secret");
  await admin.auth.addRole("root");
  await admin.auth.grantRole("root", "root");
  await admin.auth.addUser("alice", "pw");
  await admin.auth.addRole("reader");
  await admin.auth.grantPermission("reader", "read", { prefix: "open/" });
  await admin.auth.grantRole("alice", "reader");
  const [permission] = await admin.auth.permissionsOfRole("reader");
  assert.deepEqual([permission?.access, permission?.keyBytes.length], ["read", 5]);
  await admin.auth.enable();
  const root = new EtcdClient({ endpoints: etcd.clientUrl, auth });
  const alice = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "alice", password: "pw" } });
  const stranger = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "wrong" } });
  try {
    await assert.rejects(admin.get("open/a"), { kind: "UserEmpty" });
    await assert.rejects(stranger.get("open/a"), { kind: "AuthFailed" });
    // Both calls wait for one login, and each error's stack trace shows its own call.
    const firstCaller = async (): Promise<unknown> => await stranger.get("open/a");
    const [refused] = await Promise.allSettled([firstCaller(), stranger.get("open/b")]);
    assert.match((refused as PromiseRejectedResult).reason.stack, /firstCaller/);
    await root.put("open/a", "1");
    assert.equal((await alice.get("open/a"))?.value, "1");
    await assert.rejects(alice.put("open/a", "2"), { kind: "PermissionDenied" });
    await assert.rejects(alice.watch("closed").next(), { kind: "PermissionDenied" });
    const watcher = alice.watch({ prefix: "open/" });
    await watcher.established;
    // Tokens live in the server's memory, so the client must replace one that is outdated or forgotten.
    await root.auth.addRole("another");
    assert.equal((await alice.get("open/a"))?.value, "1");
    const lease = await root.lease(10);
    await root.put("open/leased", "1", { lease });
    assert.equal((await watcher.next()).value?.kv.key, "open/leased");
    await watcher.cancel();
    await lease.revoke();
    assert.deepEqual(await root.auth.users(), ["alice", "root"]);
  } finally {
    for (const client of [admin, root, alice, stranger]) await client.close();
    // Authentication is still enabled here, and its state must not keep this process alive after the close.
    await etcd.close();
  }
});

test("with mutual TLS both sides present certificates, and a client without one is rejected", async () => {
  const folder = await mkdtemp(join(tmpdir(), "etcd-ts-client-tls-"));
  const at = (name: string): string => join(folder, name);
  const authority = new CertificateAuthority("client test");
  const ca = authority.cert;
  const { cert, key } = authority.issue();
  // The certificate covers the host name but not its address, and the address at a tunnel's far end.
  const server = authority.issue({ hosts: ["localhost", "10.1.2.3", "*.etcd"] });
  await writeFile(at("ca.pem"), ca);
  await writeFile(at("server.pem"), server.cert);
  await writeFile(at("server.key"), server.key);
  const url = hostUrl("https", "127.0.0.1:0");
  const clientTls = {
    ...DEFAULT_SERVER_CONFIG.clientTls,
    certFile: at("server.pem"),
    keyFile: at("server.key"),
    trustedCaFile: at("ca.pem"),
    clientCertAuth: true,
  };
  const etcd = await startEtcd({ config: { listenClientUrls: [url], advertiseClientUrls: [url], clientTls } });
  const endpoints = `https://localhost:${etcd.port}`;
  const tls = { ca, cert, key };
  const client = new EtcdClient({ endpoints, tls });
  const byAddress = new EtcdClient({ endpoints, tls: { ...tls, servername: "10.1.2.3" } });
  const otherAddress = new EtcdClient({ endpoints, tls: { ...tls, servername: "10.0.0.1" }, attemptsMax: 2 });
  const byWildcard = new EtcdClient({ endpoints, tls: { ...tls, servername: "etcd-0.etcd" }, attemptsMax: 2 });
  const otherName = new EtcdClient({ endpoints, tls: { ...tls, servername: "etcd-0.other" }, attemptsMax: 2 });
  const anonymous = new EtcdClient({ endpoints, tls: { ca }, attemptsMax: 2 });
  const distrustful = new EtcdClient({ endpoints, tls: { cert, key }, attemptsMax: 2 });
  const plain = new EtcdClient({ endpoints: `http://127.0.0.1:${etcd.port}`, attemptsMax: 2 });
  let own = new CertificateAuthority("another").issue();
  const renewing = new EtcdClient({
    endpoints,
    tls: {
      ca,
      get cert() {
        return own.cert;
      },
      get key() {
        return own.key;
      },
    },
  });
  try {
    await client.put("k", "v");
    assert.equal((await client.get("k"))?.value, "v");
    assert.equal((await byAddress.get("k"))?.value, "v");
    assert.equal((await byWildcard.get("k"))?.value, "v");
    for (const refused of [anonymous, distrustful, plain, otherAddress, otherName])
      await assert.rejects(refused.put("k", "w"), (error: unknown) => error instanceof EtcdError && error.code === 14);
    assert.equal((await client.get("k"))?.value, "v");
    // Getters in the TLS options are called for each connection.
    await assert.rejects(renewing.get("k", { timeoutMs: 100 }));
    own = authority.issue();
    assert.equal((await renewing.get("k"))?.value, "v");
  } finally {
    for (const one of [client, byAddress, otherAddress, byWildcard, otherName, anonymous, distrustful, plain, renewing])
      await one.close();
    await etcd.close();
    await rm(folder, { recursive: true, force: true });
  }
});

test("a client with an invalid certificate reports that in every call", { timeout: 10_000 }, async () => {
  const tls = { cert: "none", key: "none" };
  const client = new EtcdClient({ endpoints: "https://127.0.0.1:1", tls, attemptsMax: 1, dialTimeoutMs: 50 });
  const says = { name: "EtcdError", kind: "NotConnected", message: /connection error: .*PEM/ };
  for (let i = 0; i < 2; i++) await assert.rejects(client.put("k", "v"), says);
  // No call waits for the dial any more.
  await delay(100);
  await client.close();
});

test("a write whose proposal was dropped is retried", () => {
  const status = { code: GrpcCode.Unknown, trailers: [["grpc-status", "2"]] as never, unprocessed: false };
  const dropped = errorOfStatus({ ...status, message: "raft proposal dropped" });
  assert.deepEqual([dropped.kind, dropped.unprocessed], ["ProposalDropped", true]);
  const other = errorOfStatus({ ...status, message: "raft: something else" });
  assert.deepEqual([other.kind, other.unprocessed], ["Other", false]);
});

test("a call authenticated by certificate is retried if users changed meanwhile", async () => {
  let calls = 0;
  const { code, message } = ETCD_ERRORS.AuthOldRevision;
  const server = createHttp2Server();
  server.on("stream", (stream: ServerHttp2Stream) => {
    const headers = { ":status": 200, "content-type": "application/grpc" };
    if (calls++ === 0) {
      stream.respond({ ...headers, "grpc-status": code, "grpc-message": message }, { endStream: true });
      return;
    }
    stream.respond(headers, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": GrpcCode.OK }));
    stream.end(Buffer.alloc(5));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const client = new EtcdClient({ endpoints: `127.0.0.1:${(server.address() as AddressInfo).port}` });
  try {
    await client.delete("k");
    assert.equal(calls, 2);
  } finally {
    await client.close();
    server.close();
  }
});
