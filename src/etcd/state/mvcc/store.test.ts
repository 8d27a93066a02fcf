/** Tests the store: transactions, leases, compaction during writes, and restarts at every step of a compaction. */
import assert from "node:assert/strict";
import test from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { EMPTY_BYTES, latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { Bucket } from "./backend.ts";
import { CompactionStep } from "./compaction.ts";
import { readCompactionMarks, writeScheduledCompact } from "./compaction-marks.ts";
import { FoundRevision } from "./key-entry.ts";
import { FROM_KEY } from "./ordered-keys.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf, tombstoneKey } from "./revision-key.ts";
import { Store } from "./store.ts";
import { type RestoredStore, StoreRestore } from "./store-restore.ts";
import { StoredEntry } from "./stored-entry.ts";
import type { WatchEvent } from "./watch-event.ts";

class Fixture {
  backend: MemoryBackend;
  leases: MapLeases;
  store: Store;

  constructor(backend: MemoryBackend = new MemoryBackend(), leases: MapLeases = new MapLeases()) {
    this.backend = backend;
    this.leases = leases;
    this.store = new Store({ backend, leases, crc32c });
  }

  write(...changes: ((store: Store) => void)[]): readonly WatchEvent[] {
    this.store.beginWrite();
    for (const change of changes) change(this.store);
    const events = this.store.endWrite();
    this.backend.endBatch();
    return events;
  }

  /** Runs a compaction to completion, and returns how often it paused. */
  compact(revision: number, batchLimit = 1000): number {
    const job = this.store.scheduleCompaction(revision);
    this.backend.endBatch();
    let pauses = 0;
    for (;;) {
      const step = compactionStep(this.store, batchLimit, job);
      if (step === CompactionStep.Entries) pauses++;
      if (step === CompactionStep.Done) return pauses;
    }
  }

  /** Simulates a crash, and restores the store from the last commit. */
  restart(): RestoredStore {
    this.backend = this.backend.crash();
    const restore = new StoreRestore({ backend: this.backend, leases: this.leases, crc32c });
    this.backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key, kv) => assert.ok(restore.add(StoredEntry.of(key, kv))));
    const restored = wholeJob(restore.finish(2));
    this.backend.endBatch();
    this.store = restored.store;
    return restored;
  }

  /** Revisions in the backend. */
  stored(): string[] {
    const revisions: string[] = [];
    this.backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key) => {
      revisions.push(`${mainOf(key)}.${subOf(key)}${isTombstoneKey(key) ? "t" : ""}`);
    });
    return revisions;
  }

  value(key: string, revision: number = this.store.revision): string | undefined {
    const stored = this.store.get(key, revision);
    return stored === undefined ? undefined : latin1(KeyValue.decode(stored).value);
  }
}

const put =
  (key: string, value: string, lease = 0n) =>
  (store: Store): void =>
    void store.put(key, utf8(key), utf8(value), lease);
const del =
  (key: string, end = "") =>
  (store: Store): void =>
    void store.deleteRange(key, end);

const isKind = (kind: string) => (error: unknown) => error instanceof EtcdError && error.kind === kind;

test("an empty store is at revision 1, and each transaction that changes something gets the next revision", () => {
  const f = new Fixture();
  assert.equal(f.store.revision, 1);
  assert.equal(f.write(put("a", "1")).length, 1);
  assert.equal(f.store.revision, 2);
  assert.deepEqual(f.write(del("x")), []);
  assert.deepEqual(f.write(), []);
  assert.equal(f.store.revision, 2);
  f.write(put("a", "1"), put("b", "2"), del("a", FROM_KEY));
  assert.equal(f.store.revision, 3);
  assert.deepEqual(f.stored(), ["2.0", "3.0", "3.1", "3.2t", "3.3t"]);
});

test("a transaction sees its own writes, under the revision it will get", () => {
  const f = new Fixture();
  f.write(put("a", "old"));
  f.store.beginWrite();
  assert.equal(f.store.readRevision, 2);
  f.store.put("a", utf8("a"), utf8("new"), 0n);
  assert.equal(f.store.readRevision, 3);
  assert.equal(f.store.revision, 2);
  assert.equal(f.value("a", f.store.resolveRevision(0)), "new");
  assert.equal(f.value("a", f.store.resolveRevision(2)), "old");
  assert.throws(() => f.store.resolveRevision(4), isKind("FutureRev"));
  f.store.endWrite();
  assert.equal(f.store.revision, 3);
});

