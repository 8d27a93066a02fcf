/** Tests how etcdctl waits for a server that is down, and which failed calls it retries. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { constants, createServer, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { CutProxy } from "../../../../test/support/cut-proxy.ts";
import { echoTransport } from "../../../../test/support/echo-transport.ts";
import { PLAIN_CONNECTION } from "../../../../test/support/etcdctl-connection.ts";
import { until } from "../../../../test/support/until.ts";
import { ETCD_ERRORS, type EtcdErrorName, etcdError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Timer } from "../../../base/io/clock.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { AuthenticateResponse, AuthService, KVService } from "../../../base/proto/generated/rpc.ts";
import type { MethodInfo } from "../../../base/proto/message-codec.ts";
import type { GrpcClientCall } from "../../../wire/client/grpc-client-call.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import { Connection, type ConnectionConfig } from "./connection.ts";

/** A server that rejects the first call of each method. */
async function withRefusals(
  refusal: Readonly<Record<string, string | number>> | "unseen",
  use: (connection: Connection) => Promise<void>,
): Promise<void> {
  const refused = new Set<string>();
  const server = createServer();
  server.on("stream", (stream: ServerHttp2Stream, { ":path": path = "" }) => {
    const headers = { ":status": 200, "content-type": "application/grpc" };
    if (!refused.has(path)) {
      refused.add(path);
      if (refusal === "unseen") stream.on("error", () => undefined).close(constants.NGHTTP2_REFUSED_STREAM);
      else stream.respond({ ...headers, ...refusal }, { endStream: true });
      return;
    }
    stream.respond(headers, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": GrpcCode.OK }));
    stream.end(Buffer.alloc(5));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints }, new NodeClock());
  try {
    await use(connection);
  } finally {
    connection.close();
    server.close();
  }
}

test("a call that times out on a member without a leader is retried if that is safe", () =>
  withRefusals({ "grpc-status": GrpcCode.DeadlineExceeded }, async (connection) => {
    await connection.call(KVService.range, {}, undefined);
    await assert.rejects(connection.call(KVService.put, {}, undefined), { code: GrpcCode.DeadlineExceeded });
  }));

test("a write that a member could not confirm is not retried", () =>
  withRefusals({ "grpc-status": GrpcCode.Unavailable }, async (connection) => {
    await connection.call(KVService.range, {}, undefined);
    for (const method of [KVService.put, KVService.deleteRange, KVService.txn] as MethodInfo[])
      await assert.rejects(connection.call(method, {}, undefined), { code: GrpcCode.Unavailable });
  }));

test("a write that a member has certainly not seen is sent again", () =>
  withRefusals("unseen", async (connection) => {
    await connection.call(KVService.put, {}, undefined);
  }));

/** A clock that skips the delay between attempts. */
class ImpatientClock extends NodeClock {
  readonly #pauseMs: number;

  constructor(pauseMs = 25) {
    super();
    this.#pauseMs = pauseMs;
  }

  override setTimer(delayMs: number, callback: () => void): Timer {
    return super.setTimer(delayMs <= this.#pauseMs ? 0 : delayMs, callback);
  }
}

/**
 * A fake member that issues the tokens "1", "2" and so on. `refusal` decides by its token whether a put is rejected.
 */
async function loggedIn(
  t: TestContext,
  refusal: (what: "login" | "put", token: string | undefined) => EtcdErrorName | undefined,
  login: Partial<ConnectionConfig> = { username: "ann", password: "secret" },
): Promise<Connection> {
  let logins = 0;
  const method = (what: "login" | "put", answer: () => Uint8Array): GrpcMethod => ({
    kind: "unary",
    handle(call) {
      const kind = refusal(what, call.metadata("token"));
      if (kind === undefined) call.reply(answer());
      else call.fail(etcdError(kind));
    },
  });
  const router = new Map([
    [AuthService.authenticate.path, method("login", () => AuthenticateResponse.encode({ token: String(++logins) }))],
    [KVService.put.path, method("put", () => new Uint8Array(0))],
  ]);
  const { transport, port } = await echoTransport({ router });
  t.after(() => transport.close(0));
  const config = { ...PLAIN_CONNECTION, ...login, endpoints: [`127.0.0.1:${port}`] };
  const connection = await Connection.open(config, new ImpatientClock());
  t.after(() => connection.close());
  return connection;
}

test("a call whose token is rejected is retried with a new one, and the login does not send the old token", async (t) => {
  for (const kind of ["UserEmpty", "InvalidAuthToken", "AuthOldRevision"] as const) {
    const connection = await loggedIn(t, (_what, token) => (token === "1" ? kind : undefined));
    await connection.call(KVService.put, {}, undefined);
  }
});

test("a token whose connection broke is replaced before a call without a deadline uses it", async (t) => {
  const tokens: unknown[] = [];
  let logins = 0;
  const login = (call: ServerCall): void => {
    // The last login never gets a response, as if there were no quorum.
    if (++logins < 4) call.reply(AuthenticateResponse.encode({ token: String(logins) }));
  };
  const note = (call: ServerCall): void => void tokens.push(call.metadata("token"));
  const router = new Map<string, GrpcMethod>([
    [AuthService.authenticate.path, { kind: "unary", handle: login }],
    [KVService.put.path, { kind: "unary", handle: note }],
    ["/stream", { kind: "stream", clientStreams: true, open: note }],
  ]);
  const { transport, port } = await echoTransport({ router });
  const way = await CutProxy.start(port);
  const config = { ...PLAIN_CONNECTION, username: "ann", password: "secret", endpoints: [`127.0.0.1:${way.port}`] };
  const connection = await Connection.open(config, new NodeClock());
  t.after(() => {
    connection.close();
    return Promise.all([way.close(), transport.close(0)]);
  });
  const stream = (): Promise<unknown> =>
    new Promise((onEnd) => connection.open("/stream", { onMessage: () => undefined, onEnd }, undefined));
  const put = (): Promise<unknown> => connection.call(KVService.put, {}, undefined).catch(() => undefined);
  for (const [before, use] of [stream, stream, put, stream].entries()) {
    const ended = use();
    await until(() => tokens.length > before);
    way.cut();
    await ended;
  }
  assert.deepEqual(tokens, ["1", "2", "3", "3"]);
});

test("a stream opened with the old token is broken when a login finally succeeds, unless it already got a response", async (t) => {
  const logins: ServerCall[] = [];
  const streams: ServerCall[] = [];
  const router = new Map<string, GrpcMethod>([
    [AuthService.authenticate.path, { kind: "unary", handle: (call) => void logins.push(call) }],
    ["/stream", { kind: "stream", clientStreams: true, open: (call) => void streams.push(call) }],
  ]);
  const answerLogin = async (number: number): Promise<void> => {
    await until(() => logins.length > number);
    logins[number]!.reply(AuthenticateResponse.encode({ token: String(number) }));
  };
  const { transport, port } = await echoTransport({ router });
  const way = await CutProxy.start(port);
  const config = { ...PLAIN_CONNECTION, username: "ann", password: "secret", endpoints: [`127.0.0.1:${way.port}`] };
  const [connection] = await Promise.all([Connection.open(config, new NodeClock()), answerLogin(0)]);
  t.after(() => {
    connection.close();
    return Promise.all([way.close(), transport.close(0)]);
  });
  const heard: unknown[] = [];
  const stream = (): Promise<GrpcClientCall> =>
    connection.open(
      "/stream",
      { onMessage: () => heard.push("message"), onEnd: ({ code }) => heard.push(code) },
      undefined,
    );
  await stream();
  way.cut();
  await until(() => heard.length === 1);
  const [answered, silent] = await Promise.all([stream(), stream()]);
  await until(() => logins.length === 2 && streams.filter(({ cancelled }) => !cancelled).length === 2);
  streams.at(-2)!.send(new Uint8Array(0));
  await until(() => heard.length === 2);
  logins[1]!.fail(etcdError("Timeout"));
  await answerLogin(2);
  await until(() => silent.finished);
  assert.deepEqual([heard, answered.finished], [[GrpcCode.Unavailable, "message", GrpcCode.Unavailable], false]);
});

test("a call without a deadline waits for a login instead of using a token in doubt, unless the password is rejected", async (t) => {
  let answers: (EtcdErrorName | "first" | "second")[] = ["first", "Timeout", "RequestTooManyRequests", "second"];
  const tokens: unknown[] = [];
  const login = (call: ServerCall): void => {
    const token = answers.shift()!;
    if (token === "first" || token === "second") call.reply(AuthenticateResponse.encode({ token }));
    else call.fail(etcdError(token));
  };
  const put = (call: ServerCall): void => {
    tokens.push(call.metadata("token"));
    call.reply(new Uint8Array(0));
  };
  const router = new Map<string, GrpcMethod>([
    [AuthService.authenticate.path, { kind: "unary", handle: login }],
    [KVService.put.path, { kind: "unary", handle: put }],
    ["/stream", { kind: "stream", clientStreams: true, open: () => way.cut() }],
  ]);
  const { transport, port } = await echoTransport({ router });
  const way = await CutProxy.start(port);
  const config = { ...PLAIN_CONNECTION, username: "ann", password: "secret", endpoints: [`127.0.0.1:${way.port}`] };
  const connection = await Connection.open(config, new ImpatientClock(500));
  t.after(() => {
    connection.close();
    return Promise.all([way.close(), transport.close(0)]);
  });
  const putAfterBreak = async (): Promise<unknown> => {
    await new Promise((onEnd) => connection.open("/stream", { onMessage: () => undefined, onEnd }, undefined));
    return await connection.call(KVService.put, {}, undefined);
  };
  await putAfterBreak();
  answers = ["AuthFailed"];
  await assert.rejects(putAfterBreak(), { kind: "AuthFailed" });
  assert.deepEqual(tokens, ["second"]);
});

test("credentials may be given before authentication is enabled", async (t) => {
  const connection = await loggedIn(t, (what) => (what === "login" ? "AuthNotEnabled" : undefined));
  await connection.call(KVService.put, {}, undefined);
});

test("a call whose tokens are all rejected fails after a hundred attempts, or at once if the user supplied the token", async (t) => {
  for (const [login, expected] of [
    [undefined, 100],
    [{ token: "given" }, 1],
  ] as const) {
    let attempts = 0;
    const connection = await loggedIn(
      t,
      (what) => (what === "put" && ++attempts <= 200 ? "AuthOldRevision" : undefined),
      login,
    );
    await assert.rejects(connection.call(KVService.put, {}, undefined), { kind: "AuthOldRevision" });
    assert.equal(attempts, expected);
  }
});

test("a call authenticated by certificate is retried if users changed meanwhile", () => {
  const { code, message } = ETCD_ERRORS.AuthOldRevision;
  return withRefusals({ "grpc-status": code, "grpc-message": message }, async (connection) => {
    await connection.call(KVService.put, {}, undefined);
  });
});

test("an endpoint that is down is dialled five times a second, so a short lease survives a short restart", async () => {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  await new Promise<void>((resolve) => server.close(() => resolve()));
  const pausesMs: number[] = [];
  const enough = Promise.withResolvers<void>();
  class FastClock extends NodeClock {
    override setTimer(delayMs: number, callback: () => void): Timer {
      // Longer timers are dial timeouts.
      if (delayMs <= 1000 && pausesMs.push(delayMs) === 8) enough.resolve();
      return super.setTimer(delayMs / 100, callback);
    }
  }
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints }, new FastClock());
  const call = connection.call(KVService.range, {}, undefined);
  await enough.promise;
  connection.close();
  await assert.rejects(call, { code: GrpcCode.Canceled });
  assert.ok(Math.max(...pausesMs) <= 200, pausesMs.join(" "));
});

