/**
 * Runs the hub on the real store, and compares live events, past events, previous values and compactions with a list of
 * all changes.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import fc from "../../../../test/support/fast-check.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { END_OF_KEYS, latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { WatchResponse as WatchResponseMessage } from "../../../base/proto/generated/rpc.ts";
import { CompactionStep } from "../mvcc/compaction.ts";
import { Store } from "../mvcc/store.ts";
import { responseParts } from "./response-bytes.ts";
import { WatchHub } from "./watch-hub.ts";
import { watchSpec } from "./watcher.ts";

interface Happened {
  readonly revision: number;
  readonly key: string;
  readonly value: string | undefined;
  readonly previous: string | undefined;
}

const write = fc.record({
  do: fc.constant("write" as const),
  keys: fc.uniqueArray(fc.constantFrom("a", "b", "c", "d"), { minLength: 1, maxLength: 3 }),
  remove: fc.nat(3).map((n) => n === 0),
});
const step = fc.oneof(
  { weight: 6, arbitrary: write },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("watch" as const),
      back: fc.integer({ min: -3, max: 15 }),
      prevKv: fc.boolean(),
      all: fc.boolean(),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constant("catch up" as const), changes: fc.integer({ min: 1, max: 4 }) }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("compact" as const), back: fc.nat(6) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("delete history" as const) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("stall" as const) }) },
);

test("watchers of the store get every change, with previous values unless those are compacted", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 120 }), (steps) => {
      const backend = new MemoryBackend();
      const store = new Store({ backend, leases: new MapLeases(), crc32c });
      const hub = new WatchHub(store, { queuedBytesMax: 400 });
      let isStalled = false;
      const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
      const all: Happened[] = [];
      const values = new Map<string, string>();
      const watches = new Map<
        number,
        { from: number; key: string | undefined; prevKv: boolean; seen: string[]; ended: boolean }
      >();

      const read = (): void => {
        for (let r = hub.take(stream); r !== undefined; r = hub.take(stream)) {
          const message = WatchResponseMessage.decode(Buffer.concat(responseParts(r, new Uint8Array(0))));
          const watch = watches.get(message.watchId)!;
          if (message.canceled) watch.ended = true;
          for (const { type, kv, prevKv } of message.events) {
            const text = type === 1 ? "deleted" : latin1(kv!.value);
            const was = prevKv === undefined ? "" : ` was ${latin1(prevKv.value)}`;
            watch.seen.push(`${latin1(kv!.key)}@${kv!.modRevision} ${text}${was}`);
          }
        }
      };
      for (const [at, s] of steps.entries()) {
        switch (s.do) {
          case "write": {
            const revision = store.revision + 1;
            store.beginWrite();
            for (const key of s.keys) {
              const previous = values.get(key);
              if (s.remove) {
                if (store.deleteRange(key, "") === 0) continue;
                values.delete(key);
                all.push({ revision, key, value: undefined, previous });
              } else {
                store.put(key, utf8(key), utf8(`v${at}`), 0n);
                values.set(key, `v${at}`);
                all.push({ revision, key, value: `v${at}`, previous });
              }
            }
            const events = store.endWrite();
            backend.endBatch();
            if (events.length > 0) hub.notify(events, store.revision);
            break;
          }
          case "watch": {
            const from = Math.max(1, store.revision - s.back);
            const watcher = hub.create(
              stream,
              watchSpec({ key: "a", end: s.all ? END_OF_KEYS : undefined, startRevision: from, prevKv: s.prevKv }),
            );
            watches.set(watcher!.id, {
              from,
              key: s.all ? undefined : "a",
              prevKv: s.prevKv,
              seen: [],
              ended: false,
            });
            break;
          }
          case "catch up":
            hub.catchUp(s.changes);
            break;
          case "compact": {
            const to = store.revision - s.back;
            if (to <= Math.max(0, store.compactRevision)) break;
            store.scheduleCompaction(to);
            backend.endBatch();
            break;
          }
          case "delete history": {
            const job = store.compaction;
            if (job !== undefined) while (compactionStep(store, 2, job) !== CompactionStep.Done);
            break;
          }
          case "stall":
            isStalled = !isStalled;
            break;
        }
        if (!isStalled) read();
      }
      for (read(); hub.hasCatchUpWork; read()) hub.catchUp(2);
      for (const { from, key, prevKv, seen, ended } of watches.values()) {
        const expected = all
          .filter((h) => h.revision >= from && (key === undefined || h.key === key))
          .map((h) => ({ ...h, text: `${h.key}@${h.revision} ${h.value ?? "deleted"}` }));
        assert.ok(ended ? seen.length <= expected.length : seen.length === expected.length);
        for (const [i, text] of seen.entries()) {
          const { text: plain, previous, revision } = expected[i]!;
          const full = previous === undefined ? plain : `${plain} was ${previous}`;
          // Only a compaction after the event explains a missing previous value.
          if (prevKv && text === plain && revision - 1 < store.compactRevision) continue;
          assert.equal(text, prevKv ? full : plain);
        }
      }
    }),
    { numRuns: 300 },
  );
});

test("catching up on large values reads only a few of them per slice", () => {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c });
  for (let i = 0; i < 20; i++) {
    store.beginWrite();
    store.put("k", utf8("k"), new Uint8Array(1_000_000), 0n);
    store.endWrite();
  }
  const position = { revision: 2, subRevision: 0 };
  const slices: number[] = [];
  while (position.revision <= store.revision) {
    let events = 0;
    store.scanEvents(position, store.revision, 500, { wants: () => true, visit: () => events++ });
    slices.push(events);
  }
  assert.deepEqual(slices, [3, 3, 3, 3, 3, 3, 2]);
});

test("a queued event keeps no other memory alive", () => {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c });
  const hub = new WatchHub(store);
  const stream = hub.openStream({ streamReady() {}, catchUpReady() {} });
  hub.create(stream, watchSpec({ key: "k", prevKv: true }));
  hub.take(stream);
  for (const bytes of [100, 1000, 4000, 8000, 20_000, 4000]) {
    store.beginWrite();
    store.put("k", utf8("k"), new Uint8Array(bytes), 0n);
    hub.notify(store.endWrite(), store.revision);
    const [event] = hub.take(stream)!.events;
    const kept = event!.parts.reduce((sum, part) => sum + part.buffer.byteLength, 0);
    assert.equal(kept, event!.bytes, `${bytes} bytes`);
  }
});
