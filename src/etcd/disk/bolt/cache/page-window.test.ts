import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../../../test/sim/disk.ts";
import { SeededRandom } from "../../../../../test/sim/random.ts";
import { freshSeed } from "../../../../../test/support/seed.ts";
import { BoltFile } from "../bolt-file.ts";
import { BucketBuffer } from "../commit/write-buffer.ts";
import { walkEntries } from "../tree/tree-walk.ts";
import { PageWindow } from "./page-window.ts";

test("a walk over uncached pages visits each entry once, from one byte to a hundred pages long, and leaves the cache unchanged", async () => {
  const clock = new SimulatedClock();
  const seed = freshSeed();
  const random = new SeededRandom(seed);
  const disk = new SimulatedDisk({ clock, random });
  await clock.runUntil(
    (async () => {
      const file = await disk.open("/db", "create");
      await BoltFile.create(file, 4096, []);
      const written = await BoltFile.open(file, { clock, cache: 1 << 22 });
      const sizes = new Map<string, number>();
      for (let batch = 0; batch < 8; batch++) {
        const ops = new BucketBuffer();
        for (let i = 0; i < 200; i++) {
          const key = `key ${random.integer(2000)}`;
          const size = random.integer(40) === 0 ? random.integer(400_000) : random.integer(300);
          ops.set(Buffer.from(key), Buffer.alloc(size, key));
          sizes.set(key, size);
        }
        await written.commit(new Map([["b", ops]]));
      }
      const { pager, state } = await BoltFile.open(file, { clock, cache: 1 << 22 });
      const seen: string[] = [];
      await walkEntries(pager, clock, state.buckets.get("b")!, (key, value) => {
        const text = Buffer.from(key).toString();
        assert.ok(Buffer.alloc(sizes.get(text)!, text).equals(value), `${text}, seed ${seed}`);
        seen.push(text);
      });
      assert.deepEqual(seen, [...sizes.keys()].sort(), `seed ${seed}`);
      assert.equal(pager.cache.usedBytes, 0);
      const window = new PageWindow(pager);
      const { root } = state.buckets.get("b")!;
      await window.load([root]);
      assert.equal(window.page(root).isLeaf, false);
    })(),
  );
});

test("a walk reads several large values at once, and holds only a few megabytes of them, even after small values", async () => {
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  await clock.runUntil(
    (async () => {
      for (const { small, bytes, count, readsMax } of [
        { small: 0, bytes: 100 << 10, count: 400, readsMax: 150 },
        { small: 0, bytes: 1 << 20, count: 100, readsMax: 150 },
        { small: 2000, bytes: 1 << 20, count: 150, readsMax: 400 },
      ]) {
        const file = await disk.open(`/${small}-${bytes}`, "create");
        await BoltFile.create(file, 4096, []);
        const written = await BoltFile.open(file, { clock, cache: 1 << 22 });
        const ops = new BucketBuffer();
        for (let i = 0; i < small; i++) ops.set(Buffer.from(`first ${1000 + i}`), new Uint8Array(1000));
        for (let i = 0; i < count; i++) ops.set(Buffer.from(`key ${1000 + i}`), new Uint8Array(bytes));
        await written.commit(new Map([["b", ops]]));
        let reads = 0;
        let held = 0;
        let heldMax = 0;
        const read = file.read.bind(file);
        file.read = (into, position) => {
          reads++;
          held += into.length;
          heldMax = Math.max(heldMax, held);
          return read(into, position);
        };
        await BoltFile.open(file, { clock, cache: 1 << 22 }, (_bucket, { value }) => {
          held -= value.length;
        });
        assert.ok(reads <= readsMax, `${reads} reads for ${count} values of ${bytes} bytes`);
        assert.ok(heldMax < 32 << 20, `${heldMax} bytes ahead`);
      }
    })(),
  );
});
