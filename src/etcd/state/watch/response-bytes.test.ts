/**
 * Tests where responses are fragmented, and what their recipients share. `watch-hub.test.ts` checks that the bytes
 * decode.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../../test/support/event-history.ts";
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { WatchResponse as WatchResponseMessage } from "../../../base/proto/generated/rpc.ts";
import { needsFragments, responseMessages, responseParts, responseSize, writeResponse } from "./response-bytes.ts";
import { WatchHub } from "./watch-hub.ts";
import type { WatchResponse } from "./watch-response.ts";
import { watchSpec } from "./watcher.ts";

/** Puts each key in one revision, and returns the response for the first of several identical watchers. */
function responseTo(keys: string, { watchers = 1, value = "v" } = {}): WatchResponse {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  for (let i = 0; i < watchers; i++) hub.create(stream, watchSpec({ key: "a", end: "z", fragment: true }));
  while (hub.take(stream) !== undefined);
  hub.notify(history.write(Array.from(keys, (key) => ({ key, value }))), history.revision);
  return hub.take(stream)!;
}

test("a response is split from exactly the size limit on, into fragments below the limit, and a single event is never split", () => {
  const response = responseTo("abc");
  const bytes = responseSize(response, EMPTY_BYTES);
  const eventsBy = (bytesMax: number): number[] =>
    responseMessages(response, EMPTY_BYTES, bytesMax).map(
      (parts) => WatchResponseMessage.decode(concatBytes(parts)).events.length,
    );
  const fragmentOfTwo = 2 + 2 * response.events[0]!.bytes;
  assert.deepEqual([bytes + 1, bytes, fragmentOfTwo + 1, fragmentOfTwo].map(eventsBy), [
    [3],
    [2, 1],
    [2, 1],
    [1, 1, 1],
  ]);
  assert.equal(needsFragments(responseTo("a"), bytes, 1), false);
});

test("the events for several watchers are concatenated once, including a large value that is a separate buffer", () => {
  for (const watchers of [1, 2]) {
    const response = responseTo("a", { watchers, value: "v".repeat(20_000) });
    assert.ok(response.events[0]!.parts.length > 1);
    const written = new Uint8Array(responseSize(response, EMPTY_BYTES));
    writeResponse(written, 0, response, EMPTY_BYTES, written.length);
    assert.deepEqual(written, concatBytes(responseParts(response, EMPTY_BYTES)));
    assert.equal(response.body !== undefined, watchers > 1);
  }
});
