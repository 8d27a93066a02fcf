/** Shared setup for WAL tests: a simulated disk and clock, and shorthands to write and read entries. */

import assert from "node:assert/strict";
import { it } from "node:test";
import type { FileSystem } from "../../src/base/io/file-system.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import type { ConfState, Entry } from "../../src/base/proto/generated/raft.ts";
import { readEntries } from "../../src/etcd/disk/wal/outlined-entries.ts";
import { Wal } from "../../src/etcd/disk/wal/wal.ts";
import type { WalOptions } from "../../src/etcd/disk/wal/wal-options.ts";
import { readWal, type WalContents, type WalStart, type WholeContents } from "../../src/etcd/disk/wal/wal-reader.ts";
import { SimulatedClock } from "../sim/clock.ts";
import { SimulatedDisk } from "../sim/disk.ts";
import { SeededRandom } from "../sim/random.ts";

export const DIRECTORY = "/data/wal";
export const ALL: WalStart = { index: 0, term: 0 };
export const VOTE = 0x8899aabbccddeeffn;
export const METADATA: Uint8Array = Buffer.from("member and cluster");
export const CONF_STATE: ConfState = {
  voters: [VOTE],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

export interface Simulation {
  readonly clock: SimulatedClock;
  readonly random: SeededRandom;
  readonly disk: SimulatedDisk;
}

/** Creates a simulated clock, and a disk that has the parent folder of the WAL directory. */
export async function simulation(seed: number, latencyMs?: number): Promise<Simulation> {
  const clock = new SimulatedClock();
  const random = new SeededRandom(seed);
  const disk = new SimulatedDisk({ clock, random, ...(latencyMs === undefined ? {} : { latencyMs }) });
  await clock.runUntil(disk.makeDirectory("/data").then(() => disk.syncDirectory("/")));
  return { clock, random, disk };
}

/** A test that runs on the simulated clock. */
export function simulated(name: string, run: (s: Simulation) => Promise<void>, latencyMs?: number): void {
  it(name, async () => {
    const s = await simulation(1, latencyMs);
    await s.clock.runUntil(run(s));
  });
}

/** `fileSystem` replaces the simulated disk, for example with a crash image. */
export function optionsOf(s: Simulation, segmentBytes = 4096, fileSystem: FileSystem = s.disk): WalOptions {
  return { fileSystem, clock: s.clock, log: SILENT_LOGGER, directory: DIRECTORY, segmentBytes };
}

export function entry(index: number, term = 1, bytes = 30): Entry {
  return { type: 0, term, index, data: new Uint8Array(bytes).fill(1 + ((index + term) % 255)) };
}

export function entries(from: number, count: number, term = 1, bytes = 30): Entry[] {
  return Array.from({ length: count }, (_, i) => entry(from + i, term, bytes));
}

export async function contentsOf(fileSystem: FileSystem, start: WalStart = ALL): Promise<WholeContents> {
  const read = await readWal(fileSystem, DIRECTORY, start);
  assert.ok(read.ok, read.ok ? "" : JSON.stringify(read.problem));
  return read.contents;
}

export async function opened(
  options: WalOptions,
  start: WalStart = ALL,
): Promise<{ readonly wal: Wal; readonly contents: WholeContents }> {
  const result = await Wal.open(options, start);
  assert.ok(result.ok, result.ok ? "" : JSON.stringify(result.problem));
  return { wal: result.wal, contents: await withEntries(options.fileSystem, result.contents) };
}

export async function withEntries(fileSystem: FileSystem, contents: WalContents): Promise<WholeContents> {
  return { ...contents, entries: await readEntries(fileSystem, contents.log) };
}

/** A short text for each entry, for comparisons with readable diffs. */
export const plain = (list: readonly Entry[]): string[] =>
  list.map((e) => `${e.term}/${e.index}:${e.data.length}:${e.data[0]}`);
