import assert from "node:assert/strict";
import { test } from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { CompactionStep } from "../../state/mvcc/compaction.ts";
import { Store } from "../../state/mvcc/store.ts";
import { WatchHub } from "../../state/watch/watch-hub.ts";
import { watchSpec } from "../../state/watch/watcher.ts";
import { WatcherGrace } from "./compaction-runner.ts";

const WRITES = 100;

/**
 * A burst overflows a stream's queue and is compacted at once. The client takes a response every `readMs`. With
 * `startsLate`, its watch is created after the burst.
 */
function compactAfterBurst({ readMs = 10, isAwaited = false, startsLate = false }) {
  const backend = new MemoryBackend();
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  const hub = new WatchHub(store, { queuedBytesMax: 2000 });
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  const watch = (): unknown => hub.create(stream, watchSpec({ key: "k", startRevision: 2, prevKv: true }));
  if (!startsLate) watch();
  for (let i = 0; i < WRITES; i++) {
    store.beginWrite();
    store.put("k", utf8("k"), new Uint8Array(1000), 0n);
    hub.notify(store.endWrite(), store.revision);
    backend.endBatch();
  }
  if (startsLate) watch();
  const job = store.scheduleCompaction(store.revision);
  backend.endBatch();
  const result = { waitedMs: 0, events: 0, bytes: 0, isCancelled: false };
  const read = (): boolean => {
    const response = hub.take(stream);
    result.events += response?.eventCount ?? 0;
    result.bytes += response?.eventsBytes ?? 0;
    result.isCancelled ||= response?.canceled === true;
    return hub.catchUp() || response !== undefined;
  };
  const grace = new WatcherGrace(hub, 0);
  while (grace.lasts({ revision: job.revision, isAwaited }, result.waitedMs)) {
    result.waitedMs += 10;
    if (result.waitedMs % readMs === 0) read();
  }
  while (compactionStep(store, 1000, job) !== CompactionStep.Done);
  while (read() || hub.pendingEvents > 0);
  return result;
}

test("a watcher whose queue overflowed gets every event, although a compaction follows at once", () => {
  for (const readMs of [10, 100]) {
    const { events, bytes, isCancelled } = compactAfterBurst({ readMs });
    assert.deepEqual({ events, isCancelled }, { events: WRITES, isCancelled: false });
    assert.ok(bytes > (2 * WRITES - 1) * 1000, "each but the first has its previous value");
  }
});

test("a compaction waits briefly for a client that does not read, and for a limited time for a slow client", () => {
  const ends = [{ readMs: Number.POSITIVE_INFINITY }, { readMs: 500 }, { readMs: 500, isAwaited: true }]
    .map(compactAfterBurst)
    .map(({ waitedMs, isCancelled }) => [waitedMs, isCancelled]);
  assert.deepEqual(ends, [
    [2000, true],
    [15_000, true],
    [2000, true],
  ]);
});

test("a watch that starts at a past revision delays no compaction, and is cancelled as in etcd", () => {
  assert.deepEqual(compactAfterBurst({ startsLate: true }), { waitedMs: 0, events: 0, bytes: 0, isCancelled: true });
});
