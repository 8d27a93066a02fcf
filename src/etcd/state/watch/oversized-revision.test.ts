/** Revisions whose events do not fit into memory, for one watcher or for all watchers together. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../../test/support/event-history.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { latin1 } from "../../../base/bytes.ts";
import { WatchResponse } from "../../../base/proto/generated/rpc.ts";
import { responseParts } from "./response-bytes.ts";
import { WatchHub } from "./watch-hub.ts";
import { watchSpec } from "./watcher.ts";

const KEYS = Array.from({ length: 400 }, (_, i) => `k${1000 + i}`);
const STEP = 10;
/** Upper bound on the size of an event with its previous value. */
const EVENT_BYTES = 240;

/** Watches ranges of {@link KEYS}, each on its own stream. Deletes all keys at revision 3, and puts them again at 4. */
function watchDeletion(bytesMax: number, ranges: readonly { from: number; to: number; prevKv: boolean }[]) {
  const history = new EventHistory();
  history.write(KEYS.map((key) => ({ key, value: "v".repeat(200) })));
  const hub = new WatchHub(history, { revisionBytesMax: () => bytesMax });
  const watches = ranges.map(({ from, to, prevKv }) => {
    const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
    const watcher = hub.create(stream, watchSpec({ key: `k${1000 + from}`, end: `k${1000 + to}`, prevKv }))!;
    hub.take(stream);
    return { stream, watcher, keys: KEYS.slice(from, to), told: [] as string[][], reason: "" };
  });
  const deletions = history.write(KEYS.map((key) => ({ key, value: undefined })));
  for (let i = 0; i < KEYS.length; i += STEP) hub.prepare(deletions.slice(i, i + STEP));
  hub.notify(deletions, 3);
  const slowWatchers = hub.slowWatcherCount;
  hub.notify(history.write(KEYS.map((key) => ({ key, value: "" }))), 4);
  let largestHeld = 0;
  for (let slices = 0, isBusy = true; isBusy; slices++) {
    assert.ok(slices < 10_000, "catching up ends");
    isBusy = hub.catchUp(STEP);
    const held = new Set(watches.flatMap(({ watcher }) => watcher.open?.events ?? []));
    largestHeld = Math.max(
      largestHeld,
      [...held].reduce((sum, { bytes }) => sum + bytes, 0),
    );
    for (const watch of watches)
      for (let response = hub.take(watch.stream); response !== undefined; response = hub.take(watch.stream)) {
        const { events, cancelReason } = WatchResponse.decode(
          Buffer.concat(responseParts(response, new Uint8Array(0))),
        );
        watch.reason ||= cancelReason;
        if (events.length > 0) watch.told.push(events.map(({ kv }) => `${latin1(kv!.key)}@${kv!.modRevision}`));
      }
  }
  assert.deepEqual([hub.slowWatcherCount, hub.pendingEvents], [0, 0]);
  return { watches, slowWatchers, largestHeld };
}

function checkDelivered({ keys, told, reason }: ReturnType<typeof watchDeletion>["watches"][number], note = ""): void {
  assert.equal(reason, "", note);
  assert.deepEqual(
    told.flat(),
    [3, 4].flatMap((revision) => keys.map((key) => `${key}@${revision}`)),
    note,
  );
  for (const message of told) assert.equal(message.length % keys.length, 0, "a revision is not cut in two");
}

test("a watcher whose events exceed the memory limit is cancelled, while one without previous values continues", () => {
  const all = { from: 0, to: KEYS.length };
  const { watches } = watchDeletion(30_000, [
    { ...all, prevKv: true },
    { ...all, prevKv: false },
  ]);
  assert.match(watches[0]!.reason, /the events of revision 3 exceed the member's free memory \(30000 bytes\)/);
  assert.deepEqual(watches[0]!.told, []);
  checkDelivered(watches[1]!);
});

test("events that watchers share count once towards the memory limit", () => {
  const { watches, slowWatchers } = watchDeletion(100_000, Array(20).fill({ from: 0, to: KEYS.length, prevKv: true }));
  assert.equal(slowWatchers, 0);
  for (const watch of watches) checkDelivered(watch);
});

test("watchers whose events fit only one watcher at a time all get them, within the memory limit", () => {
  const ranges = [0, 100, 200, 300].map((from) => ({ from, to: from + 100, prevKv: true }));
  const { watches, slowWatchers, largestHeld } = watchDeletion(30_000, ranges);
  assert.equal(slowWatchers, 4);
  assert.ok(largestHeld <= 30_000, `${largestHeld} bytes were held`);
  for (const watch of watches) checkDelivered(watch);
});

test("for any set of ranges, a watcher gets every event unless its own events exceed the limit", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const prng = new Prng(seed);
    const bytesMax = 15_000 + prng.integer(50_000);
    const ranges = Array.from({ length: 1 + prng.integer(8) }, () => {
      const from = prng.integer(KEYS.length);
      return { from, to: from + 1 + prng.integer(KEYS.length - from), prevKv: prng.chance(0.7) };
    });
    for (const watch of watchDeletion(bytesMax, ranges).watches) {
      if (watch.reason === "") checkDelivered(watch, `seed ${seed}`);
      else assert.ok(watch.told.length === 0 && watch.keys.length * EVENT_BYTES > bytesMax, `seed ${seed}`);
    }
  }
});
