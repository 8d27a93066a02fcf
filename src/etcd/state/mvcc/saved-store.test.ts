/** A store that is saved and loaded, or restored in sorted batches, must equal the one that a full scan builds. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import test from "node:test";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { assertEqualsFullScan, fullScan, type LeasedStore } from "../../../../test/support/full-scan.ts";
import { KEY_SHAPES } from "../../../../test/support/key-shapes.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { compactAll, putKey } from "../../../../test/support/store-steps.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { EMPTY_BYTES, latin1Bytes } from "../../../base/bytes.ts";
import { type ChunkSteps, RecordReader, RecordWriter } from "../../../base/chunked-records.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { Lessor } from "../lease/lessor.ts";
import { RESOURCES_MAX } from "../usage/resource-usage.ts";
import { discoverAllRoots } from "../usage/root-discovery.ts";
import { KeyIndex } from "./key-index.ts";
import { SavedStore, writeLeases, writeStore } from "./saved-store.ts";
import { StagedWrite } from "./staged-write.ts";
import { Store } from "./store.ts";

const WATCHED = ["/registry/pods/", "1"];
const LEASES = [0n, 0n, 7n, -(2n ** 63n), 2n ** 63n - 1n];
const DEEP_LANDMARK = "/registry/prod/namespaces/kube-system";

function emptyStore(revision = 1): LeasedStore {
  const backend = new MemoryBackend();
  const lessor = new Lessor({ backend, minTtlSeconds: 1 });
  for (const lease of LEASES) if (lease !== 0n) lessor.grant(lease, 100, 0);
  backend.endBatch();
  const parts = { backend, leases: lessor, crc32c, watchedPrefixes: WATCHED };
  return { store: new Store(parts, { index: new KeyIndex(), revision, compactRevision: -1 }), lessor };
}

/** Applies random transactions of puts and deletions. Key 1 gets a long history. */
function change({ store }: LeasedStore, keyOf: (i: number) => string, random: SeededRandom): void {
  for (let txn = 0; txn < 400; txn++) {
    store.beginWrite();
    for (let left = 1 + random.integer(4); left > 0; left--) {
      const key = keyOf(random.chance(0.2) ? 1 : random.integer(900));
      if (random.chance(0.2)) store.deleteRange(key, "");
      else store.put(key, latin1Bytes(key), new Uint8Array(random.integer(200)), LEASES[random.integer(5)]!);
    }
    store.endWrite();
    store.backend.endBatch();
  }
}

function chunksOf(write: (out: RecordWriter) => ChunkSteps, chunkBytes: number): Uint8Array[] {
  const out = new RecordWriter(chunkBytes);
  const chunks = Array.from(write(out), () => out.take().slice());
  return [...chunks, out.take()].filter((chunk) => chunk.length > 0);
}

function reloaded({ store, lessor }: LeasedStore, chunkBytes = 1000, watched = WATCHED): LeasedStore {
  const chunks = chunksOf((out) => writeStore(store, out), chunkBytes);
  const input = new RecordReader();
  const saved = wholeJob(SavedStore.read(input, watched), () => input.feed(chunks.shift()!));
  assert.deepEqual([chunks.length, input.isEmpty], [0, true]);
  for (const chunk of chunksOf((out) => writeLeases(lessor.attachedKeys(), out), chunkBytes)) saved.addLeases(chunk);
  const leases = new Lessor({ backend: store.backend, minTtlSeconds: 1 });
  wholeJob(leases.load(10));
  return { store: wholeJob(saved.finish({ backend: store.backend, leases, crc32c }, 10)).store, lessor: leases };
}

