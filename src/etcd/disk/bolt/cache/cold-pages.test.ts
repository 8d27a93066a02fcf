import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, countOf, dump, options, put } from "../../../../../test/support/disk-backend.ts";
import { MemoryBackend } from "../../../../../test/support/memory-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8, utf8Text } from "../../../../base/bytes.ts";
import { type Backend, Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";

const keyOf = (i: number): Uint8Array => utf8(`r${1000 + i}`);

test("a commit does not cache the leaves of deleted values, unless they also hold surviving values", async () => {
  const disk = new MemoryDisk();
  const before = await BoltBackend.open(options(disk));
  for (let i = 0; i < 300; i++) before.put(Bucket.Key, keyOf(i), new Uint8Array(50_000).fill(i));
  before.endBatch();
  await before.close();

  const backend = await BoltBackend.open(options(disk));
  const { pager } = backend.file;
  const readBefore = pager.pagesRead;
  for (let i = 0; i < 250; i++) if (i !== 100) backend.delete(Bucket.Key, keyOf(i));
  backend.endBatch();
  await backend.commit();
  // A leaf holds at most four values. Three leaves are only partly deleted: around key 100, at key 250, and a neighbour
  // that one of them is joined with.
  const valuePages = Math.ceil(50_000 / pager.pageSize);
  assert.ok(pager.pagesRead - readBefore < 5 * 4 * valuePages, `${pager.pagesRead - readBefore} pages`);
  assert.equal(countOf(backend), 51);
  assert.deepEqual(backend.get(Bucket.Key, keyOf(100)), new Uint8Array(50_000).fill(100));
  await checked(backend);

  // Mix new keys in among the deleted ones, and delete keys that do not exist.
  for (let i = 100; i < 300; i++) backend.delete(Bucket.Key, keyOf(i));
  backend.put(Bucket.Key, utf8("r1260a"), utf8("new"));
  backend.endBatch();
  await backend.commit();
  assert.equal(countOf(backend), 1);
  await checked(backend);
  await backend.close();
});

const CHANGES: Record<string, (backend: Backend, key: string) => void> = {
  "gets a new value": (backend, key) => backend.put(Bucket.Key, utf8(key), utf8("new")),
  "is followed by the deletion of an absent key": (backend, key) => backend.delete(Bucket.Key, utf8(`${key}a`)),
  "is deleted, and some get a successor": (backend, key) => {
    backend.delete(Bucket.Key, utf8(key));
    if (key.endsWith("7")) backend.put(Bucket.Key, utf8(`${key}a`), utf8("new"));
  },
};

for (const [name, change] of Object.entries(CHANGES))
  test(`an uncached leaf is not treated as emptied when each of its keys ${name}`, async () => {
    const disk = new MemoryDisk();
    const twin = new MemoryBackend();
    const before = await BoltBackend.open(options(disk));
    for (const each of [before, twin]) {
      for (let i = 0; i < 300; i++) each.put(Bucket.Key, keyOf(i), utf8("old".repeat(100)));
      each.endBatch();
    }
    await before.close();
    const backend = await BoltBackend.open(options(disk));
    for (const each of [backend, twin]) {
      for (let i = 0; i < 300; i++) change(each, utf8Text(keyOf(i)));
      each.endBatch();
    }
    await backend.commit();
    assert.equal(dump(backend), dump(twin));
    await checked(backend);
    await backend.close();
  });

test("an uncached branch is not treated as emptied when only its separator keys are deleted", async () => {
  const disk = new MemoryDisk();
  const before = await BoltBackend.open(options(disk));
  put(before, 0, 600, "v".repeat(100));
  await before.commit();
  const { pager, state } = before.file;
  const branch = pager.page(pager.page(state.buckets.get(Bucket.Key)!.root).child(1));
  assert.ok(!branch.isLeaf);
  const keys = Array.from({ length: branch.count }, (_, i) => branch.key(i).slice());
  await before.close();
  const backend = await BoltBackend.open(options(disk));
  // Warm the cache first, because the commit's earlier reads could otherwise cache the branch as a neighbour.
  countOf(backend);
  backend.file.pager.forget(branch.id);
  for (const key of keys) backend.delete(Bucket.Key, key);
  backend.endBatch();
  await backend.commit();
  assert.equal(countOf(backend), 600 - keys.length);
  await backend.close();
});
