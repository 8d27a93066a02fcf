/**
 * Hostile or broken clients. Each must be rejected cleanly (GOAWAY, RST_STREAM or a closed socket) and with bounded
 * resources, without affecting another client of the same transport.
 */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { abusedTransports } from "../../../test/support/abused-transports.ts";
import { closedSocket } from "../../../test/support/closed-socket.ts";
import { fuzzRounds } from "../../../test/support/fuzz-rounds.ts";
import { Prng } from "../../../test/support/prng.ts";
import { frame, RawHttp2, rstStreamFrame } from "../../../test/support/raw-http2.ts";
import { freshSeed } from "../../../test/support/seed.ts";
import { until } from "../../../test/support/until.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import type { GrpcMethod, ServerCall } from "../grpc/server-call.ts";
import {
  CONNECTION_PREFACE,
  FRAME_HEADER_BYTES,
  FrameFlag,
  FrameType,
  Http2ErrorCode,
  pingFrame,
  readU32,
  windowUpdateFrame,
} from "../http2/format/frame.ts";
import { SETTINGS_ACK, SettingId, settingsFrame } from "../http2/format/settings.ts";
import { ClientMemory, UNLIMITED } from "../socket/client-memory.ts";

const { server, startOwn } = await abusedTransports();
const clock = new NodeClock();
const stoppedClock = Object.assign(new NodeClock(), { now: () => 0 });

const HELLO = Buffer.from("hello");

test("rapid reset: a client that keeps evading the stream limit gets ENHANCE_YOUR_CALM", async () => {
  const own = await startOwn({ limits: { concurrentStreamsMax: 100, resetBurst: 2000, resetsPerSecond: 200 } });
  const raw = await RawHttp2.connect(own.port);
  for (let id = 1; id < 20_000 && !raw.isClosed; id += 2) {
    raw.send(raw.callHeaders(id, "/test.Echo/Hang"), raw.message(id, HELLO), rstStreamFrame(id, Http2ErrorCode.Cancel));
    if (id % 1000 === 1) await new Promise((resolve) => setImmediate(resolve));
  }
  assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
  assert.equal(own.open.size, 0);
});

test("a client that provokes resets with invalid frames gets ENHANCE_YOUR_CALM", async () => {
  const limits = { concurrentStreamsMax: 100, resetBurst: 20, resetsPerSecond: 1 };
  const own = await startOwn({ clock: stoppedClock, limits });
  for (const breaking of [
    (id: number) => windowUpdateFrame(id, 0),
    (id: number) => windowUpdateFrame(id, 2 ** 31 - 1),
    (id: number) => frame(FrameType.Priority, 0, id, new Uint8Array(4)),
    (id: number) => frame(FrameType.Data, 0, id, HELLO),
    (id: number) => frame(FrameType.Headers, FrameFlag.EndHeaders, id, new Uint8Array(0)),
  ]) {
    const raw = await RawHttp2.connect(own.port);
    for (let id = 1; id < 100; id += 2)
      raw.send(raw.callHeaders(id, "/test.Echo/Hang"), raw.message(id, HELLO), breaking(id));
    // If the connection is still open, this frame closes it with a different error code.
    raw.send(windowUpdateFrame(0, 0));
    assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
  }
  assert.equal(own.open.size, 0);
});

test("a client that keeps failing its calls with rejected messages or short deadlines gets ENHANCE_YOUR_CALM", async () => {
  const limits = { concurrentStreamsMax: 100, resetBurst: 20, resetsPerSecond: 0 };
  const own = await startOwn({ limits });
  const oversized = Uint8Array.of(0, 0x7f, 0, 0, 0);
  for (const call of [
    (raw: RawHttp2, id: number) => [raw.callHeaders(id, "/test.Echo/Bidi"), frame(FrameType.Data, 0, id, oversized)],
    (raw: RawHttp2, id: number) => [
      raw.callHeaders(id, "/test.Echo/Hang", ["grpc-timeout", "1m"]),
      raw.message(id, HELLO),
    ],
  ]) {
    const raw = await RawHttp2.connect(own.port);
    for (let id = 1; id < 100; id += 2) raw.send(...call(raw, id));
    await raw.next((f) => f.type === FrameType.GoAway || f.streamId === 99);
    raw.send(windowUpdateFrame(0, 0));
    assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
  }
  assert.equal(own.open.size, 0);
});

