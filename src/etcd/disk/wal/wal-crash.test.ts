/** Crashes the WAL at every operation. Acknowledged saves must survive, and the WAL must remain writable. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { SimulatedDisk } from "../../../../test/sim/disk.ts";
import type { SeededRandom } from "../../../../test/sim/random.ts";
import {
  ALL,
  contentsOf,
  DIRECTORY,
  entry,
  METADATA,
  opened,
  optionsOf,
  plain,
  simulation,
  VOTE,
} from "../../../../test/support/simulated-wal.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import { SECTOR_BYTES } from "./format/record.ts";
import { readEntries } from "./outlined-entries.ts";
import { repairWal } from "./repair.ts";
import { Wal } from "./wal.ts";
import type { WalOptions } from "./wal-options.ts";
import { walExists } from "./wal-reader.ts";

interface Model {
  /** The whole Raft log after each call to save, in order. */
  readonly states: { readonly log: readonly Entry[]; readonly term: number }[];
  /** Number of states whose save resolved. */
  acknowledged: number;
  created: boolean;
}

/** Appends entries with up to three saves in flight, and sometimes overwrites the last entries with a new term. */
async function workload(options: WalOptions, random: SeededRandom, model: Model): Promise<void> {
  const wal = await Wal.create(options, METADATA);
  model.created = true;
  let log: Entry[] = [];
  let term = 1;
  const underWay: Promise<void>[] = [];
  for (let step = 0; step < 40; step++) {
    if (random.chance(0.15)) {
      term++;
      log = log.slice(0, Math.max(0, log.length - random.integer(3)));
    }
    const added: Entry[] = [];
    for (let i = random.integer(4); i >= 0; i--)
      added.push(entry(log.length + added.length + 1, term, random.integer(400)));
    log = [...log, ...added];
    model.states.push({ log, term });
    const number = model.states.length;
    underWay.push(
      Promise.resolve(wal.append({ term, vote: VOTE, commit: 0 }, added, true)).then(() => {
        model.acknowledged = number;
      }),
    );
    if (underWay.length > random.integer(3)) await Promise.all(underWay.splice(0));
  }
  await Promise.all(underWay);
  await wal.close();
}

const text = (log: readonly Entry[]): string => plain(log).join(" ");

/**
 * Runs the workload until the given number of disk operations have started, then crashes and checks the recovered WAL.
 * Returns true if the workload finished first.
 */
async function crashAfter(operations: number, seed: number, powerLoss: boolean, noSync = false): Promise<boolean> {
  const s = await simulation(seed);
  const { clock, random, disk } = s;
  const model: Model = { states: [], acknowledged: 0, created: false };
  let ended = false;
  const run = workload({ ...optionsOf(s), noSync }, random.fork(), model).then(() => {
    ended = true;
  });
  run.catch(assert.fail);
  while (!ended && disk.operations < operations) await clock.step();
  const after = disk.crash({ powerLoss });
  const where = `seed ${seed}, crash at operation ${operations}, power loss ${powerLoss}`;

  await clock.runUntil(
    (async () => {
      if (!(await walExists(after, DIRECTORY))) {
        assert.ok(!model.created, `${where}: the log is gone`);
        return;
      }
      const options = optionsOf(s, 4096, after);
      let result = await Wal.open(options, ALL);
      if (!result.ok) {
        assert.equal(result.problem.kind, "torn", `${where}: ${JSON.stringify(result.problem)}`);
        const repaired = await repairWal(after, DIRECTORY, SILENT_LOGGER);
        assert.ok(repaired.ok, where);
        result = await Wal.open(options, ALL);
      }
      assert.ok(result.ok, `${where}: ${result.ok ? "" : JSON.stringify(result.problem)}`);
      const { wal } = result;
      const contents = { ...result.contents, entries: await readEntries(options.fileSystem, result.contents.log) };
      const found = text(contents.entries);
      // The recovered log must be the state after the last acknowledged save or a later one, or between two such
      // states.
      const from = Math.max(0, model.acknowledged - 1);
      const fits = model.states.slice(from).some(({ log }, i) => {
        const acknowledged = i === 0 && model.acknowledged > 0;
        if (acknowledged) return found === text(log);
        return text(log).startsWith(found) && extendsPrevious(contents.entries, model.states[from + i - 1]?.log ?? []);
      });
      assert.ok(
        fits || (model.acknowledged === 0 && contents.entries.length === 0),
        `${where}: found ${found}, acknowledged ${model.acknowledged}: ${text(model.states[from]?.log ?? [])}`,
      );
      const acknowledgedTerm = model.acknowledged === 0 ? 0 : model.states[model.acknowledged - 1]!.term;
      assert.ok((contents.hardState?.term ?? 0) >= acknowledgedTerm, where);
      // The recovered WAL must be writable and durable: both the recovered entries and a new one survive a power loss.
      const next = entry(contents.entries.length + 1, 100, 50);
      await wal.save({ term: 100, vote: VOTE, commit: 0 }, [next]);
      await wal.close();
      assert.equal(text((await contentsOf(after.crash())).entries), text([...contents.entries, next]), where);
    })(),
  );
  return ended;
}

