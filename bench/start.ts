/**
 * The start time of an embedded member. Calls `startEtcd()` of the built package, each round in a new process.
 *
 *     npm run build && node bench/start.ts [--rounds 7]
 *
 * Prints medians and ranges in milliseconds: the import, the first start (V8 compiles most of the server in it), and
 * the later ones with a new temporary folder and with one that holds data. Bar: a start in less than 100 ms.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { repository } from "../test/real/reference.ts";

const { values } = parseArgs({ options: { rounds: { type: "string", default: "7" } } });

const PROGRAM = `
const [library, dataDir] = process.argv.slice(1);
const times = {};
const timed = async (name, run) => {
  const start = performance.now();
  const result = await run();
  (times[name] ??= []).push(performance.now() - start);
  return result;
};
const { startEtcd } = await timed("import", () => import(library));
await (await timed("first start", () => startEtcd())).close();
await (await startEtcd({ dataDir })).close();
for (let i = 0; i < 8; i++) {
  await (await timed("new folder", () => startEtcd())).close();
  await (await timed("folder with data", () => startEtcd({ dataDir }))).close();
}
console.log(JSON.stringify(times));
`;

const samples = new Map<string, number[]>();
const folder = mkdtempSync(join(tmpdir(), "etcd-ts-start-"));
try {
  for (let round = 0; round < Number(values.rounds); round++) {
    const library = pathToFileURL(join(repository, "dist/server/index.mjs")).href;
    const args = ["--input-type=module", "--eval", PROGRAM, library, join(folder, String(round))];
    const times = JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" })) as Record<string, number[]>;
    for (const [name, list] of Object.entries(times)) samples.set(name, [...(samples.get(name) ?? []), ...list]);
  }
} finally {
  rmSync(folder, { recursive: true });
}
for (const [name, list] of samples) {
  const sorted = list.toSorted((a, b) => a - b);
  const at = (share: number): string => sorted[Math.floor((sorted.length - 1) * share)]!.toFixed(0);
  console.log(`${name}: median ${at(0.5)}, ${at(0)} to ${at(1)} ms (${list.length})`);
}