test("a client whose calls keep expiring with unread responses gets ENHANCE_YOUR_CALM", async () => {
  const own = await startOwn({ limits: { concurrentStreamsMax: 100, resetBurst: 20, resetsPerSecond: 0 } });
  const raw = await RawHttp2.connect(own.port, [[SettingId.InitialWindowSize, 0]]);
  for (let id = 1; id < 100; id += 2)
    raw.send(raw.callHeaders(id, "/test.Echo/Bidi", ["grpc-timeout", "20m"]), raw.message(id, HELLO, false));
  await raw.next((f) => f.type === FrameType.GoAway || (f.type === FrameType.RstStream && f.streamId === 99));
  raw.send(windowUpdateFrame(0, 0));
  assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
});

test("no call starts after the reset that exceeds the budget, even in the same read", async () => {
  let begun = 0;
  const router = new Map<string, GrpcMethod>([["/t.T/Stream", { kind: "stream", open: () => void begun++ }]]);
  const own = await startOwn({ router, limits: { concurrentStreamsMax: 100, resetBurst: 2, resetsPerSecond: 0 } });
  const raw = await RawHttp2.connect(own.port);
  raw.send(
    ...[1, 3, 5, 7, 9].flatMap((id) => [
      raw.callHeaders(id, "/t.T/Stream"),
      frame(FrameType.Priority, 0, id, new Uint8Array(4)),
    ]),
  );
  assert.deepEqual([await raw.goAwayCode(), begun], [Http2ErrorCode.EnhanceYourCalm, 3]);
});

test("calls that their handlers fail do not count as resets", async () => {
  const own = await startOwn({ limits: { concurrentStreamsMax: 100, resetBurst: 20, resetsPerSecond: 0 } });
  const raw = await RawHttp2.connect(own.port);
  for (let id = 1; id < 100; id += 2)
    raw.send(raw.callHeaders(id, "/test.Echo/Throw"), raw.message(id, Buffer.from("etcd")));
  await raw.settle();
  raw.destroy();
});

test("cancelling thousands of calls at once does not count as a flood", async () => {
  const raw = await RawHttp2.connect(server.port);
  const ids = Array.from({ length: 30_000 }, (_, i) => 2 * i + 1);
  for (const id of ids) raw.send(raw.callHeaders(id, "/test.Echo/Hang"), raw.message(id, HELLO));
  await raw.settle();
  raw.send(...ids.map((id) => rstStreamFrame(id, Http2ErrorCode.Cancel)));
  await raw.settle();
  raw.destroy();
});

test("frames still in flight for a rejected call do not count as a flood", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(raw.callHeaders(1, "/nobody/Here"), ...Array.from({ length: 60_000 }, () => raw.message(1, HELLO, false)));
  await raw.settle();
  raw.destroy();
});

test("a used or skipped stream ID is rejected, and headers for a stream that we reset are ignored", async () => {
  for (const [again, code] of [
    [5, Http2ErrorCode.StreamClosed],
    [3, Http2ErrorCode.ProtocolError],
  ] as const) {
    const raw = await RawHttp2.connect(server.port);
    // The server rejects this call while the client is still sending.
    raw.send(raw.callHeaders(1, "/nobody/Here"));
    await raw.resetCode(1);
    for (let id = 5; id < 1000; id += 2) raw.send(raw.callHeaders(id, "/test.Echo/Unary"), raw.message(id, HELLO));
    await raw.next(({ streamId, flags }) => streamId === 999 && (flags & FrameFlag.EndStream) !== 0);
    raw.send(raw.callHeaders(1, "/test.Echo/Unary"));
    await raw.settle();
    raw.send(raw.callHeaders(again, "/test.Echo/Unary"));
    assert.equal(await raw.goAwayCode(), code);
  }
});

test("CONTINUATION flood: a header block in endless frames closes the connection", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Unary", [], 0));
  for (let i = 0; i < 1000; i++) raw.send(frame(FrameType.Continuation, 0, 1, new Uint8Array(0)));
  assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
});

test("CONTINUATION flood: large frames hit the byte limit", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Unary", [], 0));
  for (let i = 0; i < 300; i++) raw.send(frame(FrameType.Continuation, 0, 1, new Uint8Array(16384)));
  assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
});

/** HEADERS and CONTINUATION frames of a call with this much metadata. */
function callWithMetadata(raw: RawHttp2, id: number, path: string, bytes: number): Uint8Array {
  const whole = raw.callHeaders(id, path, ["x-big", "v".repeat(bytes), "x-last", "seen"]).subarray(FRAME_HEADER_BYTES);
  const frames: Uint8Array[] = [];
  for (let at = 0; at < whole.length; at += 16384) {
    const flags = at + 16384 >= whole.length ? FrameFlag.EndHeaders : 0;
    const type = at === 0 ? FrameType.Headers : FrameType.Continuation;
    frames.push(frame(type, flags, id, whole.subarray(at, at + 16384)));
  }
  return Buffer.concat(frames);
}

