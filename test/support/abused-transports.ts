/** Transports to which a test file sends abusive traffic. After each test, a normal client must still be served. */
import assert from "node:assert/strict";
import { after, afterEach } from "node:test";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import { type EchoTransport, echoTransport } from "./echo-transport.ts";

export interface AbusedTransports {
  /** The transport that all tests and the well-behaved client share. */
  readonly server: EchoTransport;
  /**
   * Starts a transport for a single test. It is closed with the others, so that a failed test cannot keep the process
   * alive.
   */
  readonly startOwn: typeof echoTransport;
}

export async function abusedTransports(): Promise<AbusedTransports> {
  const server = await echoTransport({ limits: { gatheredBytesMax: 8_000_000 } });
  const address = { host: "127.0.0.1", port: server.port };
  const bystander = await GrpcChannel.dial({ clock: new NodeClock(), address });
  const all = [server];
  after(async () => {
    bystander.close();
    await Promise.all(all.map(({ transport }) => transport.close(200)));
  });
  afterEach(async () => {
    const reply = await bystander.unary("/test.Echo/Unary", Buffer.from("still there"), { timeoutMs: 5000 });
    assert.equal(Buffer.from(reply).toString(), "still there");
  });
  const startOwn: typeof echoTransport = async (options) => {
    const started = await echoTransport(options);
    all.push(started);
    return started;
  };
  return { server, startOwn };
}