/** An overwriting entry truncates the log, so all entries after the common prefix must be new. */
function extendsPrevious(found: readonly Entry[], previous: readonly Entry[]): boolean {
  const lastTerm = found.at(-1)?.term ?? 0;
  const previousTerm = previous.at(-1)?.term ?? 0;
  return lastTerm > previousTerm || found.length >= previous.length || text(previous).startsWith(text(found));
}

/** Creates a WAL whose first segment has the remains of an old torn write after its header. */
async function createOverTornWrite(options: WalOptions): Promise<void> {
  await (await Wal.create(options, METADATA)).close();
  const [name] = await options.fileSystem.list(DIRECTORY);
  const file = await options.fileSystem.open(`${DIRECTORY}/${name}`, "write");
  await file.writevDurable([new Uint8Array(600_000 - SECTOR_BYTES).fill(17)], SECTOR_BYTES);
  await file.close();
}

describe("a crash at every operation", () => {
  for (const powerLoss of [true, false])
    it(`loses no acknowledged save and leaves a writable WAL (${powerLoss ? "power loss" : "killed"})`, async () => {
      for (const seed of powerLoss ? [1, 2, 3] : [4]) {
        let operations = 1;
        while (!(await crashAfter(operations, seed * 1000 + operations, powerLoss))) operations++;
        assert.ok(operations > 100, `only ${operations} operations`);
      }
    });

  it("overwrites the remains of a torn write far past the end, and leaves the WAL readable after every save", async () => {
    for (const noSync of [false, true]) {
      const s = await simulation(31, 0.2);
      const { clock, random, disk } = s;
      const options = { ...optionsOf(s, 600_000), noSync };
      await clock.runUntil(
        (async () => {
          await createOverTornWrite(options);
          const { wal } = await opened(options);
          for (let index = 1; index <= 700; index++) {
            // The sizes vary so that records end at every multiple of 8 within a sector, including the end of the
            // zeroed range.
            await wal.append(undefined, [entry(index, 1, 700 + random.integer(64))], index % 3 !== 0);
            if (index % 10 !== 0 && index < 300) continue;
            assert.equal((await contentsOf(disk)).entries.length, index);
          }
          await wal.close();
        })(),
      );
    }
  });

  it("leaves a torn write, not damage, on top of the remains of an older torn write", async () => {
    let torn = 0;
    for (let seed = 1; seed <= 60; seed++) {
      const s = await simulation(seed);
      const { clock, random, disk } = s;
      await clock.runUntil(createOverTornWrite(optionsOf(s, 600_000)));
      const writes = async (): Promise<void> => {
        const { wal } = await opened(optionsOf(s, 600_000));
        for (let index = 1; index < 20; index++) await wal.save(undefined, [entry(index, 1, 20_000)]);
      };
      const operations = disk.operations + random.integer(50);
      let ended = false;
      writes().then(() => {
        ended = true;
      }, assert.fail);
      while (!ended && disk.operations < operations) await clock.step();
      const after = disk.crash();
      const found = await clock.runUntil(Wal.open(optionsOf(s, 600_000, after), ALL));
      if (found.ok) continue;
      assert.equal(found.problem.kind, "torn", `seed ${seed}: ${JSON.stringify(found.problem)}`);
      torn++;
    }
    assert.ok(torn > 5, String(torn));
  });

  it("keeps the records after a failed disk write whose pages the OS marked as clean", async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const s = await simulation(seed);
      const { clock, disk } = s;
      const found = await clock.runUntil(
        (async () => {
          const wal = await Wal.create(optionsOf(s, 600_000), METADATA);
          for (let index = 1; index <= 5; index++) await wal.save(undefined, [entry(index, 1, 1000)]);
          disk.inject({ operations: ["datasync"], path: ".wal", code: "EIO" });
          await assert.rejects(wal.save(undefined, [entry(6, 1, 20_000)]));
          const next = disk.crash({ powerLoss: false });
          const again = await opened(optionsOf(s, 600_000, next));
          await again.wal.save(undefined, [entry(again.wal.lastIndex + 1, 1, 1000)]);
          return (await contentsOf(next.crash())).entries.length;
        })(),
      );
      assert.equal(found, 7, `seed ${seed}`);
    }
  });

  it("keeps the records after a failed write of any length, whether or not the applied index is known at startup", async () => {
    for (const applied of [undefined, { index: 5, isRequired: () => false }]) {
      for (let seed = 1; seed <= 4; seed++) {
        const s = await simulation(seed);
        const found = await s.clock.runUntil(
          (async () => {
            const wal = await Wal.create(optionsOf(s, 4_000_000), METADATA);
            for (let index = 1; index <= 5; index++) await wal.save(undefined, [entry(index, 1, 1000)]);
            s.disk.inject({ operations: ["datasync"], path: ".wal", code: "EIO" });
            await assert.rejects(wal.save(undefined, [entry(6, 1, 1_500_000), entry(7, 1, 1_000_000)]));
            const next = s.disk.crash({ powerLoss: false });
            const again = await Wal.open(optionsOf(s, 4_000_000, next), ALL, applied);
            assert.ok(again.ok, "it opens");
            await again.wal.save(undefined, [entry(8, 1, 1000)]);
            return (await contentsOf(next.crash())).entries.length;
          })(),
        );
        assert.equal(found, 8, `applied ${applied?.index}, seed ${seed}`);
      }
    }
  });

  it("keeps the records after a failed write whose first entries an etcd follower had already applied", async () => {
    // etcd's batch is one entry of any size, or as many entries as add up to 1 MiB.
    for (const sizes of [[1_500_000], [400_000, 300_000, 300_000], Array.from({ length: 20_000 }, () => 30)]) {
      const s = await simulation(1);
      const last = 1 + sizes.length;
      const steps = async (): Promise<number> => {
        const wal = await Wal.create(optionsOf(s, 4_000_000), METADATA);
        await wal.save(undefined, [entry(1, 1, 1000)]);
        s.disk.inject({ operations: ["datasync"], path: ".wal", code: "EIO" });
        const refused = sizes.map((bytes, i) => entry(2 + i, 1, bytes));
        await assert.rejects(wal.save(undefined, refused));
        const next = s.disk.crash({ powerLoss: false });
        const again = await Wal.open(optionsOf(s, 4_000_000, next), ALL, { index: last, isRequired: () => false });
        assert.ok(again.ok, "it opens");
        await again.wal.save(undefined, [entry(last + 1, 1, 1000)]);
        return (await contentsOf(next.crash())).entries.length;
      };
      assert.equal(await s.clock.runUntil(steps()), last + 1, `${sizes.length} entries`);
    }
  });

  it("keeps the records after a failed write in which a later leader replaced entries of the same write", async () => {
    const s = await simulation(1);
    const steps = async (): Promise<number> => {
      const wal = await Wal.create(optionsOf(s, 4_000_000), METADATA);
      await wal.save(undefined, [entry(1, 1, 1000)]);
      s.disk.inject({ operations: ["datasync"], path: ".wal", code: "EIO" });
      await assert.rejects(wal.save(undefined, [entry(2, 1, 2_000_000), entry(2, 2, 1000)]));
      const next = s.disk.crash({ powerLoss: false });
      const again = await Wal.open(optionsOf(s, 4_000_000, next), ALL, { index: 1, isRequired: () => false });
      assert.ok(again.ok, "it opens");
      await again.wal.save(undefined, [entry(3, 2, 1000)]);
      return (await contentsOf(next.crash())).entries.length;
    };
    assert.equal(await s.clock.runUntil(steps()), 3);
  });

  it("does not rewrite applied entries at startup, except for a margin", async () => {
    const s = await simulation(1);
    const operationsOfStart = async (index: number): Promise<number> => {
      const before = s.disk.operations;
      const again = await Wal.open(optionsOf(s, 9_000_000), ALL, { index, isRequired: () => false });
      assert.ok(again.ok, "it opens");
      await again.wal.close();
      return s.disk.operations - before;
    };
    const steps = async (): Promise<void> => {
      const wal = await Wal.create(optionsOf(s, 9_000_000), METADATA);
      for (let index = 1; index <= 8; index++) await wal.save(undefined, [entry(index, 1, 1_000_000)]);
      await wal.close();
      const spared = (await operationsOfStart(0)) - (await operationsOfStart(8));
      assert.ok(spared >= 6, `${spared} operations fewer for 8 MB`);
    };
    await s.clock.runUntil(steps());
  });

  it("loses saves when nothing is synced (control)", async () => {
    await assert.rejects(async () => {
      for (let operations = 30; operations < 80; operations++) await crashAfter(operations, operations, true, true);
    }, assert.AssertionError);
  });
});

