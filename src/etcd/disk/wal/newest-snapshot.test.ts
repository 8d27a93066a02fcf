import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import {
  ALL,
  CONF_STATE,
  DIRECTORY,
  entries,
  METADATA,
  optionsOf,
  simulation,
} from "../../../../test/support/simulated-wal.ts";
import { sleep } from "../../../base/io/clock.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import { newestSnapshotEntry } from "./newest-snapshot.ts";
import { readEntries } from "./outlined-entries.ts";
import { Wal } from "./wal.ts";
import type { WalOptions } from "./wal-options.ts";

/**
 * Writes a random WAL as Raft would: with entries that replace others, and with local and leader snapshots, committed
 * or not.
 */
async function writeLog(options: WalOptions, random: SeededRandom): Promise<void> {
  const wal = await Wal.create(options, METADATA);
  let last = 0;
  let commit = 0;
  let term = 1;
  const termOf: number[] = [];
  for (let step = random.integer(150); step > 0; step--) {
    if (random.integer(10) === 0) {
      // A new leader replaces uncommitted entries.
      term++;
      last = commit + random.integer(last - commit + 1);
    }
    const batch: Entry[] = [];
    for (let count = random.integer(5); count > 0; count--) {
      batch.push({ type: 0, term, index: ++last, data: new Uint8Array(random.integer(300)) });
      termOf[last] = term;
    }
    commit += random.integer(last - commit + 1);
    await wal.save({ term, vote: 1n, commit }, batch);
    if (random.integer(12) === 0) {
      // The entries may already be applied although the WAL has no record of their commit.
      if (random.integer(2) === 0) commit = last;
      const index = commit;
      if (index > 0) await wal.saveSnapshot({ index, term: termOf[index]!, confState: CONF_STATE });
    }
    if (random.integer(40) === 0) {
      last += 1 + random.integer(20);
      commit = last;
      termOf[last] = term;
      await wal.saveSnapshot({ index: last, term, confState: CONF_STATE });
      await wal.save({ term, vote: 1n, commit }, []);
    }
  }
  await wal.close();
}

test("a WAL opened with the tail from the snapshot search has the same contents as one read again from disk", async (t) => {
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  let reused = 0;
  let ofSeveralSegments = 0;
  for (let round = 0; round < 300; round++) {
    const random = new SeededRandom(seed + round);
    const s = await simulation(seed + round);
    const options = optionsOf(s, 16384);
    const check = async (): Promise<void> => {
      await writeLog(options, random);
      const plainly = await newestSnapshotEntry(options.fileSystem, DIRECTORY, {
        index: Number.MAX_SAFE_INTEGER,
        term: 0,
      });
      assert.ok(plainly.ok);
      // Nearly always pass the correct snapshot as the expected one.
      const expected =
        random.integer(10) === 0 ? { index: random.integer(300), term: random.integer(10) } : (plainly.snapshot ?? ALL);
      const newest = await newestSnapshotEntry(options.fileSystem, DIRECTORY, expected);
      assert.ok(newest.ok);
      assert.deepEqual(newest.snapshot, plainly.snapshot);
      const start = newest.snapshot ?? ALL;
      const plain = await Wal.open(options, start);
      if (plain.ok) await plain.wal.close();
      const { tail } = newest;
      const withTail = await Wal.open(options, start, undefined, tail);
      assert.equal(withTail.ok, plain.ok, `round ${round}`);
      if (!withTail.ok || !plain.ok) return;
      const whole = async ({ log, ...rest }: typeof plain.contents) => [
        rest,
        log.lastIndex,
        log.changes,
        await readEntries(options.fileSystem, log),
      ];
      assert.deepEqual(await whole(withTail.contents), await whole(plain.contents), `round ${round}`);
      assert.equal(withTail.wal.lastIndex, plain.wal.lastIndex);
      if (tail !== undefined && withTail.contents.log.changes === tail.collector.contents().log.changes) {
        reused++;
        if (tail.paths.length > 1) ofSeveralSegments++;
      }
      // The WAL accepts writes, which make the tail that was read stale.
      // Append after the log's last index, not after the last saved entry, which a later leader's snapshot may have
      // discarded (seed 208422).
      const index = withTail.contents.log.lastIndex + 1;
      const next: Entry = { type: 0, term: 99, index, data: new Uint8Array(3) };
      await withTail.wal.save({ term: 99, vote: 1n, commit: 0 }, [next]);
      await withTail.wal.close();
      const later = await Wal.open(options, start, undefined, tail);
      assert.ok(later.ok);
      assert.deepEqual((await readEntries(options.fileSystem, later.contents.log)).at(-1), next);
      await later.wal.close();
    };
    await s.clock.runUntil(check());
  }
  assert.ok(reused > 200, `${reused} logs were read once`);
  assert.ok(ofSeveralSegments > 20, `${ofSeveralSegments} of them have several segments`);
});

test("a snapshot is ignored if later entries reach its index, whichever segments they are in", async () => {
  for (const bytes of [10, 500, 4000]) {
    const s = await simulation(1);
    const check = async (): Promise<void> => {
      const wal = await Wal.create(optionsOf(s), METADATA);
      const own = { index: 3, term: 1, confState: CONF_STATE };
      const received = { ...own, index: 20 };
      await wal.save({ term: 1, vote: 1n, commit: 5 }, entries(1, 5));
      for (const snapshot of [own, received]) await wal.saveSnapshot(snapshot);
      for (let index = 6; index < 30; index++) {
        // Wait for the next segment to be prepared.
        await sleep(s.clock, 100);
        await wal.save({ term: 1, vote: 1n, commit: index }, entries(index, 1, 1, bytes));
      }
      await wal.close();
      for (const expected of [own, received]) {
        const newest = await newestSnapshotEntry(s.disk, DIRECTORY, expected);
        assert.deepEqual(newest.ok && newest.snapshot, own, `entries of ${bytes} bytes`);
      }
    };
    await s.clock.runUntil(check());
  }
});

test("a snapshot is ignored once an entry with exactly its index follows, even after a later snapshot was dropped", async () => {
  const s = await simulation(1);
  const check = async (): Promise<void> => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    const [own, ...received] = [3, 10, 20].map((index) => ({ index, term: 1, confState: CONF_STATE }));
    await wal.save({ term: 1, vote: 1n, commit: 5 }, entries(1, 14, 1, 1));
    for (const snapshot of [own!, ...received]) await wal.saveSnapshot(snapshot);
    await wal.save(undefined, entries(15, 1, 1, 1));
    await wal.save({ term: 2, vote: 1n, commit: 10 }, entries(10, 1, 2, 1));
    await wal.close();
    const newest = await newestSnapshotEntry(s.disk, DIRECTORY, ALL);
    assert.deepEqual(newest.ok && newest.snapshot, own);
  };
  await s.clock.runUntil(check());
});
