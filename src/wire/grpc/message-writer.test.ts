import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../base/bytes.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { queueMessage } from "./message-writer.ts";

/** Tests which buffers a server's stream retains in its send queue. */
function queued(...parts: Uint8Array[]): Uint8Array[] {
  const queue: Uint8Array[] = [];
  const stream = { http2: { account: {} }, enqueue: (part: Uint8Array) => queue.push(part) };
  queueMessage(stream as unknown as Http2Stream, parts, concatBytes(parts).length);
  return queue;
}

test("a queued response does not retain the slab that it was allocated from", () => {
  const queue = queued(new Uint8Array(65_536).fill(7).subarray(100, 102));
  assert.deepEqual(concatBytes(queue), Uint8Array.of(0, 0, 0, 0, 2, 7, 7));
  for (const part of queue) assert.equal(part.buffer.byteLength, part.length);
});

test("a long response, and events that other streams may share, are queued without a copy", () => {
  const [long, events] = [new Uint8Array(10_000), new Uint8Array(100)];
  assert.equal(queued(long).at(-1), long);
  assert.equal(queued(new Uint8Array(30), events).at(-1), events);
});
