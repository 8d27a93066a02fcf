/** Both ends of `GET /raft/database`, over loopback. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { CLUSTER_ID, startPeerNode } from "../../../../test/support/peer-node.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import { type HttpExchange, wholeBody } from "../../../wire/http/http-exchange.ts";
import { DATABASE_STALL_MS, DatabaseCopies } from "./database-copies.ts";
import { type DatabaseRequest, requestDatabase } from "./database-request.ts";
import { DatabaseTickets } from "./database-tickets.ts";
import { DialError } from "./dialer.ts";
import type { DatabaseCopy } from "./peer-server.ts";

const CHUNK = new Uint8Array(256 * 1024).fill(7);

/** Starts member 1, which serves a database of this many chunks, and member 2, which requests it. */
async function members(t: TestContext, chunkCount: number, failure?: Error) {
  const [source, receiver] = [await startPeerNode(1n), await startPeerNode(2n)];
  t.after(() => Promise.all([source.close(), receiver.close()]));
  source.network.addPeer(2n, [receiver.url]);
  const closings: Promise<void>[] = [];
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let i = 0; i < chunkCount; i++) yield CHUNK;
    if (failure !== undefined) throw failure;
  }
  const opening = t.mock.method(source.server, "openDatabase", async (): Promise<DatabaseCopy> => {
    const { promise, resolve } = Promise.withResolvers<void>();
    closings.push(promise);
    return { sizeBytes: 1234, chunks: chunks(), close: resolve };
  });
  const local = { memberId: 2n, clusterId: CLUSTER_ID, peerUrls: [] };
  const base = { dialer: receiver.dialer, clock: new NodeClock(), timeoutMs: 30_000, tickets: new DatabaseTickets() };
  const ask = (change: Partial<DatabaseRequest> = {}) =>
    requestDatabase({ ...base, local, source: { id: 1n, peerURLs: [source.url] }, ...change });
  return { source, local, ask, closings, opening };
}

test("a member receives the whole database, and the sender releases its transaction", async (t) => {
  const { ask, closings } = await members(t, 8);
  const database = (await ask())!;
  assert.equal(database.sizeBytes, 1234);
  assert.ok(Buffer.alloc(8 * CHUNK.length, 7).equals(await wholeBody(database.chunks(), 1 << 30)));
  await closings[0];
});

test("a database request is rejected in the same cases as a Raft stream, and by a damaged member", async (t) => {
  const { ask, source, local, closings, opening } = await members(t, 1);
  await assert.rejects(ask({ local: { ...local, clusterId: 9n } }), /cluster ID mismatch/);
  await assert.rejects(ask({ local: { ...local, memberId: 3n } }), /sender not found/);
  await assert.rejects(ask({ source: { id: 3n, peerURLs: [source.url] } }), /to field mismatch/);
  opening.mock.restore();
  source.server.refusal = new Error("page 7 is damaged");
  await assert.rejects(ask(), /it refuses its database: page 7 is damaged/);
  source.server.removed.add(2n);
  await assert.rejects(ask(), /removed member/);
  assert.equal(closings.length, 0);
});

test("a member that does not support database requests is distinguished from one that refuses", async (t) => {
  const { ask, source } = await members(t, 1);
  Object.assign(source.network, { handler: (exchange: HttpExchange) => httpError(exchange, 404, "not found") });
  assert.equal(await ask(), undefined);
});

test("a transfer that hits a damaged page fails instead of ending normally", async (t) => {
  const { ask } = await members(t, 8, new Error("page 7 is damaged"));
  await assert.rejects(async () => wholeBody((await ask())!.chunks(), 1 << 30), DialError);
});

test("a transfer waits for its receiver, and is aborted by that member's next request or its removal", async (t) => {
  const { ask, source, closings } = await members(t, Number.POSITIVE_INFINITY);
  const first = (await ask())!;
  await ask();
  await closings[0];
  await assert.rejects(wholeBody(first.chunks(), 1 << 30), DialError);
  source.network.removePeer(2n);
  await closings[1];
});

test("a transfer is aborted if its receiver reads nothing", async () => {
  const clock = new SimulatedClock();
  const [writing, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let isClosed = false;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield CHUNK;
  }
  const openDatabase = async () => ({ sizeBytes: 1, chunks: chunks(), close: () => (isClosed = true) });
  const exchange = {
    start: () => undefined,
    write: () => {
      writing.resolve();
      return written.promise;
    },
    abort: () => written.reject(new Error("aborted")),
  };
  const copies = new DatabaseCopies({ server: { openDatabase }, clock, logger: SILENT_LOGGER });
  const sending = copies.send(2n, exchange as unknown as HttpExchange, {});
  await writing.promise;
  await clock.run(DATABASE_STALL_MS + 1);
  await sending;
  assert.ok(isClosed);
});
