/**
 * What etcd's published advisories were about, and what must never be seen, over a whole server:
 *
 *   GHSA-xg4h-6gfc-h4m8   a watch needs read permission on its whole range
 *   GHSA-3wh4-j44w-pg92   a revoked certificate is refused where gRPC has a port of its own too
 *   (3.3, CVE-2018-16886) a common name is no user through the gateway, nor without --client-cert-auth
 *   passwords, hashes and tokens in no log line and no error
 *
 * Silent and slow handshakes (GHSA-6vch-q96h-7gc3), half-sent heads and floods:
 * src/wire/server/{tls,http,abuse}.test.ts.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type ChannelCredentials, Client, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { SignJWT } from "jose";
import { utf8 } from "../../src/base/bytes.ts";
import { hostUrl } from "../../src/base/go/go-url.ts";
import type { LogFields } from "../../src/base/io/logger.ts";
import { PermissionType } from "../../src/base/proto/generated/auth.ts";
import { LockRequest, LockResponse, UnlockRequest } from "../../src/base/proto/generated/lock.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import type { ServerConfig } from "../../src/etcd/member/config/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { AccessChecks } from "../../src/etcd/state/auth/access-checks.ts";
import { type Etcd, startEtcd } from "../../src/start/index.ts";
import { FrameType, Http2ErrorCode } from "../../src/wire/http2/format/frame.ts";
import { CertificateAuthority, type TestCertificate } from "../support/certificate-authority.ts";
import { recordingLogger } from "../support/collected-log.ts";
import { frame, RawHttp2 } from "../support/raw-http2.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

const folder = scratchFolder();
const authority = new CertificateAuthority("the CA");
const server = authority.issue({ commonName: "server" });
let files = 0;

function write(content: string | Uint8Array): string {
  const path = join(folder, `file-${files++}`);
  writeFileSync(path, content);
  return path;
}

const KV = "/etcdserverpb.KV/";
const AUTH = "/etcdserverpb.Auth/";
const same = (bytes: Buffer): Buffer => bytes;

class Caller {
  readonly client: Client;
  readonly metadata: Metadata;

  constructor(etcd: Etcd, secure: ChannelCredentials = credentials.createInsecure(), headers: object = {}) {
    this.client = new Client(`127.0.0.1:${etcd.port}`, secure, {
      "grpc.use_local_subchannel_pool": 1,
      // grpc-js would send the IP address as the TLS server name, which Node 26 refuses.
      "grpc.ssl_target_name_override": "localhost",
    });
    this.metadata = new Metadata();
    for (const [key, value] of Object.entries(headers)) this.metadata.set(key, String(value));
  }

  call(path: string, request: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const done = (error: ServiceError | null, reply?: Buffer): void => (error ? reject(error) : resolve(reply!));
      const options = { deadline: Date.now() + 10_000 };
      this.client.makeUnaryRequest(path, same, same, Buffer.from(request), this.metadata, options, done);
    });
  }

  /** "OK" or the refusal. */
  async outcome(path: string, request: Uint8Array): Promise<string> {
    return this.call(path, request).then(
      () => "OK",
      (error: ServiceError) => `${error.code} ${error.details}`,
    );
  }

  get(key: string): Promise<string> {
    return this.outcome(`${KV}Range`, rpc.RangeRequest.encode(rpc.RangeRequest.create({ key: utf8(key) })));
  }

  async login(name: string, password: string): Promise<string> {
    const request = rpc.AuthenticateRequest.encode(rpc.AuthenticateRequest.create({ name, password }));
    return rpc.AuthenticateResponse.decode(await this.call(`${AUTH}Authenticate`, request)).token;
  }
}