test("large metadata is accepted, and oversized metadata fails only its own call", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(callWithMetadata(raw, 1, "/test.Echo/Metadata", 900_000), raw.message(1, Buffer.from("x-last")));
  const reply = await raw.next((f) => f.streamId === 1 && f.type === FrameType.Data);
  assert.equal(reply.payload.subarray(5).toString(), "seen");
  raw.send(callWithMetadata(raw, 3, "/test.Echo/Unary", 3_000_000), raw.message(3, HELLO));
  assert.equal(await raw.resetCode(3), Http2ErrorCode.EnhanceYourCalm);
  raw.send(raw.callHeaders(5, "/test.Echo/Unary"), raw.message(5, HELLO));
  await raw.next((f) => f.streamId === 5 && f.type === FrameType.Data);
  raw.destroy();
});

test("large metadata counts against the connection's limit while its call is open", async () => {
  const raw = await RawHttp2.connect(server.port);
  const isRefusal = (f: { type: number; flags: number }) => f.type === FrameType.Headers;
  for (let id = 1; id < 19; id += 2)
    raw.send(callWithMetadata(raw, id, "/test.Echo/Hang", 900_000), raw.message(id, HELLO));
  const refusal = await raw.next(isRefusal);
  assert.equal(refusal.streamId, 17);
  const fields = raw.fields(refusal);
  assert.equal(fields[fields.indexOf("grpc-status") + 1], "14");
  raw.send(rstStreamFrame(1, Http2ErrorCode.Cancel));
  raw.send(callWithMetadata(raw, 19, "/test.Echo/Unary", 900_000), raw.message(19, HELLO));
  await raw.next((f) => f.streamId === 19 && f.type === FrameType.Data);
  raw.destroy();
});

test("HPACK bomb: a header list beyond the limit is rejected, and the dynamic table stays in sync", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Unary", ["x-big", "v".repeat(900)]), raw.message(1, HELLO));
  await raw.next((f) => f.streamId === 1 && (f.flags & FrameFlag.EndStream) !== 0);
  // Index 62 is the large field, so each byte repeats it.
  raw.send(frame(FrameType.Headers, FrameFlag.EndHeaders, 3, new Uint8Array(16000).fill(0xbe)));
  assert.equal(await raw.resetCode(3), Http2ErrorCode.EnhanceYourCalm);
  raw.send(raw.callHeaders(5, "/test.Echo/Unary"), raw.message(5, HELLO));
  await raw.next((f) => f.streamId === 5 && f.type === FrameType.Data);
  raw.destroy();
});

test("HPACK bomb: header lists within the limit that repeat a large field are charged to the flood budget", async () => {
  const own = await startOwn({ clock: stoppedClock });
  const big = ["x-big", "v".repeat(900)];
  const send = async (calls: number, repeats: number): Promise<number> => {
    const raw = await RawHttp2.connect(own.port);
    const fields = Array.from({ length: repeats }, () => big).flat();
    for (let id = 1; id < 2 * calls; id += 2)
      raw.send(raw.callHeaders(id, "/test.Echo/Unary", fields), raw.message(id, HELLO));
    // If the connection is still open, this frame closes it with a different error code.
    raw.send(windowUpdateFrame(0, 0));
    return await raw.goAwayCode();
  };
  assert.equal(await send(10, 1000), Http2ErrorCode.EnhanceYourCalm);
  assert.equal(await send(200, 60), Http2ErrorCode.EnhanceYourCalm);
  assert.equal(await send(1, 1000), Http2ErrorCode.ProtocolError);
  assert.equal(await send(1000, 4), Http2ErrorCode.ProtocolError);
});

test("HPACK bomb: trailers that repeat a large field are charged too", async () => {
  const own = await startOwn({ clock: stoppedClock });
  const raw = await RawHttp2.connect(own.port);
  const fields = Array.from({ length: 1000 }, () => ["x-big", "v".repeat(900)]).flat();
  for (let id = 1; id < 20; id += 2) {
    raw.send(raw.callHeaders(id, "/test.Echo/Unary"), raw.message(id, HELLO, false));
    raw.send(frame(FrameType.Headers, FrameFlag.EndHeaders | FrameFlag.EndStream, id, raw.encoder.encode(fields)));
  }
  raw.send(windowUpdateFrame(0, 0));
  assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
});