test("put events carry the stored bytes, and delete events carry {key, mod_revision}", () => {
  const f = new Fixture();
  const [created] = f.write(put("k", "v"));
  assert.deepEqual(
    { ...created, kv: KeyValue.decode(created!.kv) },
    {
      key: "k",
      isDelete: false,
      isCreate: true,
      modRevision: 2,
      subRevision: 0,
      kv: KeyValue.create({ key: utf8("k"), createRevision: 2, modRevision: 2, version: 1, value: utf8("v") }),
    },
  );
  assert.equal(f.store.get("k", 2), f.backend.get(Bucket.Key, revisionKey(2, 0)));
  const [updated] = f.write(put("k", "w"));
  assert.equal(updated!.isCreate, false);
  const [deleted] = f.write(del("k"));
  assert.ok(deleted!.isDelete && !deleted!.isCreate);
  assert.deepEqual(KeyValue.decode(deleted!.kv), KeyValue.create({ key: utf8("k"), modRevision: 4 }));
  const tombstone = f.backend.get(Bucket.Key, tombstoneKey(4, 0))!;
  assert.deepEqual(KeyValue.decode(tombstone), KeyValue.create({ key: utf8("k") }));
  assert.equal(latin1(f.store.valueAt("k", 3)!), latin1(updated!.kv));
  assert.equal(f.store.valueAt("k", 1), undefined);
});

test("an event scan stops at its change limit, or after one change if its time is up, even within a revision", () => {
  const f = new Fixture();
  f.write(put("a", "1"), put("b", "1"), put("c", "1"), put("d", "1"));
  const position = { revision: 2, subRevision: 0 };
  const scan = (changesMax: number, isLate: boolean): string => {
    let keys = "";
    f.store.scanEvents(
      position,
      2,
      changesMax,
      { wants: () => true, visit: ({ key }) => void (keys += key) },
      () => isLate,
    );
    return keys;
  };
  assert.deepEqual([scan(2, false), scan(9, true), scan(9, false)], ["ab", "c", "d"]);
  assert.deepEqual(position, { revision: 3, subRevision: 0 });
});

test("a key is attached to the lease of its last put, and detached when it is deleted", () => {
  const f = new Fixture();
  for (const lease of [1n, 2n]) f.leases.keys.set(lease, new Set());
  const keys = (lease: bigint): string[] => [...f.leases.keys.get(lease)!];
  f.write(put("a", "", 1n), put("b", "", 1n));
  assert.deepEqual(keys(1n), ["a", "b"]);
  f.write(put("a", "", 2n), put("b", "", 0n));
  assert.deepEqual([keys(1n), keys(2n)], [[], ["a"]]);
  f.write(del("a"));
  assert.deepEqual(keys(2n), []);
  f.write(put("a", "", 1n), del("a"), put("b", "", 2n));
  assert.deepEqual([keys(1n), keys(2n)], [[], ["b"]]);
  assert.throws(() => f.write(put("c", "", 3n)), /lease of a put exists/);
});

test("deleteKeys() deletes in key order in one revision, and creates no revision if it deletes nothing", () => {
  const f = new Fixture();
  f.write(put("b", ""), put("a", ""), put("c", ""));
  const events = f.store.deleteKeys(new Set(["c", "gone", "a", "b"]));
  assert.deepEqual(
    events.map(({ key, modRevision, subRevision }) => [key, modRevision, subRevision]),
    [
      ["a", 3, 0],
      ["b", 3, 1],
      ["c", 3, 2],
    ],
  );
  assert.deepEqual(f.store.deleteKeys(["a"]), []);
  assert.equal(f.store.revision, 3);
});

