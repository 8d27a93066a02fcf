/** Plain HTTP/1.1 and HTTP/2 on the port that also serves gRPC, tested with Node's clients and with raw bytes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { type ClientHttp2Session, connect as connectHttp2, type OutgoingHttpHeaders } from "node:http2";
import { connect, type Socket } from "node:net";
import { after, before, test } from "node:test";
import { closedSocket } from "../../../test/support/closed-socket.ts";
import { type EchoTransport, echoTransport } from "../../../test/support/echo-transport.ts";
import { frame, RawHttp2 } from "../../../test/support/raw-http2.ts";
import { FrameFlag, FrameType } from "../http2/format/frame.ts";

let server: EchoTransport;
let session: ClientHttp2Session;
before(async () => {
  server = await echoTransport();
  session = connectHttp2(`http://127.0.0.1:${server.port}`);
});
after(async () => {
  session.close();
  await server.transport.close(100);
});

const url = (path: string): string => `http://127.0.0.1:${server.port}${path}`;

interface Http2Reply {
  readonly status: number;
  readonly body: Buffer;
  readonly headers: Readonly<Record<string, unknown>>;
}

async function http2(headers: OutgoingHttpHeaders, ...chunks: Buffer[]): Promise<Http2Reply> {
  const stream = session.request(headers, { endStream: chunks.length === 0 });
  for (const piece of chunks) stream.write(piece);
  if (chunks.length > 0) stream.end();
  const [received] = (await once(stream, "response")) as [Record<string, unknown>];
  const parts: Buffer[] = [];
  for await (const part of stream) parts.push(part as Buffer);
  return { status: Number(received[":status"]), body: Buffer.concat(parts), headers: received };
}

async function rawReply(bytes: string, { pauseMs = 0, port = server.port } = {}): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  // The server may close the socket before everything is written.
  const closed = closedSocket(socket);
  let reply = "";
  socket.on("data", (chunk: Buffer) => {
    reply += chunk.toString("latin1");
  });
  for (const piece of pauseMs === 0 ? [bytes] : bytes) {
    socket.write(piece);
    if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  await closed;
  return reply;
}

test("HTTP/1.1 requests are served", async () => {
  const response = await fetch(url("/hello?x=1"));
  assert.equal(response.status, 200);
  assert.equal(await response.text(), `hello x=1 1.1 127.0.0.1:${server.port}\n`);
  assert.equal((await fetch(url("/nowhere"))).status, 404);
  assert.equal((await fetch(url("/none"))).status, 204);
  const head = await fetch(url("/hello"), { method: "HEAD" });
  assert.equal(
    head.headers.get("content-length"),
    String("hello  1.1 127.0.0.1:\n".length + String(server.port).length),
  );
  assert.equal(await head.text(), "");
});

test("HTTP/1.1 header names are capitalized as in Go", async () => {
  const reply = await rawReply("GET /hello HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  assert.match(reply, /\r\nContent-Type: text\/plain\r\n/);
  assert.match(reply, /\r\nContent-Length: \d+\r\n/);
});

test("HTTP/2 requests are served", async () => {
  const reply = await http2({ ":path": "/hello?x=1" });
  assert.equal(reply.status, 200);
  assert.equal(reply.body.toString(), `hello x=1 2 127.0.0.1:${server.port}\n`);
  assert.equal((await http2({ ":path": "/nowhere" })).status, 404);
  assert.equal((await http2({ ":path": "/none" })).status, 204);
  const head = await http2({ ":path": "/hello", ":method": "HEAD" });
  assert.equal(head.body.length, 0);
  assert.ok(Number(head.headers["content-length"]) > 10);
});

test("an HTTP/2 response's last DATA frame ends its stream, which grpc-go needs to report a wrong port", async () => {
  const raw = await RawHttp2.connect(server.port);
  const fields = [":method", "GET", ":scheme", "http", ":path", "/nowhere", ":authority", "test"];
  raw.send(frame(FrameType.Headers, FrameFlag.EndHeaders | FrameFlag.EndStream, 1, raw.encoder.encode(fields)));
  const data = await raw.next(({ type }) => type === FrameType.Data);
  assert.ok(data.payload.length > 0);
  assert.equal(data.flags, FrameFlag.EndStream);
  raw.destroy();
});

test("bodies are buffered up to the handler's limit", async () => {
  const large = Buffer.alloc(1_000_001);
  const counted = await fetch(url("/size"), { method: "POST", body: large.subarray(1) });
  assert.equal(await counted.text(), "1000000");
  const refused = await fetch(url("/size"), { method: "POST", body: large });
  assert.equal(refused.status, 413);
  assert.equal(await refused.text(), "BodyTooLargeError");
  const post = { ":method": "POST", ":path": "/size" };
  assert.equal((await http2(post, large.subarray(1))).body.toString(), "1000000");
  assert.equal((await http2(post, large)).body.toString(), "BodyTooLargeError");
});

test("bodies are streamed both ways, larger than all windows", async () => {
  const body = Buffer.alloc(5_000_000, "streamed");
  const over1 = await fetch(url("/echo"), { method: "POST", body });
  assert.ok(Buffer.from(await over1.arrayBuffer()).equals(body));
  const over2 = await http2(
    { ":method": "POST", ":path": "/echo" },
    body.subarray(0, 3_000_000),
    body.subarray(3_000_000),
  );
  assert.ok(over2.body.equals(body));
});

test("a handler that throws causes a 500, and the port keeps serving", async () => {
  assert.equal((await fetch(url("/throw"))).status, 500);
  assert.equal((await http2({ ":path": "/throw" })).status, 500);
  assert.equal((await fetch(url("/hello"))).status, 200);
  assert.match(server.errors.at(-1)!, /a bug/);
});

test("requests on one kept-alive connection follow each other", async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const ports = new Set<number>();
  for (let i = 0; i < 5; i++) {
    const sent = request(url("/size"), { agent, method: "POST" });
    sent.end("12345");
    const [reply] = (await once(sent, "response")) as [IncomingMessage];
    ports.add((reply.socket as Socket).localPort!);
    assert.equal((await reply.toArray()).join(""), "5");
  }
  assert.equal(ports.size, 1);
  agent.destroy();
});

test("an HTTP/1.1 request that comes byte by byte is understood", async () => {
  const reply = await rawReply("PUT /nowhere HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", { pauseMs: 1 });
  assert.match(reply, /^HTTP\/1\.1 404 /);
});

test("POST and PRI are distinguished although both start with P", async () => {
  const reply = await rawReply("POST /size HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 3\r\n\r\nabc");
  assert.match(reply, /^HTTP\/1\.1 200 [\s\S]*\r\n\r\n3$/);
});

test("a connection that speaks neither HTTP/1.1 nor HTTP/2 is closed without a response", async () => {
  assert.equal(await rawReply("INVALID PREFACE\r\n\r\n"), "");
  assert.equal(await rawReply("PRI * HTTP/2.0\r\n\r\nXX"), "");
  assert.equal(await rawReply("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"), "");
});

test("a request whose headers or body never finish times out", async (t) => {
  // Use a separate transport for these short timeouts, because complete requests may exceed them on a busy machine.
  const { transport, port } = await echoTransport({
    limits: { http1HeaderTimeoutMs: 150, http1RequestTimeoutMs: 300 },
  });
  t.after(() => transport.close(100));
  const [head, body] = await Promise.all([
    rawReply("GET /hello HTTP/1.1\r\nHost: x\r\nX-Slow: ", { port }),
    rawReply("POST /size HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nabc", { port }),
  ]);
  assert.match(head, /^HTTP\/1\.1 408 /);
  assert.match(body, /^(HTTP\/1\.1 408 |$)/);
});

test("without a request timeout a body may stay open, but the header timeout still applies", async () => {
  const patient = await echoTransport({ limits: { http1HeaderTimeoutMs: 100, http1RequestTimeoutMs: 0 } });
  const call = request(`http://127.0.0.1:${patient.port}/size`, { method: "POST", agent: false });
  const answered = once(call, "response") as Promise<[IncomingMessage]>;
  call.write("abc");
  const slow = connect(patient.port, "127.0.0.1", () => slow.write("GET /hello HTTP/1.1\r\nHost: x\r\nX-Slow: "));
  const [refusal] = (await once(slow, "data")) as [Buffer];
  assert.match(refusal.toString(), /^HTTP\/1\.1 408 /);
  // The other request is older and still open.
  call.end("defg");
  const [response] = await answered;
  response.resume();
  assert.equal(response.statusCode, 200);
  await patient.transport.close(100);
});

test("request headers that are too large are rejected", async () => {
  const reply = await rawReply(`GET /hello HTTP/1.1\r\nHost: x\r\nX-Big: ${"x".repeat(1_100_000)}\r\n\r\n`);
  assert.match(reply, /^HTTP\/1\.1 431 /);
});

test("malformed HTTP/1.1 gets 400 and an unknown method 405, with the status in the body", async () => {
  const reply = await rawReply("GET /hello HTTP/1.1\r\nHost : x\r\n\r\n");
  assert.match(reply, /^HTTP\/1\.1 400 [\s\S]*\r\n\r\n400 Bad Request$/);
  assert.match(
    await rawReply("get /hello HTTP/1.1\r\nHost: x\r\n\r\n"),
    /^HTTP\/1\.1 405 [\s\S]*405 Method Not Allowed$/,
  );
});

test("a complete request gets its response, whatever bytes follow it", async () => {
  const reply = await rawReply("POST /size HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabcd");
  assert.match(reply, /^HTTP\/1\.1 200 [\s\S]*\r\n\r\n3$/);
});

test("pipelined requests for an unsupported upgrade are served one after another", async () => {
  const { transport, port } = await echoTransport({ upgrade: () => false });
  const asking = (n: number): string =>
    `GET /hello?${n} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n`;
  const last = "GET /hello?4 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
  const closing = setTimeout(() => transport.destroy(), 2000);
  const reply = await rawReply(asking(1) + asking(2) + asking(3) + last, { port });
  clearTimeout(closing);
  assert.deepEqual(reply.match(/hello \d/g), ["hello 1", "hello 2", "hello 3", "hello 4"]);
  transport.destroy();
});

const H2C = "Connection: Upgrade\r\nUpgrade: h2c\r\n";
const LAST = "GET /hello HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
const statusesOf = (reply: string): string[] => reply.match(/(?<=HTTP\/1\.1 )\d{3}/g) ?? [];

test("a body is not parsed as a request when its Content-Length follows a thousand fields (CVE-2026-58044)", async (t) => {
  const { transport, port } = await echoTransport({ upgrade: () => false });
  t.after(() => transport.destroy());
  const rest = `${"a: b\r\n".repeat(1100)}Content-Length: ${LAST.length}\r\n\r\n${LAST}`;
  for (const wish of [H2C, ""]) {
    const reply = await rawReply(`POST /size HTTP/1.1\r\nHost: x\r\n${wish}${rest}${LAST}`, { port });
    assert.deepEqual(statusesOf(reply), ["431"]);
  }
});

test("headers that a proxy may have parsed differently are rejected, and the connection is closed", async (t) => {
  const { transport, port } = await echoTransport({ upgrade: () => false });
  t.after(() => transport.destroy());
  for (const [rest, ...statuses] of [
    ["1.1\r\nHost: x\r\nTransfer-Encoding: Chunked\r\n\r\n0\r\n\r\n", "200", "200"],
    ["1.1\r\nHost: x\r\nhost: y\r\n\r\n", "400"],
    [`1.1\r\nHost: x\r\nHost: y\r\n${H2C}\r\n`, "400"],
    ["1.1\r\nHost: x\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", "501"],
    ["1.1\r\nHost: x\r\nTransfer-Encoding: identity\r\n\r\n", "501"],
    ["1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"],
  ]) {
    assert.deepEqual(statusesOf(await rawReply(`POST /size HTTP/${rest}${LAST}`, { port })), statuses, rest);
  }
});

test("an upgrade request with ambiguous headers is rejected too", async (t) => {
  const upgrade = t.mock.fn(() => false);
  const { transport, port } = await echoTransport({ upgrade });
  t.after(() => transport.destroy());
  const reply = await rawReply(`GET /hello HTTP/1.1\r\nHost: x\r\nHost: y\r\n${H2C}\r\n`, { port });
  assert.deepEqual([statusesOf(reply), upgrade.mock.callCount()], [["400"], 0]);
});

test("a malformed chunk gets an error response only if that cannot be mistaken for another response or a part of one", async () => {
  const broken = (path: string): string =>
    `POST ${path} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n`;
  assert.deepEqual(statusesOf(await rawReply(broken("/size"))), ["400"]);
  assert.deepEqual(statusesOf(await rawReply(broken("/none"))), ["204"]);
  assert.doesNotMatch(await rawReply(broken("/echo")), /400 Bad Request/);
  assert.equal(await rawReply(`GET /hang HTTP/1.1\r\nHost: x\r\n\r\n${broken("/size")}`), "");
});

test("a long response continues while an upgrade request waits after it", { timeout: 10_000 }, async (t) => {
  const piece = new Uint8Array(1 << 20);
  const { transport, port } = await echoTransport({
    upgrade: () => false,
    http: async (exchange) => {
      exchange.start(200, {});
      if (exchange.path === "/long") for (let i = 0; i < 3; i++) await exchange.write(piece);
      exchange.end();
    },
  });
  t.after(() => transport.destroy());
  const long = "GET /long HTTP/1.1\r\nHost: x\r\n\r\n";
  const reply = await rawReply(`${long}${long}GET / HTTP/1.1\r\nHost: x\r\n${H2C}\r\n${LAST}`, { port });
  assert.deepEqual(statusesOf(reply), ["200", "200", "200", "200"]);
});

test("header lines may end without a carriage return, as scripts write them", async () => {
  const reply = await rawReply("POST /size HTTP/1.1\nHost: x\nConnection: close\nContent-Length: 5\n\na\nb\n\n");
  assert.match(reply, /^HTTP\/1\.1 200 [\s\S]*\r\n\r\n5$/);
});

test("the handler is notified when its client disconnects", async () => {
  let gone = 0;
  const own = await echoTransport({
    http: (exchange) => {
      exchange.onCancel = () => {
        gone++;
      };
    },
  });
  const socket = connect(own.port, "127.0.0.1");
  socket.write("GET /hang HTTP/1.1\r\nHost: x\r\n\r\n");
  await once(socket, "connect");
  await new Promise((resolve) => setTimeout(resolve, 50));
  socket.destroy();
  const client = connectHttp2(`http://127.0.0.1:${own.port}`);
  const stream = client.request({ ":path": "/hang" });
  await new Promise((resolve) => setTimeout(resolve, 50));
  stream.close(8);
  for (let i = 0; i < 200 && gone < 2; i++) await new Promise((resolve) => setTimeout(resolve, 5));
  assert.equal(gone, 2);
  client.close();
  await own.transport.close(100);
});

test("a gRPC-only listener rejects other requests as grpc-go does", async () => {
  const own = await echoTransport({ http: undefined });
  const client = connectHttp2(`http://127.0.0.1:${own.port}`);
  const stream = client.request({ ":path": "/hello", "content-type": "text/plain" });
  const [headers] = (await once(stream, "response")) as [Record<string, unknown>];
  assert.equal(headers[":status"], 415);
  assert.equal(headers["grpc-message"], 'invalid gRPC request content-type "text/plain"');
  stream.resume();
  client.close();
  await assert.rejects(fetch(`http://127.0.0.1:${own.port}/hello`));
  await own.transport.close(100);
});

test("a gRPC call with a method other than POST gets 405", async () => {
  const reply = await http2({ ":path": "/test.Echo/Unary", ":method": "GET", "content-type": "application/grpc" });
  assert.equal(reply.status, 405);
  assert.equal(reply.headers["grpc-message"], 'Received a HEADERS frame with :method "GET" which should be POST');
});

test("responses in flight are finished when the transport closes", async () => {
  const waiting: (() => void)[] = [];
  let allAsked = (): void => undefined;
  const asked = new Promise<void>((resolve) => {
    allAsked = resolve;
  });
  const own = await echoTransport({
    http: (exchange) => {
      if (waiting.push(() => exchange.respond(200, {}, "done")) === 2) allAsked();
    },
  });
  const over1 = fetch(`http://127.0.0.1:${own.port}/`);
  const client = connectHttp2(`http://127.0.0.1:${own.port}`);
  const stream = client.request({ ":path": "/" });
  await asked;
  const closed = own.transport.close(600_000);
  for (const respond of waiting) setTimeout(respond, 50);
  assert.equal(await (await over1).text(), "done");
  assert.equal((await stream.toArray()).join(""), "done");
  await closed;
});
