/**
 * Deletions that take several steps. Reads between the steps must not see them, and the result must equal that of a
 * deletion in one step.
 */

import assert from "node:assert/strict";
import test from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { CountedLeases, MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { EMPTY_BYTES, latin1, utf8 } from "../../../base/bytes.ts";
import { itemsOf } from "../../../base/collections/sequence.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { Bucket } from "./backend.ts";
import { CompactionStep } from "./compaction.ts";
import type { FoundRevision, KeyEntry } from "./key-entry.ts";
import { liveAmong, liveInRange } from "./live-entries.ts";
import { FROM_KEY } from "./ordered-keys.ts";
import { StagedWrite } from "./staged-write.ts";
import { Store } from "./store.ts";
import type { WatchEvent } from "./watch-event.ts";

interface Side {
  readonly backend: MemoryBackend;
  readonly leases: MapLeases;
  readonly store: Store;
}

function newSide(): Side {
  const backend = new MemoryBackend();
  const leases = new MapLeases();
  leases.keys.set(7n, new Set());
  return { backend, leases, store: new Store({ backend, leases, crc32c }) };
}

/** All entries in the backend. */
function stored({ backend }: Side): string[] {
  const entries: string[] = [];
  backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key, value) => {
    entries.push(`${latin1(key)} ${latin1(value)}`);
  });
  return entries;
}

/** What readers see at a revision: each key with its bytes, and the count. */
function seen({ store }: Side, revision: number): string[] {
  const lines = [`${store.index.count("", FROM_KEY, revision)}`];
  store.index.collect("", FROM_KEY, revision, 0, {
    add: ({ key }: KeyEntry, { main, sub }: FoundRevision) => {
      lines.push(`${key} ${latin1(store.storedAt(store.backend, main, sub))}`);
      assert.equal(latin1(store.get(key, revision)!), latin1(store.storedAt(store.backend, main, sub)));
    },
  });
  return lines;
}

function fieldsOf({ key, isDelete, isCreate, modRevision, subRevision, kv }: WatchEvent): WatchEvent {
  return { key, isDelete, isCreate, modRevision, subRevision, kv };
}

test("a large deletion is invisible between its steps, and has the same result as a deletion in one step", (t) => {
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  const random = new Prng(seed);
  for (let round = 0; round < 60; round++) {
    const twin = newSide();
    const side = newSide();
    const keys = 1 + random.integer(600);
    for (const { store, backend } of [twin, side]) {
      const writes = new Prng(seed + round);
      for (let i = 0; i < 40; i++) {
        store.beginWrite();
        for (let n = writes.integer(60); n > 0; n--) {
          const key = `k${writes.integer(keys)}`;
          if (writes.integer(5) === 0) store.deleteRange(key, "");
          else store.put(key, utf8(key), utf8(`${writes.integer(1e6)}`), writes.integer(4) === 0 ? 7n : 0n);
        }
        store.endWrite();
        backend.endBatch();
      }
    }
    const { store } = side;
    const before = store.revision;
    const old = 1 + random.integer(before);
    const [atOld, atNewest] = [seen(side, old), seen(side, before)];
    const from = `k${random.integer(10)}`;
    const end = random.integer(3) === 0 ? FROM_KEY : `k${random.integer(10)}z`;
    const atBackend = stored(side);
    const leased = new Set(side.leases.keys.get(7n));

    // A revocation deletes the lease's keys, in whatever order they were attached.
    const isRevocation = random.integer(3) === 0;
    const perSlice = 1 + random.integer(100);
    const toDelete = isRevocation
      ? liveAmong(store.index, [...leased].sort(), perSlice)
      : liveInRange(store.index, from, end, perSlice);
    const write = new StagedWrite(store);
    const deletion = write.delete(toDelete, isRevocation ? 7n : 0n);
    while (!deletion.next().done) {
      assert.equal(store.revision, before);
      assert.equal(store.resolveRevision(0), before);
      if (random.integer(4) > 0) continue;
      assert.deepEqual(seen(side, old), atOld);
      assert.deepEqual(seen(side, before), atNewest);
      assert.deepEqual(stored(side), atBackend, "the backend knows nothing of half a deletion");
      assert.deepEqual(side.leases.keys.get(7n), leased);
    }
    // The lessor removes the lease before the write finishes.
    if (isRevocation) for (const { leases } of [twin, side]) leases.keys.delete(7n);
    const events = itemsOf(write.finish()).map(fieldsOf);
    side.backend.endBatch();

    if (isRevocation) assert.deepEqual(events, twin.store.deleteKeys(leased).map(fieldsOf));
    else {
      twin.store.beginWrite();
      const deleted = twin.store.deleteRange(from, end);
      assert.deepEqual(events, twin.store.endWrite().map(fieldsOf));
      assert.equal(events.length, deleted);
    }
    twin.backend.endBatch();
    assert.deepEqual([store.counts.deletes, store.counts.txns], [twin.store.counts.deletes, twin.store.counts.txns]);
    assert.equal(store.revision, twin.store.revision);
    assert.deepEqual(stored(side), stored(twin));
    assert.deepEqual(seen(side, store.revision), seen(twin, store.revision));
    assert.deepEqual(side.leases.keys, twin.leases.keys);
    assert.equal(store.index.check(), undefined);
  }
});

