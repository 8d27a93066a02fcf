/** A sender and a receiver of snapshots on a simulated connection that is slow or drops bytes. */
import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { peerLink } from "../../../../test/support/peer-link.ts";
import { RememberingServer } from "../../../../test/support/peer-node.ts";
import { sleep } from "../../../base/io/clock.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { Message, MessageType } from "../../raft/types.ts";
import { DialError, type DialRequest, type DialResponse } from "./dialer.ts";
import { PeerMetrics } from "./peer-metrics.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { SnapshotSender } from "./snapshot-sender.ts";

const RESPONSE_CHUNK_BYTES = 1000;
const DATABASE = Uint8Array.from({ length: 4 * RESPONSE_CHUNK_BYTES }, (_, i) => i % 251);
const MESSAGE = Message.create({
  type: MessageType.MsgSnap,
  snapshot: { data: new Uint8Array(100), metadata: { confState: undefined, index: 7, term: 1 } },
});

interface Conditions {
  /** The time that the sender's disk takes for each chunk, and for the end of the file. */
  readonly readMs?: number;
  /** The time that the receiver's disk takes for each write, and for the fsync. */
  readonly writeMs?: number;
  /** The network pauses for this long before the third write. */
  readonly pauseMs?: number;
  /** Whether the network drops the write with this number. Infinity stands for the end of the body. */
  readonly isDropped?: (write: number) => boolean;
}

function members() {
  const clock = new SimulatedClock();
  const server = new RememberingServer();
  const save = server.saveDatabase.bind(server);
  const receiver = new SnapshotReceiver({
    ...peerLink(clock, {}),
    metrics: new PeerMetrics(),
    server,
    deliver: () => "delivered",
  });

  async function transfer({ readMs = 0, writeMs = 0, pauseMs = 0, isDropped = () => false }: Conditions) {
    server.saveDatabase = async (index, chunks) => {
      await sleep(clock, writeMs);
      const bytes = await save(index, chunks);
      await sleep(clock, writeMs);
      return bytes;
    };
    const dial = ({ headers, body }: DialRequest) => {
      const { promise, resolve, reject } = Promise.withResolvers<DialResponse>();
      const wire = new PassThrough({ objectMode: true }).on("error", () => undefined);
      const abort = (): void => {
        wire.destroy(new Error("closed"));
        reject(new DialError("closed"));
      };
      const exchange = {
        header: (name: string) => new Headers(headers).get(name) ?? undefined,
        connection: { remoteAddress: "sender" },
        bodyStream: () => wire,
        respond: (status: number) =>
          resolve({ status, body: async () => new Uint8Array(0) } as unknown as DialResponse),
        abort,
      };
      void receiver.receive(exchange as unknown as HttpExchange);
      void (async () => {
        let writes = 0;
        for await (const piece of body as AsyncIterable<Uint8Array>) {
          if (writes === 2) await sleep(clock, pauseMs);
          if (wire.destroyed) return;
          if (!isDropped(writes++)) wire.write(piece.slice());
        }
        if (!isDropped(Number.POSITIVE_INFINITY)) wire.end();
      })();
      return { response: promise, abort };
    };
    async function* chunks() {
      const memory = new Uint8Array(RESPONSE_CHUNK_BYTES);
      for (let at = 0; at < DATABASE.length; at += RESPONSE_CHUNK_BYTES) {
        memory.set(DATABASE.subarray(at, at + RESPONSE_CHUNK_BYTES));
        await sleep(clock, readMs);
        yield memory;
      }
      memory.fill(0);
      await sleep(clock, readMs);
    }
    const link = peerLink(clock, { dialer: { dial, close: () => undefined } });
    link.status.activate();
    const startMs = clock.now();
    const sending = new SnapshotSender(link).send(MESSAGE, { totalBytes: DATABASE.length, chunks: chunks() });
    const isSent = await clock.runUntil(sending);
    return { isSent, seconds: Math.round((clock.now() - startMs) / 1000) };
  }
  return { server, transfer };
}

test("a transfer that loses its end, or all but its beginning, fails after five seconds", async () => {
  for (const from of [0, 1, 4, Number.POSITIVE_INFINITY]) {
    const { server, transfer } = members();
    assert.deepEqual(await transfer({ isDropped: (write) => write >= from }), { isSent: false, seconds: 5 });
    assert.equal(server.databases.size, 0);
  }
});

test("a database that has lost a chunk in transit is not stored", async () => {
  for (const lost of [0, 1, 2, 3, 7]) {
    const { server, transfer } = members();
    assert.deepEqual(await transfer({ isDropped: (write) => write === lost }), { isSent: false, seconds: 0 });
    assert.equal(server.databases.size, 0);
  }
});

test("a slow disk on either side does not break a transfer", async () => {
  for (const conditions of [{}, { readMs: 2500 }, { readMs: 55_000 }, { writeMs: 300_000 }]) {
    const { server, transfer } = members();
    assert.equal((await transfer(conditions)).isSent, true, JSON.stringify(conditions));
    assert.deepEqual(new Uint8Array(server.databases.get(7)!), DATABASE);
  }
});

test("a sender whose disk hangs does not keep the transfer open", async () => {
  const { isSent, seconds } = await members().transfer({ readMs: 3_600_000 });
  assert.deepEqual({ isSent, isBounded: seconds <= 70 }, { isSent: false, isBounded: true });
});

test("on a network that pauses, the stall timeout doubles with each attempt until one succeeds", async () => {
  const { transfer } = members();
  const attempts = [];
  for (let i = 0; i < 4; i++) attempts.push(await transfer({ pauseMs: 15_000 }));
  assert.deepEqual(
    attempts.map(({ isSent, seconds }) => `${isSent} ${seconds}`),
    ["false 5", "false 10", "true 15", "false 5"],
  );
});
