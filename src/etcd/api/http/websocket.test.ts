import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { afterEach, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { cpuMs } from "../../../../test/support/cpu-time.ts";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { utf8 } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { Charge } from "../../../wire/socket/charge.ts";
import { AccessControl } from "./access-control.ts";
import { webSocketGateway } from "./websocket.ts";

/** A socket whose writes block until the test unblocks it. */
class StuckSocket extends Duplex {
  readonly taken: Buffer[] = [];
  isStuck = true;
  #next: (() => void) | undefined;
  override _read(): void {}
  override _writev(pieces: { chunk: Buffer }[], callback: () => void): void {
    this.taken.push(Buffer.concat(pieces.map(({ chunk }) => chunk)));
    if (this.isStuck) this.#next = callback;
    else callback();
  }
  goOn(): void {
    this.isStuck = false;
    this.#next?.();
  }
}

const sockets: StuckSocket[] = [];
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy();
});

/** A short frame from a client, with a mask of zeros. `first` holds the FIN bit and the opcode. */
const masked = (first: number, text = ""): Buffer =>
  Buffer.concat([Uint8Array.of(first, 128 | text.length, 0, 0, 0, 0), utf8(text)]);

/** Its timers do not keep the process alive for the 30 s that a client gets to close. */
const clockWithRealTurns = (): Clock => Object.assign(new HandClock(), { nextTurn: setImmediate });

function opened(
  version = "13",
  clock: Clock = clockWithRealTurns(),
  cookie = "",
): { socket: StuckSocket; exchange: HttpExchange } {
  const rules = {
    cors: [],
    hostWhitelist: [],
    clientCertAuth: false,
    enableGrpcGateway: true,
    isAuthEnabled: () => false,
  };
  const socket = new StuckSocket();
  sockets.push(socket);
  const headers: Record<string, string> = {
    connection: "Upgrade",
    upgrade: "websocket",
    cookie,
    "sec-websocket-version": version,
    "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
  };
  let exchange: HttpExchange | undefined;
  const upgrade = webSocketGateway({
    access: new AccessControl(rules, SILENT_LOGGER),
    gateway: (given) => {
      exchange = given;
    },
    clock,
    logger: SILENT_LOGGER,
    messageBytesMax: 1000,
  });
  const connection = { remoteAddress: "", localAddress: "", tls: undefined };
  upgrade({
    method: "GET",
    path: "/v3/watch",
    query: "",
    connection,
    charge: new Charge(),
    header: (name) => headers[name],
    socket,
    whenDraining: () => undefined,
  });
  return { socket, exchange: exchange! };
}

test("pongs do not pile up for a client that does not read, and only its latest ping gets one", async () => {
  const { socket } = opened();
  for (let i = 0; i < 2000; i++) socket.push(masked(0x89, `${i}`.padEnd(100, ".")));
  await nextTurn();
  assert.ok(socket.writableLength < 100_000, `${socket.writableLength} bytes wait`);
  socket.goOn();
  await nextTurn();
  assert.match(String(socket.taken.at(-1)), /1999\.+$/);
});

test("writes that wait for the client share one drain listener", async () => {
  const { socket, exchange } = opened();
  const line = utf8(`${"x".repeat(20_000)}\n`);
  const written = Promise.all(Array.from({ length: 50 }, () => exchange.write(line)));
  assert.equal(socket.listenerCount("drain"), 1);
  socket.goOn();
  await written;
  assert.equal(socket.listenerCount("drain"), 0);
});

test("a long line is sent in fragments while it is written, and the next line is a separate message", async () => {
  const { socket, exchange } = opened();
  socket.goOn();
  socket.taken.length = 0;
  for (let i = 0; i < 6; i++) await exchange.write(Buffer.alloc(600_000, "x"));
  assert.equal(socket.taken.length, 2);
  await exchange.write(utf8("\n\nshort"));
  exchange.end();
  const heads = socket.taken.map((sent) => [sent[0], sent.length]);
  assert.deepEqual(heads, [
    [0x01, 1_200_010],
    [0x00, 1_200_010],
    [0x80, 1_200_010],
    [0x81, 7],
    [0x88, 4],
  ]);
});

test("a flood of empty frames is read over several event-loop iterations", async () => {
  const { socket } = opened();
  const pongs = Buffer.alloc(60_000, Uint8Array.of(0x8a, 0x80, 0, 0, 0, 0));
  for (let i = 0; i < 20; i++) socket.push(pongs);
  let turns = 0;
  for (; socket.readableLength > 0 && turns < 100; turns++) await nextTurn();
  assert.ok(turns >= 10 && turns < 100, `${turns} turns`);
});