/** root (password "root secret") and alice ("alice secret"), who may read and write [a, b); authentication on. */
async function addUsers(etcd: Etcd, secure?: ChannelCredentials): Promise<void> {
  const root = new Caller(etcd, secure);
  for (const name of ["root", "alice"]) {
    const user = rpc.AuthUserAddRequest.create({ name, password: `${name} secret` });
    await root.call(`${AUTH}UserAdd`, rpc.AuthUserAddRequest.encode(user));
    await root.call(`${AUTH}RoleAdd`, rpc.AuthRoleAddRequest.encode(rpc.AuthRoleAddRequest.create({ name })));
    const grant = rpc.AuthUserGrantRoleRequest.create({ user: name, role: name });
    await root.call(`${AUTH}UserGrantRole`, rpc.AuthUserGrantRoleRequest.encode(grant));
  }
  const perm = { permType: PermissionType.READWRITE, key: utf8("a"), rangeEnd: utf8("b") };
  const permit = rpc.AuthRoleGrantPermissionRequest.create({ name: "alice", perm });
  await root.call(`${AUTH}RoleGrantPermission`, rpc.AuthRoleGrantPermissionRequest.encode(permit));
  await root.call(`${AUTH}AuthEnable`, new Uint8Array(0));
  root.client.close();
}

const certified = (certificate: TestCertificate): ChannelCredentials =>
  credentials.createSsl(Buffer.from(authority.cert), Buffer.from(certificate.key), Buffer.from(certificate.cert));

function secureConfig(more: Partial<ServerConfig> = {}, crlFile = ""): Partial<ServerConfig> {
  return {
    bcryptCost: 4,
    listenClientUrls: [hostUrl("https", "127.0.0.1:0")],
    clientTls: {
      ...DEFAULT_SERVER_CONFIG.clientTls,
      certFile: write(server.cert),
      keyFile: write(server.key),
      trustedCaFile: write(authority.cert),
      clientCertAuth: true,
      crlFile,
    },
    ...more,
  };
}

test("a watch needs read permission on its whole range, and ends when that is revoked", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await addUsers(etcd);
  const anonymous = new Caller(etcd);
  const alice = new Caller(etcd, undefined, { token: await anonymous.login("alice", "alice secret") });
  const root = new Caller(etcd, undefined, { token: await anonymous.login("root", "root secret") });
  const replies: rpc.WatchResponse[] = [];
  let wake: () => void = () => undefined;
  const stream = alice.client.makeBidiStreamRequest("/etcdserverpb.Watch/Watch", same, same, alice.metadata);
  stream.on("error", () => undefined);
  stream.on("data", (reply: Buffer) => {
    replies.push(rpc.WatchResponse.decode(reply));
    wake();
  });
  const next = async (): Promise<rpc.WatchResponse> => {
    while (replies.length === 0) await new Promise<void>((resolve) => (wake = resolve));
    return replies.shift()!;
  };
  const watch = async (key: string, rangeEnd: string | Uint8Array): Promise<rpc.WatchResponse> => {
    const end = typeof rangeEnd === "string" ? utf8(rangeEnd) : rangeEnd;
    const createRequest = rpc.WatchCreateRequest.create({ key: utf8(key), rangeEnd: end });
    stream.write(Buffer.from(rpc.WatchRequest.encode(rpc.WatchRequest.create({ createRequest }))));
    return next();
  };
  for (const [key, end] of [
    ["a", "c"],
    ["a1", Uint8Array.of(0)],
    ["", "b"],
    ["b", ""],
  ] as const) {
    const reply = await watch(key, end);
    assert.ok(reply.created && reply.canceled, `[${key}, ${String(end)})`);
    assert.match(reply.cancelReason, /permission denied/);
  }
  const allowed = await watch("a", "b");
  assert.ok(allowed.created && !allowed.canceled);
  const put = (key: string) => root.call(`${KV}Put`, rpc.PutRequest.encode(rpc.PutRequest.create({ key: utf8(key) })));
  await put("a1");
  assert.equal((await next()).events.length, 1);
  // The first key of the range stays permitted: that is not enough.
  const first = rpc.AuthRoleGrantPermissionRequest.create({
    name: "alice",
    perm: { permType: PermissionType.READ, key: utf8("a"), rangeEnd: utf8("") },
  });
  await root.call(`${AUTH}RoleGrantPermission`, rpc.AuthRoleGrantPermissionRequest.encode(first));
  const revoke = rpc.AuthRoleRevokePermissionRequest.create({ role: "alice", key: utf8("a"), rangeEnd: utf8("b") });
  await root.call(`${AUTH}RoleRevokePermission`, rpc.AuthRoleRevokePermissionRequest.encode(revoke));
  await put("a2");
  const last = await next();
  assert.equal(last.events.length, 0, "nothing of what was written after the revocation");
  assert.ok(last.canceled);
  stream.cancel();
  for (const caller of [anonymous, alice, root]) caller.client.close();
});

