/**
 * Clients that read nothing, send nothing or never finish a request must time out. A client that is merely slow must
 * not.
 */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { abusedTransports } from "../../../test/support/abused-transports.ts";
import { closedSocket } from "../../../test/support/closed-socket.ts";
import { frame, RawHttp2 } from "../../../test/support/raw-http2.ts";
import { until } from "../../../test/support/until.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { CONNECTION_PREFACE, FRAME_HEADER_BYTES, FrameFlag, FrameType } from "../http2/format/frame.ts";
import { SettingId, settingsFrame } from "../http2/format/settings.ts";
import { ServerConnection } from "./server-connection.ts";

const { startOwn } = await abusedTransports();

test("zero window: a client that never reads its responses uses bounded memory and keeps its call", async () => {
  const own = await startOwn({ limits: { stallTimeoutMs: 20, sweepIntervalMs: 10 } });
  const raw = await RawHttp2.connect(own.port, [[SettingId.InitialWindowSize, 0]]);
  raw.send(raw.callHeaders(1, "/test.Echo/ServerStream"), raw.message(1, Buffer.from("1000000 10000")));
  await until(() => own.open.size === 1);
  const [call] = own.open;
  assert.ok(call!.bufferedBytes > 0 && call!.bufferedBytes < 100_000, `${call!.bufferedBytes} bytes buffered`);
  await new Promise((resolve) => setTimeout(resolve, 100));
  raw.openWindow(1, 7);
  await raw.next(({ type, payload }) => type === FrameType.Data && payload.length === 7);
  assert.equal(own.cancelled.length, 0);
  raw.destroy();
});

test("the server sends signs of life during a slow request, because the client's ping is queued after that request", async (t) => {
  const ownClock = new NodeClock();
  const repeated = t.mock.method(ownClock, "setRepeating", () => ({ cancel: () => undefined })).mock;
  const sweeps = t.mock.method(ServerConnection.prototype, "sweep").mock;
  const own = await startOwn({ clock: ownClock });
  const sweep = (): void => {
    for (const call of repeated.calls) call.arguments[1]!();
  };
  const raw = await RawHttp2.connect(own.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Hang"), frame(FrameType.Data, 0, 1, Uint8Array.of(0, 0, 1, 0, 0)));
  await raw.settle();
  raw.frames.length = 0;
  sweep();
  const connection = sweeps.calls.at(-1)!.this as ServerConnection;
  const arrive = async (bytes: number): Promise<void> => {
    const before = connection.receivedBytes;
    raw.send(frame(FrameType.Data, 0, 1, new Uint8Array(bytes)));
    await until(() => connection.receivedBytes === before + FRAME_HEADER_BYTES + bytes);
  };
  for (const bytes of [1000, 2000]) {
    await arrive(bytes);
    sweep();
  }
  // No WINDOW_UPDATE is sent to a client that has just received other frames, or that is silent itself.
  await arrive(3000);
  await raw.settle();
  sweep();
  sweep();
  await raw.settle();
  const updates = raw.frames.filter(({ type }) => type === FrameType.WindowUpdate);
  assert.deepEqual(
    updates.map(({ payload }) => payload.readUInt32BE()),
    [1005, 2000],
  );
  raw.destroy();
});

test("the server stops reading from a client that does not read its responses, and eventually closes the connection", async () => {
  const own = await startOwn({ limits: { stallTimeoutMs: 300, sweepIntervalMs: 50 } });
  const raw = await RawHttp2.connect(own.port);
  raw.socket.pause();
  // Error statuses are not subject to flow control, so only the socket's back-pressure can hold them back.
  const text = Buffer.from(`9 ${"x".repeat(16_000)}`);
  const calls = 3000;
  for (let id = 1; id < 2 * calls; id += 2) raw.send(raw.callHeaders(id, "/test.Echo/Fail"), raw.message(id, text));
  await until(() => own.transport.metrics.connections === 0);
  const started = own.transport.metrics.methods.get("/test.Echo/Fail")!.started;
  assert.ok(started > 0 && started < calls, `${started} of ${calls} calls were taken up`);
  raw.destroy();
});

test("half-open: the server's ping detects a peer that has gone silent", async () => {
  const own = await startOwn({ keepalive: { intervalMs: 40, timeoutMs: 40 } });
  const raw = await RawHttp2.connect(own.port);
  raw.acknowledges = false;
  raw.send(raw.callHeaders(1, "/test.Echo/Hang"), raw.message(1, Buffer.from("hello")));
  await raw.next((f) => f.type === FrameType.Ping);
  await raw.closed;
  await until(() => own.cancelled.length === 1);
});

test("a socket that sends nothing is closed", async () => {
  const own = await startOwn({ limits: { handshakeTimeoutMs: 50 } });
  for (const first of ["", "PRI * HT"]) {
    const socket = connect(own.port, "127.0.0.1");
    socket.write(first);
    socket.resume();
    await closedSocket(socket);
  }
});

test("an HTTP/2 connection with an unfinished handshake, header block or frame is closed", async () => {
  const timeoutMs = 1000;
  const own = await startOwn({
    limits: { handshakeTimeoutMs: timeoutMs, http1HeaderTimeoutMs: timeoutMs, sweepIntervalMs: 20 },
  });
  // A connection with nothing incomplete may idle indefinitely, and a frame that keeps arriving may be slow.
  const idle = await RawHttp2.connect(own.port);
  const slow = await RawHttp2.connect(own.port);
  const trickle = async (): Promise<void> => {
    const ping = frame(FrameType.Ping, 0, 0, new Uint8Array(8));
    for (const byte of ping) {
      slow.send(Uint8Array.of(byte));
      await new Promise((resolve) => setTimeout(resolve, (1.1 * timeoutMs) / ping.length));
    }
    await slow.next((f) => f.type === FrameType.Ping && (f.flags & FrameFlag.Ack) !== 0);
  };
  const greeting = Buffer.concat([CONNECTION_PREFACE, settingsFrame([])]);
  const halves: readonly [string, Uint8Array][] = [
    ["a preface without SETTINGS", CONNECTION_PREFACE],
    ["a preface and half of SETTINGS", greeting.subarray(0, CONNECTION_PREFACE.length + 5)],
    ["a header block", Buffer.concat([greeting, frame(FrameType.Headers, 0, 1, Uint8Array.of(0x82))])],
    ["a frame", Buffer.concat([greeting, frame(FrameType.Data, 0, 1, new Uint8Array(100)).subarray(0, 50)])],
  ];
  await Promise.all([
    trickle(),
    ...halves.map(async ([, bytes]) => {
      const socket = connect(own.port, "127.0.0.1");
      socket.write(bytes);
      socket.resume();
      await closedSocket(socket);
    }),
  ]);
  assert.deepEqual([idle.isClosed, slow.isClosed], [false, false]);
  for (const raw of [idle, slow]) raw.destroy();
});

test("a header block must complete in time, even if it is one frame that keeps arriving", async () => {
  const own = await startOwn({ limits: { http1HeaderTimeoutMs: 1000, sweepIntervalMs: 20 } });
  const raw = await RawHttp2.connect(own.port);
  const headers = frame(FrameType.Headers, FrameFlag.EndHeaders, 1, new Uint8Array(1000));
  raw.send(headers.subarray(0, FRAME_HEADER_BYTES));
  for (let sent = 0; !raw.isClosed; sent++) {
    assert.ok(sent < 500, "it is still open");
    raw.send(Uint8Array.of(0x82));
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
});
