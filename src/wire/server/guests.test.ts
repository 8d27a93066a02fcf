import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { connect } from "node:tls";
import { HandClock } from "../../../test/support/fake-call.ts";
import { CONNECTION_PREFACE } from "../http2/format/frame.ts";
import { type Guest, Guests, looksLikeGrpc } from "./guests.ts";

const MIB = 2 ** 20;

/** Creates a reserve with space for four guests (connections beyond the memory budget). */
function world(): { clock: HandClock; guests: Guests; ended: string[]; enter(host: string): Guest | undefined } {
  const clock = new HandClock();
  const guests = new Guests(clock, { lastingBytesMax: 128 * MIB });
  const ended: string[] = [];
  return { clock, guests, ended, enter: (host) => guests.enter(host, MIB, () => void ended.push(host)) };
}

test("gRPC clients leave half of the reserve to probes", () => {
  const { guests, enter } = world();
  const taken = ["a", "b", "c"].map((host) => guests.takesGrpc(enter(host)!));
  assert.deepEqual(taken, [true, true, false]);
  assert.deepEqual([enter("probe")?.host, enter("late")], ["probe", undefined]);
});

test("a guest stays for at least two seconds, and until its space is needed", () => {
  const { clock, ended, enter } = world();
  for (const host of ["a", "b", "c", "d"]) enter(host);
  clock.advance(1999);
  assert.equal(enter("early"), undefined);
  clock.advance(60_000);
  assert.deepEqual(ended, []);
  assert.deepEqual([enter("e")?.host, enter("f")?.host, ended], ["e", "f", ["a", "b"]]);
});

test("after a client is disconnected, only the first redial from its host fails", () => {
  const { clock, guests, enter } = world();
  const dial = (host: string, isSentAway = false): boolean => {
    const guest = enter(host)!;
    const isTaken = guests.takesGrpc(guest);
    if (isSentAway) guests.disconnect(guest);
    guests.remove(guest);
    return isTaken;
  };
  assert.deepEqual([dial("a", true), dial("b"), dial("a"), dial("a", true)], [true, true, false, true]);
  clock.advance(250);
  assert.equal(dial("a"), true);
});

test("the first bytes distinguish gRPC from HTTP probes, also with TLS", async (t) => {
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const hello = async (...ALPNProtocols: string[]): Promise<Uint8Array> => {
    const { port } = server.address() as { port: number };
    connect({ host: "127.0.0.1", port, ALPNProtocols }).on("error", () => undefined);
    const [socket] = await once(server, "connection");
    const [bytes] = await once(socket, "data");
    socket.destroy();
    return bytes;
  };
  const grpc = [CONNECTION_PREFACE, await hello("h2"), await hello("grpc-exp", "h2")];
  const probes = [Buffer.from("GET /livez HTTP/1.1\r\n"), await hello("h2", "http/1.1"), await hello("http/1.1")];
  assert.deepEqual([...grpc, ...probes].map(looksLikeGrpc), [true, true, true, false, false, false]);
});
