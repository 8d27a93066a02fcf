import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { Prng } from "../../../test/support/prng.ts";
import { SERVER_CERTIFICATE, SERVER_KEY } from "../../../test/support/test-certificates.ts";
import { findReadFields } from "./node-internals.ts";
import { InputBuffer } from "./socket-input.ts";

/** Returns an accepted socket that has already been read from, like the transport's sockets, and its client. */
async function pair(): Promise<{ accepted: Socket; client: Socket; close: () => void }> {
  const server = createServer();
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [accepted] = (await once(server, "connection")) as [Socket];
  const first = once(accepted, "data");
  client.write("preface");
  await first;
  accepted.removeAllListeners("data");
  return { accepted, client, close: () => server.close() };
}

test("this Node keeps onread where socketInput looks for it", () => {
  assert.notEqual(findReadFields(), undefined);
});

for (const [name, byEvents] of [
  ["one buffer", false],
  ["data events", true],
] as const) {
  test(`socketInput by ${name}: chunks contain the sent bytes and are never overwritten, and the stream ends`, async () => {
    const { accepted, client, close } = await pair();
    const input = new InputBuffer(byEvents);
    const random = new Prng(1);
    const chunks: Uint8Array[] = [];
    const copies: Buffer[] = [];
    input.attach(accepted, (chunk) => {
      chunks.push(chunk);
      copies.push(Buffer.from(chunk));
    });
    const ended = once(accepted, "end");
    const sent: Buffer[] = [];
    for (let i = 0; i < 200; i++) {
      const piece = Buffer.alloc(1 + random.integer(i % 10 === 0 ? 200_000 : 500), random.integer(256));
      sent.push(piece);
      if (!client.write(piece)) await once(client, "drain");
      if (i % 7 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    client.end();
    await ended;
    assert.ok(Buffer.concat(chunks).equals(Buffer.concat(sent)));
    for (const [i, chunk] of chunks.entries()) assert.ok(copies[i]!.equals(chunk), `chunk ${i} changed`);
    accepted.destroy();
    close();
  });

  test(`socketInput by ${name}: lent buffers contain the sent bytes, which the caller must copy`, async () => {
    const { accepted, client, close } = await pair();
    const input = new InputBuffer(byEvents);
    const random = new Prng(2);
    const chunks: Uint8Array[] = [];
    const ended = once(accepted, "end");
    input.lend(accepted, (length, buffer) => chunks.push(new Uint8Array(buffer.subarray(0, length))));
    const sent = Array.from({ length: 100 }, () => random.bytes(1 + random.integer(3000)));
    for (const piece of sent) client.write(piece);
    client.end();
    await ended;
    assert.ok(Buffer.concat(chunks).equals(Buffer.concat(sent)));
    accepted.destroy();
    close();
  });

  test(`socketInput by ${name}: a paused socket delivers nothing until it is resumed`, async () => {
    const { accepted, client, close } = await pair();
    const input = new InputBuffer(byEvents);
    let received = 0;
    input.attach(accepted, (chunk) => {
      received += chunk.length;
      if (received === 5) accepted.pause();
    });
    client.write("first");
    while (received < 5) await new Promise((resolve) => setImmediate(resolve));
    client.write("second");
    await new Promise((resolve) => setTimeout(resolve, 50));
    assert.equal(received, 5);
    accepted.resume();
    while (received < 11) await new Promise((resolve) => setImmediate(resolve));
    client.destroy();
    accepted.destroy();
    close();
  });
}

test("TLS records arrive in one buffer, in order, never during a pause, and all before the end", async (t) => {
  const server = createTlsServer({ cert: SERVER_CERTIFICATE, key: SERVER_KEY }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const client = connectTls({ host: "127.0.0.1", port, rejectUnauthorized: false });
  const [accepted] = (await once(server, "secureConnection")) as [Socket];
  const random = new Prng(3);
  const chunks: Uint8Array[] = [];
  const buffers = new Set<Uint8Array>();
  let duringPause = 0;
  let bufferedMax = 0;
  let wasOverwritten = false;
  new InputBuffer().lend(accepted, (length, buffer) => {
    if (accepted.isPaused()) duringPause++;
    chunks.push(buffer.slice(0, length));
    buffers.add(buffer);
    if (chunks.length % 7 !== 0) return;
    accepted.pause();
    setTimeout(() => {
      bufferedMax = Math.max(bufferedMax, accepted.readableLength);
      // Another connection's callback may resume this socket while it is still using the shared buffer.
      const shared = [...buffers].find(({ length }) => length === 65536)!.fill(0);
      accepted.resume();
      wasOverwritten ||= shared.some((byte) => byte !== 0);
    }, 2);
  });
  const sent = random.bytes(4 << 20);
  client.end(sent);
  await once(accepted, "end");
  assert.ok(Buffer.concat(chunks).equals(sent));
  assert.equal(duringPause, 0);
  assert.equal(wasOverwritten, false, "resume() does not read at once");
  assert.ok(bufferedMax <= 256 << 10, `${bufferedMax} bytes were read during a pause`);
  assert.ok(buffers.size < chunks.length, "some chunks came in the shared buffer");
});
