/** Reusing pooled buffers must not change bytes that are still to be sent, however slowly the client reads. */
import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { type EchoTransport, echoTransport } from "../../../test/support/echo-transport.ts";
import { RawHttp2 } from "../../../test/support/raw-http2.ts";
import { until } from "../../../test/support/until.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { FrameFlag, FrameType } from "../http2/format/frame.ts";
import { SettingId } from "../http2/format/settings.ts";
import type { GrpcServerCall } from "../server/grpc-server-call.ts";
import type { GrpcMethod, ServerCall } from "./server-call.ts";

let server: EchoTransport;
before(async () => {
  server = await echoTransport();
});
after(() => server.transport.close(100));

const PIECES = 120;
const RESPONSE_CHUNK_BYTES = 100_000;

async function reply(raw: RawHttp2): Promise<Buffer> {
  await raw.next((f) => f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0);
  return Buffer.concat(raw.frames.filter((f) => f.type === FrameType.Data).map((f) => f.payload)).subarray(5);
}

function expectPieces(message: Buffer): void {
  assert.equal(message.length, PIECES * RESPONSE_CHUNK_BYTES + 1);
  for (let i = 0; i < PIECES; i++) {
    const piece = message.subarray(i * RESPONSE_CHUNK_BYTES, (i + 1) * RESPONSE_CHUNK_BYTES);
    assert.ok(piece.equals(Buffer.alloc(RESPONSE_CHUNK_BYTES, i)), `piece ${i} is as it was sent`);
  }
}

test("with large windows, lent buffers are reused and every chunk arrives intact", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 100_000_000]]);
  raw.openWindow(0, 100_000_000);
  raw.send(raw.callHeaders(1, "/test.Echo/Lent"), raw.message(1, Buffer.from(`${PIECES} ${RESPONSE_CHUNK_BYTES}`)));
  const message = await reply(raw);
  expectPieces(message);
  const memories = message.at(-1)!;
  assert.ok(memories <= PIECES / 4, `${memories} memories for ${PIECES} pieces`);
  raw.destroy();
});

test("lent buffers are not reused while a client stops reading or its window is closed", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 100_000_000]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Lent"), raw.message(1, Buffer.from(`${PIECES} ${RESPONSE_CHUNK_BYTES}`)));
  for (let round = 0; round < 5; round++) {
    raw.socket.pause();
    raw.openWindow(0, 2_000_000 + round);
    await new Promise((resolve) => setTimeout(resolve, 20));
    raw.socket.resume();
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  raw.openWindow(0, 100_000_000);
  expectPieces(await reply(raw));
  raw.destroy();
});

/** A transport whose calls the test responds to. `open` starts a call on a new connection with large windows. */
async function callsByHand(t: TestContext): Promise<() => Promise<{ raw: RawHttp2; call: ServerCall }>> {
  const calls: ServerCall[] = [];
  const method: GrpcMethod = { kind: "unary", handle: (call) => void calls.push(call) };
  const { transport, port } = await echoTransport({ router: new Map([["/test.Hand/Call", method]]) });
  t.after(() => transport.close(0));
  return async () => {
    const raw = await RawHttp2.connect(port, [[SettingId.InitialWindowSize, 100_000_000]]);
    t.after(() => raw.destroy());
    raw.openWindow(0, 100_000_000);
    raw.send(raw.callHeaders(1, "/test.Hand/Call"), raw.message(1, Buffer.alloc(0)));
    await until(() => calls.length > 0);
    return { raw, call: calls.pop()! };
  };
}

test("a response's buffers are reused by later calls, also on other connections", async (t) => {
  const open = await callsByHand(t);
  const memories = new Set<ArrayBufferLike>();
  for (let i = 0; i < 20; i++) {
    const { raw, call } = await open();
    const piece = call.lend(RESPONSE_CHUNK_BYTES).fill(i);
    memories.add(piece.buffer);
    call.reply(piece);
    assert.ok((await reply(raw)).equals(Buffer.alloc(RESPONSE_CHUNK_BYTES, i)));
  }
  // Allow a few more buffers, because a garbage collection may run in between.
  assert.ok(memories.size <= 5, `${memories.size} memories`);
});

test("a short queued part retains less than twice its accounted size, even if larger buffers are free", async (t) => {
  const open = await callsByHand(t);
  for (const bytes of [RESPONSE_CHUNK_BYTES, 32_768, 16_385, 16_384, 4096, 2049, 2048, 100]) {
    const { raw, call } = await open();
    const piece = call.lend(bytes);
    assert.ok(piece.length === bytes && piece.buffer.byteLength < 2 * bytes, `${piece.buffer.byteLength} for ${bytes}`);
    call.reply(piece.fill(0));
    await reply(raw);
  }
});

test("short parts of varying length also reuse buffers, and arrive intact", async (t) => {
  const { raw, call } = await (await callsByHand(t))();
  const parts = Array.from({ length: 200 }, (_, i) => Buffer.alloc(3000 + ((i * 7919) % 28_000), i));
  const message = Buffer.concat(parts);
  const memories = new Set<ArrayBufferLike>();
  call.beginMessage(message.length);
  for (const [i, part] of parts.entries()) {
    const piece = call.lend(part.length);
    piece.set(part);
    memories.add(piece.buffer);
    call.continueMessage(piece);
    if (i % 3 === 0) await new Promise((resolve) => setTimeout(resolve, 1));
  }
  call.end();
  assert.ok((await reply(raw)).equals(message));
  assert.ok(memories.size < parts.length / 2, `${memories.size} memories`);
});

test("a failed call's buffers are not reused, because its handler may still be filling them", async (t) => {
  const open = await callsByHand(t);
  const failing = await open();
  failing.call.send(failing.call.lend(RESPONSE_CHUNK_BYTES).fill(1));
  const { buffer } = failing.call.lend(RESPONSE_CHUNK_BYTES);
  failing.call.fail({ code: GrpcCode.Internal, message: "no more" });
  await reply(failing.raw);
  const { call } = await open();
  for (let i = 0; i < 3; i++) assert.notEqual(call.lend(RESPONSE_CHUNK_BYTES).buffer, buffer);
});

test("a finished response's buffers are not reused while the socket still holds them", async (t) => {
  const open = await callsByHand(t);
  const [first, second] = [await open(), await open()];
  // Simulate a kernel that accepts no bytes.
  const { server } = first.call as GrpcServerCall;
  server.socket.cork();
  first.call.reply(first.call.lend(RESPONSE_CHUNK_BYTES).fill(1));
  await until(() => server.streams.size === 0);
  second.call.reply(second.call.lend(RESPONSE_CHUNK_BYTES).fill(2));
  assert.ok((await reply(second.raw)).equals(Buffer.alloc(RESPONSE_CHUNK_BYTES, 2)));
  server.socket.uncork();
  assert.ok((await reply(first.raw)).equals(Buffer.alloc(RESPONSE_CHUNK_BYTES, 1)));
});