test("an open-ended watch is cancelled as soon as permission for its last keys is revoked, even without a write", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await addUsers(etcd);
  const as = (username: string) =>
    new EtcdClient({ endpoints: etcd.clientUrl, auth: { username, password: `${username} secret` } });
  await using root = as("root");
  await using alice = as("alice");
  await root.auth.grantPermission("alice", "read", { from: "x" });
  await root.auth.grantPermission("alice", "read", { from: "w", to: Uint8Array.of(0xff, 0xff) });
  const watcher = alice.watch({ from: "x" });
  await watcher.established;
  await root.auth.revokePermission("alice", { from: "x" });
  await assert.rejects(watcher.next(), /permission denied/);
});

test("running watches are not rechecked when permissions are only added, but are when a grant replaces one", async (t) => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await addUsers(etcd);
  const as = (username: string) =>
    new EtcdClient({ endpoints: etcd.clientUrl, auth: { username, password: `${username} secret` } });
  await using root = as("root");
  await using alice = as("alice");
  const watcher = alice.watch("a1");
  await watcher.established;
  const { mock: checks } = t.mock.method(AccessChecks.prototype, "refuseRange");
  await root.auth.addUser("bob");
  await root.auth.addRole("bob");
  await root.auth.grantPermission("bob", "read", "b");
  await root.auth.grantRole("bob", "bob");
  assert.equal(checks.callCount(), 0);
  await root.auth.grantPermission("alice", "write", { from: "a", to: "b" });
  await assert.rejects(watcher.next(), /permission denied/);
});

test("a signed token from an auth revision that the member has not reached cannot read, because its permissions are unknown", async () => {
  const key = "a shared key of enough bytes for HS256";
  await using etcd = await startEtcd({
    config: { bcryptCost: 4, authToken: `jwt,sign-method=HS256,priv-key=${write(key)}` },
  });
  await addUsers(etcd);
  const token = await new SignJWT({ username: "alice", revision: 1000 })
    .setProtectedHeader({ alg: "HS256" })
    .sign(utf8(key));
  const alice = new Caller(etcd, undefined, { token });
  const txn = rpc.TxnRequest.encode({ success: [{ requestRange: { key: utf8("a1") } }] });
  const outcomes = [await alice.get("a1"), await alice.outcome(`${KV}Txn`, txn)];
  alice.client.close();
  for (const outcome of outcomes) assert.match(outcome, /revision of auth store is old/);
});

