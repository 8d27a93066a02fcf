/**
 * Restores of more keys than fit in one block or slice. `store.test.ts` covers restarts of small stores, and
 * corruption.
 */
import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { EMPTY_BYTES, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { encodeKeyValue } from "./key-value.ts";
import { FROM_KEY } from "./ordered-keys.ts";
import { revisionKey, tombstoneKey } from "./revision-key.ts";
import { RevisionLeases, StoreRestore } from "./store-restore.ts";
import { StoredEntry } from "./stored-entry.ts";

const DELETED = -1n;
const KEYS = 5000;
/** Each row lists the lease of each revision of one key. */
const HISTORIES = [
  [0n],
  [1n],
  [0n, 1n],
  [1n, 0n],
  [1n, 2n],
  [1n, 2n, 0n],
  [1n, DELETED],
  [DELETED],
  [DELETED, 2n],
  [1n, 1n, DELETED],
  [1n, DELETED, 0n],
];

test("a restored index counts correctly at every revision and accepts new keys, and a key has its last revision's lease", (t) => {
  const leases = new MapLeases();
  const attach = t.mock.method(leases, "attach", (_lease: bigint, _key: string) => true);
  const restore = new StoreRestore({ backend: new MemoryBackend(), leases, crc32c });
  const twin = new Map<string, bigint>();
  const counts = [0, 0];
  for (let round = 0; round < 3; round++) {
    for (let i = 0; i < KEYS; i++) {
      const lease = HISTORIES[i % HISTORIES.length]![round];
      if (lease === undefined) continue;
      const [key, main] = [`/pods/${(i * 7919) % KEYS}`, counts.length];
      const kv = encodeKeyValue(undefined, utf8(key), main, main, 1, EMPTY_BYTES, lease);
      assert.ok(restore.add(StoredEntry.of((lease === DELETED ? tombstoneKey : revisionKey)(main, 0), kv)));
      if (lease === DELETED) twin.delete(key);
      else twin.set(key, lease);
      counts.push(twin.size);
    }
  }
  let attached = 0;
  const endSlice = (): void => {
    assert.ok(attach.mock.callCount() - attached <= 100);
    attached = attach.mock.callCount();
  };
  const { index } = wholeJob(restore.finish(100), endSlice).store;
  endSlice();
  const leased = [...twin].filter(([, lease]) => lease !== 0n);
  assert.deepEqual(new Map(attach.mock.calls.map(({ arguments: [lease, key] }) => [key, lease])), new Map(leased));
  assert.equal(attached, leased.length);
  for (let revision = counts.length - 1; revision > 0; revision -= 37)
    assert.equal(index.count("", FROM_KEY, revision), counts[revision]);
  assert.equal(index.check(), undefined);
  for (const [sub, key] of ["/", "/pods/1x", "/pods/4x", "z"].entries())
    index.create(key, { main: counts.length, sub, created: counts.length, version: 1 }, 10);
  assert.deepEqual([index.check(), index.size, index.liveKeys], [undefined, KEYS + 4, twin.size + 4]);
});

test("RevisionLeases returns the lease that each revision was added with", async () => {
  const anyLease = fc.oneof(fc.constantFrom(0n, -1n, 2n ** 31n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }));
  await fc.assert(
    fc.property(fc.array(anyLease, { maxLength: 100 }), fc.constantFrom(2, 2 ** 31 - 5), (added, first) => {
      const leases = new RevisionLeases();
      for (const [i, lease] of added.entries()) leases.add(first + (i >>> 2), i & 3, lease);
      for (const [i, lease] of added.entries()) assert.equal(leases.get(first + (i >>> 2), i & 3), lease);
      assert.equal(leases.isEmpty, !added.some((lease) => lease !== 0n));
    }),
  );
});