test("compaction leaves the latest versions and the tombstone at its revision; that revision stays readable", () => {
  const f = new Fixture();
  f.write(put("a", "1")); // revision 2
  f.write(put("a", "2")); // revision 3
  f.write(put("b", "1")); // revision 4
  f.write(del("b")); // revision 5
  f.write(put("c", "1")); // revision 6
  f.write(del("c")); // revision 7
  f.write(put("a", "3")); // revision 8
  f.compact(7);
  assert.deepEqual(f.stored(), ["3.0", "7.0t", "8.0"]);
  assert.equal(f.value("a", f.store.resolveRevision(7)), "2");
  assert.throws(() => f.store.resolveRevision(6), isKind("Compacted"));
  assert.throws(() => f.store.scheduleCompaction(7), isKind("Compacted"));
  assert.throws(() => f.store.scheduleCompaction(9), isKind("FutureRev"));
  f.compact(8);
  assert.deepEqual(f.stored(), ["8.0"]);
  assert.deepEqual(readCompactionMarks(f.backend), { scheduled: 8, finished: 8 });
  assert.equal(f.store.index.size, 1);
});

test("a compaction scans no more than its batch limit at a time", () => {
  const f = new Fixture();
  for (let i = 0; i < 95; i++) f.write(put(`k${i % 10}`, `${i}`));
  assert.equal(f.compact(90, 10), 8);
  assert.equal(f.stored().length, 10 + 6);
});

test("puts between the steps of a compaction are untouched by it", () => {
  const f = new Fixture();
  for (let i = 0; i < 300; i++) f.write(put(`k${i % 30}`, `${i}`));
  const target = f.store.revision;
  const job = f.store.scheduleCompaction(target);
  f.backend.endBatch();
  let i = 300;
  while (compactionStep(f.store, 7, job) !== CompactionStep.Done) {
    f.write(put(`k${i % 40}`, `${i}`));
    if (i % 5 === 0) f.write(del(`k${(i + 7) % 40}`));
    i++;
    const at = f.store.resolveRevision(target);
    for (let k = 0; k < 30; k++) assert.equal(f.value(`k${k}`, at), `${270 + k}`);
  }
  assert.ok(i > 330);
  assert.equal(f.store.index.check(), undefined);
  const found = new FoundRevision();
  const atOrBelow = f.stored().filter((revision) => Number.parseInt(revision, 10) <= target);
  assert.equal(atOrBelow.length, 30);
  for (let k = 0; k < 30; k++) assert.ok(f.store.index.get(`k${k}`)!.find(target, found));
});

test("compactions run one after another, and a held revision blocks those above it", () => {
  const f = new Fixture();
  for (let i = 0; i < 20; i++) f.write(put("k", `${i}`));
  f.store.hold(5);
  f.store.hold(4);
  const first = f.store.scheduleCompaction(5);
  const second = f.store.scheduleCompaction(10);
  f.backend.endBatch();
  assert.equal(compactionStep(f.store, 100, first), CompactionStep.Waiting);
  f.store.release(4);
  assert.equal(compactionStep(f.store, 100, second), CompactionStep.Waiting);
  assert.equal(f.store.compaction, first);
  while (compactionStep(f.store, 100, first) !== CompactionStep.Done)
    assert.equal(compactionStep(f.store, 100, second), CompactionStep.Waiting);
  assert.equal(compactionStep(f.store, 100, second), CompactionStep.Waiting);
  f.store.release(5);
  while (compactionStep(f.store, 100, second) !== CompactionStep.Done) assert.equal(f.store.compaction, second);
  assert.equal(f.store.compaction, undefined);
  assert.equal(f.stored()[0], "10.0");
  // The second compaction was scheduled before the first finished. Its hash does not cover all revisions since, so it
  // is not stored.
  assert.deepEqual(
    f.store.hashes.list().map(({ revision }) => revision),
    [5],
  );
});

test("a compaction waits for the previous one even if no revision is held", () => {
  const f = new Fixture();
  for (let i = 0; i < 3; i++) f.write(put("k", `${i}`));
  const jobs = [f.store.scheduleCompaction(2), f.store.scheduleCompaction(3)];
  assert.equal(jobs[1]!.step(), CompactionStep.Waiting);
});

test("valueAt() reads nothing below the compacted revision, even while older values are still stored", () => {
  const f = new Fixture();
  for (let i = 0; i < 3; i++) f.write(put("k", `${i}`));
  f.store.scheduleCompaction(3);
  assert.deepEqual([f.value("k", 2), f.store.valueAt("k", 2)], ["0", undefined]);
  assert.deepEqual(f.store.valueAt("k", 3), f.store.get("k", 3));
});

