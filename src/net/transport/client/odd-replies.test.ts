/** What stands at the address may be a web server, a proxy or a broken gRPC server: its answer ends the call with a reason, and never with success. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type OutgoingHttpHeaders, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { GrpcCode } from "../../../base/grpc-code.ts";
import { NodeClock } from "../../../io/node/clock.ts";
import { GrpcChannel } from "./grpc-channel.ts";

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

test("a reply that is not gRPC's ends its call with the reason, and the connection goes on", async () => {
  let reply: Reply;
  const server = createServer().on("stream", (stream) => reply(stream.on("error", () => undefined).resume()));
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
