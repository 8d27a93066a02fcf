/** Tests what a Watcher emits for given responses, and from which revision it would resume. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { utf8 } from "../../base/bytes.ts";
import { WatchResponse } from "../../base/proto/generated/rpc.ts";
import { closedError } from "../errors.ts";
import { KeyPrefix } from "../kv/key-range.ts";
import type { WatchOptions } from "./watch-types.ts";
import { Watcher } from "./watcher.ts";

/** A response from a store at revision 20. */
function answer(revisions: readonly number[], rest: Parameters<typeof WatchResponse.encode>[0] = {}): WatchResponse {
  const events = revisions.map((modRevision) => ({ kv: { key: utf8("k"), modRevision } }));
  return WatchResponse.decode(WatchResponse.encode({ header: { revision: 20 }, events, ...rest }));
}

function watching(options: WatchOptions) {
  const carried: boolean[] = [];
  const carrier = {
    add: () => void carried.push(true),
    remove: () => void carried.push(false),
    requestProgress: () => undefined,
    renewToken: () => false,
  };
  const watcher = new Watcher(carrier, new KeyPrefix(utf8("")), "k", options);
  watcher.position.onCreated(20);
  watcher.onCreated(answer([]));
  const listen = async (): Promise<number[]> => {
    const told: number[] = [];
    watcher.on("event", ({ kv }) => told.push(kv.modRevision));
    await turn();
    return told;
  };
  return { watcher, carried, listen, resumesAt: () => watcher.createRequest.startRevision };
}

test("a watch resumes after its last event, not after the store's revision, and repeats no event", async () => {
  assert.equal(watching({}).resumesAt(), 21);
  const { watcher, listen, resumesAt } = watching({ startRevision: 5 });
  const told = await listen();
  assert.equal(resumesAt(), 5);
  watcher.onResponse(answer([5, 7]));
  assert.equal(resumesAt(), 8);
  watcher.onResponse(answer([7, 8]));
  assert.deepEqual(told, [5, 7, 8]);
});

test("fragments are delivered with the last one, and those of a broken stream are dropped", async () => {
  const { watcher, listen } = watching({ startRevision: 5 });
  const told = await listen();
  watcher.onResponse(answer([5], { fragment: true }));
  watcher.onDisconnected(closedError());
  watcher.onCreated(answer([]));
  for (const fragment of [true, true, false]) watcher.onResponse(answer([5], { fragment }));
  assert.deepEqual(told, [5, 5, 5]);
});

test("a watch that is paused between fragments discards them and receives them again", async () => {
  const { watcher, listen } = watching({ startRevision: 5 });
  const told = await listen();
  watcher.onResponse(answer([5], { fragment: true }));
  watcher.onCreated(answer([]));
  watcher.onResponse(answer([5, 5]));
  assert.deepEqual(told, [5, 5]);
});

test("progress only moves a watch forward, and stream-wide progress is ignored while it may be catching up", () => {
  const { watcher, resumesAt } = watching({ startRevision: 20 });
  watcher.onProgressOfAll(20);
  assert.equal(resumesAt(), 20);
  watcher.onProgressOfAll(25);
  assert.equal(resumesAt(), 26);
  watcher.onProgress(22);
  assert.equal(resumesAt(), 26);
});

test("a watch that skips compacted revisions continues from the oldest available one", () => {
  const { watcher, resumesAt } = watching({ startRevision: 5, onCompaction: "skip" });
  assert.equal(watcher.onCanceled(answer([], { canceled: true, compactRevision: 9 })), true);
  assert.equal(resumesAt(), 9);
});

test("a watch that was paused with a full queue resumes when it gets a listener", async () => {
  const { watcher, carried, listen } = watching({ startRevision: 5, queueMax: 1 });
  watcher.onResponse(answer([5, 6]));
  assert.deepEqual(await listen(), [5, 6]);
  assert.deepEqual(carried, [false, true]);
});

test("a watch with an iterator and listeners delivers each event to both, and one with only listeners queues none", async () => {
  for (const isRead of [true, false]) {
    const { watcher, listen } = watching({ startRevision: 5 });
    watcher.onResponse(answer([5, 6]));
    if (isRead) await watcher.next();
    const told = await listen();
    watcher.onResponse(answer([7]));
    await watcher.cancel();
    const read: number[] = [];
    for await (const { kv } of watcher) read.push(kv.modRevision);
    assert.deepEqual(
      [told, read],
      isRead
        ? [
            [6, 7],
            [6, 7],
          ]
        : [[5, 6, 7], []],
    );
  }
});