test("waiting compactions are merged into one, with the same result as running each in turn", () => {
  const [queued, each] = [new Fixture(), new Fixture()];
  for (const f of [queued, each])
    for (let i = 0; i < 60; i++) f.write(i % 9 === 8 ? del(`k${i % 7}`) : put(`k${i % 7}`, `${i}`));
  // Revisions 37 and 46 are deletions.
  const revisions = [10, 20, 37, 40, 46];
  const jobs = revisions.map((revision) => queued.store.scheduleCompaction(revision));
  queued.backend.endBatch();
  const ended: number[] = [];
  for (let job = queued.store.compaction; job !== undefined; job = queued.store.compaction)
    if (compactionStep(queued.store, 3) === CompactionStep.Done) ended.push(job.revision);
  assert.deepEqual(ended, [10, 46]);
  assert.ok(jobs.every(({ isDone }) => isDone));
  for (const revision of revisions) each.compact(revision);
  assert.deepEqual(queued.stored(), each.stored());
  assert.deepEqual(readCompactionMarks(queued.backend), readCompactionMarks(each.backend));
  assert.deepEqual(jobs.at(-1)!.hash, each.store.hashes.list().at(-1));
  assert.deepEqual(queued.store.hashes.list(), each.store.hashes.list().slice(0, 1));
});

test("a restart at any step of a compaction restores the same store and finishes the compaction", async () => {
  for (let interruptAt = 0; interruptAt < 30; interruptAt++) {
    const f = new Fixture();
    f.leases.keys.set(7n, new Set());
    for (let i = 0; i < 60; i++) {
      if (i % 9 === 8) f.write(del(`k${i % 7}`));
      else f.write(put(`k${i % 7}`, `${i}`, i % 4 === 0 ? 7n : 0n));
    }
    const target = 37; // This revision is a deletion, whose tombstone stays.
    const job = f.store.scheduleCompaction(target);
    f.backend.endBatch();
    for (let step = 0; step < interruptAt; step++) compactionStep(f.store, 3, job);
    const wasDone = job.isDone;
    const state = (store: Store): string[] => {
      const out: string[] = [];
      for (let revision = target; revision <= store.revision; revision++) {
        for (let k = 0; k < 7; k++) out.push(latin1(store.get(`k${k}`, revision) ?? EMPTY_BYTES));
      }
      return out;
    };
    const before = state(f.store);
    const attached = [...f.leases.keys.get(7n)!].sort();
    await f.backend.commit();
    f.leases = new MapLeases();
    f.leases.keys.set(7n, new Set());
    const { resumed, orphans } = f.restart();
    assert.deepEqual(orphans, []);
    assert.deepEqual([...f.leases.keys.get(7n)!].sort(), attached);
    assert.equal(f.store.revision, 61);
    assert.equal(f.store.compactRevision, target);
    assert.equal(resumed !== undefined, !wasDone);
    assert.deepEqual(state(f.store), before);
    if (resumed !== undefined)
      while (compactionStep(f.store, 3, resumed) !== CompactionStep.Done) assert.ok(!resumed.isDone);
    assert.deepEqual(state(f.store), before);
    assert.deepEqual(readCompactionMarks(f.backend), { scheduled: target, finished: target });
    assert.equal(f.store.hashes.list().length, 0);
    const uninterrupted = new Fixture();
    uninterrupted.leases.keys.set(7n, new Set());
    for (let i = 0; i < 60; i++) {
      if (i % 9 === 8) uninterrupted.write(del(`k${i % 7}`));
      else uninterrupted.write(put(`k${i % 7}`, `${i}`, i % 4 === 0 ? 7n : 0n));
    }
    uninterrupted.compact(target);
    assert.deepEqual(f.stored(), uninterrupted.stored());
  }
});