test("a watch and a position in a lock's queue survive unrelated changes of users", async () => {
  // A JWT carries the auth revision of its login, so every auth change invalidates it.
  const authToken = `jwt,sign-method=HS256,priv-key=${write("a shared key of enough bytes for HS256")}`;
  await using etcd = await startEtcd({ config: { bcryptCost: 4, authToken } });
  await addUsers(etcd);
  const anonymous = new Caller(etcd);
  const login = async (name: string): Promise<Caller> =>
    new Caller(etcd, undefined, { token: await anonymous.login(name, `${name} secret`) });
  const alice = await login("alice");
  const stream = alice.client.makeBidiStreamRequest("/etcdserverpb.Watch/Watch", same, same, alice.metadata);
  const replies = stream[Symbol.asyncIterator]();
  const next = async (): Promise<rpc.WatchResponse> => rpc.WatchResponse.decode((await replies.next()).value);
  const createRequest = rpc.WatchCreateRequest.create({ key: utf8("a1") });
  stream.write(Buffer.from(rpc.WatchRequest.encode(rpc.WatchRequest.create({ createRequest }))));
  assert.ok((await next()).created);
  const lock = async (): Promise<Uint8Array> =>
    LockResponse.decode(
      await alice.call("/v3lockpb.Lock/Lock", LockRequest.encode({ name: utf8("a-lock"), lease: 0n })),
    ).key;
  const held = await lock();
  const waiting = lock();
  // The second caller is waiting for the lock once its key exists.
  const line = rpc.RangeRequest.encode(rpc.RangeRequest.create({ key: utf8("a-lock/"), rangeEnd: utf8("a-lock0") }));
  while (rpc.RangeResponse.decode(await alice.call(`${KV}Range`, line)).count < 2);

  const root = await login("root");
  const bob = rpc.AuthUserAddRequest.create({ name: "bob", password: "bob secret" });
  await root.call(`${AUTH}UserAdd`, rpc.AuthUserAddRequest.encode(bob));
  assert.match(await alice.get("a1"), /revision of auth store is old/);
  const rootAgain = await login("root");
  await rootAgain.call(`${AUTH}UserDelete`, rpc.AuthUserDeleteRequest.encode({ name: "bob" }));
  rootAgain.client.close();
  const again = await login("alice");
  await again.call(`${KV}Put`, rpc.PutRequest.encode(rpc.PutRequest.create({ key: utf8("a1") })));
  const { canceled, events } = await next();
  assert.deepEqual([canceled, events.length], [false, 1]);
  await again.call("/v3lockpb.Lock/Unlock", UnlockRequest.encode({ key: held }));
  assert.notDeepEqual(await waiting, held);
  stream.on("error", () => undefined);
  stream.cancel();
  for (const caller of [anonymous, alice, root, again]) caller.client.close();
});

test("a certificate's common name is the user, for gRPC with --client-cert-auth only", async () => {
  const byName = (commonName: string) => certified(authority.issue({ commonName }));
  {
    await using etcd = await startEtcd({ config: secureConfig() });
    await addUsers(etcd, byName("root"));
    const alice = new Caller(etcd, byName("alice"));
    assert.equal(await alice.get("a1"), "OK");
    assert.equal(await alice.get("c"), "7 etcdserver: permission denied");
    assert.equal(await new Caller(etcd, byName("root")).get("c"), "OK");
    const throughGateway = new Caller(etcd, byName("root"), { "grpcgateway-accept": "*/*" });
    assert.equal(await throughGateway.get("c"), "3 etcdserver: user name is empty");
    assert.equal(await new Caller(etcd, certified(authority.issue())).get("a1"), "7 etcdserver: permission denied");
    assert.equal(await new Caller(etcd, byName("nobody")).get("a1"), "7 etcdserver: permission denied");
    const withToken = new Caller(etcd, byName("root"), { token: "forged.1" });
    assert.equal(await withToken.get("a1"), "16 etcdserver: invalid auth token", "a bad token is not made good");
  }
  const config = secureConfig();
  await using etcd = await startEtcd({
    config: { ...config, clientTls: { ...config.clientTls!, clientCertAuth: false } },
  });
  await addUsers(etcd, byName("root"));
  assert.equal(await new Caller(etcd, byName("root")).get("c"), "3 etcdserver: user name is empty");
});

test("a revoked certificate is refused by a gRPC port that has no HTTP beside it, as by one that has", async () => {
  const [good, revoked] = [authority.issue(), authority.issue()];
  const crlFile = write(authority.revocationList([revoked]));
  for (const listenClientHttpUrls of [[], [hostUrl("https", "127.0.0.1:0")]]) {
    await using etcd = await startEtcd({ config: secureConfig({ listenClientHttpUrls }, crlFile) });
    assert.equal(await new Caller(etcd, certified(good)).get("a"), "OK");
    assert.match(await new Caller(etcd, certified(revoked)).get("a"), /^14 /);
  }
});