test("HPACK bomb: a long field that responses quote is charged on each repetition, but a long token is not", async () => {
  const own = await startOwn({ clock: stoppedClock });
  const send = async (name: string, isRepeated = true): Promise<number> => {
    const raw = await RawHttp2.connect(own.port);
    const value = `application/grpc+${"~".repeat(3000)}`;
    const usual = { ":method": "POST", ":scheme": "http", ":path": "/test.Echo/Unary", ":authority": "test" };
    const fields = Object.entries({ ...usual, "content-type": "application/grpc", [name]: value });
    // Encoded manually, because our encoder does not index fields of this size. Later blocks refer to the first block's
    // table entries.
    const literals = Buffer.concat(
      fields.map(([each, text]) => {
        const length =
          text === value ? [127, ((text.length - 127) & 127) | 128, (text.length - 127) >> 7] : [text.length];
        return Buffer.from([0x40, each.length, ...Buffer.from(each), ...length, ...Buffer.from(text)]);
      }),
    );
    const indexes = Uint8Array.from(fields, (_, at) => 0x80 + 61 + fields.length - at);
    for (let id = 1; id < 300; id += 2)
      raw.send(frame(FrameType.Headers, FrameFlag.EndHeaders, id, isRepeated && id > 1 ? indexes : literals));
    raw.send(windowUpdateFrame(0, 0));
    return await raw.goAwayCode();
  };
  for (const name of [":method", ":path", ":authority", "content-type", "grpc-encoding", "grpc-timeout", "x-bin"])
    assert.equal(await send(name), Http2ErrorCode.EnhanceYourCalm, name);
  assert.equal(await send("token"), Http2ErrorCode.ProtocolError);
  assert.equal(await send("x-bin", false), Http2ErrorCode.ProtocolError);
});

test("of two table sizes in one SETTINGS frame the smaller is announced too (RFC 7541 section 4.2)", async () => {
  const sizes = [0, 4096].map((bytes) => [SettingId.HeaderTableSize, bytes] as const);
  const raw = await RawHttp2.connect(server.port, sizes);
  raw.send(raw.callHeaders(1, "/test.Echo/Unary"), raw.message(1, HELLO));
  const { payload } = await raw.next((f) => f.type === FrameType.Headers);
  raw.destroy();
  assert.deepEqual([...payload.subarray(0, 4)], [0x20, 0x3f, 0xe1, 0x1f]);
});

test("a broken header block ends the connection with COMPRESSION_ERROR", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(frame(FrameType.Headers, FrameFlag.EndHeaders, 1, Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0xff)));
  assert.equal(await raw.goAwayCode(), Http2ErrorCode.CompressionError);
});

for (const [name, make] of [
  ["SETTINGS", () => settingsFrame([[SettingId.InitialWindowSize, 1000]])],
  ["empty DATA", () => frame(FrameType.Data, 0, 1, new Uint8Array(0))],
  ["WINDOW_UPDATE", () => windowUpdateFrame(0, 1)],
  ["PRIORITY", () => frame(FrameType.Priority, 0, 1, Uint8Array.of(0, 0, 0, 3, 1))],
  ["unknown frame", () => frame(0x77, 0, 0, new Uint8Array(3))],
  ["RST_STREAM of a closed stream", () => rstStreamFrame(1, Http2ErrorCode.Cancel)],
] as const) {
  test(`a flood of ${name} frames closes the connection with ENHANCE_YOUR_CALM`, async () => {
    const raw = await RawHttp2.connect(server.port);
    raw.send(raw.callHeaders(1, name.startsWith("RST") ? "/nobody/Here" : "/test.Echo/Bidi"));
    const chunk = Buffer.concat(Array.from({ length: 1000 }, make));
    for (let i = 0; i < 100 && !raw.isClosed; i++) {
      raw.send(chunk);
      await new Promise((resolve) => setImmediate(resolve));
    }
    assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
  });
}

const PLAIN = [":method", "POST", ":scheme", "http", ":path", "/hang", ":authority", "test"];

function headers(raw: RawHttp2, id: number, fields: readonly string[], flags = 0): Uint8Array {
  return frame(FrameType.Headers, FrameFlag.EndHeaders | flags, id, raw.encoder.encode(fields));
}

/** Each function builds the frames for one stream ID. */
const IN_VAIN: Readonly<Record<string, (raw: RawHttp2, id: number) => Uint8Array[]>> = {
  "malformed requests": (raw, id) => [headers(raw, id, [":method", "POST"])],
  "requests beyond the limit of streams": (raw, id) => [headers(raw, id, PLAIN), headers(raw, id + 2, PLAIN)],
  "header lists that are too large": (raw, id) => [headers(raw, id, [...PLAIN, "x-big", "v".repeat(400)])],
  "trailers that do not end their request": (raw, id) => [headers(raw, id, PLAIN), headers(raw, id, [])],
  "headers behind the end of a request": (raw, id) => [
    headers(raw, id, PLAIN, FrameFlag.EndStream),
    headers(raw, id, []),
  ],
  "headers for a stream that was reset": (raw) => [headers(raw, 1, [])],
  "acknowledgements of settings": () => Array.from({ length: 10 }, () => SETTINGS_ACK),
  "acknowledgements of pings": () => [pingFrame(new Uint8Array(8), true)],
  GOAWAY: () => Array.from({ length: 10 }, () => frame(FrameType.GoAway, 0, 0, new Uint8Array(8))),
  "DATA for a stream that was reset, if empty,": () =>
    Array.from({ length: 10 }, () => frame(FrameType.Data, 0, 1, new Uint8Array(0))),
};