test("a restart never lowers the revision below a compaction, even if the compaction left no entry (etcd issue 17780)", async () => {
  const f = new Fixture();
  f.write(put("a", "1"));
  f.write(del("a"));
  f.write(put("b", "1"));
  f.write(del("b"));
  f.compact(5);
  assert.deepEqual(f.stored(), ["5.0t"]);
  // Simulate a database that an older etcd compacted: the tombstone is gone, and the finished marker was not written.
  f.backend.delete(Bucket.Key, tombstoneKey(5, 0));
  writeScheduledCompact(f.backend, 6);
  f.backend.endBatch();
  await f.backend.commit();
  const { store, resumed } = f.restart();
  assert.equal(store.revision, 6);
  assert.equal(store.compactRevision, 6);
  while (compactionStep(f.store, 10, resumed) !== CompactionStep.Done) assert.ok(!resumed!.isDone);
  f.write(put("a", "2"));
  assert.equal(f.store.revision, 7);
  assert.equal(f.store.valueAt("a", 6), undefined);
});

test("a restart reports keys whose lease is gone and keeps them", async () => {
  const f = new Fixture();
  f.leases.keys.set(7n, new Set());
  f.write(put("a", "1", 7n), put("b", "1", 7n));
  f.write(put("b", "2"));
  await f.backend.commit();
  f.leases = new MapLeases();
  assert.deepEqual(f.restart().orphans, [{ key: "a", lease: 7n }]);
  assert.equal(f.value("a"), "1");
});

test("a restart does not attach a deleted key to its old lease, which would later delete the recreated key", async () => {
  const f = new Fixture();
  f.leases.keys.set(7n, new Set());
  f.write(put("a", "1", 7n));
  f.write(del("a"));
  await f.backend.commit();
  f.restart();
  assert.deepEqual([f.leases.leaseOf("a"), f.leases.keys.get(7n)?.size], [0n, 0]);
});

test("a restore rejects corrupt entries, and accepts unusual ones that etcd accepts", () => {
  const parts = { backend: new MemoryBackend(), leases: new MapLeases(), crc32c };
  const kv = KeyValue.encode({ key: utf8("k"), createRevision: 2, modRevision: 2, version: 1 });
  const add = (key: Uint8Array, value: Uint8Array): boolean => new StoreRestore(parts).add(StoredEntry.of(key, value));
  assert.ok(add(revisionKey(2, 0), kv));
  assert.ok(!add(new Uint8Array(16), kv));
  assert.ok(!add(new Uint8Array(17), kv));
  assert.ok(!add(new Uint8Array(18).fill(0xff), kv));
  assert.ok(!add(revisionKey(2, 0), kv.subarray(0, 2)));
  assert.ok(!add(revisionKey(2, 0), new Uint8Array([0x08, 0x80])));
  assert.ok(!add(revisionKey(2, 0), new Uint8Array([0x07])));
  // `etcdutl snapshot restore --bump-revision` leaves such an empty entry, whose key is the empty string.
  const restore = new StoreRestore(parts);
  assert.ok(restore.add(StoredEntry.of(revisionKey(2, 0), kv)));
  assert.ok(!restore.add(StoredEntry.of(revisionKey(2, 0), kv)));
  assert.ok(restore.add(StoredEntry.of(tombstoneKey(2, 1), KeyValue.encode({ key: utf8("k") }))));
  assert.ok(restore.add(StoredEntry.of(tombstoneKey(3, 0), KeyValue.encode({ key: utf8("k") }))));
  assert.ok(restore.add(StoredEntry.of(revisionKey(1_000_000, 0), EMPTY_BYTES)));
  const { store } = wholeJob(restore.finish(1));
  assert.equal(store.revision, 1_000_000);
  assert.equal(store.index.count("\0", FROM_KEY, store.revision), 0);
  assert.equal(store.index.check(), undefined);
});

// A connection with 15,000 transactions of large ranges releases all its holds in one event-loop iteration. A linear
// search per release would take too long.
test("a revision with two million holds stays held until the last release", () => {
  const f = new Fixture();
  const holds = 2_000_000;
  for (let i = 0; i < holds; i++) f.store.hold(1);
  for (let i = 1; i < holds; i++) f.store.release(1);
  assert.deepEqual([f.store.isHeldBelow(1), f.store.isHeldBelow(2)], [false, true]);
  f.store.release(1);
  assert.equal(f.store.isHeldBelow(2), false);
  assert.throws(() => f.store.release(1), /released once/);
});