test("the close of a connection that received GOAWAY does not affect its replacement", async (t) => {
  const sessions: ServerHttp2Session[] = [];
  const sockets: Socket[] = [];
  const server = createServer().on("session", (session) => void sessions.push(session));
  server.on("connection", (socket) => void sockets.push(socket));
  server.on("stream", (stream: ServerHttp2Stream, { ":path": path }) => {
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": GrpcCode.OK }));
    if (path === KVService.range.path) stream.end(Buffer.alloc(5));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const endpoints = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints }, new NodeClock());
  t.after(() => {
    connection.close();
    for (const session of sessions) session.destroy();
    server.close();
  });
  const unanswered = assert.rejects(connection.call(KVService.put, {}, undefined), { code: GrpcCode.Unavailable });
  await once(server, "stream");
  sessions[0]!.goaway();
  while (sessions.length < 2) await connection.call(KVService.range, {}, undefined);
  sockets[0]!.destroy();
  await unanswered;
  await connection.call(KVService.range, {}, undefined);
  assert.equal(sessions.length, 2);
});

test("an endpoint that starts late is dialled although another one is connected", async (t) => {
  const clock = new NodeClock();
  const refuse = (call: ServerCall): void => call.fail(etcdError("NotSupportedForLearner"));
  const answer = (call: ServerCall): void => call.reply(new Uint8Array(0));
  const [learner, voter] = await Promise.all(
    [refuse, answer].map((handle) =>
      echoTransport({ router: new Map<string, GrpcMethod>([[KVService.put.path, { kind: "unary", handle }]]) }),
    ),
  );
  const late = await CutProxy.start(voter!.port);
  late.refuses = true;
  const endpoints = [learner!, late].map(({ port }) => `127.0.0.1:${port}`);
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints }, clock);
  t.after(() => {
    connection.close();
    return Promise.all([late.close(), learner!.transport.close(0), voter!.transport.close(0)]);
  });
  await assert.rejects(connection.call(KVService.put, {}, clock.now() + 300));
  late.refuses = false;
  await connection.call(KVService.put, {}, undefined);
});