for (const [seed, [shape, keyOf]] of Object.entries(KEY_SHAPES).entries())
  test(`${shape} keys: a loaded store and one built in batches equal a full scan, also after further writes`, () => {
    const random = new SeededRandom(seed);
    // Revisions cross 2^31 or 2^32.
    let leased = emptyStore([1, 2 ** 31 - 500, 2 ** 32 - 500, 2 ** 52][seed % 4]);
    for (const chunkBytes of [1, 700, 1 << 20]) {
      change(leased, keyOf, random);
      if (chunkBytes > 1) compactAll(leased.store, leased.store.revision - random.integer(300));
      assertEqualsFullScan(fullScan(leased.store, 0));
      leased = reloaded(leased, chunkBytes);
      assertEqualsFullScan(leased);
    }
  });

test("an empty store can be saved, also after a compaction has removed its last key", () => {
  const leased = reloaded(emptyStore());
  assertEqualsFullScan(leased);
  putKey(leased.store, "a", "1");
  putKey(leased.store, "b", "1");
  leased.store.deleteKeys(["a", "b"]);
  compactAll(leased.store, leased.store.revision);
  assertEqualsFullScan(reloaded(leased));
});

test("nested Kubernetes prefixes and untracked resources are loaded, and their counts stay correct", () => {
  const leased = emptyStore();
  putKey(leased.store, DEEP_LANDMARK, "");
  putKey(leased.store, "/registry/prod/events/a/b", "1");
  for (let i = 0; i < RESOURCES_MAX + 200; i++) putKey(leased.store, `/app/${i}/key`, "1");
  wholeJob(discoverAllRoots(leased.store));
  const { store, lessor } = reloaded(leased);
  assert.deepEqual(store.usage.layout.deepRoots, ["/registry/prod/"]);
  assert.equal(store.usage.resourceOf("/registry/prod/events/c")?.role, "events");
  assert.ok(store.usage.other.liveKeys > 0);
  store.deleteKeys(["/app/0/key", `/app/${RESOURCES_MAX + 199}/key`]);
  for (let i = 0; i < 300; i++) putKey(store, `/app/${RESOURCES_MAX + i}/key`, "22");
  compactAll(store, store.revision);
  assertEqualsFullScan({ store, lessor });
});

test("a store is not saved while it differs from what a restore would build", () => {
  const refuses = (message: RegExp, differ: (store: Store) => unknown): void => {
    const leased = emptyStore();
    for (const key of ["a", "a", DEEP_LANDMARK]) putKey(leased.store, key, "1");
    wholeJob(discoverAllRoots(leased.store));
    differ(leased.store);
    assert.throws(() => reloaded(leased), { name: "UnusableIndexError", message });
  };
  refuses(/compaction is unfinished/, (store) => store.scheduleCompaction(3));
  refuses(/write is unfinished/, (store) => new StagedWrite(store).put("b", latin1Bytes("b"), EMPTY_BYTES, 0n));
  refuses(/API servers have changed/, (store) => store.deleteKeys([DEEP_LANDMARK]));
  refuses(/2 revisions, and the database 3/, ({ index }) => index.compactSome("", 3, 100, { kept: 0 }));
});

test("a saved store is not loaded if it has no counts for a configured prefix quota", () => {
  assert.throws(() => reloaded(emptyStore(), 1000, ["/other/"]), /--prefix-quota names another prefix/);
});

test("the record format changes only together with FORMAT in index-file.ts", () => {
  const { store, lessor } = emptyStore();
  const paths = ["pods/a/b", "example.com/widgets/a/b", "services/specs/a/b", "namespaces/kube-system"];
  for (const root of ["/registry/", "/tenant/registry/", "/a/b/c/", "", "/"])
    for (const path of paths) putKey(store, root + path, "1");
  change({ store, lessor }, (i) => `key${i % 30}`, new SeededRandom(1));
  wholeJob(discoverAllRoots(store));
  const hash = createHash("sha256");
  for (const chunk of chunksOf((out) => writeStore(store, out), 100)) hash.update(chunk);
  for (const chunk of chunksOf((out) => writeLeases(lessor.attachedKeys(), out), 100)) hash.update(chunk);
  assert.equal(hash.digest("hex").slice(0, 16), "6deb11d15070f7e3");
});
