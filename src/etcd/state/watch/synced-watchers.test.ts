/** Limits on the work of one write per event-loop iteration, when many watched ranges contain its keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../../test/support/event-history.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { IntervalTree } from "./interval-tree.ts";
import { WatchHub } from "./watch-hub.ts";
import { type WatchSpec, type WatchStream, watchSpec } from "./watcher.ts";

class World {
  readonly history = new EventHistory();
  readonly hub: WatchHub;
  readonly stream: WatchStream;

  constructor(looksMax?: number) {
    this.hub = new WatchHub(this.history, looksMax === undefined ? {} : { looksMax });
    this.stream = this.open();
  }

  open(): WatchStream {
    return this.hub.openStream({ streamReady() {}, catchUpReady() {} });
  }

  /** Creates watchers with distinct ranges that all contain the written keys. */
  watchRanges(count: number, spec: Partial<WatchSpec> = {}): void {
    for (let i = 0; i < count; i++) this.hub.create(this.stream, watchSpec({ key: "d", end: `e${i}`, ...spec }));
    this.taken();
  }

  write(keys: number): readonly WatchEvent[] {
    return this.history.write(Array.from({ length: keys }, (_, i) => ({ key: `d${i}`, value: "v" })));
  }

  put(keys: number): void {
    this.hub.notify(this.write(keys), this.history.revision);
  }

  /** The number of events in each response, once all watchers have caught up. */
  taken(): number[] {
    const counts: number[] = [];
    while (this.hub.catchUp());
    for (let r = this.hub.take(this.stream); r !== undefined; r = this.hub.take(this.stream)) counts.push(r.eventCount);
    return counts;
  }
}

test("watchers of a thousand ranges read a 400-key write later and whole, while single-key and unrelated watchers stay synced", () => {
  const world = new World();
  world.hub.create(world.stream, watchSpec({ key: "d399" }));
  world.hub.create(world.stream, watchSpec({ key: "x", end: "y" }));
  world.watchRanges(1000);
  world.put(400);
  assert.deepEqual([world.hub.pendingEvents, world.hub.slowWatcherCount], [1, 1000]);
  assert.deepEqual(world.taken(), [1, ...Array(1000).fill(400)]);
  assert.equal(world.hub.slowWatcherCount, 0);
});

test("no watcher falls behind for 128 puts to 10,000 watchers on a thousand streams, nor for one step of a large write", () => {
  const world = new World();
  for (let s = 0; s < 1000; s++) {
    const stream = world.open();
    for (let i = 0; i < 10; i++) world.hub.create(stream, watchSpec({ key: "d", end: "e" }));
  }
  world.put(128);
  const events = world.write(1000);
  world.hub.prepare(events);
  world.hub.notify(events, world.history.revision);
  assert.deepEqual([world.hub.pendingEvents, world.hub.slowWatcherCount], [(128 + 1000) * 10_000, 0]);
});

test("no watcher falls behind for a single change, however many watch it", () => {
  const world = new World(10);
  world.watchRanges(50);
  world.put(1);
  assert.deepEqual([world.hub.pendingEvents, world.hub.slowWatcherCount], [50, 0]);
});

test("range watchers are not matched against every key of a large write, even if they filter, start later or are closed", (t) => {
  const { stab } = IntervalTree.prototype;
  let found = 0;
  t.mock.method(IntervalTree.prototype, "stab", function (this: IntervalTree<unknown>, key: string, into: unknown[]) {
    found -= into.length;
    stab.call(this, key, into);
    found += into.length;
  });
  for (const kind of ["step", "after a step", "filter", "later", "closed"]) {
    const world = new World(100);
    world.watchRanges(kind === "closed" ? 1050 : 50, {
      noPut: kind === "filter",
      startRevision: kind === "later" ? 9 : 0,
    });
    if (kind === "closed") world.hub.closeStream(world.stream);
    const events = world.write(100);
    found = 0;
    if (kind.endsWith("step")) world.hub.prepare(kind === "step" ? events : events.slice(0, 1));
    world.hub.notify(events, world.history.revision);
    assert.ok(found <= 250, `${kind}: ${found}`);
    assert.equal(world.hub.slowWatcherCount, kind === "closed" ? 0 : 50, kind);
    assert.deepEqual(world.taken(), kind.endsWith("step") ? Array(50).fill(100) : [], kind);
    assert.deepEqual([world.hub.watcherCount, world.hub.slowWatcherCount], [kind === "closed" ? 0 : 50, 0], kind);
  }
});

test("many cheap steps of a write do not add up to an expensive last step", () => {
  const world = new World(100);
  world.watchRanges(10);
  const events = world.write(20);
  for (const event of events) world.hub.prepare([event]);
  world.hub.notify(events, world.history.revision);
  assert.equal(world.hub.pendingEvents, 0);
  assert.deepEqual(world.taken(), Array(10).fill(20));
  const next = world.write(2);
  world.hub.prepare(next);
  world.hub.notify(next, world.history.revision);
  assert.equal(world.hub.pendingEvents, 20, "the next write starts anew");
});

test("a watcher of a future revision that became unsynced gets no earlier event, and no progress before its start", () => {
  const world = new World(1);
  world.watchRanges(2, { startRevision: 4 });
  for (const expected of [[], [], [3, 3, 0]]) {
    world.put(3);
    while (world.hub.catchUp());
    world.hub.requestProgress(world.stream);
    assert.deepEqual(world.taken(), expected);
  }
});

test("the work of separate small writes does not accumulate towards the limit", () => {
  const world = new World(100);
  world.watchRanges(10);
  for (let i = 0; i < 20; i++) world.put(1);
  assert.deepEqual([world.hub.pendingEvents, world.hub.slowWatcherCount], [200, 0]);
});