test("a call that times out reports which endpoints failed, and why", async () => {
  const accepted: Socket[] = [];
  const silent = createTcpServer((socket) => accepted.push(socket));
  const gone = createTcpServer();
  for (const server of [silent, gone]) await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const endpoints = [silent, gone].map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  endpoints.push("127.0.0.1");
  await new Promise<void>((resolve) => gone.close(() => resolve()));
  /** The deadline passes once the first dial has failed. */
  class LateClock extends NodeClock {
    #lateMs = 0;
    override now(): number {
      return super.now() + this.#lateMs;
    }
    override setTimer(delayMs: number, callback: () => void): Timer {
      if (delayMs === 50) this.#lateMs = 600_000;
      return super.setTimer(delayMs, callback);
    }
  }
  const clock = new LateClock();
  const told: string[][] = [];
  const onNoResponse = (endpoint: string, reason: string): void => void told.push([endpoint, reason]);
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints, onNoResponse }, clock);
  await assert.rejects(connection.call(KVService.range, {}, clock.now() + 300_000), {
    message: "context deadline exceeded",
  });
  connection.close();
  silent.close();
  for (const socket of accepted) socket.destroy();
  assert.deepEqual(told, [
    [endpoints[0], "no connection in time"],
    [endpoints[1], `connection error: connect ECONNREFUSED ${endpoints[1]}`],
    ["127.0.0.1", "not a host and a port"],
  ]);
});

test("a call without a response reports the endpoint that it waited on, and those that were unreachable", async () => {
  const server = createServer();
  server.on("stream", () => undefined);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const answering = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const told: string[][] = [];
  const onNoResponse = (endpoint: string, reason: string): void => void told.push([endpoint, reason]);
  const clock = new NodeClock();
  const endpoints = ["127.0.0.1", answering];
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints, onNoResponse }, clock);
  await assert.rejects(connection.call(KVService.range, {}, clock.now() + 300), {
    message: "context deadline exceeded",
  });
  connection.close();
  server.close();
  assert.deepEqual(told, [
    ["127.0.0.1", "not a host and a port"],
    [answering, "connected, but no answer in time"],
  ]);
});
