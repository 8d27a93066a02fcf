import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { HandClock } from "../../../test/support/fake-call.ts";
import { instancesOf } from "../../../test/support/garbage.ts";
import { frame, RawHttp2, rstStreamFrame } from "../../../test/support/raw-http2.ts";
import { until } from "../../../test/support/until.ts";
import type { GrpcMethod } from "../grpc/server-call.ts";
import { FRAME_HEADER_BYTES, FrameFlag, FrameType, Http2ErrorCode } from "../http2/format/frame.ts";
import { RequestTurns } from "./request-turns.ts";

const NO_BYTES = new Uint8Array(0);
const STREAMS = [1, 3, 5];

/** A transport whose handlers take `costMs` per request, on a clock that advances only when the test says so. */
async function costlyTransport(t: TestContext, costMs: number) {
  const clock = new HandClock();
  /** Identifies the handled requests: the first byte of each gRPC message, or the HTTP query. */
  const handled: number[] = [];
  const handle = (name: number): void => {
    handled.push(name);
    clock.advance(costMs);
  };
  const router = new Map<string, GrpcMethod>([
    ["/t.T/Unary", { kind: "unary", handle: (_call, message) => handle(message[0]!) }],
    [
      "/t.T/Stream",
      {
        kind: "stream",
        clientStreams: true,
        open(call) {
          call.onMessage = (message) => handle(message[0]!);
          call.onHalfClose = () => void handled.push(-1);
        },
      },
    ],
  ]);
  const { transport, port } = await echoTransport({ clock, router, http: ({ query }) => handle(Number(query)) });
  t.after(() => transport.destroy());
  const connect = async (): Promise<RawHttp2> => {
    const raw = await RawHttp2.connect(port);
    t.after(() => raw.destroy());
    return raw;
  };
  return { clock, handled, connect, transport };
}

/** Sends the calls without END_STREAM, and then all their END_STREAM frames together. */
async function endAtOnce(raw: RawHttp2, streams: readonly number[], bytes = 1000): Promise<void> {
  for (const id of streams)
    raw.send(raw.callHeaders(id, "/t.T/Unary"), raw.message(id, new Uint8Array(bytes).fill(id), false));
  raw.send(...streams.map((id) => frame(FrameType.Data, FrameFlag.EndStream, id, NO_BYTES)));
  await raw.settle();
}

/**
 * A compressed message whose first byte is `id`. It has a few kilobytes, and inflates synchronously to more than one
 * frame.
 */
function sendLarge(raw: RawHttp2, id: number): void {
  const data = raw.message(id, gzipSync(Buffer.concat([Uint8Array.of(id), randomBytes(2000)], 17_000)));
  data[FRAME_HEADER_BYTES] = 1;
  raw.send(raw.callHeaders(id, "/t.T/Unary", ["grpc-encoding", "gzip"]), data);
}

test("buffered requests that complete in one read are handled over several event-loop iterations", async (t) => {
  const { clock, handled, connect } = await costlyTransport(t, 5);
  await endAtOnce(await connect(), STREAMS);
  assert.deepEqual(handled, [1]);
  clock.turn();
  assert.deepEqual(handled, [1, 3]);
  clock.turn();
  assert.deepEqual(handled, [1, 3, 5]);
});

test("fast or small requests are handled immediately", async (t) => {
  for (const [costMs, bytes] of [
    [1, 1000],
    [5, 100],
  ] as const) {
    const { handled, connect } = await costlyTransport(t, costMs);
    await endAtOnce(await connect(), STREAMS, bytes);
    assert.deepEqual(handled, STREAMS);
  }
});

test("after a request blocked the loop, the next waits equally long; connections alternate, and cancelled calls are dropped", async (t) => {
  const { clock, handled, connect } = await costlyTransport(t, 300);
  const [greedy, other] = [await connect(), await connect()];
  await endAtOnce(greedy, [1, 3, 5, 7]);
  await endAtOnce(other, [9]);
  greedy.send(rstStreamFrame(3, Http2ErrorCode.Cancel));
  await greedy.settle();
  clock.settle();
  clock.advance(299);
  assert.deepEqual(handled, [1]);
  for (let i = 0; i < 3; i++) clock.advance(300);
  assert.deepEqual(handled, [1, 5, 9, 7]);
});

