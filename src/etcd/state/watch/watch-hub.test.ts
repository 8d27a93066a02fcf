import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { type Command, runScript } from "../../../../test/support/command-script.ts";
import { type Change, EventHistory } from "../../../../test/support/event-history.ts";
import { printedResponse } from "../../../../test/support/printed-response.ts";
import { END_OF_KEYS, latin1 } from "../../../base/bytes.ts";
import { WatchResponse as WatchResponseMessage } from "../../../base/proto/generated/rpc.ts";
import { responseMessages, responseParts } from "./response-bytes.ts";
import { WatchHub } from "./watch-hub.ts";
import { type WatchSignals, type WatchStream, watchSpec } from "./watcher.ts";

/**
 * Commands: `put k=v ...`, `delete k ...`, `txn k=v k ...` (a bare key is deleted), `compact rev`, `restore rev
 * k=v...`, `open s`, `close s`, `watch s key=a [end=b|prefix|from] [rev=] [id=] [noput] [nodelete] [prevkv] [progress]
 * [fragment]`, `cancel s id`, `progress s`, `tick s`, `catchup [changes]`, `read s [count]`, `stats`, `bound bytes`,
 * `join messages`, `fragment bytes`, `fill k bytes`.
 */
class World implements WatchSignals {
  history = new EventHistory();
  hub = new WatchHub(this.history);
  readonly streams = new Map<string, WatchStream>();
  fragmentBytesMax = 1 << 20;
  log: string[] = [];

  streamReady(stream: WatchStream): void {
    this.log.push(`ready ${this.#nameOf(stream)}`);
  }
  catchUpReady(): void {
    this.log.push("catch-up ready");
  }
  #nameOf(stream: WatchStream): string {
    for (const [name, other] of this.streams) if (other === stream) return name;
    return "?";
  }

  run(command: Command): string {
    this.log = [];
    this.#run(command);
    return this.log.join("\n");
  }

  #write(changes: readonly Change[]): void {
    const events = this.history.write(changes);
    if (events.length > 0) this.hub.notify(events, this.history.revision);
  }

  #run({ name, words, pairs, options }: Command): void {
    const stream = this.streams.get(words[0] ?? "")!;
    switch (name) {
      case "put":
        for (const [key, value] of pairs) this.#write([{ key, value }]);
        return;
      case "delete":
        for (const key of words) this.#write([{ key, value: undefined }]);
        return;
      case "fill":
        this.#write([{ key: words[0]!, value: "x".repeat(Number(words[1])) }]);
        return;
      case "txn":
        this.#write([
          ...pairs.map(([key, value]) => ({ key, value })),
          ...words.map((key) => ({ key, value: undefined })),
        ]);
        return;
      case "compact":
        this.history.compact(Number(words[0]));
        return;
      case "restore":
        // Simulate a snapshot that contains revisions of which the hub was never notified.
        for (const [key, value] of pairs) this.history.write([{ key, value }]);
        this.hub.restore();
        return;
      case "bound":
        this.hub = new WatchHub(this.history, { queuedBytesMax: Number(words[0]) });
        return;
      case "join":
        this.hub = new WatchHub(this.history, { joinFrom: Number(words[0]) });
        return;
      case "fragment":
        this.fragmentBytesMax = Number(words[0]);
        return;
      case "open":
        this.streams.set(words[0]!, this.hub.openStream(this));
        return;
      case "close":
        this.hub.closeStream(stream);
        return;
      case "watch": {
        const key = options.get("key")!;
        const last = key.length - 1;
        const end = words.includes("prefix")
          ? key.slice(0, last) + String.fromCharCode(key.charCodeAt(last) + 1)
          : words.includes("from")
            ? END_OF_KEYS
            : options.get("end");
        this.hub.create(stream, {
          key,
          end,
          startRevision: Number(options.get("rev") ?? 0),
          watchId: Number(options.get("id") ?? 0),
          progressNotify: words.includes("progress"),
          noPut: words.includes("noput"),
          noDelete: words.includes("nodelete"),
          prevKv: words.includes("prevkv"),
          fragment: words.includes("fragment"),
        });
        return;
      }
      case "cancel":
        this.hub.cancel(stream, Number(words[1]));
        return;
      case "progress":
        this.hub.requestProgress(stream);
        return;
      case "tick":
        this.hub.progressTick(stream);
        return;
      case "catchup": {
        if (words[0] !== undefined) {
          const more = this.hub.catchUp(Number(words[0]));
          this.log.push(more ? "more" : "done");
        } else while (this.hub.catchUp());
        return;
      }
      case "read": {
        for (let left = Number(words[1] ?? 1000); left > 0; left--) {
          const response = this.hub.take(stream);
          if (response === undefined) return;
          for (const text of printedResponse(response, this.fragmentBytesMax)) this.log.push(text);
        }
        return;
      }
      case "stats": {
        const { streamCount, watcherCount, slowWatcherCount, pendingEvents, eventsTotal } = this.hub;
        this.log.push(
          `streams=${streamCount} watchers=${watcherCount} slow=${slowWatcherCount} pending=${pendingEvents} sent=${eventsTotal}`,
        );
        return;
      }
      default:
        throw new Error(`unknown command ${name}`);
    }
  }
}

