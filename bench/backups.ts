/**
 * Put latency while a backup is saved and restored on the member's own disk. Control plane hosts do that. Each server
 * is measured with its own tools, and etcd-ts also with etcd's.
 *
 *   node bench/backups.ts [--megabytes 1000] [--rounds 5] [--ours DIST]...
 *
 * Needs dist/ (npm run build), the reference programs, and disk space for one database per server and two more. Prints
 * the median and the range of the rounds. Linux.
 */
import { execFile } from "node:child_process";
import { rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { cpuSeconds, quantile, spread } from "./figures.ts";
import { fill, killAll, REAL_ETCD, type Server, start, work } from "./measured-server.ts";
import { writeDuring } from "./write-during.ts";

const { values: options } = parseArgs({
  options: {
    megabytes: { type: "string", default: "1000" },
    rounds: { type: "string", default: "5" },
    ours: { type: "string", multiple: true, default: ["dist"] },
  },
});
const LOAD = { putsPerSecond: 200, valueBytes: 200 };
const VALUE = new Uint8Array(4000).fill(120);
const BACKUP = join(work, "backup.db");
const RESTORED = join(work, "restored");
const run = promisify(execFile);

/** The command that starts the program of this name. */
type Programs = (name: string) => string[];

const official: Programs = (name) => [join(dirname(REAL_ETCD), name)];

/**
 * For each row and round: the duration and the server's CPU time in seconds, and the writer's median and longest
 * latency in milliseconds.
 */
const rows = new Map<string, number[][]>();

async function filled(name: string, programs: Programs, port: number): Promise<Server> {
  const server = await start(name, programs("etcd"), port);
  const keys = Math.ceil((Number(options.megabytes) * 1e6) / VALUE.length);
  await fill(server, keys, (i) => ({ key: Buffer.from(`/registry/pods/${i}`), value: VALUE }));
  return server;
}

async function measure(row: string, server: Server, [program, ...args]: readonly string[]): Promise<void> {
  // Flushes the previous step's writes, so that they do not count against this one.
  await run("sync", ["--file-system", work]);
  const seconds: number[] = [];
  const { latencies, failures } = await writeDuring(server, LOAD, async () => {
    const [startMs, cpuBefore] = [performance.now(), cpuSeconds(server)];
    await run(program!, args);
    seconds.push((performance.now() - startMs) / 1000, cpuSeconds(server) - cpuBefore);
  });
  if (failures > 0) console.log(`${row}: ${failures} puts failed`);
  rows.set(row, [...(rows.get(row) ?? []), [...seconds, quantile(latencies, 0.5), quantile(latencies, 1)]]);
}

try {
  const cases = [{ title: "etcd", server: await filled("etcd", official, 23790), programs: official }];
  for (const [i, dist] of options.ours.entries()) {
    const programs: Programs = (name) => [process.execPath, join(dist, "cli", `${name}.js`)];
    const server = await filled(`ours${i}`, programs, 23690 + 2 * i);
    cases.push(
      { title: `${dist} with etcd's programs`, server, programs: official },
      { title: dist, server, programs },
    );
  }
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const { title, server, programs } of round % 2 === 0 ? cases : cases.toReversed()) {
      for (const path of [BACKUP, RESTORED]) rmSync(path, { recursive: true, force: true });
      const save = ["snapshot", "save", BACKUP, `--endpoints=127.0.0.1:${server.port}`];
      await measure(`save, ${title}`, server, [...programs("etcdctl"), ...save]);
      const restore = ["snapshot", "restore", BACKUP, `--data-dir=${RESTORED}`];
      await measure(`restore, ${title}`, server, [...programs("etcdutl"), ...restore]);
    }
  }
  const megabytes = Math.round(statSync(BACKUP).size / 1e6);
  console.log(`| backup of ${megabytes} MB | s | server's CPU, s | median put, ms | longest put, ms |`);
  for (const [row, rounds] of rows)
    console.log(`| ${row} | ${rounds[0]!.map((_, i) => spread(rounds.map((each) => each[i]!))).join(" | ")} |`);
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
