/** Dialling a name that has several addresses, such as one of each family. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { echoTransport } from "../../../../test/support/echo-transport.ts";
import { NodeClock } from "../../../io/node/clock.ts";
import { HostLookup } from "../socket/host-lookup.ts";
import { GrpcChannel } from "./grpc-channel.ts";

const ROUND_TRIP_MS = 300;

test("an address as far away as another continent is not given up for one where nobody listens", async (t) => {
  const server = await echoTransport({});
  t.after(() => server.transport.destroy());
  t.mock.method(HostLookup.prototype, "find", async () => {
    // The loop stands still instead: its timers come before it hears of the connection.
    setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ROUND_TRIP_MS));
    return [
      { address: "127.0.0.1", family: 4 },
      { address: "::1", family: 6 },
    ];
  });
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "far.test", port: server.port } });
  t.after(() => channel.close());
  assert.equal((await channel.unary("/test.Echo/Unary", new Uint8Array(3))).length, 3);
});