test("reading from the socket pauses while the method does not consume messages", async () => {
  const { socket } = opened();
  const maskedText = Uint8Array.of(0x81, 0x81, 0, 0, 0, 0, 0x31);
  for (let i = 0; i < 100; i++) {
    socket.push(maskedText);
    await nextTurn();
  }
  assert.notEqual(socket.readableLength, 0);
  socket.destroy();
});

test("fragments are reassembled even with a ping between them, and a close frame cancels the request", async () => {
  const { socket, exchange } = opened();
  socket.push(
    Buffer.concat([masked(0x01, "he"), masked(0x89, "!"), masked(0x80, "llo"), masked(0x88), masked(0x81, "x")]),
  );
  let body = "";
  for await (const chunk of exchange.bodyStream()) body += Buffer.from(chunk);
  assert.deepEqual([body, exchange.cancelled], ["hello\n", true]);
});

for (const [fault, bytes, code] of [
  ["a frame without a mask", Uint8Array.of(0x81, 1, 0x31), 1002],
  ["the header of a message that is too large", Uint8Array.of(0x81, 128 | 126, 1001 >> 8, 1001 & 255), 1009],
] as const)
  test(`${fault} cancels the request and closes with ${code}`, async () => {
    const { socket, exchange } = opened();
    socket.goOn();
    socket.push(bytes);
    await nextTurn();
    assert.deepEqual([...socket.taken.at(-1)!], [0x88, 2, code >> 8, code & 255]);
    assert.deepEqual([exchange.cancelled, socket.writableEnded], [true, true]);
  });

test("incomplete frames and messages are charged to the client until they are consumed", async (t) => {
  const { socket, exchange } = opened();
  const set = t.mock.method(exchange.charge, "set");
  const chargeAfter = async (bytes: Uint8Array): Promise<number> => {
    socket.push(new Uint8Array(bytes));
    await nextTurn();
    return set.mock.calls.at(-1)!.arguments[1];
  };
  const [first, last] = [masked(0x01, "x".repeat(100)), masked(0x80, "y".repeat(100))];
  assert.equal(await chargeAfter(first), 100 + 256);
  assert.equal(await chargeAfter(last.subarray(0, 6)), 100 + 256 + 6);
  assert.equal(await chargeAfter(last.subarray(6, 56)), 100 + 256 + 6 + 50 + 256);
  assert.equal(await chargeAfter(last.subarray(56)), 201 + 2 * 128);
  const body = exchange.bodyStream()[Symbol.asyncIterator]();
  for (let i = 0; i < 2; i++) await body.next();
  assert.equal(await chargeAfter(masked(0x8a)), 0);
});

test("after a rejected handshake the connection closes when the client does, even with unread bytes", async () => {
  const clock = new HandClock();
  const { socket } = opened("12", clock);
  socket.goOn();
  socket.push("x");
  socket.push(null);
  await nextTurn();
  assert.deepEqual([socket.destroyed, clock.timers], [true, 0]);
});

test("a client that does not close after the last response is disconnected", async () => {
  const clock = new HandClock();
  const { socket, exchange } = opened("13", clock);
  exchange.end();
  clock.advance(60_000);
  assert.equal(socket.destroyed, false);
  socket.goOn();
  await nextTurn();
  clock.advance(60_000);
  assert.equal(socket.destroyed, true);
});

test("the quotes around a cookie are not part of the token (RFC 6265 section 4.1.1)", () => {
  for (const cookie of ["a=b; token=abc.7", 'token="abc.7"; a=b'])
    assert.equal(opened("13", clockWithRealTurns(), cookie).exchange.header("authorization"), "Bearer abc.7");
});

test("the first cookie named token is used, among any number of others", () => {
  const tokenOf = (cookie: string) => opened("13", clockWithRealTurns(), cookie).exchange.header("authorization");
  assert.equal(tokenOf("xtoken=a; b=token=c; token2=d; token =e"), undefined);
  assert.equal(tokenOf("a;token=b=c ; token=d"), "Bearer b=c");
  const startMs = cpuMs();
  assert.equal(tokenOf(`${";".repeat(4_000_000)}token=a`), "Bearer a");
  assert.ok(cpuMs() - startMs < 500, "lists for each cookie");
});