test("keys that are already deleted take few steps", () => {
  const { store } = newSide();
  const keys = Array.from({ length: 2000 }, (_, i) => `k${1000 + i}`);
  store.beginWrite();
  for (const key of keys) store.put(key, utf8(key), EMPTY_BYTES, 0n);
  store.endWrite();
  store.deleteKeys(keys.slice(50));
  const write = new StagedWrite(store);
  const deletion = write.delete(liveInRange(store.index, "k", FROM_KEY, 25));
  let steps = 1;
  while (!deletion.next().done) steps++;
  assert.equal(write.finish().length, 50);
  assert.ok(steps <= 7, `${steps} steps`);
});

test("a compaction continues during a large deletion", () => {
  const side = newSide();
  const { store, backend } = side;
  for (const value of ["1", "2"]) {
    for (let i = 0; i < 500; i++) {
      store.beginWrite();
      store.put(`k${i}`, utf8(`k${i}`), utf8(value), 0n);
      store.endWrite();
    }
  }
  backend.endBatch();
  const newest = seen(side, store.revision);
  const write = new StagedWrite(store);
  const deletion = write.delete(liveInRange(store.index, "k", FROM_KEY, 25));
  for (let i = 0; i < 10; i++) assert.equal(deletion.next().done, false);
  const job = store.scheduleCompaction(store.revision);
  for (let step = compactionStep(store, 100, job); step !== CompactionStep.Done; step = compactionStep(store, 100, job))
    deletion.next();
  assert.deepEqual(seen(side, store.revision), newest);
  assert.equal(stored(side).length, 500);
  while (!deletion.next().done);
  assert.equal(write.finish().length, 500);
  assert.deepEqual(seen(side, store.revision), ["0"]);
  assert.deepEqual(seen(side, store.revision - 1), newest);
  assert.equal(store.index.check(), undefined);
});

test("no step of a revocation exceeds its key budget, and the last step processes no keys", () => {
  let work = 0;
  class CountedBackend extends MemoryBackend {
    override put(...entry: Parameters<MemoryBackend["put"]>): void {
      work++;
      super.put(...entry);
    }
  }
  const leases = new CountedLeases(() => work++);
  leases.keys.set(7n, new Set());
  const store = new Store({ backend: new CountedBackend(), leases, crc32c });
  store.beginWrite();
  for (let i = 0; i < 3000; i++) store.put(`k${i}`, utf8(`k${i}`), EMPTY_BYTES, 7n);
  store.endWrite();

  const write = new StagedWrite(store);
  const deletion = write.delete(liveAmong(store.index, [...leases.keys.get(7n)!].sort(), 100), 7n);
  for (let isDone = false; !isDone;) {
    work = 0;
    isDone = deletion.next().done === true;
    assert.ok(work <= 100, `${work} keys in one turn`);
  }
  leases.keys.delete(7n);
  work = 0;
  assert.equal(write.finish().length, 3000);
  assert.equal(work, 0);
});

test("a staged write attaches its keys to their leases when it finishes, except keys that it deleted again", () => {
  const { store, leases } = newSide();
  store.beginWrite();
  store.put("old", utf8("old"), EMPTY_BYTES, 7n);
  store.endWrite();
  const write = new StagedWrite(store);
  for (const key of ["kept", "passing"]) write.put(key, utf8(key), EMPTY_BYTES, 7n);
  wholeJob(write.delete(liveInRange(store.index, "o", FROM_KEY, 10), 0n));
  assert.deepEqual([...leases.keys.get(7n)!], ["old"]);
  write.finish();
  assert.deepEqual([...leases.keys.get(7n)!], ["kept"]);
});
