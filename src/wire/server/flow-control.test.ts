/** Tests flow control (RFC 9113 section 5.2) frame by frame, and the sender's fairness between streams. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { type EchoTransport, echoTransport } from "../../../test/support/echo-transport.ts";
import { frame, RawHttp2 } from "../../../test/support/raw-http2.ts";
import { until } from "../../../test/support/until.ts";
import {
  FRAME_HEADER_BYTES,
  FrameFlag,
  FrameType,
  Http2ErrorCode,
  pingFrame,
  windowUpdateFrame,
} from "../http2/format/frame.ts";
import { SettingId, settingsFrame } from "../http2/format/settings.ts";
import { requestLimits } from "../socket/limits.ts";
import { ServerConnection } from "./server-connection.ts";

let server: EchoTransport;
before(async () => {
  // Allow frequent pings, because the tests use them to check that no more data arrives.
  server = await echoTransport({ keepalive: { minTimeMs: 0 } });
});
after(() => server.transport.close(100));

function dataBytes(raw: RawHttp2, streamId: number): number {
  return raw.frames
    .filter((f) => f.type === FrameType.Data && f.streamId === streamId)
    .reduce((sum, f) => sum + f.payload.length, 0);
}

/** Waits for this many DATA bytes, and then checks that no more arrive. */
async function expectExactly(raw: RawHttp2, streamId: number, bytes: number): Promise<void> {
  await raw.settle();
  for (let i = 0; i < 200 && dataBytes(raw, streamId) < bytes; i++) await new Promise((r) => setTimeout(r, 5));
  await raw.settle();
  assert.equal(dataBytes(raw, streamId), bytes);
}

test("the server sends exactly what a stream's window allows, and continues when the window opens", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 10]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Unary"), raw.message(1, Buffer.alloc(100, "x")));
  await expectExactly(raw, 1, 10);
  raw.openWindow(1, 1);
  await expectExactly(raw, 1, 11);
  raw.openWindow(1, 1000);
  await expectExactly(raw, 1, 105);
  await raw.next((f) => f.streamId === 1 && f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0);
  raw.destroy();
});

test("the largest request fits into a stream's initial window, up to grpc-go's 16 MiB", async (t) => {
  for (const [requestMiB, windowMiB] of [
    [0.5, 1],
    [2, 2],
    [10, 10],
    [100, 16],
  ] as const) {
    const own = await echoTransport({ limits: requestLimits(requestMiB * 2 ** 20) });
    t.after(() => own.transport.destroy());
    const raw = await RawHttp2.connect(own.port);
    const { payload } = await raw.next((f) => f.type === FrameType.Settings && f.flags === 0);
    const settings = new Map<number, number>();
    for (let at = 0; at < payload.length; at += 6) settings.set(payload.readUInt16BE(at), payload.readUInt32BE(at + 2));
    assert.equal(settings.get(SettingId.InitialWindowSize), windowMiB * 2 ** 20);
  }
});

test("a smaller initial window makes windows negative; only what is opened beyond that is sent (section 6.9.2)", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 1000]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Unary"), raw.message(1, Buffer.alloc(5000, "x")));
  await expectExactly(raw, 1, 1000);
  raw.send(settingsFrame([[SettingId.InitialWindowSize, 200]]));
  raw.openWindow(1, 800);
  await expectExactly(raw, 1, 1000);
  raw.openWindow(1, 50);
  await expectExactly(raw, 1, 1050);
  raw.send(settingsFrame([[SettingId.InitialWindowSize, 100_000]]));
  await expectExactly(raw, 1, 5005);
  raw.destroy();
});

test("the connection's window holds all streams, and is shared fairly: a huge reply does not starve small ones", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 100_000_000]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Big"), raw.message(1, Buffer.from("50000000 1000000")));
  await expectExactly(raw, 1, 65535);
  for (const id of [3, 5, 7]) {
    raw.send(raw.callHeaders(id, "/test.Echo/Big"), raw.message(id, Buffer.from("30000 30000")));
  }
  // Open the window for ten frames. Each small response needs two.
  raw.openWindow(0, 10 * 16384);
  for (const id of [3, 5, 7]) {
    await raw.next((f) => f.streamId === id && f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0);
    assert.equal(dataBytes(raw, id), 30_005);
  }
  assert.ok(dataBytes(raw, 1) > 65535 + 16384, "the huge reply goes on as well");
  raw.destroy();
});

