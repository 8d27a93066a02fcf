/** Tests the scheduling of watchers that catch up. `watch-hub-twin.test.ts` checks that they get the right events. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../../test/support/event-history.ts";
import { concatBytes, EMPTY_BYTES, latin1 } from "../../../base/bytes.ts";
import { WatchResponse } from "../../../base/proto/generated/rpc.ts";
import type { CatchUpBatch } from "./catch-up-batch.ts";
import { responseParts } from "./response-bytes.ts";
import { WatchHub } from "./watch-hub.ts";
import { type Watcher, WatcherState, watchSpec } from "./watcher.ts";

/** Changes per slice. A scan of the whole history takes 90 slices. */
const SLICE = 100;

class World {
  readonly history = new EventHistory();
  readonly hub = new WatchHub(this.history, { queuedBytesMax: 50_000 });

  constructor() {
    this.write(9000);
  }

  write(revisions: number): void {
    for (let i = 0; i < revisions; i++)
      this.hub.notify(this.history.write([{ key: "other", value: "v" }]), this.history.revision);
  }

  watchFrom(startRevision: number, key = "k"): Watcher {
    const stream = this.hub.openStream({ streamReady() {}, catchUpReady() {} });
    return this.hub.create(stream, watchSpec({ key, startRevision }))!;
  }

  /** Creates watchers of the whole history one at a time, and runs a slice after each. */
  comeOneByOne(count: number): Watcher[] {
    return Array.from({ length: count }, () => {
      const watcher = this.watchFrom(2);
      this.hub.catchUp(SLICE);
      return watcher;
    });
  }

  assertSynced(watchers: readonly Watcher[], slices: number): void {
    for (let i = 0; i < slices; i++) this.hub.catchUp(SLICE);
    for (const { state } of watchers) assert.equal(state, WatcherState.Synced);
  }
}

test("watchers that are slightly behind neither wait for nor block watchers that are far behind", () => {
  const w = new World();
  const far = w.comeOneByOne(12);
  for (let i = 0; i < 200; i++) w.assertSynced([w.watchFrom(8990)], 2);
  w.assertSynced(far, 0);
});

test("clients that reconnect one after another share the second scan", () => {
  const w = new World();
  w.assertSynced(w.comeOneByOne(50), 2 * 91 - 50);
});

test("more watchers than fit in a batch catch up in consecutive batches", () => {
  const w = new World();
  w.assertSynced(
    Array.from({ length: 1500 }, () => w.watchFrom(8990)),
    3,
  );
});

test("more watchers of one stream than fit in a batch all catch up, even if none has any events", () => {
  const history = new EventHistory();
  history.write([{ key: "other", value: "v" }]);
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  for (let i = 0; i < 600; i++) hub.create(stream, watchSpec({ key: "k", startRevision: 1 }));
  hub.cancel(stream, 0);
  while (hub.catchUp());
  assert.equal(hub.slowWatcherCount, 0);
});

test("a scan skips the revisions that only a cancelled watcher needed", () => {
  const w = new World();
  const [leaving, staying] = [w.watchFrom(2), w.watchFrom(4500)];
  w.hub.catchUp(SLICE);
  assert.ok(leaving.batch === staying.batch);
  w.hub.cancel(leaving.stream, leaving.id);
  w.assertSynced([staying], 46);
});

test("a scan that never reaches the current revision does not keep a later watcher from starting", () => {
  const w = new World();
  w.watchFrom(8990);
  w.hub.catchUp(1);
  const later = w.watchFrom(8990);
  for (let i = 0; i < 20; i++) {
    w.write(5);
    w.hub.catchUp(1);
  }
  assert.equal(later.state, WatcherState.CatchingUp);
});

test("a stream with thousands of watchers takes turns with other streams", () => {
  const w = new World();
  const { stream } = w.watchFrom(8990);
  for (let i = 0; i < 5000; i++) w.hub.create(stream, watchSpec({ key: "k", startRevision: 8990 }));
  while (w.hub.take(stream) !== undefined);
  w.assertSynced([w.watchFrom(8990)], 2);
});

test("a watcher whose queue was full resumes immediately, even while the scan that it left is still running", () => {
  const w = new World();
  const [reader, other] = [w.watchFrom(2, "other"), w.watchFrom(2)];
  do w.hub.catchUp(SLICE);
  while (reader.batch !== undefined);
  assert.ok(w.history.revision - reader.minRevision > 4096, "it is still in the class of that scan");
  while (w.hub.take(reader.stream) !== undefined);
  w.hub.catchUp(SLICE);
  assert.deepEqual([reader.state, other.state], [WatcherState.CatchingUp, WatcherState.CatchingUp]);
});

