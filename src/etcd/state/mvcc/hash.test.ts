/**
 * Golden vectors of etcd server/storage/mvcc/hash_test.go: other values would make our members disagree with etcd's.
 */
import assert from "node:assert/strict";
import test from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { EMPTY_BYTES, latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { Bucket } from "./backend.ts";
import { CompactionStep } from "./compaction.ts";
import { HashHistory, type HashJob, type KeyValueHash, KeyValueHasher } from "./hash.ts";
import { tombstoneKey } from "./revision-key.ts";
import { Store } from "./store.ts";

const CYCLE = 71;
const REVISIONS = 1210;

function pickKey(i: number): string {
  if (i % (CYCLE * 2) === 30) return "zenek";
  if (i % CYCLE === 30) return "xavery";
  return ["alice", "bob", "celine", "dominik", "eve", "frederica", "gorge"][i % 7]!;
}

function freshStore(): Store {
  return new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
}

function put(store: Store, key: string, value: string): void {
  store.beginWrite();
  store.put(latin1(utf8(key)), utf8(key), utf8(value), 0n);
  store.endWrite();
  store.backend.endBatch();
}

async function hashAt(store: Store, revision: number): Promise<KeyValueHash> {
  return finish(store, store.startHash(revision));
}

async function finish(store: Store, job: HashJob): Promise<KeyValueHash> {
  const reader = await store.backend.pin();
  let steps = 0;
  while (!job.prepare(3)) assert.ok(++steps < 100_000);
  reader.scan(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
  reader.release();
  job.close();
  return job.result;
}

function compact(store: Store, revision: number): void {
  const job = store.scheduleCompaction(revision);
  store.backend.endBatch();
  while (compactionStep(store, 100, job) !== CompactionStep.Done) assert.ok(!job.isDone);
}

async function goldenRun(revisionOf: (rev: number, count: number) => number): Promise<[number, number, number][]> {
  const store = freshStore();
  const got: [number, number, number][] = [];
  const round = async (rev: number, count: number): Promise<void> => {
    for (let i = rev; i <= rev + count; i++) put(store, pickKey(i), String(i));
    const { hash, compactRevision, revision } = await hashAt(store, revisionOf(rev, count));
    got.push([hash, compactRevision, revision]);
    compact(store, revision);
  };
  let rev = 0;
  for (; rev < REVISIONS; rev += CYCLE) await round(rev, CYCLE);
  await round(rev, REVISIONS);
  return got;
}

test("HashKV at a revision in the middle equals etcd's (TestHashByRevValue)", async () => {
  assert.deepEqual(await goldenRun((rev, count) => rev + Math.floor(count / 2)), [
    [4082599214, -1, 35],
    [2279933401, 35, 106],
    [3284231217, 106, 177],
    [126286495, 177, 248],
    [900108730, 248, 319],
    [2475485232, 319, 390],
    [1226296507, 390, 461],
    [2503661030, 461, 532],
    [4155130747, 532, 603],
    [106915399, 603, 674],
    [406914006, 674, 745],
    [1882211381, 745, 816],
    [806177088, 816, 887],
    [664311366, 887, 958],
    [1496914449, 958, 1029],
    [2434525091, 1029, 1100],
    [3988652253, 1100, 1171],
    [1122462288, 1171, 1242],
    [724436716, 1242, 1883],
  ]);
});

test("HashKV at the newest revision equals etcd's (TestHashByRevValueLastRevision)", async () => {
  assert.deepEqual(await goldenRun(() => 0), [
    [1913897190, -1, 73],
    [224860069, 73, 145],
    [1565167519, 145, 217],
    [1566261620, 217, 289],
    [2037173024, 289, 361],
    [691659396, 361, 433],
    [2713730748, 433, 505],
    [3919322507, 505, 577],
    [769967540, 577, 649],
    [2909194793, 649, 721],
    [1576921157, 721, 793],
    [4067701532, 793, 865],
    [2226384237, 865, 937],
    [2923408134, 937, 1009],
    [2680329256, 1009, 1081],
    [1546717673, 1081, 1153],
    [2713657846, 1153, 1225],
    [1046575299, 1225, 1297],
    [2017735779, 1297, 2508],
  ]);
});

test("a compaction that is accepted before a hash's reader is pinned does not change the hash", async () => {
  const hashes: KeyValueHash[] = [];
  for (const meanwhile of [false, true]) {
    const store = freshStore();
    for (let i = 1; i <= 40; i++) put(store, pickKey(i), String(i));
    compact(store, 10);
    const job = store.startHash(0);
    // A compaction can arrive while the hash waits for the backend to commit.
    const compaction = meanwhile ? store.scheduleCompaction(30) : undefined;
    store.backend.endBatch();
    for (let i = 0; i < 10; i++) compactionStep(store, 100, compaction);
    hashes.push(await finish(store, job));
    if (compaction === undefined) continue;
    for (let i = 0; i < 10; i++) compactionStep(store, 100, compaction);
    assert.ok(compaction.isDone, "and it goes on when the hash is done");
  }
  assert.deepEqual(hashes[1], hashes[0]);
});

test("the hash of a compaction equals HashKV before it and after it, with deletions (TestCompactionHash)", async () => {
  const store = freshStore();
  const round = async (start: number, stop: number): Promise<void> => {
    for (let i = start; i <= stop; i++) {
      if (i % 67 === 0) {
        store.beginWrite();
        store.deleteRange(pickKey(i + 83), "");
        store.endWrite();
        store.backend.endBatch();
      } else put(store, pickKey(i), String(i));
    }
    const before = store.hashes.get(stop) ?? (await hashAt(store, stop));
    compact(store, stop);
    assert.deepEqual(store.hashes.get(stop), before);
    const afterwards = await hashAt(store, stop);
    assert.equal(afterwards.compactRevision, stop);
  };
  let rev = 0;
  for (; rev < REVISIONS; rev += CYCLE) await round(rev, rev + CYCLE);
  await round(rev, rev + REVISIONS);
});

test("a tombstone at the last compaction is excluded from hashes, because older etcd releases delete it", async () => {
  const hashes = new Set<string>();
  for (const isDeleted of [false, true]) {
    const store = freshStore();
    put(store, "a", "1");
    put(store, "b", "1");
    store.deleteKeys(["a"]);
    compact(store, 4);
    if (isDeleted) store.backend.delete(Bucket.Key, tombstoneKey(4, 0));
    for (const revision of [5, 6]) {
      put(store, `c${revision}`, "1");
      hashes.add(`${revision} ${(await hashAt(store, revision)).hash}`);
      compact(store, revision);
      hashes.add(`${revision} ${store.hashes.get(revision)!.hash}`);
    }
    assert.throws(() => store.startHash(5), { kind: "Compacted" });
    assert.throws(() => store.startHash(7), { kind: "FutureRev" });
  }
  assert.equal(hashes.size, 2);
});

test("the hash of a store without keys equals that after a finished compaction, however far the compaction has got", async () => {
  const store = freshStore();
  for (let i = 0; i < 30; i++) put(store, pickKey(i), String(i));
  store.beginWrite();
  store.deleteRange("a", "z");
  store.endWrite();
  const job = store.scheduleCompaction(20);
  store.backend.endBatch();
  const hashes = new Set<number>();
  do hashes.add((await hashAt(store, 0)).hash);
  while (compactionStep(store, 3, job) !== CompactionStep.Done);
  // With nothing to keep, etcd hashes all that is stored.
  const stored = new KeyValueHasher(crc32c);
  store.backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key, value) => {
    stored.add(key);
    stored.add(value);
  });
  assert.deepEqual([...hashes.add((await hashAt(store, 0)).hash)], [stored.sum()]);
});