const folder = join(fileURLToPath(import.meta.url), "..", "testdata");
for (const file of readdirSync(folder)) {
  test(`the watch hub matches testdata/${file}`, () => {
    const world = new World();
    runScript(join(folder, file), (command) => world.run(command));
  });
}

test("a big value is referenced by the messages of its watchers, not copied", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const signals: WatchSignals = { streamReady() {}, catchUpReady() {} };
  const streams = [hub.openStream(signals), hub.openStream(signals)];
  for (const stream of streams) {
    hub.create(stream, { ...ANY, key: "k" });
    hub.take(stream);
  }
  const [event] = history.write([{ key: "k", value: "v".repeat(100_000) }]);
  hub.notify([event!], 2);
  for (const stream of streams) {
    const parts = responseMessages(hub.take(stream)!, new Uint8Array(0), 1 << 30)[0]!;
    assert.equal(parts.at(-1), event!.kv);
  }
});

test("a change for ten thousand watchers of a stream takes one queue entry and one object", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  for (let i = 0; i < 10_000; i++) hub.create(stream, { ...ANY, key: "k" });
  while (hub.take(stream) !== undefined);
  hub.notify(history.write([{ key: "k", value: "v" }]), 2);
  assert.equal(stream.queuedResponses, 10_000);
  assert.equal(hub.pendingEvents, 10_000);
  assert.ok(stream.queuedBytes < 300, String(stream.queuedBytes));
  const first = hub.take(stream)!;
  assert.equal(first.watchId, 0);
  for (let i = 1; i < 10_000; i++) {
    assert.equal(hub.take(stream), first);
    assert.equal(first.watchId, i);
    assert.equal(first.watcher, stream.watchers.get(i));
  }
  assert.equal(hub.take(stream), undefined);
  assert.deepEqual([stream.queuedBytes, hub.pendingEvents, hub.eventsTotal], [0, 0, 10_000]);
});

test("an event that several watches of a stream get counts once towards the queue limit", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  for (const end of ["l", "m", "n"]) hub.create(stream, { ...ANY, key: "k", end });
  hub.notify(history.write([{ key: "k", value: "v".repeat(10_000) }]), history.revision);
  assert.ok(stream.queuedBytes > 10_000 && stream.queuedBytes < 20_000, `${stream.queuedBytes} bytes`);
});

test("a watch counts towards its stream's memory until it is cancelled", () => {
  const hub = new WatchHub(new EventHistory());
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  const { id } = hub.create(stream, { ...ANY, key: "k".repeat(5000) })!;
  assert.ok(stream.watcherBytes > 5000);
  hub.cancel(stream, id);
  assert.equal(stream.watcherBytes, 0);
});

test("very many events are not copied into one message buffer, which would block the event loop", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  const keys = Array.from({ length: 1200 }, (_, i) => `k${i}`);
  history.write(keys.map((key, i) => ({ key, value: "v".repeat(i % 100 === 0 ? 30_000 : 10) })));
  hub.restore();
  hub.create(stream, { ...ANY, key: "k", end: "l", prevKv: true });
  hub.take(stream);
  hub.notify(history.write(keys.map((key) => ({ key, value: undefined }))), history.revision);
  const response = hub.take(stream)!;
  const parts = responseParts(response, new Uint8Array(0));
  assert.ok(response.events.every((event, i) => parts[1 + i] === event.parts[0]));
  const { events } = WatchResponseMessage.decode(Buffer.concat(parts));
  assert.deepEqual(
    events.map(({ kv }) => latin1(kv!.key)),
    keys,
  );
});

