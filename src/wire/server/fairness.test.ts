/** Fairness to other clients while one client sends more work than the server can do quickly. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { RawHttp2 } from "../../../test/support/raw-http2.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { GrpcMethod } from "../grpc/server-call.ts";

const CALLS = 20_000;
const CALL_MS = 0.02;

/**
 * Returns how many list calls were handled before another client's call of `bytes`, which is sent during list call
 * number `askedAt`.
 */
async function listsBeforeCall(load: {
  sockets: number;
  listsEach: number;
  askedAt: number;
  bytes: number;
}): Promise<number> {
  const { sockets, listsEach, askedAt, bytes } = load;
  let handled = 0;
  let handledBefore = Number.NaN;
  const list: GrpcMethod = {
    kind: "unary",
    handle(call) {
      if (++handled === askedAt)
        quick.send(quick.callHeaders(1, "/test/Quick"), quick.message(1, new Uint8Array(bytes)));
      for (const end = performance.now() + CALL_MS; performance.now() < end;);
      call.reply(EMPTY_BYTES);
    },
  };
  const other: GrpcMethod = {
    kind: "unary",
    handle(call) {
      handledBefore = handled;
      call.reply(EMPTY_BYTES);
    },
  };
  const router = new Map([["/test/List", list]]).set("/test/Quick", other);
  const { transport, port } = await echoTransport({ router });
  const quick = await RawHttp2.connect(port);
  const busy = await Promise.all(Array.from({ length: sockets }, () => RawHttp2.connect(port)));
  const ids = Array.from({ length: listsEach }, (_, i) => 2 * i + 1);
  for (const client of busy)
    client.send(...ids.flatMap((id) => [client.callHeaders(id, "/test/List"), client.message(id, EMPTY_BYTES)]));
  await quick.next((f) => f.streamId === 1);
  for (const client of [quick, ...busy]) client.destroy();
  await transport.close(100);
  return handledBefore;
}

test("a client that sends thousands of list calls at once is read in time slices, so other clients do not wait for them all", async () => {
  const handledBefore = await listsBeforeCall({ sockets: 1, listsEach: CALLS, askedAt: 1, bytes: 0 });
  assert.ok(handledBefore < CALLS / 4, `${handledBefore} others were served first`);
});

test("sockets with thousands of calls each are read over many event-loop iterations, each in order", async () => {
  const SOCKETS = 12;
  const CALLS_EACH = 1000;
  const order: number[][] = Array.from({ length: SOCKETS }, () => []);
  let ended = 0;
  let turn = 0;
  const inTurn: number[] = [];
  const count = (): void => {
    turn++;
    if (ended < SOCKETS * CALLS_EACH) setImmediate(count);
  };
  const list: GrpcMethod = {
    kind: "unary",
    handle(call, message) {
      order[message[0]!]!.push(message[1]! * 256 + message[2]!);
      inTurn[turn] = (inTurn[turn] ?? 0) + 1;
      for (const end = performance.now() + CALL_MS; performance.now() < end;);
      call.reply(EMPTY_BYTES);
      ended++;
    },
  };
  const { transport, port } = await echoTransport({ router: new Map([["/test/List", list]]) });
  const clients = await Promise.all(Array.from({ length: SOCKETS }, () => RawHttp2.connect(port)));
  for (const [n, client] of clients.entries()) {
    const frames: Uint8Array[] = [];
    for (let i = 0; i < CALLS_EACH; i++) {
      const id = 2 * i + 1;
      frames.push(client.callHeaders(id, "/test/List"), client.message(id, Uint8Array.of(n, i >> 8, i & 255)));
    }
    client.send(...frames);
  }
  count();
  await Promise.all(clients.map((client) => client.next((f) => f.streamId === 2 * CALLS_EACH - 1)));
  for (const client of clients) client.destroy();
  await transport.close(100);
  const inOrder = Array.from({ length: CALLS_EACH }, (_, i) => i);
  for (const seen of order) assert.deepEqual(seen, inOrder);
  const most = Math.max(...inTurn.filter((n) => n !== undefined));
  assert.ok(most < (SOCKETS * CALLS_EACH) / 4, `${most} calls in one turn`);
});

for (const [bytes, waitsFor, listsMax] of [
  [0, "a turn or two", 700],
  [6000, "a piece or two of each socket", 7000],
] as const) {
  test(`beside many sockets with thousands of calls, a call of ${bytes} bytes waits for ${waitsFor}`, async () => {
    // By this list call, every socket has been read at least once.
    const askedAt = 2500;
    const waitedFor = (await listsBeforeCall({ sockets: 16, listsEach: 2000, askedAt, bytes })) - askedAt;
    assert.ok(waitedFor <= listsMax, `${waitedFor} others were served first`);
  });
}

test("pipelined HTTP/1.1 requests are served one after another, however many there are", async () => {
  // More requests than fit into one read.
  const REQUESTS = 5000;
  let open = 0;
  let openMax = 0;
  const { transport, port } = await echoTransport({
    http(exchange) {
      openMax = Math.max(openMax, ++open);
      setImmediate(() => {
        open--;
        exchange.respond(200, {}, exchange.path);
      });
    },
  });
  const client = connect(port, "127.0.0.1");
  let text = "";
  client.setEncoding("latin1").on("data", (piece) => {
    text += piece;
  });
  client.write(Array.from({ length: REQUESTS }, (_, i) => `GET /path-${i}- HTTP/1.1\r\nHost: a\r\n\r\n`).join(""));
  while (!text.endsWith(`/path-${REQUESTS - 1}-`)) await new Promise((resolve) => client.once("data", resolve));
  client.destroy();
  await transport.close(100);
  assert.deepEqual(
    text.match(/(?<=path-)\d+/g)?.map(Number),
    Array.from({ length: REQUESTS }, (_, i) => i),
  );
  assert.equal(openMax, 1);
});

test("an HTTP/1.1 request whose body arrives in chunks is read completely, even after many pipelined requests", {
  timeout: 60_000,
}, async () => {
  const REQUESTS = 200;
  const { transport, port } = await echoTransport();
  const client = connect(port, "127.0.0.1");
  let answers = 0;
  client.setEncoding("latin1").on("data", (piece: string) => {
    answers += piece.split("HTTP/1.1 200").length - 1;
  });
  const post = "POST /size HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n0123456789";
  client.write(post.repeat(REQUESTS).slice(0, -5));
  while (answers < REQUESTS - 1) await new Promise((resolve) => client.once("data", resolve));
  client.write("56789");
  while (answers < REQUESTS) await new Promise((resolve) => client.once("data", resolve));
  client.destroy();
  await transport.close(100);
});
