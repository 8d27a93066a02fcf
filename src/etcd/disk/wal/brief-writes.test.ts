import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  contentsOf,
  DIRECTORY,
  entry,
  METADATA,
  optionsOf,
  type Simulation,
  simulation,
} from "../../../../test/support/simulated-wal.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { BriefWrites } from "./brief-writes.ts";
import { Wal } from "./wal.ts";
import { WalWriteError } from "./wal-problem.ts";

function brief(): { writes: BriefWrites; pass(ms: number, events: number): void } {
  let nowMs = 0;
  let events = 0;
  const writes = new BriefWrites({ now: () => nowMs, ioEvents: () => events } as Clock);
  return {
    writes,
    pass(ms, count) {
      nowMs += ms;
      events += count;
    },
  };
}

describe("BriefWrites", () => {
  it("expects a fast write on a fast disk when the next write is the only I/O event since the last", () => {
    const { writes, pass } = brief();
    assert.equal(writes.expectsBrief(), false);
    writes.ended(0.2, true);
    pass(0.3, 1);
    assert.equal(writes.expectsBrief(), true);
    pass(0, 1);
    assert.equal(writes.expectsBrief(), false, "somebody else is there");
  });

  it("attributes the completion event of a thread-pool write to that write", () => {
    const { writes, pass } = brief();
    writes.ended(0.2, false);
    pass(0.3, 2);
    assert.equal(writes.expectsBrief(), true);
  });

  it("uses the thread pool for a client that pauses between writes", () => {
    const { writes, pass } = brief();
    writes.ended(0.2, true);
    pass(5, 1);
    assert.equal(writes.expectsBrief(), false);
  });

  it("does not trust a slow disk until it has been fast for a while", () => {
    const { writes } = brief();
    for (let i = 0; i < 50; i++) writes.ended(0.2, true);
    assert.equal(writes.expectsBrief(), true);
    writes.ended(500, true);
    let quick = 0;
    for (; !writes.expectsBrief(); quick++) writes.ended(0.2, true);
    assert.ok(quick > 40 && quick < 100, `${quick} quick writes`);
  });
});

/** Returns a WAL on a fast disk, after enough writes for it to have measured that. */
async function quickLog(seed: number): Promise<Simulation & { readonly wal: Wal; readonly last: number }> {
  const s = await simulation(seed, 0.2);
  const { clock } = s;
  const wal = await clock.runUntil(Wal.create(optionsOf(s, 1 << 16), METADATA));
  const last = 40;
  for (let i = 1; i <= last; i++) await clock.runUntil(Promise.resolve(wal.append(undefined, [entry(i)], true)));
  return { ...s, wal, last };
}

describe("a WAL with mayHoldLoop", () => {
  it("has made a single entry durable when append returns", async () => {
    const { clock, disk, wal, last } = await quickLog(1);
    for (let i = last + 1; i <= last + 10; i++) assert.equal(wal.append(undefined, [entry(i)], true), undefined);
    const after = disk.crash();
    assert.equal((await clock.runUntil(contentsOf(after))).entries.length, last + 10);
  });

  it("uses the thread pool for several entries, and for any append without mayHoldLoop", async () => {
    const { clock, disk, wal, last } = await quickLog(2);
    const before = disk.operations;
    const save = wal.append(undefined, [entry(last + 1), entry(last + 2)], true)!;
    assert.equal(disk.operations, before + 1, "the write has begun, no more");
    await clock.runUntil(save);
    const next = wal.save(undefined, [entry(last + 3)]);
    assert.equal(disk.operations, before + 3);
    await clock.runUntil(next);
  });

  it("writes nothing while it is paused by hold()", async () => {
    const { clock, disk, wal, last } = await quickLog(8);
    const before = disk.operations;
    wal.hold(true);
    const save = wal.append(undefined, [entry(last + 1)], true);
    assert.equal(disk.operations, before);
    wal.hold(false);
    await clock.runUntil(save!);
  });

  it("uses the thread pool for a large entry", async () => {
    const { clock, wal, last } = await quickLog(6);
    assert.equal(wal.append(undefined, [entry(last + 1, 1, 4096)], true), undefined);
    const save = wal.append(undefined, [entry(last + 2, 1, 16_384)], true);
    assert.ok(save !== undefined);
    await clock.runUntil(save);
  });

  it("loses nothing at a segment rotation while a commit-only hard state is still buffered", async () => {
    const { clock, disk, wal, last } = await quickLog(5);
    await clock.runUntil(wal.save({ term: 1, vote: 1n, commit: 0 }, []));
    let onLoop = 0;
    let index = last;
    while (index < last + 400) {
      assert.equal(wal.append({ term: 1, vote: 1n, commit: index }, [], true), undefined);
      const save = wal.append(undefined, [entry(++index, 1, 1000)], true);
      if (save === undefined) onLoop++;
      else await clock.runUntil(save);
    }
    assert.ok(onLoop > 200, `${onLoop} writes held the loop`);
    const after = disk.crash();
    assert.ok((await clock.runUntil(after.list(DIRECTORY))).length > 5);
    assert.equal((await clock.runUntil(contentsOf(after))).entries.length, index);
  });

  for (const operation of ["write", "datasync"] as const)
    it(`stops permanently after a failed ${operation}`, async () => {
      const { clock, disk, wal, last } = await quickLog(3);
      disk.inject({ operations: [operation], path: ".wal", code: "EIO" });
      const before = disk.operations;
      const save = wal.append(undefined, [entry(last + 1)], true)!;
      assert.ok(wal.failure !== undefined, "known when append returns");
      await assert.rejects(save, WalWriteError);
      await assert.rejects(wal.append(undefined, [entry(last + 2)], true)!, WalWriteError);
      assert.equal(disk.operations, before + (operation === "write" ? 1 : 2));
      await clock.runUntil(wal.close());
    });

  it("waits asynchronously for free space when the disk is full", async () => {
    const { clock, disk, wal, last } = await quickLog(4);
    disk.inject({ operations: ["write"], path: ".wal", code: "ENOSPC", times: 2 });
    const save = wal.append(undefined, [entry(last + 1)], true)!;
    assert.equal(wal.failure, undefined);
    await clock.runUntil(save);
    await clock.runUntil(wal.close());
    assert.equal((await clock.runUntil(contentsOf(disk))).entries.length, last + 1);
  });
});
