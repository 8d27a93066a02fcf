/** The connection under a gRPC channel: dialing, closing, and calls that wait for a stream or are cancelled. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { constants, createServer } from "node:http2";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { queryObjects } from "node:v8";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { Collector, dial, failure, grpcJsServer, text } from "../../../test/support/echo-targets.ts";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { HandClock } from "../../../test/support/fake-call.ts";
import { until } from "../../../test/support/until.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { windowUpdateFrame } from "../http2/format/frame.ts";
import { PreparedBlock } from "../http2/format/hpack-encoder.ts";
import { SettingId, settingsFrame } from "../http2/format/settings.ts";
import { MACHINE_SOURCES } from "../socket/host-lookup.ts";
import { GrpcChannel } from "./grpc-channel.ts";
import type { CallListener, GrpcClientCall } from "./grpc-client-call.ts";

test("calls beyond the server's stream limit wait for a free stream", async () => {
  const target = await grpcJsServer({ "grpc.max_concurrent_streams": 5 });
  const channel = await dial(target.port);
  const replies = await Promise.all(
    Array.from({ length: 200 }, (_, i) => channel.unary("/test.Echo/Unary", Buffer.from(String(i)))),
  );
  assert.deepEqual(
    replies.map(text),
    Array.from({ length: 200 }, (_, i) => String(i)),
  );
  const hanging = Array.from({ length: 5 }, () =>
    failure(channel.unary("/test.Echo/Hang", Buffer.from("x"), { timeoutMs: 300 })),
  );
  const waiting = await failure(channel.unary("/test.Echo/Unary", Buffer.from("x"), { timeoutMs: 50 }));
  assert.equal(waiting.code, GrpcCode.DeadlineExceeded);
  assert.equal(waiting.unprocessed, true);
  await Promise.all(hanging);
  channel.close();
  await target.stop();
});

test("calls that wait for a stream are sent in order, except the cancelled ones", async () => {
  const server = await echoTransport({ limits: { concurrentStreamsMax: 1 } });
  const channel = await dial(server.port);
  const answered: string[] = [];
  let calls: GrpcClientCall[] = [];
  const ask = (name: string): GrpcClientCall => {
    const onReply = (): void => {
      answered.push(name);
      if (!name.endsWith("1")) return;
      calls[4]!.cancel();
      ask(`${name}6`);
    };
    return channel.unaryWith("/test.Echo/Unary", Buffer.from(name), onReply, () => undefined);
  };
  for (const round of ["a", "b"]) {
    calls = Array.from({ length: 6 }, (_, i) => ask(`${round}${i}`));
    calls[2]!.cancel();
    await until(() => answered.includes(`${round}16`));
  }
  channel.close();
  await server.transport.close(200);
  assert.equal(answered.join(" "), "a0 a1 a3 a5 a16 b0 b1 b3 b5 b16");
});

test("a channel does not cache long metadata, with which a proxy's clients could fill its memory", async () => {
  const server = await echoTransport();
  const channel = await dial(server.port);
  const kept = (): number => queryObjects(PreparedBlock, { format: "count" });
  const call = (token: string): Promise<Uint8Array> =>
    channel.unary("/test.Echo/Unary", Buffer.from("x"), { metadata: { token } });
  const before = kept();
  for (let i = 0; i < 20; i++) await call(`${i}`.padEnd(10_000, "."));
  assert.ok(kept() - before < 10);
  for (let i = 0; i < 20; i++) await call(`${i}`);
  assert.ok(kept() - before >= 20);
  channel.close();
  server.transport.destroy();
});

test("the trailers of a failed call are available", async () => {
  const target = await grpcJsServer();
  const channel = await dial(target.port);
  const error = await failure(channel.unary("/test.Echo/Fail", Buffer.from("5 gone")));
  assert.equal(error.message, "rpc error: code = NotFound desc = gone");
  assert.equal(error.trailers[error.trailers.indexOf("x-trailer") + 1], "there");
  channel.close();
  await target.stop();
});

test("a server that shuts down lets open calls finish, and new calls fail as unprocessed", async () => {
  const server = await echoTransport();
  const reasons: string[] = [];
  const channel = await dial(server.port, { onDraining: (reason) => reasons.push(reason) });
  const collector = new Collector();
  const call = channel.open("/test.Echo/Bidi", collector);
  call.send(Buffer.from("one"));
  await until(() => collector.messages.length === 1);
  const closed = server.transport.close(5000);
  await until(() => !channel.usable);
  const refused = await failure(channel.unary("/test.Echo/Unary", Buffer.from("x")));
  assert.equal(refused.code, GrpcCode.Unavailable);
  assert.equal(refused.unprocessed, true);
  call.send(Buffer.from("two"));
  await until(() => collector.messages.length === 2);
  call.halfClose();
  assert.equal((await collector.ended).code, GrpcCode.OK);
  await closed;
  assert.match(reasons[0]!, /GOAWAY/);
});

test("a shutdown aborts calls that do not finish within the grace period", async () => {
  const server = await echoTransport();
  const channel = await dial(server.port);
  const hanging = failure(channel.unary("/test.Echo/Hang", Buffer.from("x")));
  await until(() => server.open.size === 1);
  await server.transport.close(50);
  assert.equal((await hanging).code, GrpcCode.Unavailable);
  assert.deepEqual(server.cancelled, ["/test.Echo/Hang"]);
});

test("calls in flight end with Unavailable when the connection is lost", async () => {
  const server = await echoTransport();
  const reasons: string[] = [];
  const channel = await dial(server.port, { onClosed: (reason) => reasons.push(reason) });
  const hanging = failure(channel.unary("/test.Echo/Hang", Buffer.from("x")));
  await until(() => server.open.size === 1);
  server.transport.destroy();
  assert.equal((await hanging).code, GrpcCode.Unavailable);
  assert.equal(channel.usable, false);
  await until(() => reasons.length === 1);
});

test("a reset connection fails its calls with grpc-go's message", async () => {
  const server = await echoTransport();
  const proxy = await CutProxy.start(server.port);
  const channel = await dial(proxy.port);
  const hanging = failure(channel.unary("/test.Echo/Hang", Buffer.from("x")));
  await until(() => server.open.size === 1);
  proxy.cut();
  assert.equal((await hanging).details, "error reading from server: connection reset by peer");
  await proxy.close();
  await server.transport.close(0);
});

test("the window of a call that keeps reading grows from 4 MiB to grpc-go's 16 MiB, and no further", async (t) => {
  const server = await echoTransport();
  const channel = await dial(server.port);
  t.after(() => {
    channel.close();
    return server.transport.close(200);
  });
  const windows: number[] = [];
  await new Promise((onEnd) => {
    const onMessage = (): void => void windows.push(call.receiveWindow + call.uncreditedBytes);
    const call: GrpcClientCall = channel.open("/test.Echo/ServerStream", { onMessage, onEnd });
    call.sendLast(Buffer.from("30 1000000"));
  });
  const mebibytes = windows.map((bytes) => Math.round(bytes / 2 ** 20));
  assert.deepEqual([mebibytes[0], mebibytes[15], mebibytes.at(-1)], [4, 16, 16]);
});

test("cancelling a call with thousands of small messages in flight does not affect other calls", async () => {
  const server = await echoTransport();
  const channel = await dial(server.port);
  const call = channel.open("/test.Echo/ServerStream", { onMessage: () => call.cancel(), onEnd() {} });
  call.sendLast(Buffer.from("60000 1"));
  // This call's response arrives after all those messages.
  assert.equal(text(await channel.unary("/test.Echo/Unary", Buffer.from("x"))), "x");
  channel.close();
  await server.transport.close(200);
});

test("cancelling more calls than a connection remembers, all with messages in flight, does not affect other calls", async () => {
  const server = await echoTransport();
  const channel = await dial(server.port);
  const calls = Array.from({ length: 600 }, () => channel.open("/test.Echo/Bidi", new Collector()));
  for (const call of calls) call.send(Buffer.from("x"));
  await until(() => server.open.size === calls.length);
  // Do both in one event-loop iteration, so that the server sends the messages before it sees any reset.
  for (const open of server.open) for (let i = 0; i < 150; i++) open.send(Uint8Array.of(1));
  for (const call of calls) call.cancel();
  assert.equal(text(await channel.unary("/test.Echo/Unary", Buffer.from("x"))), "x");
  channel.close();
  await server.transport.close(200);
});

test("cancelling thousands of calls with responses in flight does not affect other calls", async () => {
  const server = await echoTransport();
  const channel = await dial(server.port);
  const calls: GrpcClientCall[] = [];
  await new Promise<void>((resolve) => {
    const giveUp = (): void => {
      for (const call of calls) call.cancel();
      resolve();
    };
    for (let i = 0; i < 10_000; i++)
      calls.push(channel.unaryWith("/test.Echo/Unary", Buffer.from("x"), giveUp, () => undefined));
  });
  assert.equal(text(await channel.unary("/test.Echo/Unary", Buffer.from("still there"))), "still there");
  channel.close();
  await server.transport.close(100);
});

test("when calls are cancelled together, those still waiting for a stream are never sent", async () => {
  const server = await echoTransport({ limits: { concurrentStreamsMax: 2 } });
  const channel = await dial(server.port);
  const listener: CallListener = { onMessage() {}, onEnd() {} };
  const calls = Array.from({ length: 100 }, () => channel.open("/test.Echo/Hang", listener));
  for (const call of calls) call.sendLast(Buffer.from("x"));
  await until(() => server.open.size === 2);
  for (const call of calls) call.cancel();
  assert.equal(text(await channel.unary("/test.Echo/Unary", Buffer.from("x"))), "x");
  assert.equal(server.transport.metrics.methods.get("/test.Echo/Hang")!.started, 2);
  channel.close();
  await server.transport.close(200);
});

test("a call that waits for a stream fails with the connection, whatever other calls' listeners do", async () => {
  const server = await echoTransport({ limits: { concurrentStreamsMax: 2 } });
  const channel = await dial(server.port);
  const calls: GrpcClientCall[] = [];
  const hang = (onEnd: () => void): void => {
    const call = channel.open("/test.Echo/Hang", { onMessage() {}, onEnd });
    call.sendLast(Buffer.from("x"));
    calls.push(call);
  };
  const cancelOpen = (): void => {
    for (const call of calls.slice(0, 2)) call.cancel();
  };
  hang(cancelOpen);
  hang(cancelOpen);
  const waiting = new Promise<void>((resolve) => hang(resolve));
  await until(() => server.open.size === 2);
  server.transport.destroy();
  await waiting;
});

test("dialing a closed port, or a server without HTTP/2, fails as Unavailable", async () => {
  const server = await echoTransport({ http: undefined });
  await server.transport.close(0);
  const nobody = await failure(dial(server.port));
  assert.equal(nobody.code, GrpcCode.Unavailable);
  const mute = createTcpServer(() => {}).listen(0, "127.0.0.1");
  await new Promise((resolve) => mute.once("listening", resolve));
  const address = mute.address() as { port: number };
  const silent = await failure(dial(address.port, { dialTimeoutMs: 50 }));
  assert.equal(silent.details, "dial timed out");
  mute.close();
});

test("if all addresses of a host fail, the first address's error is reported", async (t) => {
  t.mock.method(MACHINE_SOURCES, "file", async () => "127.0.0.2 two.example\n127.0.0.3 two.example");
  const dialling = GrpcChannel.dial({ clock: new NodeClock(), address: { host: "two.example", port: 1 } });
  await assert.rejects(dialling, { details: "connection error: connect ECONNREFUSED 127.0.0.2:1" });
});

test("a failed dial does not call onClosed, which would hide the reason for the failure", async () => {
  const refusing = createTcpServer((socket) => socket.once("data", () => socket.resetAndDestroy()));
  await new Promise<void>((resolve) => void refusing.listen(0, "127.0.0.1", resolve));
  const closed: string[] = [];
  const { port } = refusing.address() as AddressInfo;
  const { details } = await failure(dial(port, { onClosed: (reason) => closed.push(reason) }));
  refusing.close();
  await delay(10);
  assert.deepEqual([details, closed], ["error reading from server: connection reset by peer", []]);
});

test("a Unix socket works as well as a port", async () => {
  const { mkdtempSync, rmSync } = await import("node:fs");
  const { tmpdir } = await import("node:os");
  const { join } = await import("node:path");
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-transport-"));
  const socketPath = join(folder, "socket");
  const server = await echoTransport({}, undefined, { socketPath });
  const channel = await dial(0, { address: { socketPath } });
  assert.equal(text(await channel.unary("/test.Echo/Unary", Buffer.from("over unix"))), "over unix");
  channel.close();
  await server.transport.close(100);
  rmSync(folder, { recursive: true });
});

test("keepalive pings detect a server that has gone silent", async () => {
  // Speaks just enough HTTP/2 for the dial to succeed, and then stays silent.
  const mute = createTcpServer((socket) => {
    socket.on("error", () => {});
    socket.write(Buffer.from("000000040000000000", "hex"));
  }).listen(0, "127.0.0.1");
  await new Promise((resolve) => mute.once("listening", resolve));
  const { port } = mute.address() as { port: number };
  const channel = await dial(port, { keepalive: { intervalMs: 30, timeoutMs: 30 } });
  const error = await failure(channel.unary("/test.Echo/Unary", Buffer.from("x")));
  assert.equal(error.code, GrpcCode.Unavailable);
  assert.equal(error.details, "keepalive ping failed to receive ACK within timeout");
  mute.close();
});

test("keepalive pings detect a silent server even if each call is cancelled long before a ping is due", async (t) => {
  const server = await echoTransport();
  const proxy = await CutProxy.start(server.port);
  const clock = new HandClock();
  const channel = await dial(proxy.port, { clock, keepalive: { intervalMs: 30_000, timeoutMs: 10_000 } });
  t.after(async () => {
    channel.close();
    server.transport.destroy();
    await proxy.close();
  });
  proxy.freeze();
  for (let second = 0; second < 60; second++) {
    const call = second % 10 === 0 ? channel.open("/test.Echo/Unary", new Collector()) : undefined;
    clock.advance(1000);
    call?.cancel();
  }
  await until(() => !channel.usable, "the end of the connection");
});

test("an idle connection has TCP keepalive enabled", { skip: process.platform !== "linux" }, async (t) => {
  const server = await echoTransport();
  const channel = await dial(server.port);
  t.after(() => {
    channel.close();
    server.transport.destroy();
  });
  const port = server.port.toString(16).toUpperCase().padStart(4, "0");
  // Matches the connection's timer field in /proc/net/tcp, where 02 means keepalive.
  const row = new RegExp(`\\w+:\\w+ 0100007F:${port} 01 \\w+:\\w+ (\\w+):`);
  await until(() => row.exec(readFileSync("/proc/net/tcp", "utf8"))?.[1] === "02", "a timer for the idle connection");
});

test("a stream that the server cancels at the deadline fails with DeadlineExceeded, and one cancelled earlier does not", async () => {
  const clock = new (class extends NodeClock {
    aheadMs = 0;
    override now(): number {
      return super.now() + this.aheadMs;
    }
  })();
  const server = createServer();
  server.on("stream", (stream, headers) => {
    // The deadline has passed, but the client's timer has not fired.
    if (headers[":path"] === "/test.Echo/Late") clock.aheadMs = 60_000;
    stream.on("error", () => undefined);
    stream.close(constants.NGHTTP2_CANCEL);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const channel = await dial((server.address() as AddressInfo).port, { clock });
  try {
    const early = await failure(channel.unary("/test.Echo/Early", Buffer.from("x"), { timeoutMs: 60_000 }));
    assert.equal(early.code, GrpcCode.Canceled);
    const late = await failure(channel.unary("/test.Echo/Late", Buffer.from("x"), { timeoutMs: 60_000 }));
    assert.equal(late.code, GrpcCode.DeadlineExceeded);
    assert.match(late.message, /context deadline exceeded$/);
  } finally {
    channel.close();
    server.close();
  }
});

/** A channel with a full socket and no calls. Its server grants the maximum window, and does not read. */
async function fullChannel(t: TestContext) {
  const clock = new HandClock();
  const keepalive = { intervalMs: 30_000, timeoutMs: 10_000 };
  const server = createTcpServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const dialled = dial((server.address() as AddressInfo).port, { clock, keepalive });
  const [socket] = (await once(server, "connection")) as [Socket];
  socket.on("error", () => undefined);
  socket.write(Buffer.concat([settingsFrame([[SettingId.InitialWindowSize, 2 ** 30]]), windowUpdateFrame(0, 2 ** 30)]));
  const channel = await dialled;
  t.after(() => {
    channel.close();
    socket.destroy();
    server.close();
  });
  const large = channel.open("/large", new Collector());
  large.sendLast(new Uint8Array(64 * 1024 * 1024));
  await until(() => {
    clock.settle();
    return large.http2.output.blocked;
  });
  large.cancel();
  return { channel, socket, clock };
}

test("a call is not started while the socket is full, so cancelling it leaves nothing buffered", async (t) => {
  const { channel, socket } = await fullChannel(t);
  const collector = new Collector();
  channel.open("/gone", collector).cancel();
  assert.equal((await collector.ended).unprocessed, true);
  channel.open("/stays", new Collector());
  socket.resume();
  await until(() => channel.activeCalls === 1);
});

for (const givesUp of [false, true])
  test(`keepalive pings continue while calls ${givesUp ? "are cancelled" : "wait"} because the socket is full`, async (t) => {
    const { channel, clock } = await fullChannel(t);
    if (!givesUp) channel.open("/stays", new Collector());
    for (let second = 0; second < 60; second++) {
      if (givesUp) channel.open("/gone", new Collector()).cancel();
      clock.advance(1000);
    }
    await until(() => !channel.usable, "the end of the connection");
  });
