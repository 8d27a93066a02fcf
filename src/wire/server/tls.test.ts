/** TLS listeners: ALPN, client certificates, certificates that change while serving, handshakes that do not finish. */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { get } from "node:https";
import { type AddressInfo, connect as connectTcp, type Socket } from "node:net";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import {
  type ConnectionOptions,
  connect as connectTls,
  createServer as createTlsServer,
  type TLSSocket,
} from "node:tls";
import * as grpc from "@grpc/grpc-js";
import { closedSocket } from "../../../test/support/closed-socket.ts";
import { type EchoTransport, echoTransport } from "../../../test/support/echo-transport.ts";
import {
  CA_CERTIFICATE,
  CLIENT_CERTIFICATE,
  CLIENT_KEY,
  OTHER_SERVER_CERTIFICATE,
  OTHER_SERVER_KEY,
  SERVER_CERTIFICATE,
  SERVER_KEY,
} from "../../../test/support/test-certificates.ts";
import { until } from "../../../test/support/until.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { GrpcChannel } from "../client/grpc-channel.ts";
import type { ServerCall } from "../grpc/server-call.ts";
import { CONNECTION_PREFACE } from "../http2/format/frame.ts";
import { settingsFrame } from "../http2/format/settings.ts";
import { ClientMemory, UNLIMITED } from "../socket/client-memory.ts";
import { MACHINE_SOURCES } from "../socket/host-lookup.ts";
import type { ListenerTls } from "../socket/tls-context.ts";

const FIRST = { cert: SERVER_CERTIFICATE, key: SERVER_KEY, ca: CA_CERTIFICATE };
const SECOND = { cert: OTHER_SERVER_CERTIFICATE, key: OTHER_SERVER_KEY, ca: CA_CERTIFICATE };
const CLIENT = { cert: CLIENT_CERTIFICATE, key: CLIENT_KEY, ca: CA_CERTIFICATE };

const servers: EchoTransport[] = [];

async function listen(tls: Partial<ListenerTls> = {}, options = {}): Promise<EchoTransport> {
  const server = await echoTransport(options, { material: () => FIRST, ...tls });
  servers.push(server);
  return server;
}

/** Close all sockets at the end, because those left by failed tests would keep the process alive. */
after(() => {
  for (const { transport } of servers) transport.destroy();
});

const ignore = (): void => undefined;
const dial = (port: number, tls: ConnectionOptions): Promise<GrpcChannel> =>
  GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port }, tls });

async function handshake(port: number, options: ConnectionOptions): Promise<TLSSocket> {
  const socket = connectTls({ host: "127.0.0.1", port, ca: CA_CERTIFICATE, ...options });
  await once(socket, "secureConnect");
  return socket;
}

test("gRPC, HTTP/2 and HTTP/1.1 share a TLS port", async () => {
  const server = await listen();
  const channel = await dial(server.port, { ca: CA_CERTIFICATE });
  const message = Buffer.alloc(1_500_000, "tls");
  assert.ok(message.equals(await channel.unary("/test.Echo/Unary", message)));
  channel.close();
  const session = connectHttp2(`https://127.0.0.1:${server.port}`, { ca: CA_CERTIFICATE });
  const body = (await session.request({ ":path": "/hello?h2" }).toArray()).join("");
  assert.match(body, /^hello h2 2 /);
  session.close();
  const [reply] = (await once(
    get({ host: "127.0.0.1", port: server.port, path: "/hello?h1", ca: CA_CERTIFICATE, agent: false }),
    "response",
  )) as [IncomingMessage];
  assert.match((await reply.toArray()).join(""), /^hello h1 1\.1 /);
  await server.transport.close(500);
});

test("TLS buffers of large writes are accounted for, and beyond their share other connections write in chunks", async () => {
  const clientMemory = new ClientMemory(
    { ...UNLIMITED, lastingBytesMax: 1_000_000 },
    { clock: new NodeClock(), logger: SILENT_LOGGER },
  );
  const server = await listen({}, { clientMemory });
  const channels: GrpcChannel[] = [];
  const keptAfter = async (bytes: number): Promise<number> => {
    const before = clientMemory.lasting.streams;
    const channel = await dial(server.port, { ca: CA_CERTIFICATE });
    channels.push(channel);
    const message = Buffer.alloc(bytes, "pieces!");
    assert.ok(message.equals(await channel.unary("/test.Echo/Unary", message)));
    return clientMemory.lasting.streams - before;
  };
  assert.equal(await keptAfter(1000), 0);
  assert.ok((await keptAfter(1_000_000)) > 200_000);
  const inPieces = await keptAfter(1_000_000);
  assert.ok(inPieces > 10_000 && inPieces < 16_384, `${inPieces}`);
  clientMemory.resize({ ...UNLIMITED, lastingBytesMax: 1_000_000, arrivingBytesMax: () => 100_000 });
  assert.ok((await keptAfter(100_000)) < 2048);
  for (const channel of channels) channel.close();
  await until(() => clientMemory.lastingBytes === 0);
  assert.equal(clientMemory.tlsWriteBytesMax, Number.POSITIVE_INFINITY);
  await server.transport.close(500);
});

