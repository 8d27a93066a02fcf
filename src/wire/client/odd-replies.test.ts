/**
 * The address may belong to a web server, a proxy or a broken gRPC server. Its response must fail the call with a
 * reason, and never count as success.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type OutgoingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { frame } from "../../../test/support/raw-http2.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { WatchResponse } from "../../base/proto/generated/rpc.ts";
import type { GrpcMethod, ServerCall } from "../grpc/server-call.ts";
import { FrameFlag, FrameType, goAwayFrame, Http2ErrorCode } from "../http2/format/frame.ts";
import { settingsFrame } from "../http2/format/settings.ts";
import { GrpcChannel } from "./grpc-channel.ts";
import type { CallStatus } from "./grpc-client-call.ts";

type Reply = (stream: ServerHttp2Stream) => void;

const GRPC = { ":status": 200, "content-type": "application/grpc" };
const OK = { "grpc-status": "0" };
const MESSAGE = [0, 0, 0, 0, 1, 7];

function replying(head: OutgoingHttpHeaders, body?: readonly number[], trailers?: OutgoingHttpHeaders): Reply {
  return (stream) => {
    stream.respond(head, { endStream: body === undefined, waitForTrailers: trailers !== undefined });
    stream.on("wantTrailers", () => stream.sendTrailers(trailers!));
    if (body !== undefined) stream.end(Uint8Array.from(body));
  };
}

const FAILURES: [reply: Reply, code: GrpcCode, message: RegExp][] = [
  [replying({ ":status": 404 }), GrpcCode.Unimplemented, /HTTP status code received from server: 404/],
  [replying({ ":status": 503 }, [1, 2, 3]), GrpcCode.Unavailable, /HTTP status code received from server: 503/],
  [replying({ ...GRPC, "content-type": "text/html" }, MESSAGE, OK), GrpcCode.Unknown, /unexpected content-type/],
  [replying(GRPC), GrpcCode.Internal, /without sending trailers/],
  [replying(GRPC, MESSAGE), GrpcCode.Internal, /without sending trailers/],
  [replying(GRPC, MESSAGE, { other: "trailer" }), GrpcCode.Internal, /without sending trailers/],
  [replying(GRPC, MESSAGE.slice(0, -1), OK), GrpcCode.Internal, /unexpected EOF/],
  [replying(GRPC, MESSAGE.with(0, 1), OK), GrpcCode.Internal, /compressed flag/],
  [replying(GRPC, [0, 0, 1, 0, 0], OK), GrpcCode.ResourceExhausted, /larger than max \(65536 vs. 1000\)/],
  [replying(GRPC, [], OK), GrpcCode.Internal, /cardinality/],
  [replying(GRPC, [...MESSAGE, ...MESSAGE], OK), GrpcCode.Internal, /cardinality/],
];

test("a non-gRPC response fails its call with a reason, and the connection stays usable", async () => {
  let reply: Reply;
  const server = createServer().on("stream", (stream: ServerHttp2Stream) =>
    reply(stream.on("error", () => undefined).resume()),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address, limits: { messageBytesMax: 1000 } });
  const ask = (): Promise<Uint8Array> => channel.unary("/test.Echo/Unary", new Uint8Array(0));
  try {
    for (const [odd, code, message] of FAILURES) {
      reply = odd;
      await assert.rejects(ask(), { code, message });
    }
    reply = (stream) => {
      stream.additionalHeaders({ ":status": 103 });
      replying(GRPC, MESSAGE, OK)(stream);
    };
    assert.deepEqual([...(await ask())], [7]);
  } finally {
    channel.close();
    server.close();
  }
});

/** A channel to a server that has sent only its SETTINGS. The test sends all further frames. */
async function played(t: TestContext): Promise<{ ask: () => Promise<Uint8Array>; socket: Socket }> {
  const server = createTcpServer((socket) =>
    socket
      .on("error", () => undefined)
      .resume()
      .write(settingsFrame([])),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const [[socket], channel] = await Promise.all([
    once(server, "connection"),
    GrpcChannel.dial({ clock: new NodeClock(), address }),
  ]);
  t.after(() => {
    channel.close();
    server.close();
  });
  return { ask: () => channel.unary("/test.Echo/Unary", new Uint8Array(0)), socket };
}

test("only calls after a GOAWAY's last stream ID may be retried (RFC 9113 section 6.8)", async (t) => {
  const { ask, socket } = await played(t);
  const [taken, passedOver] = [ask(), ask()];
  socket.write(goAwayFrame(1, Http2ErrorCode.NoError, new Uint8Array(0)));
  await assert.rejects(passedOver, { code: GrpcCode.Unavailable, unprocessed: true });
  socket.end();
  await assert.rejects(taken, { code: GrpcCode.Unavailable, unprocessed: false });
});

test("a call reports the error for which the server closed its connection", async (t) => {
  const { ask, socket } = await played(t);
  const asked = ask();
  socket.end(goAwayFrame(1, Http2ErrorCode.EnhanceYourCalm, Buffer.from("too_many_pings")));
  await assert.rejects(asked, { code: GrpcCode.Unavailable, message: /too_many_pings/, unprocessed: false });
});

test("frames that violate the protocol fail the call with a reason, as possibly processed", async (t) => {
  for (const [odd, message] of [
    [frame(FrameType.Data, 0, 1, Uint8Array.from(MESSAGE)), /DATA before headers/],
    [frame(FrameType.Headers, FrameFlag.EndHeaders, 1, Uint8Array.of(0x80)), /connection error: header block/],
    [frame(FrameType.Headers, FrameFlag.EndHeaders, 3, Uint8Array.of(0x88)), /HEADERS on idle stream/],
  ] as const) {
    const { ask, socket } = await played(t);
    const asked = ask();
    socket.write(odd);
    await assert.rejects(asked, { message, unprocessed: false });
  }
});

test("a call that fails in the middle of its message is reset, and the connection stays usable", async (t) => {
  const handle = (call: ServerCall, message: Uint8Array): void => {
    call.beginMessage(2);
    call.continueMessage(message.slice());
    if (message.length === 2) call.end();
    else setImmediate(() => call.fail({ code: GrpcCode.OutOfRange, message: "compacted" }));
  };
  const router = new Map<string, GrpcMethod>([["/test.Echo/Unary", { kind: "unary", handle }]]);
  const { transport, port } = await echoTransport({ router });
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port } });
  t.after(() => transport.close(0));
  await assert.rejects(channel.unary("/test.Echo/Unary", Uint8Array.of(1)), { message: /RST_STREAM/ });
  assert.deepEqual([...(await channel.unary("/test.Echo/Unary", Uint8Array.of(1, 2)))], [1, 2]);
  channel.close();
});

test("a message that its listener cannot decode fails the call without crashing the process", async (t) => {
  const router = new Map<string, GrpcMethod>([
    ["/test.Odd/Call", { kind: "stream", open: (call) => void call.send(Uint8Array.of(0x0a, 0x7f)) }],
  ]);
  const { transport, port } = await echoTransport({ router });
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port } });
  t.after(() => {
    channel.close();
    transport.destroy();
  });
  const status = await new Promise<CallStatus>((onEnd) => {
    channel.open("/test.Odd/Call", { onMessage: (bytes) => void WatchResponse.decode(bytes), onEnd });
  });
  assert.equal(status.code, GrpcCode.Internal);
  assert.match(status.message, /^malformed reply: ProtoError/);
});