test("watchers that catch up with very many short events of one revision merge them into shared blocks", () => {
  const history = new EventHistory();
  const keys = Array.from({ length: 20_000 }, (_, i) => `k${i}`);
  history.write(keys.map((key, i) => ({ key, value: "v".repeat(i % 7001 === 0 ? 1000 : 1) })));
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  const ends = ["l", "m", "k5"];
  for (const end of ends) hub.create(stream, { ...ANY, key: "k", end, startRevision: 1 });
  while (hub.take(stream) !== undefined);
  while (hub.catchUp());
  const messages: Uint8Array[][] = [];
  for (let response = hub.take(stream); response !== undefined; response = hub.take(stream))
    messages[response.watchId] = responseParts(response, new Uint8Array(0));
  for (const [id, end] of ends.entries()) {
    assert.ok(messages[id]!.length < 2000, `${messages[id]!.length} parts`);
    const { events } = WatchResponseMessage.decode(Buffer.concat(messages[id]!));
    assert.deepEqual(
      events.map(({ kv }) => latin1(kv!.key)),
      keys.filter((key) => key < end),
    );
  }
  assert.ok(
    messages[0]!.every((part, i) => i === 0 || part === messages[1]![i]),
    "the same memory",
  );
  assert.deepEqual([hub.pendingEvents, stream.queuedBytes], [0, 0]);
});

test("a thousand unread streams together queue less than twice the total limit, and lose no event", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history, { totalBytesMax: 128e6 });
  const streams = Array.from({ length: 1000 }, () => hub.openStream({ streamReady() {}, catchUpReady() {} }));
  for (const stream of streams) hub.create(stream, { ...ANY, key: "k" });
  const value = "v".repeat(100_000);
  const write = (): void => hub.notify(history.write([{ key: "k", value }]), history.revision);
  for (let i = 0; i < 100; i++) write();
  const queuedBytes = streams.reduce((sum, stream) => sum + stream.queuedBytes, 0);
  assert.ok(queuedBytes < 256e6, `${queuedBytes} bytes`);
  let events = 0;
  const take = (stream: WatchStream): void => {
    for (let next = hub.take(stream); next !== undefined; next = hub.take(stream)) events += next.eventCount;
  };
  for (const stream of streams) take(stream);
  while (hub.catchUp()) for (const stream of streams) take(stream);
  for (const stream of streams) take(stream);
  assert.equal(events, 100_000);
  write();
  for (const stream of streams) hub.closeStream(stream);
  while (hub.catchUp());
  assert.equal(hub.pendingEvents, 0);
});

test("short events, which take ten times their size on the heap, are limited by count per stream and in total", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history, { totalEventsMax: 30_000 });
  const open = (): WatchStream => {
    const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
    hub.create(stream, { ...ANY, key: "k" });
    return stream;
  };
  // The test history is too slow for this many revisions, so bypass it. The hub reads it only to catch up.
  const [event] = history.write([{ key: "k", value: "v" }]);
  hub.restore();
  const queuedOf25000 = (): number => {
    const before = hub.pendingEvents;
    for (let i = 0; i < 25_000; i++) hub.notify([{ ...event!, modRevision: hub.revision + 1 }], hub.revision + 1);
    return hub.pendingEvents - before;
  };
  const [first, second, third] = [0, 1, 2].map(() => ({ stream: open(), queued: queuedOf25000() }));
  assert.deepEqual([first!.queued, second!.queued, third!.queued], [20_000, 10_000, 1000]);

  assert.equal(first!.stream.hasSpace, false);
  while (hub.take(first!.stream) !== undefined);
  assert.equal(first!.stream.hasSpace, true);
  hub.closeStream(second!.stream);
  open();
  assert.equal(queuedOf25000(), 20_000);
});

test("a progress request does not visit all watches of its stream", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  history.write([{ key: "k", value: "v" }]);
  hub.restore();
  for (const startRevision of [0, 1, 3]) hub.create(stream, { ...ANY, key: "k", startRevision });
  stream.watchers.values = () => assert.fail("all were looked at");
  const isNotified = (): boolean => {
    while (hub.take(stream) !== undefined);
    hub.requestProgress(stream);
    return hub.take(stream)?.watchId === -1;
  };
  assert.equal(isNotified(), false);
  while (hub.catchUp());
  assert.equal(isNotified(), false, "one waits for revision 3");
  hub.notify(history.write([{ key: "k", value: "v" }]), 3);
  assert.deepEqual([isNotified(), isNotified()], [true, true]);
  hub.create(stream, { ...ANY, key: "k", startRevision: 9, watchId: 9 });
  assert.equal(isNotified(), false);
  hub.cancel(stream, 9);
  assert.equal(isNotified(), true);
});