for (const [name, make] of Object.entries(IN_VAIN)) {
  test(`a flood of ${name} closes the connection with ENHANCE_YOUR_CALM`, async () => {
    // This server's clock is stopped, so the flood budget never refills, however slow the machine is.
    const own = await startOwn({ clock: stoppedClock, limits: { concurrentStreamsMax: 1, headerListBytesMax: 500 } });
    const raw = await RawHttp2.connect(own.port);
    raw.send(headers(raw, 1, []));
    raw.send(...Array.from({ length: 3000 }, (_, i) => make(raw, 3 + 4 * i)).flat(), windowUpdateFrame(0, 0));
    // Without the flood limit, the last frame would close the connection with a different error code.
    assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
  });
}

test("frames that are too short for their fields, or out of place, end the connection", async () => {
  const { ProtocolError, FrameSizeError, CompressionError, FlowControlError } = Http2ErrorCode;
  const { EndHeaders, EndStream, Padded, Priority } = FrameFlag;
  const broken = Uint8Array.of(0x80);
  // Stream 1 was reset, stream 3 is open.
  const cases: [what: string, code: number, ...frames: Uint8Array[]][] = [
    ["GOAWAY", FrameSizeError, frame(FrameType.GoAway, 0, 0, new Uint8Array(7))],
    ["PING", FrameSizeError, frame(FrameType.Ping, 0, 0, new Uint8Array(7))],
    ["priority", FrameSizeError, frame(FrameType.Headers, EndHeaders | Priority, 5, new Uint8Array(4))],
    ["padding", ProtocolError, frame(FrameType.Headers, EndHeaders | Padded, 5, Uint8Array.of(1))],
    ["broken trailers", CompressionError, frame(FrameType.Headers, EndHeaders | EndStream, 3, broken)],
    ["a broken block that is not needed", CompressionError, frame(FrameType.Headers, EndHeaders, 1, broken)],
    [
      "another stream's block",
      ProtocolError,
      frame(FrameType.Headers, 0, 5, broken),
      frame(FrameType.Continuation, EndHeaders, 7, broken),
    ],
    [
      "a window beyond 2^31",
      FlowControlError,
      windowUpdateFrame(3, 2 ** 30),
      settingsFrame([[SettingId.InitialWindowSize, 2 ** 30]]),
    ],
  ];
  for (const [what, code, ...frames] of cases) {
    const raw = await RawHttp2.connect(server.port);
    raw.send(headers(raw, 1, []), headers(raw, 3, PLAIN), ...frames);
    await assert.rejects(raw.settle(), /closed the connection/, what);
    assert.equal(await raw.goAwayCode(), code, what);
  }
});

test("a request that is shorter than its content-length, or has invalid trailers, is reset", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(headers(raw, 1, [...PLAIN, "content-length", "1"]), headers(raw, 1, [], FrameFlag.EndStream));
  raw.send(headers(raw, 3, PLAIN), headers(raw, 3, [":path", "/other"], FrameFlag.EndStream));
  await raw.settle();
  assert.deepEqual(
    resetsOf(raw),
    [1, 3].map((id) => [id, Http2ErrorCode.ProtocolError]),
  );
  raw.destroy();
});

test("a header with a line break or a NUL, or two different content-lengths, fails its request", async () => {
  const raw = await RawHttp2.connect(server.port);
  const faults = [
    ...["\r", "\n", "\0"].map((character) => ["origin", `a${character}b`]),
    ["content-length", "1", "content-length", "2"],
    ["content-length", "-1"],
  ];
  raw.send(...faults.map((fault, i) => headers(raw, 2 * i + 1, [...PLAIN, ...fault])));
  await raw.settle();
  assert.deepEqual(
    resetsOf(raw),
    faults.map((_, i) => [2 * i + 1, Http2ErrorCode.ProtocolError]),
  );
  raw.destroy();
});

function resetsOf(raw: RawHttp2): [streamId: number, code: number][] {
  return raw.frames.filter(({ type }) => type === FrameType.RstStream).map((f) => [f.streamId, readU32(f.payload, 0)]);
}

