import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { cpuMs } from "../../../test/support/cpu-time.ts";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { collectGarbage } from "../../../test/support/garbage.ts";
import { type RawFrame, RawHttp2, rstStreamFrame } from "../../../test/support/raw-http2.ts";
import { FRAME_HEADER_BYTES, FrameType, Http2ErrorCode } from "../http2/format/frame.ts";
import { ENVELOPE_BYTES } from "./format/envelope.ts";
import { type InflateOwner, InflateQueue } from "./inflate-queue.ts";
import { Inflater } from "./inflater.ts";
import type { GrpcMethod, ServerCall } from "./server-call.ts";

test("a full window of empty messages after a compressed one is delivered quickly", async () => {
  let taken = 0;
  let inflatedMs = 0;
  // Large enough to be inflated on another thread.
  const large = new Uint8Array(100_000);
  await new Promise<void>((resolve) => {
    const owner: InflateOwner = {
      finished: false,
      receivingPaused: false,
      inTurn: (_bytes, handOver) => handOver(),
      takeInflated: (message) => {
        if (taken === 0) inflatedMs = cpuMs();
        assert.equal(message.length, taken++ === 0 ? large.length : 0);
      },
      gather: () => undefined,
      refuse: (_code, message) => assert.fail(message),
      onInflating: () => undefined,
      onInflatedAll: resolve,
    };
    const queue = new InflateQueue(owner, "gzip", new Inflater(1 << 20));
    queue.push(1, gzipSync(large));
    for (let i = 0; i < 200_000; i++) queue.push(0, new Uint8Array(0));
  });
  assert.equal(taken, 200_001);
  // A queue based on Array.shift() would take seconds.
  assert.ok(cpuMs() - inflatedMs < 1000);
});

test("a stream whose queue never empties does not retain the messages that it has delivered", async () => {
  const compressed = new Uint8Array(gzipSync(randomBytes(200_000)));
  let left = 500;
  const heldBytes = await new Promise<number>((resolve) => {
    const owner: InflateOwner = {
      finished: false,
      receivingPaused: false,
      inTurn: (_bytes, handOver) => handOver(),
      takeInflated: () => {
        if (left-- > 0) queue.push(1, compressed);
      },
      gather: () => undefined,
      refuse: (_code, message) => assert.fail(message),
      onInflating: () => {
        if (left !== 0) return;
        collectGarbage();
        // Collect again, because memory found by one collection is freed at the latest when the next one starts.
        collectGarbage();
        resolve(process.memoryUsage().arrayBuffers);
      },
      onInflatedAll: () => undefined,
    };
    const queue = new InflateQueue(owner, "gzip", new Inflater(1 << 20));
    queue.push(1, compressed);
    queue.push(1, compressed);
  });
  assert.ok(heldBytes < 50_000_000, `${heldBytes} bytes`);
});

test("messages queued after a compressed one count against the connection's limit until they are delivered", async () => {
  const server = await echoTransport({ limits: { gatheredBytesMax: 40_000 } });
  // Too large for synchronous decompression, so the following messages in the same chunk must wait.
  const compressed = gzipSync(randomBytes(10_000));
  const call = (raw: RawHttp2, id: number, followers: readonly Uint8Array[]): void => {
    const first = Buffer.from(raw.message(id, compressed, false));
    first[FRAME_HEADER_BYTES] = 1;
    const head = raw.callHeaders(id, "/test.Echo/ClientStream", ["grpc-encoding", "gzip"]);
    raw.send(head, first, ...followers.map((bytes, i) => raw.message(id, bytes, i === followers.length - 1)));
  };
  const patient = await RawHttp2.connect(server.port);
  for (let id = 1; id < 20; id += 2) {
    call(patient, id, [new Uint8Array(10_000)]);
    const reply = await patient.next((f) => f.streamId === id && f.type === FrameType.Data);
    assert.equal(reply.payload.toString("latin1", ENVELOPE_BYTES), "2 20000");
  }
  patient.destroy();
  for (const [messages, bytes] of [
    [4, 10_000],
    [2000, 0],
  ] as const) {
    const raw = await RawHttp2.connect(server.port);
    const followers = Array.from({ length: messages }, () => new Uint8Array(bytes));
    call(raw, 1, followers);
    const fields = raw.fields(await raw.next((f) => f.type === FrameType.Headers));
    assert.equal(fields[fields.indexOf("grpc-status") + 1], "14");
    raw.destroy();
  }
  await server.transport.close(100);
});

