/**
 * A silent watch must survive a short network outage, because its client would not notice that the server had dropped
 * the connection.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { connect, Socket } from "node:net";
import { test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";

const TABLE = "/proc/net/tcp";

/**
 * The seconds until the kernel's next keepalive probe on the connection accepted from this port. Undefined unless the
 * keepalive timer is running.
 */
function secondsToProbe(serverPort: number, clientPort: number): number | undefined {
  const hex = (port: number): string => port.toString(16).toUpperCase().padStart(4, "0");
  const row = new RegExp(`:${hex(serverPort)} \\w+:${hex(clientPort)} \\w+ \\S+ 02:(\\w+)`);
  const ticks = row.exec(readFileSync(TABLE, "latin1"))?.[1];
  return ticks === undefined ? undefined : Number.parseInt(ticks, 16) / 100;
}

test("a silent connection gets TCP keepalive probes, and is closed after more than two minutes, as in etcd", {
  skip: !existsSync(TABLE) && "only Linux tells",
}, async (t) => {
  // Read the arity before the mock replaces the method.
  const takesInterval = Socket.prototype.setKeepAlive.length > 2;
  const { mock } = t.mock.method(Socket.prototype, "setKeepAlive");
  const accepted = new EventTarget();
  const onAccepted = (): void => void accepted.dispatchEvent(new Event("socket"));
  const { transport, port } = await echoTransport({ onAccepted }, undefined, { host: "127.0.0.1", port: 0 });
  t.after(() => transport.destroy());
  const client = connect(port, "127.0.0.1");
  t.after(() => client.destroy());
  await Promise.all([once(client, "connect"), once(accepted, "socket")]);

  const idleSeconds = secondsToProbe(port, client.localPort!);
  assert.ok(idleSeconds !== undefined);
  const given: readonly unknown[] = takesInterval ? (mock.calls[0]?.arguments ?? []) : [];
  const [, , intervalMs = 1000, count = 10] = given;
  const totalSeconds = idleSeconds + (Number(intervalMs) * Number(count)) / 1000;
  assert.ok(totalSeconds > 120 && totalSeconds < 180, `${totalSeconds} s`);
});
