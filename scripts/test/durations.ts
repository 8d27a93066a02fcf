/** Reads and writes test/durations.txt: the seconds and the path of each test file that takes a second or more. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readRepositoryFile, repository } from "../../test/support/repository.ts";

const FILE = "test/durations.txt";
const HEADER = "# The seconds that each test file takes, if it takes one or more. Written by `npm test -- --record`.\n";

export function readDurations(): Map<string, number> {
  const rows = readRepositoryFile(FILE).matchAll(/^ *(\d+) (.+)$/gm);
  return new Map(rows.map(([, seconds, path]) => [path!, Number(seconds)]));
}

/** Replaces the durations of the measured files, and drops those of files that are gone. */
export function recordDurations(measured: ReadonlyMap<string, number>): void {
  const rows = [...new Map([...readDurations(), ...measured])]
    .filter(([path, seconds]) => seconds >= 1 && existsSync(join(repository, path)))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([path, seconds]) => `${seconds.toFixed(0).padStart(4)} ${path}\n`);
  writeFileSync(join(repository, FILE), HEADER + rows.join(""));
}
