import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { breakOff } from "./cut-proxy.ts";

test("a connection that is being shut down can be broken off", async (t) => {
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.resume().on("error", () => undefined));
  t.after(() => server.close());
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as { port: number };
  const socket: Socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  await once(socket, "connect");
  const errors: Error[] = [];
  socket.on("error", (error) => errors.push(error));
  const closed = once(socket, "close");
  socket.end();
  // The shutdown is requested in the next tick, and completes in the next event-loop iteration.
  process.nextTick(() => process.nextTick(() => breakOff(socket)));
  await closed;
  assert.deepEqual(errors, []);
});