/**
 * Returns the contents recovered after a power loss at the given operation. With `again`, the recovery itself loses
 * power after that many operations and is restarted.
 */
async function recoveredAfter(
  operations: number,
  seed: number,
  again: number | undefined,
): Promise<string | undefined> {
  const s = await simulation(seed);
  const { clock, random, disk } = s;
  workload(optionsOf(s), random.fork(), { states: [], acknowledged: 0, created: false }).catch(assert.fail);
  while (disk.operations < operations) await clock.step();
  let found = disk.crash();
  const recover = async (fileSystem: SimulatedDisk): Promise<string> => {
    const options = optionsOf(s, 4096, fileSystem);
    let result = await Wal.open(options, ALL);
    if (!result.ok) {
      assert.equal(result.problem.kind, "torn");
      assert.ok((await repairWal(fileSystem, DIRECTORY, SILENT_LOGGER)).ok);
      result = await Wal.open(options, ALL);
    }
    assert.ok(result.ok);
    await result.wal.close();
    return `${text(await readEntries(fileSystem, result.contents.log))} ${result.contents.hardState?.term}`;
  };
  if (again !== undefined) {
    let ended = false;
    recover(found).then(() => {
      ended = true;
    }, assert.fail);
    while (!ended && found.operations < again) await clock.step();
    if (ended) return undefined;
    found = found.crash();
  }
  return clock.runUntil(recover(found));
}

describe("a crash during recovery", () => {
  it("does not change the contents that are finally recovered", async () => {
    let recoveries = 0;
    for (let seed = 1; seed <= 12; seed++) {
      const operations = 40 + seed * 5;
      const expected = await recoveredAfter(operations, seed, undefined);
      for (let again = 1; ; again++) {
        const recovered = await recoveredAfter(operations, seed, again);
        if (recovered === undefined) break;
        assert.equal(recovered, expected, `seed ${seed}, recovery crashed at operation ${again}`);
        recoveries++;
      }
    }
    assert.ok(recoveries > 200, String(recoveries));
  });
});
