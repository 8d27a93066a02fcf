import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { closedSocket } from "../../../test/support/closed-socket.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { Transport } from "../server/transport.ts";
import type { HttpExchange } from "./http-exchange.ts";

let handle: (exchange: HttpExchange) => Promise<void>;
const transport = new Transport({
  clock: new NodeClock(),
  logger: SILENT_LOGGER,
  uploadPath: "/upload",
  http: (exchange) => void handle(exchange),
});
const { port } = await transport.listen({ host: "127.0.0.1", port: 0 });
after(() => transport.destroy());

/** The byte at offset `at` of every test body. */
const byteAt = (at: number): number => (at * 7 + (at >> 10)) & 255;

test("an upload arrives intact in chunks of any size, despite a slow reader and reused buffers", async () => {
  let bytes = 0;
  let wrong = 0;
  let slowest = 0;
  handle = async (exchange) => {
    for await (const piece of exchange.bodyStream()) {
      if (slowest++ % 4 === 0) await new Promise((resolve) => setTimeout(resolve, 5));
      for (const byte of piece) if (byte !== byteAt(bytes++)) wrong++;
    }
    exchange.respond(200, { "x-sent": exchange.header("x-sent") ?? "" }, "stored");
  };
  const sent = request({ port, host: "127.0.0.1", method: "POST", path: "/upload", headers: { "x-sent": "yes" } });
  const answered = once(sent, "response");
  const sizes = [1, 70_000, 3, 65_536, 1_500_000, 17, 300_000];
  let at = 0;
  for (let i = 0; i < 42; i++) {
    const chunk = Uint8Array.from({ length: sizes[i % sizes.length]! }, (_, j) => byteAt(at + j));
    at += chunk.length;
    if (!sent.write(chunk)) await once(sent, "drain");
  }
  sent.end();
  const [response] = await answered;
  assert.deepEqual([response.statusCode, response.headers["x-sent"], await text(response)], [200, "yes", "stored"]);
  assert.deepEqual([bytes, wrong], [at, 0]);
});

test("a client that is rejected in the middle of an upload receives the error response", async () => {
  handle = async (exchange) => {
    for await (const piece of exchange.bodyStream()) if (piece.length > 0) break;
    exchange.respond(400, {}, "no room");
  };
  const sent = request({ port, host: "127.0.0.1", method: "POST", path: "/upload" });
  sent.on("error", () => undefined);
  const answered = once(sent, "response");
  for (let i = 0; i < 100 && !sent.destroyed; i++) sent.write(new Uint8Array(100_000));
  const [response] = await answered;
  assert.deepEqual([response.statusCode, await text(response)], [400, "no room"]);
  sent.destroy();
});

test("a truncated or malformed upload fails its reader", async () => {
  for (const [rest, reason] of [
    ["5\r\nhe", "the client went away"],
    ["nonsense\r\n", "malformed chunk size"],
  ]) {
    const failed = new Promise<unknown>((resolve) => {
      handle = async (exchange) => {
        try {
          for await (const piece of exchange.bodyStream()) assert.ok(piece.length > 0);
        } catch (error) {
          resolve(error);
          exchange.respond(500, {}, "");
        }
      };
    });
    const socket = connect(port, "127.0.0.1");
    socket.end(`POST /upload HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n${rest}`);
    socket.resume();
    const closed = closedSocket(socket);
    assert.equal(((await failed) as Error).message, reason);
    await closed;
  }
});