test("DATA frames are no larger than 16 KiB and a reply's bytes are in order", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 1_000_000]]);
  raw.openWindow(0, 1_000_000);
  const message = Buffer.from(Uint8Array.from({ length: 200_000 }, (_, i) => i % 251));
  for (let at = 0, id = 1; id < 6; id += 2, at = 0) {
    raw.send(raw.callHeaders(id, "/test.Echo/Unary"));
    const whole = Buffer.alloc(5 + message.length);
    whole.writeUInt32BE(message.length, 1);
    message.copy(whole, 5);
    for (; at < whole.length; at += 16384) {
      const piece = whole.subarray(at, at + 16384);
      const header = Buffer.alloc(9);
      header.writeUIntBE(piece.length, 0, 3);
      header[4] = at + 16384 >= whole.length ? FrameFlag.EndStream : 0;
      header.writeUInt32BE(id, 5);
      raw.send(header, piece);
    }
  }
  for (const id of [1, 3, 5]) {
    await raw.next((f) => f.streamId === id && f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0);
    const frames = raw.frames.filter((f) => f.streamId === id && f.type === FrameType.Data);
    assert.ok(frames.every((f) => f.payload.length <= 16384));
    assert.ok(
      Buffer.concat(frames.map((f) => f.payload))
        .subarray(5)
        .equals(message),
    );
  }
  raw.destroy();
});

test("a client that pings for every message, as Go's BDP probing does, does not count as a flood", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Bidi"));
  for (let i = 0; i < 5000; i++) {
    raw.send(raw.message(1, Buffer.from("x"), false));
    await raw.next(() => raw.frames.filter((f) => f.type === FrameType.Data).length > 0);
    raw.frames.length = 0;
    raw.send(pingFrame(new Uint8Array(8), false));
    raw.openWindow(1, 6);
    raw.openWindow(0, 6);
  }
  await raw.settle();
  assert.equal(raw.isClosed, false);
  raw.destroy();
});

test("a status larger than the client's header limit resets the stream", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.MaxHeaderListSize, 500]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Fail"), raw.message(1, Buffer.from(`9 ${"x".repeat(600)}`)));
  assert.equal(await raw.resetCode(1), 2);
  raw.send(raw.callHeaders(3, "/test.Echo/Fail"), raw.message(3, Buffer.from("9 short")));
  await raw.next((f) => f.streamId === 3 && f.type === FrameType.Headers);
  raw.destroy();
});

const isAck = (f: { type: number; flags: number }): boolean => f.type === FrameType.Ping && f.flags === FrameFlag.Ack;
const isEnd = (id: number) => (f: { type: number; flags: number; streamId: number }) =>
  f.streamId === id && f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0;

/** The payloads of grpc-go's and grpc-java's bandwidth-delay probes, and of a keepalive ping. */
const PINGS = {
  go: Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7),
  java: Uint8Array.of(0, 0, 0, 0, 0, 0, 4, 210),
  keepalive: new Uint8Array(8),
};
type PingName = keyof typeof PINGS;

async function smallCall(raw: RawHttp2, id: number): Promise<void> {
  raw.send(raw.callHeaders(id, "/test.Echo/Unary"), raw.message(id, Buffer.from("x")));
  await raw.next(isEnd(id));
}

async function bigReply(raw: RawHttp2, id: number): Promise<void> {
  raw.send(raw.callHeaders(id, "/test.Echo/Big"), raw.message(id, Buffer.from("20000 20000")));
  await raw.next(isEnd(id));
}

/** Makes a call, and returns the pings that were acknowledged before its response, in order. */
async function answered(raw: RawHttp2, id: number, ...pings: PingName[]): Promise<PingName[]> {
  raw.frames.length = 0;
  raw.send(...pings.map((name) => pingFrame(PINGS[name], false)));
  await smallCall(raw, id);
  const names = Object.keys(PINGS) as PingName[];
  return raw.frames.filter(isAck).map((f) => names.find((name) => f.payload.equals(PINGS[name]))!);
}

test("a BDP probe after small responses is acknowledged late, so that the client sends no other meanwhile", async () => {
  const raw = await RawHttp2.connect(server.port);
  await smallCall(raw, 1);
  assert.deepEqual(await answered(raw, 3, "go"), [], "not with the next reply");
  assert.deepEqual((await raw.next(isAck)).payload, Buffer.from(PINGS.go));
  raw.destroy();
});

test("a delayed ping is acknowledged with the next response, or alone if there is none", async () => {
  const raw = await RawHttp2.connect(server.port);
  await smallCall(raw, 1);
  for (const id of [3, 5]) {
    raw.frames.length = 0;
    raw.send(pingFrame(PINGS.java, false));
    await new Promise((resolve) => setTimeout(resolve, 550));
    await smallCall(raw, id);
    assert.equal(raw.frames.filter(isAck).length, 1);
  }
  raw.frames.length = 0;
  raw.send(pingFrame(PINGS.java, false));
  await raw.next(isAck);
  raw.destroy();
});