test("the hash after a transaction that deletes all keys and puts one of them again equals etcd's", async () => {
  const store = freshStore();
  put(store, "a", "1");
  put(store, "b", "1");
  compact(store, 3);
  store.beginWrite();
  store.deleteRange("a", "\0");
  store.put("b", utf8("b"), utf8("2"), 0n);
  store.endWrite();
  store.backend.endBatch();
  assert.equal((await hashAt(store, 4)).hash, 1931734449);
});

test("a hash finds the only live key after any number of deleted ones, and is not marked ambiguous", async () => {
  const store = freshStore();
  for (const key of "abcdefghz") put(store, key, "1");
  compact(store, store.revision);
  store.deleteKeys("abcdefgh");
  store.backend.endBatch();
  const hash = await hashAt(store, 0);
  const job = store.startHash(0);
  assert.ok(job.prepare(100));
  assert.deepEqual([hash, hash.isAmbiguous], [await finish(store, job), false]);
});

test("a revision without keys has two hashes, as in etcd, and only such hashes are marked ambiguous", async () => {
  const store = freshStore();
  const both = async (): Promise<KeyValueHash[]> => {
    const before = await hashAt(store, 0);
    compact(store, store.revision);
    return [before, store.hashes.get(store.revision)!];
  };
  for (const key of ["a", "b"]) {
    put(store, key, "1");
    for (const { isAmbiguous } of await both()) assert.equal(isAmbiguous, false);
  }
  store.beginWrite();
  store.deleteRange("a", "\0");
  store.put("b", utf8("b"), utf8("2"), 0n);
  store.endWrite();
  store.deleteKeys(["b"]);
  store.backend.endBatch();
  assert.deepEqual(await both(), [
    { hash: 3695201153, compactRevision: 3, revision: 5, isAmbiguous: true },
    { hash: 2964824341, compactRevision: 3, revision: 5, isAmbiguous: true },
  ]);
});

