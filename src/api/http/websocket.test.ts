import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { cpuMs } from "../../../test/support/cpu-time.ts";
import { HandClock } from "../../../test/support/fake-call.ts";
import { utf8 } from "../../base/bytes.ts";
import type { Clock } from "../../io/clock.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import type { HttpExchange } from "../../net/transport/http/http-exchange.ts";
import { Charge } from "../../net/transport/socket/charge.ts";
import { AccessControl } from "./access-control.ts";
import { webSocketGateway } from "./websocket.ts";
import { frame, Opcode } from "./websocket-frames.ts";

/** A socket whose writes block until the test unblocks it. */
class StuckSocket extends Duplex {
  readonly taken: Buffer[] = [];
  isStuck = true;
  #next: (() => void) | undefined;
  override _read(): void {}
  override _write(piece: Buffer, _encoding: string, callback: () => void): void {
    this.taken.push(piece);
    if (this.isStuck) this.#next = callback;
    else callback();
  }
  goOn(): void {
    this.isStuck = false;
    this.#next?.();
  }
}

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
  for (let i = 0; i < 2000; i++) {
    const ping = frame(Opcode.Ping, utf8(`${i}`.padEnd(100, ".")));
    ping[1] = ping[1]! | 128;
    socket.push(Buffer.concat([ping.subarray(0, 2), Buffer.alloc(4), ping.subarray(2)]));
  }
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
