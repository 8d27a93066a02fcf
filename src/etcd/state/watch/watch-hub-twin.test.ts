/**
 * Compares the hub with a naive reference, in which a watcher's events are a filter over the list of all changes. Runs
 * random writes, watches, cancels, slow readers, compactions, snapshots and catch-up slices.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Change, EventHistory } from "../../../../test/support/event-history.ts";
import fc from "../../../../test/support/fast-check.ts";
import { END_OF_KEYS, latin1 } from "../../../base/bytes.ts";
import { WatchResponse as WatchResponseMessage } from "../../../base/proto/generated/rpc.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { WatchHub } from "./watch-hub.ts";
import type { Watcher, WatchSignals, WatchStream } from "./watcher.ts";

const KEYS = ["a", "aa", "ab", "b", "ba", "c", "d"];
const key = fc.constantFrom(...KEYS);
const stream = fc.nat(2);
const change = fc.record({
  key,
  value: fc.option(
    fc.nat(999).map((n) => "v".repeat(n % 40)),
    { nil: undefined },
  ),
});

const watch = fc.record({
  do: fc.constant("watch" as const),
  stream,
  key,
  end: fc.constantFrom(undefined, undefined, "b", "bz", "e", END_OF_KEYS),
  back: fc.oneof({ weight: 3, arbitrary: fc.integer({ min: -4, max: 30 }) }, fc.nat(300)),
  now: fc.boolean(),
  noPut: fc.nat(5).map((n) => n === 0),
  noDelete: fc.nat(5).map((n) => n === 0),
  prevKv: fc.boolean(),
  progressNotify: fc.boolean(),
});
const cancel = fc.record({ do: fc.constant("cancel" as const), stream, id: fc.nat(6) });
const take = fc.record({ do: fc.constant("take" as const), stream, count: fc.integer({ min: 1, max: 12 }) });
const catchUp = fc.record({
  do: fc.constant("catch up" as const),
  changes: fc.integer({ min: 1, max: 9 }),
  slices: fc.integer({ min: 1, max: 6 }),
});
const progress = fc.record({ do: fc.constant("progress" as const), stream });
const tick = fc.record({ do: fc.constant("tick" as const), stream });
const reopen = fc.record({ do: fc.constant("reopen" as const), stream });
/** Steps that do not change the store, and so may run in the middle of a multi-step write. */
const aside = fc.oneof(
  { weight: 3, arbitrary: watch },
  { weight: 6, arbitrary: take },
  { weight: 6, arbitrary: catchUp },
  { weight: 1, arbitrary: cancel },
  { weight: 2, arbitrary: progress },
  { weight: 2, arbitrary: tick },
  { weight: 1, arbitrary: reopen },
);

const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constant("write" as const),
      changes: fc.uniqueArray(change, { selector: (c) => c.key, minLength: 1, maxLength: 5 }),
      /** Number of changes to prepare at a time, or 0 to prepare none. The steps in `meanwhile` run in between. */
      prepared: fc.constantFrom(0, 0, 1, 2, 4),
      /** Number of changes before the prepared ones that are not prepared. */
      unprepared: fc.constantFrom(0, 0, 1),
      meanwhile: fc.array(aside, { maxLength: 3 }),
    }),
  },
  { weight: 21, arbitrary: aside },
  { weight: 1, arbitrary: fc.record({ do: fc.constant("compact" as const), back: fc.nat(12) }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant("restore" as const), writes: fc.array(change, { maxLength: 4 }) }),
  },
);

type AsideStep = typeof aside extends fc.Arbitrary<infer S> ? S : never;

/** What one watch has seen, and what it must see. */
class Seen {
  readonly watcher: Watcher;
  readonly from: number;
  readonly events: string[] = [];
  lastRevision = 0;
  created = false;
  /** True once the watch was cancelled or compacted, so it may have missed later events. */
  ended = false;

  constructor(watcher: Watcher, from: number) {
    this.watcher = watcher;
    this.from = from;
  }

  expected(all: readonly WatchEvent[]): readonly WatchEvent[] {
    const { key: start, end, noPut, noDelete } = this.watcher;
    return all.filter(
      (e) =>
        e.modRevision >= this.from &&
        (end === undefined ? e.key === start : e.key >= start && e.key < end) &&
        !(e.isDelete ? noDelete : noPut),
    );
  }
}

class Reader implements WatchSignals {
  readonly hub: WatchHub;
  readonly history: EventHistory;
  readonly stream: WatchStream;
  /**
   * The active watches by ID. `all` lists every watch in order of creation, because an ID may be reused after a cancel.
   */
  readonly live = new Map<number, Seen>();
  readonly all: Seen[] = [];
  ready = 0;
  constructor(hub: WatchHub, history: EventHistory) {
    this.hub = hub;
    this.history = history;
    this.stream = hub.openStream(this);
  }
  streamReady(): void {
    this.ready++;
  }
  catchUpReady(): void {}