test("each new change adds two changes to a running scan's backlog, and the hub is outpaced until the backlog is cleared", () => {
  const w = new World();
  assert.equal(w.hub.isOutpaced, false, "nobody was behind when these changes came");
  const slicesOwed = (changes: number): number => {
    w.write(changes);
    let slices = 0;
    for (; w.hub.isOutpaced && slices < 10; slices++) w.hub.catchUp(SLICE);
    return slices;
  };
  w.watchFrom(2);
  assert.equal(slicesOwed(SLICE + 1), 3);
  assert.equal(slicesOwed(1), 1, "looks beyond those owed are not saved up");
  w.watchFrom(7000);
  w.hub.catchUp(SLICE);
  assert.equal(slicesOwed(SLICE), 4, "two scans");
});

test("the scan backlog never exceeds 50,000 changes, however many are written at once", () => {
  const w = new World();
  const watcher = w.watchFrom(2);
  // Add so many watchers that a slice scans only a few changes.
  for (let i = 0; i < 200; i++) w.hub.create(watcher.stream, watchSpec({ key: "k", startRevision: 2 }));
  while (w.hub.take(watcher.stream) !== undefined);
  const [change] = w.history.write([{ key: "other", value: "v" }]);
  w.hub.notify(Array(26_000).fill(change), w.history.revision);
  w.hub.catchUp(49_999);
  assert.equal(w.hub.isOutpaced, true);
  w.hub.catchUp(1);
  assert.deepEqual([w.hub.isOutpaced, watcher.state], [false, WatcherState.CatchingUp]);
});

test("the scan backlog is cleared once all watchers have caught up", () => {
  const w = new World();
  const watcher = w.watchFrom(8990);
  w.write(3 * SLICE);
  w.assertSynced([watcher], 4);
  assert.equal(w.hub.isOutpaced, false);
});

test("the more watchers share the changes, the fewer changes a slice scans", () => {
  const history = new EventHistory();
  for (let i = 0; i < 900; i++) history.write([{ key: i < 400 ? "other" : "k", value: "v" }]);
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  const watchers = Array.from({ length: 200 }, () => hub.create(stream, watchSpec({ key: "k", startRevision: 2 }))!);
  hub.catchUp();
  const { position } = watchers[0]!.batch as CatchUpBatch;
  const looked = [position.revision - 1];
  for (let i = 0; i < 4; i++) {
    const before = position.revision;
    hub.catchUp();
    looked.push(position.revision - before);
  }
  // 80 changes for 200 watchers are 16,000 events. The limit doubles after a slice with few events, and halves after
  // one with more than that.
  assert.deepEqual(looked, [80, 160, 320, 160, 80]);
});

test("a compaction does not cancel a watcher whose scan had passed it before a snapshot restarted the scan", () => {
  const w = new World();
  const watcher = w.watchFrom(8000);
  for (let i = 0; i < 3; i++) w.hub.catchUp(SLICE);
  w.history.compact(8200);
  w.hub.restore();
  w.assertSynced([watcher], 8);
});

test("a revision that was half read when a snapshot arrived is read again, whole, from the snapshot", () => {
  const [before, after] = [new EventHistory(), new EventHistory()];
  before.write(["a", "b"].map((key) => ({ key, value: "v" })));
  after.write(["a", "b"].map((key) => ({ key, value: "of the snapshot" })));
  const hub = new WatchHub(before);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  hub.create(stream, watchSpec({ key: "a", end: "c", startRevision: 2 }));
  hub.catchUp(1);
  while (hub.take(stream) !== undefined);
  before.scanEvents = after.scanEvents.bind(after);
  hub.restore();
  while (hub.catchUp());
  const { events } = WatchResponse.decode(concatBytes(responseParts(hub.take(stream)!, EMPTY_BYTES)));
  assert.deepEqual(
    events.map(({ kv }) => latin1(kv!.value)),
    ["of the snapshot", "of the snapshot"],
  );
});

test("a large revision read during catch-up is charged per block, so the stream's other watchers stay synced", () => {
  const history = new EventHistory();
  history.write(Array.from({ length: 25_000 }, (_, i) => ({ key: `k${i}`, value: "v" })));
  const hub = new WatchHub(history);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  hub.create(stream, watchSpec({ key: "k", end: "l", startRevision: 2 }));
  const current = hub.create(stream, watchSpec({ key: "other" }))!;
  while (hub.catchUp());
  hub.notify(history.write([{ key: "other", value: "v" }]), history.revision);
  assert.equal(current.state, WatcherState.Synced);
  assert.equal(hub.pendingEvents, 25_001);
});
