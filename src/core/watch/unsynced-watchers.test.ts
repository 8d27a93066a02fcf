/** Who waits for whom while watchers catch up. That they get the right events: watch-hub-twin.test.ts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../test/support/event-history.ts";
import { WatchHub } from "./watch-hub.ts";
import { type Watcher, WatcherState, watchSpec } from "./watcher.ts";

/** Changes. A scan of the whole history takes 90 slices. */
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

  /** Of the whole history, with a slice after each. */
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

test("watches that follow lists neither wait for those from the far past nor stop them", () => {
  const w = new World();
  const far = w.comeOneByOne(12);
  for (let i = 0; i < 200; i++) w.assertSynced([w.watchFrom(8990)], 2);
  w.assertSynced(far, 0);
});

test("clients that come back one after another share the second scan", () => {
  const w = new World();
  w.assertSynced(w.comeOneByOne(50), 2 * 91 - 50);
});

test("more watchers than a batch takes catch up one batch after the other", () => {
  const w = new World();
  w.assertSynced(
    Array.from({ length: 1500 }, () => w.watchFrom(8990)),
    3,
  );
});

test("a scan passes over what only a watcher that has left needed", () => {
  const w = new World();
  const [leaving, staying] = [w.watchFrom(2), w.watchFrom(4500)];
  w.hub.catchUp(SLICE);
  assert.ok(leaving.batch === staying.batch);
  w.hub.cancel(leaving.stream, leaving.id);
  w.assertSynced([staying], 46);
});

test("a scan that never reaches the present does not keep a later watcher from beginning", () => {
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

test("a stream with thousands of watchers takes turns with the others", () => {
  const w = new World();
  const { stream } = w.watchFrom(8990);
  for (let i = 0; i < 5000; i++) w.hub.create(stream, watchSpec({ key: "k", startRevision: 8990 }));
  while (w.hub.take(stream) !== undefined);
  w.assertSynced([w.watchFrom(8990)], 2);
});

test("a watcher whose queue was full goes on at once, though the scan that it has left still runs", () => {
  const w = new World();
  const [reader, other] = [w.watchFrom(2, "other"), w.watchFrom(2)];
  do w.hub.catchUp(SLICE);
  while (reader.batch !== undefined);
  assert.ok(w.history.revision - reader.minRevision > 4096, "it is still in the class of that scan");
  while (w.hub.take(reader.stream) !== undefined);
  w.hub.catchUp(SLICE);
  assert.deepEqual([reader.state, other.state], [WatcherState.CatchingUp, WatcherState.CatchingUp]);
});
