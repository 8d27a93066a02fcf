/**
 * The cost of continuous backup. Measures the put rate, the writes that a kill loses, and the speed and memory of a
 * restore.
 *
 *   npm run bench -- continuous-backup [--puts 20000] [--rounds 3] [--recipient age1... --identity FILE]
 *
 * All loads are puts of 256 bytes to 10,000 keys from 100 clients, on one member with a directory store.
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { listArchive } from "../src/recovery/backup/archive/catalog.ts";
import type { Point } from "../src/recovery/backup/archive/object-names.ts";
import { openArchive } from "../src/recovery/backup/open-archive.ts";
import { median, recordFigures } from "./figures.ts";
import { killAll, REAL_ETCD, type Server, sleep, start, startLoad, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    puts: { type: "string", default: "20000" },
    rounds: { type: "string", default: "3" },
    recipient: { type: "string", default: "" },
    identity: { type: "string", default: "" },
  },
});
const PUTS = Number(options.puts);
const LOAD = ["put", "--clients=100", "--conns=10", "--val-size=256", "--key-space-size=10000"];
const OURS = [process.execPath, "dist/cli/etcd.js"];
const ARCHIVE = `file://${work}/archive`;
const PRINT_PEAK = 'data:text/javascript,process.on("exit",()=>console.log("peak",process.resourceUsage().maxRSS))';
const run = promisify(execFile);

async function putsPerSecond({ port }: Server, puts: number): Promise<number> {
  const { stdout } = await run(join(dirname(REAL_ETCD), "benchmark"), [
    ...LOAD,
    `--endpoints=127.0.0.1:${port}`,
    `--total=${puts}`,
  ]);
  return Number(/Requests\/sec:\s*([\d.]+)/.exec(stdout)![1]);
}

/** Waits until the archive reaches `revision`, and returns its newest restorable point. */
async function archived(revision: number): Promise<Point> {
  for (const archive = await openArchive(ARCHIVE, { mayBeMissing: true }); ; await sleep(100)) {
    const newest = (await listArchive(archive)).histories[0]?.periods.at(-1)?.to;
    if (newest !== undefined && newest.revision >= revision) return newest;
  }
}

/** Times the whole command, including the start of the program. */
async function restore(puts: number): Promise<{ seconds: number; peakMiB: number }> {
  const flags = [`--to-revision=${puts + 1}`, `--output=${work}/${puts}.db`, `--identity=${options.identity}`];
  const startMs = performance.now();
  const { stdout } = await run(process.execPath, [
    "--import",
    PRINT_PEAK,
    "dist/cli/etcdutl.js",
    "backup",
    "restore",
    ARCHIVE,
    ...flags,
  ]);
  return { seconds: (performance.now() - startMs) / 1000, peakMiB: Number(/peak (\d+)/.exec(stdout)![1]) / 1024 };
}

try {
  const etcd = await start("etcd", [REAL_ETCD], 23790);
  const etcdRate = await putsPerSecond(etcd, 3 * PUTS);
  await killAll();
  const plain = await start("plain", OURS, 23690);
  const shipping = await start(
    "shipping",
    [...OURS, `--backup-url=${ARCHIVE}`, ...(options.recipient ? [`--backup-recipient=${options.recipient}`] : [])],
    23692,
  );
  await archived(1);
  for (const server of [plain, shipping]) await putsPerSecond(server, PUTS);
  const ratios: number[] = [];
  for (let round = 0; round < Number(options.rounds); round++) {
    // The last upload of one round must not slow down the other server.
    await sleep(1200);
    const without = await putsPerSecond(plain, 4 * PUTS);
    ratios.push((await putsPerSecond(shipping, 4 * PUTS)) / without);
    recordFigures("ours", { "put rate with / without": ratios.at(-1)! });
  }
  console.log(`put rate with backup / without: ${median(ratios)} (target: at least 0.9)`);

  startLoad(shipping, LOAD);
  await archived(Math.max(10, 2 + 4 * ratios.length) * PUTS + 1);
  let lagMs = 0;
  for (let sample = 0; sample < 40; sample++, await sleep(70))
    lagMs = Math.max(lagMs, Date.now() - (await archived(1)).timeMs);
  recordFigures("ours", { "longest lag ms": lagMs });
  const killedMs = Date.now();
  await killAll();
  console.log(
    `writes lost by a kill: ${killedMs - (await archived(1)).timeMs} ms; longest lag before it: ${lagMs} ms (target: at most 2000)`,
  );

  console.log(`etcd takes ${etcdRate.toFixed(0)} puts/s`);
  console.log("| replayed puts | s | times etcd's rate (target: at least 5) | peak MiB |");
  for (const puts of [0, PUTS, 10 * PUTS]) {
    const { seconds, peakMiB } = await restore(puts);
    if (puts > PUTS) recordFigures("ours", { "longest restore: s": seconds, "longest restore: peak MiB": peakMiB });
    console.log(
      `| ${puts} | ${seconds.toFixed(2)} | ${(puts / seconds / etcdRate).toFixed(1)} | ${peakMiB.toFixed(0)} |`,
    );
  }
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
