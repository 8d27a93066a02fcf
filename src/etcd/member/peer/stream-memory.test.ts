/** Peer streams reuse their buffers, and must not overwrite bytes that a socket still holds. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { get as getPlain } from "node:http";
import { get as getTls } from "node:https";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { peerLink } from "../../../../test/support/peer-link.ts";
import { CA_CERTIFICATE, SERVER_CERTIFICATE, SERVER_KEY } from "../../../../test/support/test-certificates.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { Transport } from "../../../wire/server/transport.ts";
import { Entry, Message, MessageType } from "../../raft/types.ts";
import { MessageStreamDecoder } from "./format/message-stream.ts";
import { MESSAGE_STREAM } from "./stream-kind.ts";
import { StreamWriter } from "./stream-writer.ts";

const SIZES = [10, 3000, 2000, 5000, 900, 4000, 30_000, 70_000, 300_000];
const MESSAGES = 450;
const dataOf = (index: number) => new Uint8Array(SIZES[index % SIZES.length]!).fill(index);

for (const isTls of [false, true]) {
  test(`a peer that reads late gets every byte from reused buffers, ${isTls ? "with" : "without"} TLS`, async (t) => {
    const writer = new StreamWriter({
      ...peerLink(new NodeClock(), {}),
      kind: MESSAGE_STREAM,
    });
    const buffers: ArrayBufferLike[] = [];
    const transport = new Transport({
      clock: new NodeClock(),
      logger: SILENT_LOGGER,
      http: (exchange) => {
        const write = exchange.write.bind(exchange);
        exchange.write = (bytes, onReleased) => {
          if (bytes.byteOffset === 0) buffers.push(bytes.buffer);
          return write(bytes, onReleased);
        };
        exchange.start(200, {});
        writer.attach(exchange);
      },
    });
    t.after(() => {
      writer.stop();
      transport.destroy();
    });
    const tls = isTls
      ? {
          material: () => ({ cert: SERVER_CERTIFICATE, key: SERVER_KEY }),
          requestCert: false,
          rejectUnauthorized: false,
        }
      : undefined;
    const { port } = await transport.listen({ host: "127.0.0.1", port: 0 }, tls);
    const request = (isTls ? getTls : getPlain)({ host: "127.0.0.1", port, ca: CA_CERTIFICATE });
    const [response] = await once(request, "response");

    for (let index = 0; index < MESSAGES; index++) {
      const entries = [Entry.create({ data: dataOf(index) })];
      assert.ok(writer.queue(Message.create({ type: MessageType.MsgApp, from: 1n, to: 2n, index, entries })));
      writer.flush();
      // With several writes in one event-loop iteration, the previous write is still buffered in a TLS socket.
      await (index % SIZES.length === 0 ? nextTurn() : Promise.resolve());
    }

    const decoder = new MessageStreamDecoder();
    const received: Message[] = [];
    const appends = () => received.filter(({ type }) => type === MessageType.MsgApp);
    for await (const chunk of response) {
      assert.equal(decoder.push(chunk, received), undefined);
      if (appends().length === MESSAGES) break;
    }
    assert.equal(appends().length, MESSAGES);
    for (const [index, { entries }] of appends().entries())
      assert.equal(Buffer.compare(entries[0]!.data, dataOf(index)), 0, `message ${index}`);
    assert.ok(new Set(buffers).size < buffers.length, "a buffer was reused");
  });
}