test("large headers of plain requests count against the connection's limit, and trailers against the header list limit", async () => {
  const own = await startOwn({ limits: { gatheredBytesMax: 100_000, headerListBytesMax: 100_000 } });
  const raw = await RawHttp2.connect(own.port);
  const many = (count: number): string[] => Array.from({ length: count }, () => ["x-big", "v".repeat(900)]).flat();
  raw.send(headers(raw, 1, [...PLAIN, ...many(80)]), headers(raw, 3, [...PLAIN, ...many(80)]));
  raw.send(rstStreamFrame(1, Http2ErrorCode.Cancel), headers(raw, 5, [...PLAIN, ...many(80)]));
  raw.send(headers(raw, 5, many(120), FrameFlag.EndStream));
  await raw.settle();
  assert.deepEqual(resetsOf(raw), [
    [3, Http2ErrorCode.RefusedStream],
    [5, Http2ErrorCode.ProtocolError],
  ]);
  raw.destroy();
});

test("a small message limit also applies to a message in a single frame, compressed or not", async () => {
  const own = await startOwn({ limits: { messageBytesMax: 1000 } });
  const raw = await RawHttp2.connect(own.port);
  let id = 1;
  const statusOf = async (bytes: number, isCompressed: boolean): Promise<string | undefined> => {
    id += 2;
    const data = raw.message(id, isCompressed ? gzipSync(new Uint8Array(bytes)) : new Uint8Array(bytes));
    data[FRAME_HEADER_BYTES] = Number(isCompressed);
    raw.send(raw.callHeaders(id, "/test.Echo/Unary", ["grpc-encoding", "gzip"]), data);
    await raw.next((f) => f.streamId === id && (f.flags & FrameFlag.EndStream) !== 0);
    const fields = raw.frames
      .filter((f) => f.streamId === id && f.type === FrameType.Headers)
      .flatMap((f) => raw.fields(f));
    return fields[fields.indexOf("grpc-status") + 1];
  };
  for (const isCompressed of [false, true])
    assert.deepEqual([await statusOf(1000, isCompressed), await statusOf(1001, isCompressed)], ["0", "8"]);
  raw.destroy();
});

test("a server-streaming method gets no second request, and its request counts as buffered", async () => {
  let requests = 0;
  const open = (call: ServerCall): void => {
    call.onMessage = () => void requests++;
  };
  const own = await startOwn({
    router: new Map([["/test.One/Only", { kind: "stream", open }]]),
    limits: { gatheredBytesMax: 15_000 },
  });
  const raw = await RawHttp2.connect(own.port);
  raw.send(raw.callHeaders(1, "/test.One/Only"), raw.message(1, HELLO, false), raw.message(1, HELLO));
  for (const id of [3, 5]) raw.send(raw.callHeaders(id, "/test.One/Only"), raw.message(id, new Uint8Array(10_000)));
  await raw.settle();
  const refusals = raw.frames
    .filter(({ type }) => type === FrameType.Headers)
    .map((f) => `${f.streamId} ${raw.fields(f).at(-1)}`);
  assert.deepEqual(refusals, [
    "1 cardinality violation: received multiple request messages for non-client-streaming RPC",
    "5 etcdserver: clients have used up the free memory; try again later",
  ]);
  assert.equal(requests, 2);
  raw.destroy();
});

test("changing the initial window with thousands of open calls is charged to the flood budget", async () => {
  const raw = await RawHttp2.connect(server.port);
  for (let id = 1; id < 10_000; id += 2) raw.send(raw.callHeaders(id, "/test.Echo/Hang"));
  await raw.settle();
  for (let i = 0; i < 500; i++) raw.send(settingsFrame([[SettingId.InitialWindowSize, 1000 + i]]));
  assert.equal(await raw.goAwayCode(), Http2ErrorCode.EnhanceYourCalm);
});

test("too many pings cause GOAWAY too_many_pings", async () => {
  const raw = await RawHttp2.connect(server.port);
  for (let i = 0; i < 4; i++) raw.send(pingFrame(new Uint8Array(8), false));
  const goAway = await raw.next((f) => f.type === FrameType.GoAway);
  assert.equal(readU32(goAway.payload, 4), Http2ErrorCode.EnhanceYourCalm);
  assert.equal(goAway.payload.subarray(8).toString(), "too_many_pings");
  await raw.closed;
});

