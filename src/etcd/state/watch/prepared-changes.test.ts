/** The changes of a large write, which the hub encodes step by step before any watcher may be notified. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../../test/support/event-history.ts";
import { printedResponse } from "../../../../test/support/printed-response.ts";
import { latin1 } from "../../../base/bytes.ts";
import { WatchResponse as WatchResponseMessage } from "../../../base/proto/generated/rpc.ts";
import { responseMessages } from "./response-bytes.ts";
import { WatchHub } from "./watch-hub.ts";
import { watchSpec } from "./watcher.ts";

const ANY = watchSpec({ key: "" });

class CountedHistory extends EventHistory {
  lookups = 0;
  override valueAt(key: string, revision: number): Uint8Array | undefined {
    this.lookups++;
    return super.valueAt(key, revision);
  }
}

test("prepared changes are delivered in blocks, also when fragmented, and watchers created meanwhile read them later", () => {
  const history = new CountedHistory();
  const keys = Array.from({ length: 100 }, (_, i) => `k${String(i).padStart(2, "0")}`);
  history.write(keys.map((key) => ({ key, value: "old" })));
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  const all = { ...ANY, key: "k", end: "l", prevKv: true };
  const gone = hub.create(stream, { ...all, key: "k2" })!;
  const stays = hub.create(stream, all)!;
  const inParts = hub.create(stream, { ...all, fragment: true })!;
  const deletions = keys.map((key) => ({ key, value: undefined }));
  const events = history.write([...deletions, { key: "new", value: "v" }, { key: "kz", value: "v" }]);
  for (let i = 0; i < 50; i += 10) hub.prepare(events.slice(i, i + 10));
  hub.cancel(stream, gone.id);
  const late = hub.create(stream, { ...all, key: "k33", end: undefined })!;
  const elsewhere = hub.create(stream, { ...all, key: "kz", end: undefined })!;
  for (let i = 50; i < 100; i += 10) hub.prepare(events.slice(i, i + 10));
  history.lookups = 0;
  hub.notify(events, history.revision);
  assert.equal(history.lookups, 0);
  assert.equal(hub.pendingEvents, 101 + 101 + 1);
  assert.equal(hub.slowWatcherCount, 1);
  while (hub.catchUp());
  const told = new Map<number, string[]>();
  const messages = new Map<number, number>();
  for (let response = hub.take(stream); response !== undefined; response = hub.take(stream)) {
    const { watchId } = response;
    if (response.events.length === 0) continue;
    assert.ok(response.events.length <= 9 + 3 + 1);
    const found = responseMessages(response, new Uint8Array(0), 2000).map((m) => Buffer.concat(m));
    messages.set(watchId, found.length);
    told.set(
      watchId,
      found.flatMap((message) =>
        WatchResponseMessage.decode(message).events.map(
          ({ kv, prevKv }) => `${latin1(kv!.key)} ${prevKv === undefined ? "" : latin1(prevKv.value)}`,
        ),
      ),
    );
  }
  for (const { id } of [stays, inParts]) assert.deepEqual(told.get(id), [...keys.map((key) => `${key} old`), "kz "]);
  assert.deepEqual([told.get(late.id), told.get(elsewhere.id)], [["k33 old"], ["kz "]]);
  assert.deepEqual([told.size, hub.pendingEvents, hub.slowWatcherCount], [4, 0, 0]);
  assert.equal(messages.get(stays.id), 1);
  assert.ok(messages.get(inParts.id)! > 1);
});

test("a watcher created while changes are being prepared gets its events, in any key order", () => {
  for (const key of "azn") {
    const history = new EventHistory();
    const hub = new WatchHub(history);
    const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
    const events = history.write(["m", "a", "z", "n"].map((each) => ({ key: each, value: "v" })));
    hub.prepare(events);
    hub.create(stream, { ...ANY, key });
    while (hub.take(stream) !== undefined);
    hub.notify(events, history.revision);
    while (hub.catchUp());
    assert.equal(hub.take(stream)?.eventCount, 1, key);
  }
});

test("a watcher created while changes are being prepared has to catch up only if its range overlaps their keys", () => {
  for (const [key, end, slow] of [
    ["c", undefined, 1],
    ["x", undefined, 1],
    ["a", "ca", 1],
    ["a", "c", 0],
    ["b", undefined, 0],
    ["y", undefined, 0],
  ] as const) {
    const history = new EventHistory();
    const hub = new WatchHub(history);
    const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
    const events = history.write(["m", "x", "c"].map((each) => ({ key: each, value: "v" })));
    for (const event of events) hub.prepare([event]);
    hub.create(stream, { ...ANY, key, end });
    hub.notify(events, history.revision);
    assert.equal(hub.slowWatcherCount, slow, `${key} to ${end}`);
  }
});

test("prepared changes carry previous values only to watchers that asked for them", () => {
  const history = new EventHistory();
  history.write([{ key: "k", value: "old" }]);
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  for (const prevKv of [true, false]) hub.create(stream, { ...ANY, key: "k", prevKv });
  while (hub.take(stream) !== undefined);
  const events = history.write([{ key: "k", value: undefined }]);
  hub.prepare(events);
  hub.notify(events, history.revision);
  const next = (): string[] => printedResponse(hub.take(stream)!, 1 << 20);
  assert.deepEqual([next(), next()], [["id=0 header=3, DELETE k@3 (was old@2)"], ["id=1 header=3, DELETE k@3"]]);
});

test("previous values for a full stream are not read during the deletion, nor all at once when the stream drains", () => {
  const history = new CountedHistory();
  const keys = Array.from({ length: 100 }, (_, i) => `k${String(i).padStart(2, "0")}`);
  history.write(keys.map((key) => ({ key, value: "old" })));
  const hub = new WatchHub(history, { queuedBytesMax: 300 });
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  hub.create(stream, { ...ANY, key: "k", end: "l", prevKv: true });
  hub.notify(history.write([{ key: "k", value: "v".repeat(300) }]), history.revision);
  assert.ok(stream.full);
  const events = history.write(keys.map((key) => ({ key, value: undefined })));
  history.lookups = 0;
  for (let i = 0; i < 100; i += 10) hub.prepare(events.slice(i, i + 10));
  while (hub.take(stream) !== undefined);
  hub.notify(events, history.revision);
  assert.equal(history.lookups, 0);
  while (hub.catchUp());
  assert.equal(hub.take(stream)!.eventCount, 100);
  assert.equal(history.lookups, 100);
});
