/** Tests lookups that reuse the previous lookup's leaf, which the cache may be about to evict. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clock, options, put } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8, utf8Text } from "../../../../base/bytes.ts";
import { yieldTurn } from "../../../../base/io/clock.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";

for (const [which, before] of [
  ["the same", [2, 2]],
  ["the next", [0, 0, 1]],
] as const)
  for (const leaves of ["when room is needed", "before the look-up", "after the look-up"])
    test(`the value of ${which} key stays valid in its event-loop iteration if its leaf is evicted ${leaves}`, async () => {
      const backend = await BoltBackend.open(options(new MemoryDisk(), { cacheBytes: 0 }));
      put(backend, 0, 1500, "v".repeat(60));
      await backend.commit();
      const { pager } = backend.file;
      const get = (i: number): Uint8Array => backend.get(Bucket.Key, utf8(`k00000${i}`))!;
      const forgetAll = (): void => {
        for (let id = 0; id < pager.pageCount; id++) pager.forget(id);
      };
      await yieldTurn(clock);
      for (const i of before) get(i);
      if (leaves === "before the look-up") forgetAll();
      // The cache advances its turn counter only while it has a page to release, so give it one.
      else pager.cache.retire(pager.cache.allocate(pager, 0, pager.pageSize));
      await yieldTurn(clock);
      const value = get(2);
      if (leaves === "after the look-up") forgetAll();
      // Read more other leaves than the cache can hold.
      backend.scan(Bucket.Key, utf8("k0001"), undefined, () => undefined);
      assert.equal(utf8Text(value), `${"v".repeat(60)}2`);
      await backend.close();
    });

test("a key that is read again after a commit has its new value, though its old leaf is still cached", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  for (const text of ["a", "b"]) {
    put(backend, 0, 100, text);
    await backend.commit();
    assert.equal(utf8Text(backend.get(Bucket.Key, utf8("k000007"))!), `${text}7`);
  }
  await backend.close();
});
