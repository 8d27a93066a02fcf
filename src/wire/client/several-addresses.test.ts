/** Dialing a host name with several addresses, such as one IPv4 and one IPv6 address. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { HostLookup } from "../socket/host-lookup.ts";
import { GrpcChannel } from "./grpc-channel.ts";

const ROUND_TRIP_MS = 300;

test("an address with intercontinental latency is not abandoned for one where nothing listens", async (t) => {
  const server = await echoTransport({});
  t.after(() => server.transport.destroy());
  t.mock.method(HostLookup.prototype, "find", async () => {
    // Simulate the latency by blocking the event loop, so that timers run before the connection is noticed.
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