test("frames and messages beyond the limits are refused", async () => {
  const big = await RawHttp2.connect(server.port);
  big.send(big.callHeaders(1, "/test.Echo/Unary"), frame(FrameType.Data, 0, 1, new Uint8Array(16385)));
  assert.equal(await big.goAwayCode(), Http2ErrorCode.FrameSizeError);
  const raw = await RawHttp2.connect(server.port);
  const prefix = Uint8Array.of(0, 0x7f, 0xff, 0xff, 0xff);
  raw.send(raw.callHeaders(1, "/test.Echo/Unary"), frame(FrameType.Data, 0, 1, prefix));
  const trailers = await raw.next((f) => f.type === FrameType.Headers && f.streamId === 1);
  const fields = raw.fields(trailers);
  assert.equal(fields[fields.indexOf("grpc-status") + 1], "8");
  raw.destroy();
});

test("a client that ignores the windows is stopped with FLOW_CONTROL_ERROR", async () => {
  const raw = await RawHttp2.connect(server.port);
  raw.send(raw.callHeaders(1, "/test.Echo/Hang"));
  // A unary request is consumed whole, so its window is replenished. Use a plain request whose body is never read.
  const fields = [":method", "POST", ":scheme", "http", ":path", "/hang", ":authority", "test"];
  raw.send(frame(FrameType.Headers, FrameFlag.EndHeaders, 3, raw.encoder.encode(fields)));
  for (let i = 0; i < 70; i++) raw.send(frame(FrameType.Data, 0, 3, new Uint8Array(16384)));
  assert.equal(await raw.resetCode(3), Http2ErrorCode.FlowControlError);
  raw.destroy();
});

test("incomplete messages on many streams are buffered up to the connection's limit", async () => {
  const raw = await RawHttp2.connect(server.port);
  const begun = Buffer.alloc(16384);
  begun.writeUInt32BE(2_000_000, 1);
  for (let id = 1; id < 41; id += 2) {
    raw.send(raw.callHeaders(id, "/test.Echo/Unary"), frame(FrameType.Data, 0, id, begun));
    for (let i = 0; i < 50; i++) raw.send(frame(FrameType.Data, 0, id, new Uint8Array(16384)));
  }
  const refusal = await raw.next((f) => f.type === FrameType.Headers);
  const fields = raw.fields(refusal);
  assert.equal(fields[fields.indexOf("grpc-status") + 1], "14");
  raw.destroy();
});

test("bytes after a message that was rejected for the connection's limit do not count against later calls", async () => {
  const own = await startOwn({ limits: { gatheredBytesMax: 1000 } });
  const raw = await RawHttp2.connect(own.port);
  const messages = [1100, 900].map((bytes) => raw.message(1, new Uint8Array(bytes)).subarray(FRAME_HEADER_BYTES));
  raw.send(raw.callHeaders(1, "/test.Echo/Unary"), frame(FrameType.Data, 0, 1, Buffer.concat(messages)));
  await raw.settle();
  raw.send(raw.callHeaders(3, "/test.Echo/Unary"), raw.message(3, new Uint8Array(500), false));
  raw.send(frame(FrameType.Data, FrameFlag.EndStream, 3, new Uint8Array(0)));
  await raw.settle();
  assert.ok(raw.frames.some((f) => f.type === FrameType.Data && f.streamId === 3));
  raw.destroy();
});

test("when memory is tight, a stream of small messages continues alongside its connection's large requests", async () => {
  const clientMemory = new ClientMemory(
    { ...UNLIMITED, transitBytesMax: () => 1_000_000 },
    { clock, logger: SILENT_LOGGER },
  );
  const own = await startOwn({ limits: { messageBytesMax: 16_000 }, clientMemory });
  const raw = await RawHttp2.connect(own.port);
  for (const id of [1, 3, 5, 7, 9])
    raw.send(raw.callHeaders(id, "/test.Echo/Hang"), raw.message(id, new Uint8Array(16_000)));
  await raw.settle();
  const another = clientMemory.open({
    remoteAddress: "another",
    evict: () => assert.fail(),
    progress: () => ({ movedBytes: 0, waitingBytes: 700_000 }),
  });
  another.add(700_000);
  const small = raw.message(11, HELLO).subarray(FRAME_HEADER_BYTES);
  const frames = [Buffer.concat([small, small]), small.subarray(0, 7), small.subarray(7)];
  raw.send(raw.callHeaders(11, "/test.Echo/Bidi"), ...frames.map((payload) => frame(FrameType.Data, 0, 11, payload)));
  raw.send(raw.callHeaders(13, "/test.Echo/Hang"), raw.message(13, new Uint8Array(16_000)));
  await raw.settle();
  assert.equal(raw.frames.filter((f) => f.type === FrameType.Data && f.streamId === 11).length, 3);
  assert.equal(own.open.size, 6);
  another.close();
  raw.destroy();
});