test("the hash of a first compaction is not marked ambiguous, even if it keeps no key", () => {
  const store = freshStore();
  compact(store, 1);
  assert.equal(store.hashes.get(1)!.isAmbiguous, false);
});

test("a compaction that keeps nothing also hashes what the previous compaction kept, as in etcd", () => {
  const old = freshStore();
  put(old, "a", "1");
  compact(old, 2);
  old.deleteKeys(["a"]);
  const stored = new KeyValueHasher(crc32c);
  old.backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key, value) => {
    stored.add(key);
    stored.add(value);
  });
  // A change at the target would be kept, even a deletion. So use a loaded store, whose revision may be past its last
  // change.
  const parts = { backend: old.backend, leases: new NoLeases(), crc32c };
  const store = new Store(parts, { index: old.index, revision: 9, compactRevision: 2 });
  compact(store, 9);
  assert.equal(store.hashes.get(9)!.hash, stored.sum());
});

test("the hash at a negative revision covers no entries, as in etcd", async () => {
  const store = freshStore();
  put(store, "a", "1");
  for (const revision of [-1, -2, -(2 ** 40)]) {
    const nothing = { hash: new KeyValueHasher(crc32c).sum(), compactRevision: -1, revision, isAmbiguous: false };
    assert.deepEqual(await hashAt(store, revision), nothing);
  }
});

test("entries of any length are hashed whole", () => {
  const hasher = new KeyValueHasher(crc32c);
  let plain = crc32c(utf8("key"), 0);
  for (const length of [1, 65_536, 70_000, 65_535, 2]) {
    const bytes = new Uint8Array(length).fill(length % 251);
    hasher.add(bytes);
    plain = crc32c(bytes, plain);
  }
  assert.equal(hasher.sum(), plain);
});

test("HashHistory keeps the hashes of the ten newest revisions (TestHasherStoreFull)", () => {
  const history = new HashHistory();
  for (let i = 0; i < 10; i++) history.add({ hash: i, compactRevision: 1, revision: 100 + i });
  history.add({ hash: 11, compactRevision: 1, revision: 99 });
  assert.equal(history.get(99), undefined);
  history.add({ hash: 12, compactRevision: 1, revision: 111 });
  assert.equal(history.get(111)?.hash, 12);
  assert.equal(history.get(100), undefined);
  assert.equal(history.list().length, 10);
});

test("a compaction and a hash rarely look up an unchanged key in the index", async (t) => {
  const store = freshStore();
  for (let i = 0; i < 1000; i++) put(store, `key${i}`, "1");
  compact(store, store.revision);
  for (let i = 0; i < 1000; i += 100) put(store, `key${i}`, "2");
  const { mock } = t.mock.method(store.index, "get");
  const hash = await hashAt(store, 0);
  compact(store, store.revision);
  assert.deepEqual(store.hashes.get(store.revision), hash);
  assert.ok(mock.callCount() < 100, `${mock.callCount()} look-ups`);
});

test("a hash excludes what a compaction has yet to delete, even if the compaction finishes before the hash is prepared", async () => {
  const store = freshStore();
  for (const key of "abab") put(store, key, "1");
  const compaction = store.scheduleCompaction(store.revision);
  store.backend.endBatch();
  const job = store.startHash(0);
  const reader = await store.backend.pin();
  for (let i = 0; i < 10; i++) compactionStep(store, 100, compaction);
  assert.ok(compaction.isDone && job.prepare(1000));
  reader.scan(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
  assert.deepEqual(job.result, await hashAt(store, 0));
});