test("a message that was delivered immediately is not counted as buffered while the next one waits", async () => {
  let heldBytes = 0;
  // Decompressed in the thread pool, so that the second message has arrived by the time it is delivered.
  const first = new Uint8Array(100_000);
  await new Promise<void>((resolve) => {
    const owner: InflateOwner = {
      finished: false,
      receivingPaused: false,
      inTurn: (bytes, handOver) => (bytes === first.length ? handOver() : setImmediate(handOver)),
      takeInflated() {},
      gather(bytes) {
        heldBytes += bytes;
      },
      refuse: (_code, message) => assert.fail(message),
      onInflating() {},
      onInflatedAll: resolve,
    };
    const queue = new InflateQueue(owner, "gzip", new Inflater(1 << 20));
    queue.push(1, gzipSync(first));
    queue.push(0, new Uint8Array(1000));
  });
  assert.equal(heldBytes, 0);
});

test("a message that waits to be scheduled counts as buffered, and its call grants no more window", () => {
  let handOver: (() => void) | undefined;
  const call = { heldBytes: 0, isOpen: true };
  const owner: InflateOwner = {
    finished: false,
    receivingPaused: false,
    inTurn: (_bytes, later) => void (handOver = later),
    takeInflated() {},
    gather: (bytes) => void (call.heldBytes += bytes),
    refuse: (_code, message) => assert.fail(message),
    onInflating: () => void (call.isOpen = false),
    onInflatedAll: () => void (call.isOpen = true),
  };
  new InflateQueue(owner, "gzip", new Inflater(1 << 20)).push(0, new Uint8Array(1000));
  assert.deepEqual(call, { heldBytes: 1000, isOpen: false });
  handOver!();
  assert.deepEqual(call, { heldBytes: 0, isOpen: true });
});

test("messages stay compressed while their call is paused", () => {
  const seen: string[] = [];
  const owner = {
    finished: false,
    receivingPaused: false,
    inTurn: (_bytes: number, handOver: () => void) => handOver(),
    takeInflated(message: Uint8Array) {
      seen.push(Buffer.from(message).toString());
      owner.receivingPaused = true;
    },
    gather() {},
    refuse: () => assert.fail(),
    onInflating() {},
    onInflatedAll: () => void seen.push("all"),
  };
  const queue = new InflateQueue(owner, "gzip", new Inflater(1 << 20));
  for (const text of "abc") queue.push(1, gzipSync(text));
  for (const expected of [["a", "all"], ["b"], ["c", "all"], []]) {
    assert.deepEqual(seen.splice(0), expected);
    owner.receivingPaused = false;
    queue.resume();
  }
});

test("a call that pauses repeatedly opens its window only when no compressed message is waiting", async (t) => {
  const paused: ServerCall[] = [];
  const open = (call: ServerCall): void => {
    call.onMessage = () => {
      call.pauseReceiving();
      paused.push(call);
    };
  };
  const router = new Map<string, GrpcMethod>([["/test.Slow/Take", { kind: "stream", clientStreams: true, open }]]);
  const server = await echoTransport({ router, limits: { streamWindowBytes: 65_535 } });
  t.after(() => server.transport.close(0));
  const raw = await RawHttp2.connect(server.port);
  const message = raw.message(1, gzipSync(randomBytes(5000)), false);
  message[FRAME_HEADER_BYTES] = 1;
  raw.send(raw.callHeaders(1, "/test.Slow/Take", ["grpc-encoding", "gzip"]), ...Array(10).fill(message));
  const opensWindow = (frame: RawFrame): boolean => frame.type === FrameType.WindowUpdate && frame.streamId === 1;
  for (let i = 0; i < 10; i++) {
    do await delay(5);
    while (paused.length === 0);
    assert.ok(!raw.frames.some(opensWindow), `after ${i} messages`);
    paused.pop()!.resumeReceiving();
  }
  await raw.next(opensWindow);
  raw.destroy();
});

test("a message that waits to be inflated is dropped when its call is reset", async (t) => {
  const inflate = t.mock.method(Inflater.prototype, "inflate", () => undefined).mock;
  const cancel = t.mock.method(Inflater.prototype, "cancel").mock;
  const server = await echoTransport();
  t.after(() => server.transport.destroy());
  const raw = await RawHttp2.connect(server.port);
  const data = raw.message(1, gzipSync("hello"));
  data[FRAME_HEADER_BYTES] = 1;
  raw.send(
    raw.callHeaders(1, "/test.Echo/Unary", ["grpc-encoding", "gzip"]),
    data,
    rstStreamFrame(1, Http2ErrorCode.Cancel),
  );
  await raw.settle();
  assert.deepEqual(
    cancel.calls.map((call) => call.arguments[0]),
    [inflate.calls[0]!.arguments[1]],
  );
});