test("incomplete requests that exceed the limit for responses are handled, and leave no extra allowance afterwards", async () => {
  const clientMemory = new ClientMemory(
    { ...UNLIMITED, transitBytesMax: () => 400_000, arrivingBytesMax: () => 4_000_000 },
    { clock, logger: SILENT_LOGGER },
  );
  const own = await startOwn({ clientMemory });
  const raw = await RawHttp2.connect(own.port);
  const ids = Array.from({ length: 20 }, (_, i) => 2 * i + 1);
  const piece = (id: number, flags = 0): Uint8Array => frame(FrameType.Data, flags, id, new Uint8Array(16_000));
  const envelope = Buffer.alloc(5);
  envelope.writeUInt32BE(48_000, 1);
  for (const id of ids)
    raw.send(raw.callHeaders(id, "/test.Echo/Hang"), frame(FrameType.Data, 0, id, envelope), piece(id), piece(id));
  await raw.settle();
  assert.ok(clientMemory.transitBytes > 960_000);
  assert.equal(clientMemory.isTight, false);
  for (const id of ids.slice(0, 4)) raw.send(piece(id, FrameFlag.EndStream));
  await raw.settle();
  assert.deepEqual([own.open.size, clientMemory.isTight, clientMemory.refusals], [4, true, 0]);
  for (const id of ids) raw.send(frame(FrameType.RstStream, 0, id, Uint8Array.of(0, 0, 0, Http2ErrorCode.Cancel)));
  await raw.settle();
  clientMemory.add(250_001);
  assert.deepEqual([clientMemory.transitBytes, clientMemory.isTight], [250_001, true]);
  clientMemory.add(-250_001);
  raw.destroy();
});

test("streams beyond the announced limit are refused with REFUSED_STREAM", async () => {
  const own = await startOwn({ limits: { concurrentStreamsMax: 3 } });
  const raw = await RawHttp2.connect(own.port);
  for (let id = 1; id < 9; id += 2) raw.send(raw.callHeaders(id, "/test.Echo/Bidi"));
  assert.equal(await raw.resetCode(7), Http2ErrorCode.RefusedStream);
  raw.send(raw.message(1, HELLO));
  await raw.next((f) => f.type === FrameType.Data && f.streamId === 1);
  raw.destroy();
});

test("garbage of any kind closes only its own connection, and never crashes the server", async (t) => {
  const prng = new Prng(freshSeed());
  t.diagnostic(`SEED=${prng.seed}`);
  for (let round = 0; round < fuzzRounds(150); round++) {
    const socket = connect(server.port, "127.0.0.1");
    socket.on("error", () => {});
    socket.resume();
    const parts: Uint8Array[] = [];
    if (prng.chance(0.9)) parts.push(CONNECTION_PREFACE, settingsFrame([]));
    const count = 1 + prng.integer(30);
    for (let i = 0; i < count; i++) {
      const payload = Uint8Array.from({ length: prng.integer(60) }, () => prng.integer(256));
      if (prng.chance(0.1)) parts.push(payload);
      else parts.push(frame(prng.integer(11), prng.integer(256), prng.integer(8), payload));
    }
    socket.end(Buffer.concat(parts));
    await closedSocket(socket);
  }
});

test("mutated conversations of a real client do no harm", async (t) => {
  const prng = new Prng(freshSeed());
  t.diagnostic(`SEED=${prng.seed}`);
  const paths = ["Unary", "Later", "Fail", "Metadata", "ClientStream", "ServerStream", "Bidi"];
  for (let round = 0; round < fuzzRounds(150); round++) {
    const raw = await RawHttp2.connect(server.port);
    const parts: Uint8Array[] = [];
    for (let id = 1; id < 2 + prng.integer(20); id += 2) {
      parts.push(raw.callHeaders(id, `/test.Echo/${prng.pick(paths)}`));
      parts.push(raw.message(id, Buffer.from("9 1 text"), prng.chance(0.5)));
      if (prng.chance(0.2)) parts.push(rstStreamFrame(id, prng.integer(14) as Http2ErrorCode));
      if (prng.chance(0.2)) parts.push(windowUpdateFrame(id, prng.integer(0x7fffffff)));
    }
    const bytes = Buffer.concat(parts);
    const changes = prng.integer(5);
    for (let i = 0; i < changes; i++) bytes[prng.integer(bytes.length)] = prng.integer(256);
    let at = 0;
    while (at < bytes.length) {
      const to = at + 1 + prng.integer(200);
      raw.send(bytes.subarray(at, to));
      if (prng.chance(0.1)) await new Promise((resolve) => setImmediate(resolve));
      at = to;
    }
    raw.socket.end();
    await raw.closed;
  }
  await until(() => server.open.size === 0);
  assert.deepEqual(server.errors, []);
});
