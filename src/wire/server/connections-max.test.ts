/** Connections beyond the limit are closed on arrival. The others are served, and closing one frees a slot. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../../../test/support/test-certificates.ts";
import { TransportMetrics } from "./transport-metrics.ts";

async function open(port: number): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  socket.on("error", () => undefined);
  await once(socket, "connect");
  return socket;
}

/** True if the server closes the connection before responding. */
function isRefused(socket: Socket): Promise<boolean> {
  return new Promise((resolve) => {
    if (socket.closed) resolve(true);
    socket.once("close", () => resolve(true));
    socket.once("data", () => resolve(false));
    socket.write("GET /hello HTTP/1.1\r\nHost: x\r\n\r\n");
  });
}

test("connections beyond the limit over all listeners are refused until others close", async () => {
  const options = { metrics: new TransportMetrics(), limits: { connectionsMax: 3 } };
  const servers = [await echoTransport(options), await echoTransport(options)] as const;
  const [first, second] = servers;
  const held = [await open(first.port), await open(first.port), await open(second.port)];
  for (const socket of held) assert.equal(await isRefused(socket), false);
  // A transport notices the other transports' connections only when it gets its next connection.
  const extra = await open(first.port);
  await isRefused(extra);
  assert.equal(await isRefused(await open(first.port)), true);
  assert.equal(await isRefused(await open(second.port)), true);
  for (const socket of held) assert.equal(await isRefused(socket), false, "those that are open stay");
  extra.destroy();
  held[2]!.destroy();
  while (options.metrics.connections > 2) await new Promise((resolve) => setImmediate(resolve));
  // The first connection after another transport has freed a slot may still be refused.
  const later = [await open(first.port), await open(first.port)];
  const refusals = [await isRefused(later[0]!), await isRefused(later[1]!)];
  assert.ok(refusals.includes(false), "there is room again");
  for (const socket of [...held, ...later]) socket.destroy();
  for (const { transport } of servers) await transport.close(100);
});

test("a TLS listener refuses excess connections before the handshake", async () => {
  const material = { cert: SERVER_CERTIFICATE, key: SERVER_KEY, ca: CA_CERTIFICATE };
  const server = await echoTransport({ limits: { connectionsMax: 1 } }, { material: () => material });
  const held = await open(server.port);
  while (server.transport.metrics.connections < 1) await new Promise((resolve) => setImmediate(resolve));
  assert.equal(await isRefused(await open(server.port)), true);
  assert.equal(server.transport.metrics.connectionsTotal, 1);
  held.destroy();
  await server.transport.close(100);
});