  take(count: number): void {
    for (; count > 0; count--) {
      const response = this.hub.take(this.stream);
      if (response === undefined) {
        this.ready = 0;
        return;
      }
      assert.equal(this.ready, 1, "signalled once while there is something to take");
      const seen = this.live.get(response.watchId);
      if (response.created) {
        if (response.canceled) continue;
        assert.ok(seen !== undefined && !seen.created && seen.events.length === 0);
        seen.created = true;
        continue;
      }
      if (response.canceled) {
        if (response.compactRevision === 0) this.live.delete(response.watchId);
        else {
          assert.equal(response.headerRevision, 0);
          assert.ok(response.compactRevision <= this.history.compactRevision);
        }
        assert.ok(seen !== undefined);
        seen.ended = true;
        continue;
      }
      if (response.watcher === undefined) {
        // A progress response: all events up to the header's revision must have been delivered before it.
        for (const s of response.watchId === -1 ? this.live.values() : [seen!]) {
          if (!s.created) continue;
          const due: number = s
            .expected(this.history.all)
            .filter((e) => e.modRevision <= response.headerRevision).length;
          assert.ok(s.events.length >= due, "progress is not ahead of events");
        }
        continue;
      }
      assert.ok(seen?.created && seen.watcher === response.watcher, "events come after created");
      assert.ok(response.events.length > 0);
      assert.ok(seen.lastRevision < response.events[0]!.modRevision, "a revision is not cut");
      let bytes = 0;
      for (const encoded of response.events) {
        bytes += encoded.bytes;
        assert.equal(
          encoded.parts.reduce((n, p) => n + p.length, 0),
          encoded.bytes,
        );
        const { events } = WatchResponseMessage.decode(Buffer.concat(encoded.parts));
        assert.equal(events.length, encoded.count);
        for (const event of events) {
          assert.equal(event.kv!.modRevision, encoded.modRevision);
          seen.events.push(`${latin1(event.kv!.key)}@${encoded.modRevision}${event.type === 1 ? " deleted" : ""}`);
        }
        seen.lastRevision = encoded.modRevision;
      }
      assert.equal(bytes, response.eventsBytes);
    }
  }
}

test("every watcher sees exactly its changes, in order and in whole revisions, despite slow readers, compactions and snapshots", async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 20, maxLength: 250 }),
      fc.integer({ min: 300, max: 3000 }),
      fc.constantFrom(0, 3, 128),
      fc.constantFrom(0, 70, 270),
      fc.constantFrom(1000, 1000, 0, 2, 6),
      (steps, bound, joinFrom, earlier, looksMax) => {
        const history = new EventHistory();
        // Add earlier history, because only watchers that are far apart catch up in separate, concurrent batches.
        for (let i = 0; i < earlier; i++) history.write([{ key: i % 8 === 0 ? "b" : "A", value: "v" }]);
        const hub = new WatchHub(history, { queuedBytesMax: bound, joinFrom, looksMax });
        const readers = [0, 1, 2].map(() => new Reader(hub, history));
        const closed: Reader[] = [];
        const slack = 160 * (steps.length + 1) + 5 * 300;

        const runAside = (s: AsideStep): void => {
          switch (s.do) {
            case "watch": {
              const reader = readers[s.stream]!;
              const startRevision = s.now ? 0 : Math.max(1, history.revision - s.back);
              const watcher = hub.create(reader.stream, { ...s, startRevision, watchId: 0, fragment: false });
              if (watcher === undefined) break;
              const seen = new Seen(watcher, s.now ? hub.revision + 1 : startRevision);
              reader.live.set(watcher.id, seen);
              reader.all.push(seen);
              break;
            }
            case "take":
              readers[s.stream]!.take(s.count);
              break;
            case "catch up":
              for (let i = 0; i < s.slices && hub.catchUp(s.changes); i++);
              break;
            case "cancel":
              hub.cancel(readers[s.stream]!.stream, s.id);
              break;
            case "progress":
              hub.requestProgress(readers[s.stream]!.stream);
              break;
            case "tick":
              hub.progressTick(readers[s.stream]!.stream);
              break;
            case "reopen": {
              const old = readers[s.stream]!;
              hub.closeStream(old.stream);
              assert.equal(hub.take(old.stream), undefined);
              closed.push(old);
              readers[s.stream] = new Reader(hub, history);
              break;
            }
          }
        };
        for (const s of steps) {
          switch (s.do) {
            case "write": {
              const changes = [...s.changes] as Change[];
              if (s.prepared > 0) changes.sort((a, b) => (a.key < b.key ? -1 : 1));
              const events = history.write(changes);
              for (const [i, other] of s.prepared > 0 ? s.meanwhile.entries() : []) {
                const from = s.unprepared + i * s.prepared;
                const next = events.slice(from, from + s.prepared);
                if (next.length > 0) hub.prepare(next);
                runAside(other);
              }
              if (events.length > 0) hub.notify(events, history.revision);
              break;
            }
            case "compact": {
              const to = history.revision - s.back;
              if (to > history.compactRevision && to >= 1) history.compact(to);
              break;
            }
            case "restore":
              for (const c of s.writes) history.write([c]);
              hub.restore();
              break;
            default:
              runAside(s);
          }
          for (const { stream: open } of readers)
            assert.ok(open.queuedBytes <= bound + slack, "memory of a stream is bounded");
        }

        for (let rounds = 0; hub.hasCatchUpWork || readers.some((r) => r.stream.queuedResponses > 0); rounds++) {
          assert.ok(rounds < 100_000, "comes to rest");
          hub.catchUp(3);
          for (const reader of readers) reader.take(2);
        }
        for (const reader of [...readers, ...closed]) {
          for (const seen of reader.all) {
            const expected = seen
              .expected(history.all)
              .map((e) => `${e.key}@${e.modRevision}${e.isDelete ? " deleted" : ""}`);
            const ended = seen.ended || closed.includes(reader);
            assert.deepEqual(seen.events, ended ? expected.slice(0, seen.events.length) : expected);
          }
        }
        assert.equal(hub.slowWatcherCount, 0);
        assert.equal(hub.pendingEvents, 0);
        assert.equal(hub.streamCount, 3);
        for (const reader of readers) {
          assert.equal(reader.stream.queuedBytes, 0);
          hub.closeStream(reader.stream);
        }
        assert.equal(hub.watcherCount, 0);
      },
    ),
    { numRuns: Number(process.env.RUNS ?? 600) },
  );
});