test("passwords, their hashes and tokens are in no log line and no refusal, at any level", async () => {
  const lines: string[] = [];
  const note = (message: string, fields?: LogFields): void => {
    const printable = (_: string, value: unknown) => (typeof value === "bigint" ? String(value) : value);
    lines.push(`${message} ${JSON.stringify(fields, printable)}`);
  };
  const logger = recordingLogger(note);
  const secrets: string[] = ["root secret", "alice secret", "a wrong guess", "another secret", "c2VjcmV0IGhhc2g="];
  const refusals: string[] = [];
  // Every request counts as slow, so all of them are logged.
  await using etcd = await startEtcd({
    logger,
    config: { bcryptCost: 4, warningApplyDurationMs: 0, warningUnaryRequestDurationMs: 0.000001 },
  });
  await addUsers(etcd);
  const anonymous = new Caller(etcd);
  const token = await anonymous.login("root", "root secret");
  secrets.push(token, "forged-token.77", "forged.jwt.token");
  const login = (name: string, password: string): Promise<string> =>
    anonymous.outcome(
      `${AUTH}Authenticate`,
      rpc.AuthenticateRequest.encode(rpc.AuthenticateRequest.create({ name, password })),
    );
  refusals.push(await login("root", "a wrong guess"), await login("nobody", "a wrong guess"));
  for (const header of [{ token: "forged-token.77" }, { authorization: "Bearer forged.jwt.token" }])
    refusals.push(await new Caller(etcd, undefined, header).get("a"));
  const root = new Caller(etcd, undefined, { token });
  const add = (init: Partial<rpc.AuthUserAddRequest>): Promise<string> =>
    root.outcome(`${AUTH}UserAdd`, rpc.AuthUserAddRequest.encode(rpc.AuthUserAddRequest.create(init)));
  refusals.push(await add({ name: "bob", password: "another secret" }));
  refusals.push(await add({ name: "bob", password: "another secret" }));
  refusals.push(await add({ name: "carol", hashedPassword: "c2VjcmV0IGhhc2g=" }));
  const change = rpc.AuthUserChangePasswordRequest.create({ name: "nobody", password: "another secret" });
  refusals.push(await root.outcome(`${AUTH}UserChangePassword`, rpc.AuthUserChangePasswordRequest.encode(change)));
  const put = rpc.PutRequest.create({ key: utf8("a"), value: utf8("the value of a key") });
  refusals.push(await root.outcome(`${KV}Put`, rpc.PutRequest.encode(put)));
  secrets.push("the value of a key");

  assert.ok(lines.length > 20 && refusals.filter((refusal) => refusal !== "OK").length >= 5, refusals.join("\n"));
  for (const secret of secrets) {
    for (const form of [secret, Buffer.from(secret).toString("base64"), Buffer.from(secret).toString("hex")]) {
      assert.deepEqual(
        [...lines, ...refusals].filter((line) => line.includes(form)),
        [],
        `seen: ${secret}`,
      );
    }
  }
  assert.deepEqual(
    lines.filter((line) => line.includes("$2")),
    [],
    "no bcrypt hash",
  );
});

test("the configured limits for streams, request size and keepalive apply to the client port", async () => {
  const config = {
    maxConcurrentStreams: 1,
    maxRequestBytes: 1000,
    grpcKeepaliveIntervalMs: 1000,
    grpcKeepaliveTimeoutMs: 1,
  };
  await using etcd = await startEtcd({ config });
  const raw = await RawHttp2.connect(etcd.port);
  raw.acknowledges = false;
  const announcesOneMebibyte = frame(FrameType.Data, 0, 1, Uint8Array.of(0, 0, 0x10, 0, 0));
  raw.send(raw.callHeaders(1, `${KV}Put`), raw.callHeaders(3, `${KV}Put`), announcesOneMebibyte);
  assert.equal(await raw.resetCode(3), Http2ErrorCode.RefusedStream);
  const refusal = await raw.next(({ type }) => type === FrameType.Headers);
  assert.match(raw.fields(refusal).join(), /larger than max \(1048576 vs\. 525288\)/);
  await until(() => raw.isClosed, "the silent client is dropped");
});
