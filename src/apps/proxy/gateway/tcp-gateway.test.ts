import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { closedSocket } from "../../../../test/support/closed-socket.ts";
import { freePort } from "../../../../test/support/free-port.ts";
import type { LogFields, Logger } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { NodeRandom } from "../../../base/io/node/random.ts";
import { EndpointPicker } from "./endpoint-picker.ts";
import { listenTarget, TcpGateway } from "./tcp-gateway.ts";

class CollectingLogger implements Logger {
  readonly lines: { readonly message: string; readonly fields: LogFields | undefined }[] = [];
  debug(): void {}
  info = (message: string, fields?: LogFields): void => void this.lines.push({ message, fields });
  warn = this.info;
  error = this.info;
  with(): Logger {
    return this;
  }

  async until(message: string): Promise<LogFields | undefined> {
    for (;;) {
      const found = this.lines.find((line) => line.message === message);
      if (found !== undefined) return found.fields;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
}

async function listening(onConnection: (socket: Socket) => void, port = 0): Promise<{ server: Server; port: number }> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    // The gateway's probe connects and disconnects again.
    socket.on("error", () => undefined);
    onConnection(socket);
  }).listen(port, "127.0.0.1");
  await once(server, "listening");
  return { server, port: (server.address() as AddressInfo).port };
}

async function gateway(
  t: TestContext,
  ports: readonly number[],
  retryDelayMs = 60_000,
  clock = new NodeClock(),
): Promise<{ port: number; logger: CollectingLogger }> {
  const logger = new CollectingLogger();
  const records = ports.map((port) => ({ target: "127.0.0.1", port, priority: 0, weight: 0 }));
  const made = new TcpGateway({
    picker: new EndpointPicker(records, new NodeRandom()),
    retryDelayMs,
    clock,
    logger,
  });
  const port = await made.listen("127.0.0.1", 0);
  made.monitor();
  t.after(() => made.close());
  return { port, logger };
}

/** Avoids the async iterator, which would destroy the socket when it finishes. */
async function allFrom(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(socket, "end");
  return Buffer.concat(chunks);
}

test("bytes flow both ways, and a half-close leaves the other direction open", async (t) => {
  const sent = Buffer.alloc(3_000_000, "0123456789");
  const { server, port } = await listening((socket) => {
    // The member responds only after it has read everything.
    void allFrom(socket).then((heard) => socket.end(heard));
  });
  t.after(() => server.close());
  const { port: own } = await gateway(t, [port]);
  const client = connect({ port: own, host: "127.0.0.1", allowHalfOpen: true });
  client.end(sent);
  assert.ok((await allFrom(client)).equals(sent));
});

test("a member that has half-closed and reads slowly still gets the client's last bytes", async (t) => {
  const heard = Promise.withResolvers<Buffer>();
  const { server, port } = await listening((socket) => void allFrom(socket.end()).then(heard.resolve));
  t.after(() => server.close());
  const { port: own } = await gateway(t, [port]);
  // As if the system's buffers were full: nothing is written to the member until the client's connection is closed.
  const { pipe } = Socket.prototype;
  t.mock.method(Socket.prototype, "pipe", function (this: Socket, to: Socket) {
    const write = to._write.bind(to);
    if (to.remotePort === port) to._write = (...chunk) => void this.once("close", () => write(...chunk));
    return pipe.call(this, to);
  });
  const client = connect({ port: own, host: "127.0.0.1", allowHalfOpen: true });
  await allFrom(client);
  client.end("last");
  assert.equal((await heard.promise).toString(), "last");
});

test("a member that refuses connections is logged and skipped, and is used again when it returns", async (t) => {
  const hello = (name: string) => (socket: Socket) => void socket.end(name);
  const gone = await freePort();
  const other = await listening(hello("second"));
  t.after(() => other.server.close());
  const { port, logger } = await gateway(t, [gone, other.port], 30);
  const ask = async (): Promise<string> => (await allFrom(connect(port, "127.0.0.1"))).toString();
  assert.equal(await ask(), "second");
  assert.deepEqual(await logger.until("deactivated endpoint"), {
    address: `127.0.0.1:${gone}`,
    interval: "30ms",
    error: `dial tcp 127.0.0.1:${gone}: connect: connection refused`,
    "next-step": `127.0.0.1:${gone} is not listening (connection refused). Start etcd, or set --endpoints to one of its --listen-client-urls.`,
  });
  await logger.until("failed to activate endpoint (stay inactive for another interval)");
  assert.equal(await ask(), "second");
  const back = await listening(hello("first"), gone);
  t.after(() => back.server.close());
  await logger.until("activated");
  assert.deepEqual(new Set([await ask(), await ask()]), new Set(["first", "second"]));
});

test("a member whose dial times out is skipped, and the connection goes to another", async (t) => {
  const members = await Promise.all(["first", "second"].map((name) => listening((socket) => void socket.end(name))));
  for (const { server } of members) t.after(() => server.close());
  const clock = new NodeClock();
  // The first dial times out before it can complete.
  t.mock.method(clock, "setTimer").mock.mockImplementationOnce((_delayMs, callback) => {
    callback();
    return { cancel: () => undefined };
  });
  const { port, logger } = await gateway(
    t,
    members.map((member) => member.port),
    60_000,
    clock,
  );
  assert.equal((await allFrom(connect(port, "127.0.0.1"))).toString(), "second");
  assert.equal(
    (await logger.until("deactivated endpoint"))?.error,
    `dial tcp 127.0.0.1:${members[0]!.port}: i/o timeout`,
  );
});

test("with no reachable member, a connection is closed without any data", async (t) => {
  const gone = await freePort();
  const { port } = await gateway(t, [gone]);
  const client = connect(port, "127.0.0.1");
  client.resume();
  await closedSocket(client);
  assert.equal(client.bytesRead, 0);
});

test("after all members were down, the first one to return is used at once", async (t) => {
  const [gone, other] = [await freePort(), await freePort()];
  const { port } = await gateway(t, [gone, other]);
  const ask = async (): Promise<string> => (await allFrom(connect(port, "127.0.0.1"))).toString();
  assert.equal(await ask(), "");
  const { server } = await listening((socket) => void socket.end("back"), other);
  t.after(() => server.close());
  assert.equal(await ask(), "back");
});

test("an aborted member connection closes the client's connection, and vice versa", async (t) => {
  const accepted: Socket[] = [];
  const { server, port } = await listening((socket) => {
    socket.on("error", () => undefined);
    socket.resume();
    accepted.push(socket);
    socket.write("x");
  });
  t.after(() => server.close());
  const { port: own } = await gateway(t, [port]);
  const open = async (): Promise<{ client: Socket; member: Socket }> => {
    const client = connect(own, "127.0.0.1");
    client.on("error", () => undefined);
    await once(client, "data");
    return { client, member: accepted.pop()! };
  };
  const first = await open();
  first.member.resetAndDestroy();
  await closedSocket(first.client);
  const second = await open();
  second.client.resetAndDestroy();
  await once(second.member, "end");
});

test("a listen address is parsed into host and port, and a non-numeric port is invalid", () => {
  assert.deepEqual(listenTarget("localhost:5"), { host: "127.0.0.1", port: 5 });
  assert.deepEqual(listenTarget("[::1]:5"), { host: "::1", port: 5 });
  assert.equal(listenTarget("127.0.0.1:http2"), undefined);
  assert.equal(listenTarget("127.0.0.1:70000"), undefined);
});
