/**
 * Tests `sendRun`, which sends a batch (a "run") of small messages in one frame. The client must receive the same
 * messages, whatever the flow-control windows are.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { type EchoTransport, echoTransport } from "../../../test/support/echo-transport.ts";
import { RawHttp2 } from "../../../test/support/raw-http2.ts";
import { StoppedClock } from "../../../test/support/stopped-clock.ts";
import { ENVELOPE_BYTES, forEachMessage, writeEnvelope } from "../grpc/format/envelope.ts";
import { RUN_BYTES_MAX } from "../grpc/server-call.ts";
import { REPEATS_PER_PING } from "../http2/fan-out-pace.ts";
import { FrameFlag, FrameType, pingFrame, windowUpdateFrame } from "../http2/format/frame.ts";
import { SettingId } from "../http2/format/settings.ts";

const BDP_PROBE_PAYLOADS = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);

let server: EchoTransport;
before(async () => {
  server = await echoTransport();
});
after(() => server.transport.close(100));

async function ended(raw: RawHttp2): Promise<void> {
  await raw.next((f) => f.type === FrameType.Headers && (f.flags & FrameFlag.EndStream) !== 0);
}

function dataOf(raw: RawHttp2): Buffer[] {
  return raw.frames.filter((f) => f.type === FrameType.Data).map((f) => f.payload);
}

/** Checks that the messages, each filled with its number, arrive exactly once and in order. */
function expectMessages(raw: RawHttp2, count: number, bytes: number): void {
  let next = 0;
  forEachMessage(Buffer.concat(dataOf(raw)), (message) => {
    assert.deepEqual(Buffer.from(message), Buffer.alloc(bytes, next & 0xff), `message ${next}`);
    next++;
  });
  assert.equal(next, count);
}

test("a run is sent as one DATA frame, even at the maximum size", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Runs"), raw.message(1, Buffer.from("192 123 128")));
  await ended(raw);
  assert.deepEqual(
    dataOf(raw).map((payload) => payload.length),
    [16_384, 8192],
  );
  expectMessages(raw, 192, 123);
  raw.destroy();
});

test("runs are sent as far as the windows allow, and the caller may reuse the buffer meanwhile", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 7]]);
  const { messagesSent: before } = server.transport.metrics.method("/test.Echo/Runs");
  raw.send(raw.callHeaders(1, "/test.Echo/Runs"), raw.message(1, Buffer.from("3000 95 100")));
  raw.openWindow(0, 1_000_000);
  await raw.settle();
  assert.equal(Buffer.concat(dataOf(raw)).length, 7);
  for (let open = 0; open < 300_000; open += 33_333) {
    raw.openWindow(1, 33_333);
    await raw.settle();
  }
  raw.openWindow(1, 33_333);
  await ended(raw);
  expectMessages(raw, 3000, 95);
  assert.equal(server.transport.metrics.method("/test.Echo/Runs").messagesSent - before, 3000);
  raw.destroy();
});

test("unread runs stay within the call's buffer limit", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 0]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Runs"), raw.message(1, Buffer.from("100000 95 100")));
  await raw.settle();
  const [call] = server.open;
  assert.equal(call!.freeSendBytes, 0);
  assert.ok(call!.bufferedBytes >= 65_536 && call!.bufferedBytes <= 65_536 + 10_000, String(call!.bufferedBytes));
  raw.destroy();
});

test("a call queues only a few short runs, because of their overhead, and the rest follow once those are sent", async (t) => {
  const own = await echoTransport();
  t.after(() => own.transport.destroy());
  const raw = await RawHttp2.connect(own.port, [[SettingId.InitialWindowSize, 0]]);
  raw.send(raw.callHeaders(1, "/test.Echo/Runs"), raw.message(1, Buffer.from("500 45 1")));
  await raw.settle();
  const [call] = own.open;
  assert.equal(call?.bufferedBytes, 64 * 50);
  raw.openWindow(1, 25_000);
  await ended(raw);
  expectMessages(raw, 500, 45);
});

test("a client that acknowledges no PING gets all runs", async () => {
  const raw = await RawHttp2.connect(server.port, [[SettingId.InitialWindowSize, 1_000_000]]);
  raw.acknowledges = false;
  raw.openWindow(0, 1_000_000);
  raw.send(raw.callHeaders(1, "/test.Echo/Runs"), raw.message(1, Buffer.from("3000 95 100")));
  await ended(raw);
  expectMessages(raw, 3000, 95);
  raw.destroy();
});

test("a call with repeated events waits for a late PING, and resumes on its acknowledgement", async (t) => {
  const own = await echoTransport();
  t.after(() => own.transport.destroy());
  const raw = await RawHttp2.connect(own.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Bidi"));
  await raw.settle();
  const [call] = own.open;
  const run = new Uint8Array(ENVELOPE_BYTES);
  call!.sendRun(run, 1);
  await raw.settle();
  await raw.settle();
  raw.acknowledges = false;
  raw.frames.length = 0;
  while (call!.sendRun(run, 1, REPEATS_PER_PING)) await setTimeout(1);
  let drains = 0;
  call!.onDrain = () => drains++;
  const ping = await raw.next((f) => f.type === FrameType.Ping && f.flags === 0);
  assert.equal(drains, 0);
  raw.send(pingFrame(ping.payload, true));
  await raw.settle();
  assert.equal(drains, 1);
});

test("a client's acknowledgements of our PINGs do not count as a flood, however fast they come", async (t) => {
  // Stop the clock, so that the connection's flood budget does not refill.
  const clock = new StoppedClock(1);
  const own = await echoTransport({ clock });
  t.after(() => own.transport.destroy());
  const raw = await RawHttp2.connect(own.port, [[SettingId.InitialWindowSize, 1 << 30]]);
  raw.socket.setNoDelay(true);
  raw.openWindow(0, 1 << 30);
  raw.send(raw.callHeaders(1, "/test.Echo/Bidi"));
  await raw.settle();
  const [call] = own.open;
  const run = new Uint8Array(RUN_BYTES_MAX);
  writeEnvelope(run, 0, RUN_BYTES_MAX - ENVELOPE_BYTES);
  raw.acknowledges = false;
  for (let trip = 0; trip < 4500; trip++) {
    raw.frames.length = 0;
    call!.sendRun(run, 1);
    call!.sendRun(run, 1, REPEATS_PER_PING);
    const { payload } = await raw.next((f) => f.type === FrameType.Ping && f.flags === 0);
    // Behave like Go's client, which sends a bandwidth-delay probe when DATA arrives.
    raw.send(
      windowUpdateFrame(0, 2 * run.length),
      windowUpdateFrame(1, 2 * run.length),
      pingFrame(BDP_PROBE_PAYLOADS, false),
      pingFrame(payload, true),
    );
    await raw.next((f) => f.type === FrameType.Ping && f.flags === FrameFlag.Ack);
  }
});
