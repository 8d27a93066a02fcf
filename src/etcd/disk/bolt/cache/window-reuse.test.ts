import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { options, put } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { yieldTurn } from "../../../../base/io/clock.ts";
import { NodeClock } from "../../../../base/io/node/clock.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";
import { BoltFile } from "../bolt-file.ts";
import { BucketBuffer } from "../commit/write-buffer.ts";
import { walkEntries } from "../tree/tree-walk.ts";
import { PageWindow } from "./page-window.ts";

const clock = new NodeClock();

/** Returns a file with a three-level tree, none of which is cached. */
async function coldFile(): Promise<BoltFile> {
  const file = await new MemoryDisk().open("db", "create");
  await BoltFile.create(file, 4096, []);
  const ops = new BucketBuffer();
  for (let i = 0; i < 5000; i++) ops.set(utf8(`key ${10_000 + i}`), new Uint8Array(200));
  await (await BoltFile.open(file, { clock, cache: 1 << 22 })).commit(new Map([["b", ops]]));
  return BoltFile.open(file, { clock, cache: 1 << 22 });
}

/** Collects the buffers that later reads fill. Each read waits for `gate`. */
function readTargets(t: TestContext, { pager }: BoltFile, gate: () => Promise<void>): Set<ArrayBufferLike> {
  const targets = new Set<ArrayBufferLike>();
  const read = pager.file.read.bind(pager.file);
  t.mock.method(pager.file, "read", async (into: Uint8Array, position: number) => {
    targets.add(into.buffer);
    await gate();
    return read(into, position);
  });
  return targets;
}

test("successive walks reuse the same buffers, including walks that stop early", async (t) => {
  const file = await coldFile();
  const targets = readTargets(t, file, () => Promise.resolve());
  for (let walk = 0; walk < 30; walk++) {
    await walkEntries(file.pager, clock, file.state.buckets.get("b")!, () => walk % 2 === 0);
    await yieldTurn(clock);
  }
  // A walk uses up to eight buffers, and a garbage collection may drop the spare ones. Without reuse there are about
  // 150.
  assert.ok(targets.size <= 24, `${targets.size} arrays`);
});

test("a closed window's buffer is not reused while a read into it is in flight", async (t) => {
  const file = await coldFile();
  const { root } = file.state.buckets.get("b")!;
  let open!: () => void;
  const gate = new Promise<void>((resolve) => {
    open = resolve;
  });
  const targets = readTargets(t, file, () => gate);
  const first = new PageWindow(file.pager);
  const loads = [first.load([root])];
  first.close();
  await yieldTurn(clock);
  loads.push(new PageWindow(file.pager).load([root]));
  open();
  await Promise.all(loads);
  assert.equal(targets.size, 2);
});

test("a page that is cached before the next load is not taken from its old place in the reused buffer", async () => {
  // Values of the second size are too long to be read together.
  for (const valueBytes of [400, 1 << 20]) {
    const disk = new MemoryDisk();
    const before = await BoltBackend.open(options(disk));
    put(before, 0, 6, "v".repeat(valueBytes));
    await before.close();
    const backend = await BoltBackend.open(options(disk));
    const { pager, state } = backend.file;
    const root = pager.page(state.buckets.get(Bucket.Key)!.root);
    const [first, second] = [root.child(1), root.child(0)];
    for (const id of [first, second]) pager.forget(id);
    const window = new PageWindow(pager);
    await window.load([first]);
    const key = pager.page(first).key(0).slice();
    pager.forget(second);
    await window.load([second, first]);
    assert.deepEqual(window.page(first).key(0), key);
    await backend.close();
  }
});
