/** Graceful shutdown of a server whose clients have not noticed it yet. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { RawHttp2, rstStreamFrame } from "../../../test/support/raw-http2.ts";
import type { Timer } from "../../base/io/clock.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import type { HttpExchange } from "../http/http-exchange.ts";
import { CONNECTION_PREFACE, FrameFlag, FrameType, Http2ErrorCode, windowUpdateFrame } from "../http2/format/frame.ts";
import { SettingId } from "../http2/format/settings.ts";

test("a call that races with the final GOAWAY is ignored, and earlier calls continue", async () => {
  const server = await echoTransport();
  const raw = await RawHttp2.connect(server.port);
  const echoed = (text: string) =>
    raw.next((f) => f.type === FrameType.Data && f.streamId === 1 && f.payload.subarray(5).toString() === text);
  raw.send(raw.callHeaders(1, "/test.Echo/Bidi"), raw.message(1, Buffer.from("before"), false));
  await echoed("before");
  const closed = server.transport.close(5000);
  await raw.next((f) => f.type === FrameType.GoAway && f.payload.readUInt32BE(0) === 1);
  raw.send(raw.callHeaders(3, "/test.Echo/ClientStream"), raw.message(3, Buffer.from("late"), false));
  raw.send(windowUpdateFrame(3, 1000), raw.message(3, Buffer.from("later")), rstStreamFrame(3, Http2ErrorCode.Cancel));
  raw.send(raw.message(1, Buffer.from("after")));
  await echoed("after");
  await raw.next((f) => f.streamId === 1 && f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0);
  assert.deepEqual(
    raw.frames.filter((f) => f.streamId === 3),
    [],
  );
  await closed;
});

test("shutdown does not wait for a client that has not finished its preface", async () => {
  const server = await echoTransport();
  const socket = connect(server.port, "127.0.0.1");
  socket.write(CONNECTION_PREFACE);
  // Wait for the server's preface.
  await once(socket, "data");
  let isWaitedFor = false;
  const patience = setTimeout(() => {
    isWaitedFor = true;
  }, 4000);
  await server.transport.close(600_000);
  clearTimeout(patience);
  assert.equal(isWaitedFor, false);
});

test("a client that reads slowly gets the whole of its last reply", async () => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-drain-"));
  // Use a Unix socket: its kernel buffer is small, so even a few bytes stay buffered in the process.
  const socketPath = join(folder, "socket");
  const clock = new (class extends NodeClock {
    override setTimer(delayMs: number, callback: () => void): Timer {
      return super.setTimer(delayMs / 20, callback);
    }
  })();
  // The client is silent for longer than the keepalive interval, but a closing connection sends no PING.
  const server = await echoTransport({ clock, keepalive: { intervalMs: 2000 } }, undefined, { socketPath });
  const raw = await RawHttp2.connect(socketPath, [[SettingId.InitialWindowSize, 1_000_000]]);
  raw.openWindow(0, 1_000_000);
  raw.send(raw.callHeaders(1, "/test.Echo/ServerStream"));
  const closed = server.transport.close(100_000);
  await raw.next((f) => f.type === FrameType.GoAway && f.payload.readUInt32BE(0) === 1);
  raw.socket.pause();
  raw.send(raw.message(1, Buffer.from("1 260000")));
  await new Promise((resolve) => setTimeout(resolve, 300));
  raw.socket.resume();
  await raw.next((f) => f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0);
  await closed;
  rmSync(folder, { recursive: true });
});

/** Returns everything received by an HTTP/1.1 client that starts reading only once the server is shutting down. */
async function readDuringDrain(http: (exchange: HttpExchange) => void): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-drain-"));
  const socketPath = join(folder, "socket");
  const server = await echoTransport({ http }, undefined, { socketPath });
  const socket = connect(socketPath);
  socket.write("GET / HTTP/1.1\r\nHost: test\r\n\r\n");
  await once(socket, "readable");
  const closed = server.transport.close(100_000);
  const received = (await socket.toArray()).join("");
  await closed;
  rmSync(folder, { recursive: true });
  return received;
}

test("an HTTP/1.1 client that reads slowly gets the whole of its last response", async () => {
  const body = "x".repeat(1_000_000);
  const received = await readDuringDrain((exchange) => exchange.respond(200, {}, body));
  assert.equal(received.split("\r\n\r\n")[1]!.length, body.length);
});

test("an HTTP/1.1 client that reads slowly gets the end of a chunked response", async () => {
  const piece = new Uint8Array(60_000).fill(0x78);
  const received = await readDuringDrain((exchange) => {
    exchange.start(200, {});
    for (let i = 0; i < 20; i++) exchange.write(piece).catch(() => undefined);
    exchange.end();
  });
  assert.equal(received.slice(-8), "x\r\n0\r\n\r\n");
});

test("an HTTP/1.1 client gets a small response that was written while the kernel's buffer was full", async () => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-drain-"));
  const socketPath = join(folder, "socket");
  const body = "x".repeat(10_000);
  let answered = 0;
  const http = (exchange: HttpExchange): void => {
    exchange.respond(200, {}, body);
    answered++;
  };
  const server = await echoTransport({ http }, undefined, { socketPath });
  const socket = connect(socketPath);
  // Send requests until one is not served because the previous response is still unsent.
  for (let asked = 0; answered === asked; asked++) {
    socket.write("GET / HTTP/1.1\r\nHost: test\r\n\r\n");
    for (let i = 0; i < 50 && answered === asked; i++) await delay(2);
  }
  const closed = server.transport.close(100_000);
  const received = (await socket.toArray()).join("");
  await closed;
  rmSync(folder, { recursive: true });
  assert.equal(received.split(body).length - 1, answered);
});