test("a waiting request is not handled once the transport is destroyed", async (t) => {
  for (const costMs of [5, 300]) {
    const { clock, handled, connect, transport } = await costlyTransport(t, costMs);
    await endAtOnce(await connect(), STREAMS);
    transport.destroy();
    clock.settle();
    clock.advance(1000);
    assert.deepEqual(handled, [1]);
  }
});

test("a small request does not wait for large ones, and waiting large ones are dropped with the transport", async (t) => {
  const { clock, handled, connect, transport } = await costlyTransport(t, 5);
  const raw = await connect();
  for (const id of STREAMS) sendLarge(raw, id);
  await endAtOnce(raw, [7]);
  assert.deepEqual(handled, [1, 7]);
  transport.destroy();
  clock.settle();
  assert.deepEqual(handled, [1, 7]);
});

test("the pause after a request is at most a second, because the process may have been suspended", async (t) => {
  const { clock, handled, connect } = await costlyTransport(t, 60_000);
  await endAtOnce(await connect(), [1, 3]);
  clock.advance(1000);
  assert.deepEqual(handled, [1, 3]);
});

test("a message queued after one that was inflated in the thread pool is dropped when its stream closes", async (t) => {
  const { clock, handled, connect } = await costlyTransport(t, 5);
  const raw = await connect();
  const first = raw.message(1, gzipSync(new Uint8Array(10_000).fill(1)), false);
  first[FRAME_HEADER_BYTES] = 1;
  raw.send(
    raw.callHeaders(1, "/t.T/Stream", ["grpc-encoding", "gzip"]),
    first,
    raw.message(1, new Uint8Array(1000).fill(2), false),
  );
  await until(() => handled.length > 0);
  raw.send(rstStreamFrame(1, Http2ErrorCode.Cancel));
  await raw.settle();
  clock.settle();
  assert.deepEqual(handled, [1]);
});

for (const path of ["/t.T/Unary", "/t.T/Stream"])
  test(`compressed messages to ${path} are spread over event-loop iterations`, async (t) => {
    const { clock, handled, connect } = await costlyTransport(t, 5);
    const raw = await connect();
    for (const id of STREAMS) {
      const data = raw.message(id, gzipSync(new Uint8Array(1000).fill(id)), path === "/t.T/Unary");
      data[FRAME_HEADER_BYTES] = 1;
      raw.send(raw.callHeaders(id, path, ["grpc-encoding", "gzip"]), data);
    }
    await raw.settle();
    assert.deepEqual(handled, [1]);
    clock.settle();
    assert.deepEqual(handled, STREAMS);
  });

test("multi-frame messages of streams are spread over event-loop iterations, and keep their order", async (t) => {
  const { clock, handled, connect } = await costlyTransport(t, 5);
  const raw = await connect();
  for (const id of [1, 3]) {
    const message = raw.message(id, new Uint8Array(1000).fill(id)).subarray(FRAME_HEADER_BYTES);
    raw.send(raw.callHeaders(id, "/t.T/Stream"), frame(FrameType.Data, 0, id, message.subarray(0, -1)));
  }
  raw.send(...[1, 3].map((id) => frame(FrameType.Data, 0, id, Uint8Array.of(id))), raw.message(3, Uint8Array.of(4)));
  await raw.settle();
  assert.deepEqual(handled, [1]);
  clock.settle();
  assert.deepEqual(handled, [1, 3, 4, -1]);
});

test("plain HTTP requests from one read are spread over event-loop iterations, and reset ones are dropped", async (t) => {
  const { clock, handled, connect } = await costlyTransport(t, 5);
  const raw = await connect();
  const get = (id: number): Uint8Array => {
    const block = raw.encoder.encode([":method", "GET", ":scheme", "http", ":path", `/?${id}`, ":authority", "test"]);
    return frame(FrameType.Headers, FrameFlag.EndHeaders | FrameFlag.EndStream, id, block);
  };
  raw.send(...STREAMS.map(get), rstStreamFrame(3, Http2ErrorCode.Cancel));
  await raw.settle();
  assert.deepEqual(handled, [1]);
  clock.settle();
  assert.deepEqual(handled, [1, 5]);
});

test("a request's cancel function, which its stream keeps, does not retain the handled message", () => {
  class Message {}
  const clock = new HandClock();
  const turns = new RequestTurns(clock);
  turns.run("a", () => clock.advance(5));
  const take = (message: Message) => turns.run("a", () => void message);
  const withdraw = take(new Message());
  clock.settle();
  assert.equal(instancesOf(Message), 0);
  withdraw!();
});