test("the watches of a closed stream are removed in slices, and nothing is queued for them", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history);
  const signalled: string[] = [];
  const open = (name: string): WatchStream =>
    hub.openStream({ streamReady() {}, catchUpReady: () => void signalled.push(name) });
  const [many, few] = [open("many"), open("few")];
  for (let i = 0; i < 5000; i++) hub.create(many, { ...ANY, key: `k${i}`, end: i % 2 === 0 ? undefined : "l" });
  for (let i = 0; i < 10; i++) hub.create(few, { ...ANY, key: `k${i}` });
  hub.closeStream(many);
  assert.deepEqual(signalled, ["many"]);
  let before = hub.watcherCount;
  assert.ok(before > 3000, `${before} are left`);
  hub.closeStream(few);
  assert.ok(hub.watcherCount <= before - 10);
  hub.notify(history.write([{ key: "k4000", value: "v" }]), 2);
  assert.equal(hub.pendingEvents, 0);
  for (let isMore = true; isMore;) {
    before = hub.watcherCount;
    isMore = hub.catchUp();
    assert.ok(before - hub.watcherCount <= 1000);
  }
  assert.deepEqual([hub.watcherCount, hub.hasCatchUpWork], [0, false]);
});

test("merged responses stop growing at 200 events or 12 KiB", () => {
  const history = new EventHistory();
  const hub = new WatchHub(history, { joinFrom: 0 });
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  hub.create(stream, { ...ANY, key: "k" });
  hub.take(stream);
  const sizes = (values: readonly string[]): number[] => {
    for (const value of values) hub.notify(history.write([{ key: "k", value }]), history.revision);
    const lengths: number[] = [];
    for (let r = hub.take(stream); r !== undefined; r = hub.take(stream)) lengths.push(r.events.length);
    return lengths;
  };
  assert.deepEqual(sizes(Array.from({ length: 450 }, () => "v")), [200, 200, 50]);
  assert.deepEqual(sizes(Array.from({ length: 5 }, () => "v".repeat(5000))), [3, 2]);
});

test("a watcher that catches up gets large revisions in separate responses, and no revision is split", () => {
  const history = new EventHistory();
  const value = "v".repeat(200_000);
  for (const keys of [["a"], ["b"], ["c"], ["d", "e", "f", "g"], ["h"]])
    history.write(keys.map((key) => ({ key, value })));
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  hub.create(stream, { ...ANY, key: "a", end: "z", startRevision: 2 });
  while (hub.catchUp());
  const told: number[][] = [];
  for (let r = hub.take(stream); r !== undefined; r = hub.take(stream))
    told.push(r.events.map(({ modRevision }) => modRevision));
  assert.deepEqual(told, [[], [2, 3, 4], [5, 5, 5, 5], [6]]);
});

test("a watcher that is 500,000 revisions behind catches up in one pass of slices", () => {
  const total = 500_000;
  let scanned = 0;
  const event = (modRevision: number) => ({
    key: "k",
    isDelete: false,
    isCreate: false,
    modRevision,
    subRevision: 0,
    kv: new Uint8Array(8),
  });
  const hub = new WatchHub({
    revision: total,
    compactRevision: 0,
    retainedRevision: 0,
    scanEvents(position, to, max, visitor) {
      const first = position.revision + Math.min(1, position.subRevision);
      const end = Math.min(to, first + max - 1);
      for (let r = first; r <= end; r++) {
        scanned++;
        if (visitor.wants("k")) visitor.visit(event(r));
      }
      // Behave like a store that has not yet seen whether the next change belongs to the same revision.
      position.revision = end === to ? to + 1 : end;
      position.subRevision = end === to ? 0 : 1;
    },
    valueAt: () => undefined,
  });
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  for (let i = 0; i < 100; i++) hub.create(stream, { ...ANY, key: "k", startRevision: 1, noPut: i > 0 });
  let next = 1;
  let slices = 0;
  do {
    slices++;
    for (let r = hub.take(stream); r !== undefined; r = hub.take(stream)) {
      assert.ok(r.events.length <= 1000);
      for (const { modRevision } of r.events) assert.equal(modRevision, next++);
    }
  } while (hub.catchUp());
  for (let r = hub.take(stream); r !== undefined; r = hub.take(stream)) next += r.events.length;
  assert.equal(next, total + 1);
  assert.equal(scanned, total);
  assert.ok(slices >= 500);
  assert.equal(hub.slowWatcherCount, 0);
});

const ANY = watchSpec({ key: "" });

test("a watch's memory includes its range end, and counts a very long single key twice, as the index stores it", () => {
  const hub = new WatchHub(new EventHistory());
  const long = "k".repeat(20_000);
  for (const end of [undefined, "l".repeat(20_000)]) {
    const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
    hub.create(stream, { ...ANY, key: end === undefined ? long : "k", end });
    assert.ok(stream.watcherBytes > (end === undefined ? 40_000 : 20_000), `${stream.watcherBytes}`);
  }
});