test("a TLS call is sent immediately, without waiting for the TCP ACK of the previous one", async () => {
  const server = await listen();
  const channel = await dial(server.port, { ca: CA_CERTIFICATE });
  const call = (): Promise<Uint8Array> => channel.unary("/test.Echo/Unary", new Uint8Array(1));
  // Warm up first: the kernel sends ACKs immediately on a new connection, and later delays them by 40 ms.
  for (let i = 0; i < 50; i++) await call();
  await until(async () => {
    const unanswered = channel.unaryWith("/test.Echo/Hang", new Uint8Array(1), ignore, ignore);
    await delay(2);
    const startMs = performance.now();
    await call();
    unanswered.cancel();
    return performance.now() - startMs < 25;
  }, "a call that is faster than a delayed ACK");
  channel.close();
  await server.transport.close(500);
});

test("grpc-js clients work with TLS", async () => {
  const server = await listen();
  const same = (bytes: Buffer): Buffer => bytes;
  const client = new grpc.Client(`localhost:${server.port}`, grpc.credentials.createSsl(Buffer.from(CA_CERTIFICATE)));
  const reply = await new Promise<Buffer | undefined>((resolve) => {
    client.makeUnaryRequest("/test.Echo/Unary", same, same, Buffer.from("safe"), (_, value) => resolve(value));
  });
  assert.equal(reply?.toString(), "safe");
  client.close();
  await server.transport.close(500);
});