test("a ping is acknowledged immediately if nothing or much was sent before it, if another follows, or if it is a keepalive", async () => {
  const raw = await RawHttp2.connect(server.port);
  assert.deepEqual(await answered(raw, 1, "go"), ["go"]);
  await bigReply(raw, 3);
  assert.deepEqual(await answered(raw, 5, "go"), ["go"]);
  assert.deepEqual(await answered(raw, 7, "go", "java"), ["go", "java"]);
  assert.deepEqual(await answered(raw, 9, "keepalive"), ["keepalive"]);
  raw.destroy();
});

test("a delayed ping is acknowledged with the next response once much was sent, because the client needs larger windows", async () => {
  const raw = await RawHttp2.connect(server.port);
  await smallCall(raw, 1);
  assert.deepEqual(await answered(raw, 3, "go"), []);
  await bigReply(raw, 5);
  await smallCall(raw, 7);
  assert.equal(raw.frames.filter(isAck).length, 1);
  raw.destroy();
});

test("a BDP probe from a client with a small window is acknowledged right after the data that the same read unblocks", async () => {
  for (const [windowBytes, dataBefore] of [
    [65_535, 65_535],
    [300_000, 0],
  ] as const) {
    const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, windowBytes]]);
    raw.send(raw.callHeaders(1, "/test.Echo/Unary"), raw.message(1, Buffer.alloc(10)));
    await raw.next(isEnd(1));
    raw.send(raw.callHeaders(3, "/test.Echo/Big"), raw.message(3, Buffer.from("1000000 1000000")));
    await until(() => dataBytes(raw, 3) === 65_535 - 15, "the first window");
    raw.frames.length = 0;
    raw.send(windowUpdateFrame(0, 65_535), windowUpdateFrame(3, 65_535), pingFrame(PINGS.go, false));
    await expectExactly(raw, 3, 65_535);
    const ack = raw.frames.findIndex((f) => isAck(f) && f.payload.equals(PINGS.go));
    assert.ok(ack >= 0);
    raw.frames.length = ack;
    assert.equal(dataBytes(raw, 3), dataBefore);
    raw.destroy();
  }
});

test("a deadline in the middle of a message resets the stream, because trailers would look like the message's end", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 10]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Big", ["grpc-timeout", "200m"]), raw.message(1, Buffer.from("5000000 1000")));
  assert.equal(await raw.resetCode(1), Http2ErrorCode.Cancel);
  assert.ok(!raw.frames.some((f) => f.streamId === 1 && (f.flags & FrameFlag.EndStream) !== 0));
  raw.destroy();
});

test("a client that was paused for not reading its responses is served again once it reads", async (t) => {
  const { mock } = t.mock.method(ServerConnection.prototype, "flush");
  const raw = await RawHttp2.connect(server.port);
  const connection = mock.calls.at(-1)!.this as { readonly readPaused: boolean };
  mock.restore();
  raw.socket.pause();
  let id = -1;
  // Error statuses are not subject to flow control.
  const ask = (): void =>
    raw.send(raw.callHeaders((id += 2), "/test.Echo/Fail"), raw.message(id, Buffer.from(`9 ${"~".repeat(10_000)}`)));
  await until(() => {
    for (let i = 0; i < 10; i++) ask();
    return connection.readPaused;
  }, "the pause");
  await delay(50);
  ask();
  raw.socket.resume();
  await until(() => raw.frames.some(({ streamId }) => streamId === id), "the last reply");
  raw.destroy();
});

test("an error message longer than a frame arrives whole (section 6.10)", async () => {
  const raw = await RawHttp2.connect(server.port);
  const text = "0123456789".repeat(5000);
  const request = raw.message(1, Buffer.from(`9 ${text}`)).subarray(FRAME_HEADER_BYTES);
  raw.send(raw.callHeaders(1, "/test.Echo/Fail"));
  for (let at = 0; at < request.length; at += 10_000)
    raw.send(frame(FrameType.Data, 0, 1, request.subarray(at, at + 10_000)));
  raw.send(frame(FrameType.Data, FrameFlag.EndStream, 1, new Uint8Array(0)));
  await raw.next((f) => f.type === FrameType.Continuation && f.flags === FrameFlag.EndHeaders);
  const parts = raw.frames.filter((f) => f.type === FrameType.Headers || f.type === FrameType.Continuation);
  assert.equal(parts[0]!.flags, FrameFlag.EndStream);
  assert.ok(parts.every(({ payload }) => payload.length <= 16_384));
  assert.ok(raw.fields({ ...parts[0]!, payload: Buffer.concat(parts.map(({ payload }) => payload)) }).includes(text));
  raw.destroy();
});