test("a client's SNI follows RFC 6066: no IP address, and no trailing dot", async (t) => {
  const names: unknown[] = [];
  const server = createTlsServer({ cert: SERVER_CERTIFICATE, key: SERVER_KEY }, (socket) => {
    names.push(socket.servername);
    socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  t.mock.method(MACHINE_SOURCES, "file", async () => "127.0.0.1 etcd.example");
  for (const host of ["127.0.0.1", "etcd.example", "etcd.example."]) {
    const tls = { rejectUnauthorized: false };
    await assert.rejects(GrpcChannel.dial({ clock: new NodeClock(), address: { host, port }, tls }));
  }
  server.close();
  assert.deepEqual(names, [false, "etcd.example", "etcd.example"]);
});

test("ALPN offers h2 and http/1.1", async () => {
  const server = await listen();
  for (const protocol of ["h2", "http/1.1"]) {
    const socket = await handshake(server.port, { ALPNProtocols: [protocol] });
    assert.equal(socket.alpnProtocol, protocol);
    socket.destroy();
  }
  await server.transport.close(100);
});

test("a client certificate is requested and verified, and its common name is available", async () => {
  let seen: ServerCall["connection"] | undefined;
  const router = new Map([
    [
      "/test.Echo/Who",
      {
        kind: "unary" as const,
        handle: (call: ServerCall) => {
          seen = call.connection;
          call.reply();
        },
      },
    ],
  ]);
  const server = await listen({ requestCert: true, rejectUnauthorized: true }, { router });
  const channel = await dial(server.port, CLIENT);
  await channel.unary("/test.Echo/Who", new Uint8Array(0));
  assert.equal(seen?.tls?.peerCommonName, "root");
  assert.equal(seen?.tls?.authorized, true);
  assert.match(seen.remoteAddress, /^127\.0\.0\.1:\d+$/);
  channel.close();
  await assert.rejects(dial(server.port, { ca: CA_CERTIFICATE }));
  assert.equal(server.transport.metrics.handshakeErrors, 1);
  await server.transport.close(100);
});

test("verifyPeer can reject a certificate that the CA has signed", async () => {
  const verifyPeer: ListenerTls["verifyPeer"] = (chain) => (chain?.leaf.subject === "CN=root" ? "revoked" : undefined);
  const server = await listen({ requestCert: true, verifyPeer });
  await assert.rejects(dial(server.port, CLIENT), /closed by the peer after the TLS handshake/);
  const channel = await dial(server.port, { ca: CA_CERTIFICATE });
  channel.close();
  await server.transport.close(100);
});

test("a verifyPeer that fails rejects the connection", async () => {
  const server = await listen({ requestCert: true, verifyPeer: () => Promise.reject(new Error("a bug")) });
  await assert.rejects(dial(server.port, CLIENT), /closed by the peer after the TLS handshake/);
  await server.transport.close(100);
});

test("a connection may be reset while its certificate is being checked", async () => {
  let isChecking = false;
  const verifyPeer = (): Promise<undefined> => {
    isChecking = true;
    return new Promise(ignore);
  };
  const server = await listen({ requestCert: true, verifyPeer });
  const below = connectTcp(server.port, "127.0.0.1");
  (await handshake(server.port, { ...CLIENT, socket: below })).on("error", ignore);
  await until(() => isChecking);
  below.resetAndDestroy();
  await until(() => server.transport.metrics.connections === 0);
});

test("a client cannot change its certificate by renegotiating", async () => {
  let checked = 0;
  const verifyPeer = (): undefined => {
    checked++;
  };
  const changed = { ...FIRST };
  let material = FIRST;
  const server = await listen({ requestCert: true, rejectUnauthorized: true, verifyPeer, material: () => material });
  for (const next of [FIRST, changed]) {
    material = next;
    const socket = await handshake(server.port, { ...CLIENT, maxVersion: "TLSv1.2" });
    const outcome = new Promise((resolve) => {
      socket.on("error", () => resolve("refused"));
      socket.on("close", () => resolve("refused"));
      socket.renegotiate({}, (error) => resolve(error === null ? "agreed" : "refused"));
    });
    assert.equal(await outcome, "refused");
    socket.destroy();
  }
  assert.equal(checked, 2);
});

test("a changed certificate is presented to the next connection, without a restart", async () => {
  let material = FIRST;
  const server = await listen({ material: () => material });
  const name = async (): Promise<string | undefined> => {
    const socket = await handshake(server.port, {});
    const subject = socket.getPeerX509Certificate()?.subject;
    socket.destroy();
    return subject;
  };
  assert.equal(await name(), "CN=server one");
  material = SECOND;
  assert.equal(await name(), "CN=server two");
  material = { ...SECOND, key: "garbage" };
  assert.equal(await name(), "CN=server two", "broken material leaves the last one in use");
  await server.transport.close(100);
});

test("a handshake that is not finished in time is closed, and plain bytes are refused", async () => {
  // The timeout is long enough for the last handshake, which completes, even on a busy machine.
  const server = await listen({}, { limits: { handshakeTimeoutMs: 1000 } });
  const slow = connectTcp(server.port, "127.0.0.1");
  slow.on("error", () => {});
  slow.write(Buffer.from("1603010200", "hex"));
  const idle = connectTcp(server.port, "127.0.0.1");
  idle.on("error", () => {});
  const plain = connectTcp(server.port, "127.0.0.1");
  plain.on("error", () => {});
  plain.write("GET / HTTP/1.1\r\n\r\n");
  await Promise.all(
    [slow, idle, plain].map((socket) => {
      socket.resume();
      return closedSocket(socket);
    }),
  );
  const channel = await dial(server.port, { ca: CA_CERTIFICATE });
  channel.close();
  await server.transport.close(100);
});

test("a TLS connection that sends nothing after the handshake is closed", async () => {
  // The timeout is long enough for the handshake, even on a busy machine.
  const server = await listen({}, { limits: { handshakeTimeoutMs: 1000 } });
  const socket = await handshake(server.port, { ALPNProtocols: ["h2"] });
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.on("error", () => undefined).resume();
  await closed;
  await server.transport.close(100);
});

test("connections without a handshake do not hold up a server that shuts down", async () => {
  const server = await listen();
  for (const begun of ["", "1603010200"]) {
    const socket = connectTcp(server.port, "127.0.0.1").on("error", () => undefined);
    await once(socket, "connect");
    socket.resume().write(Buffer.from(begun, "hex"));
  }
  const channel = await dial(server.port, { ca: CA_CERTIFICATE });
  const call = channel.unary("/test.Echo/Later", Buffer.from("in time"));
  let isCutOff = false;
  const grace = setTimeout(() => {
    isCutOff = true;
  }, 5000);
  const closed = server.transport.close(5000);
  assert.equal(Buffer.from(await call).toString(), "in time");
  await closed;
  clearTimeout(grace);
  assert.equal(isCutOff, false);
});

test("a connection with corrupt TLS records is closed, although its client keeps it open", async () => {
  const server = await listen();
  const below = connectTcp({ port: server.port, host: "127.0.0.1", allowHalfOpen: true });
  const socket = await handshake(server.port, { socket: below, ALPNProtocols: ["h2"] });
  socket.on("error", () => undefined).resume();
  socket.write(Buffer.concat([CONNECTION_PREFACE, settingsFrame([])]));
  await once(socket, "data");
  below.write("no record");
  for (let i = 0; i < 400 && server.transport.metrics.connections > 0; i++) await new Promise((r) => setTimeout(r, 5));
  assert.equal(server.transport.metrics.connections, 0);
  below.destroy();
});

test("a call fails when its server sends corrupt TLS records, although the server keeps the connection open", async () => {
  const server = createTlsServer({ ...FIRST, ALPNProtocols: ["h2"] }, (socket) => {
    socket.on("error", () => undefined).resume();
    socket.write(settingsFrame([]));
  });
  const sockets: Socket[] = [];
  server.on("connection", (socket) => sockets.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const channel = await dial((server.address() as AddressInfo).port, { ca: CA_CERTIFICATE });
  const call = channel.unary("/test.Echo/Unary", Buffer.from("x"), { timeoutMs: 5000 });
  sockets[0]!.write("no record");
  await assert.rejects(call, { code: GrpcCode.Unavailable });
  for (const socket of sockets) socket.destroy();
  server.close();
});
