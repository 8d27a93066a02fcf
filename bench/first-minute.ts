/**
 * Put latency after a start on a data directory that etcd wrote. During that time our member rewrites the database to
 * add checksums.
 *
 *   npm run bench -- first-minute [--keys 3000000] [--seconds 60] [--ours DIST]...
 *
 * Each server starts on its own copy. etcd-ts is measured for `--seconds`, or until its rewrite has finished if that is
 * later. The longest sync is measured on an unrelated file, to distinguish a stalled disk from a stalled server. Linux.
 */
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { printBesideEtcd, quantile } from "./figures.ts";
import { etcdAndBuilds, fill, killAll, REAL_ETCD, type Server, sleep, start, stop, work } from "./measured-server.ts";
import { scatteredPodKey } from "./scattered.ts";
import { writeDuring } from "./write-during.ts";

const { values: options } = parseArgs({
  options: {
    keys: { type: "string", default: "3000000" },
    seconds: { type: "string", default: "60" },
    ours: { type: "string", multiple: true, default: ["dist"] },
  },
});
const PORT = 23_950;
const LOAD = { putsPerSecond: 200, valueBytes: 500 };

async function load(keys: number): Promise<void> {
  const server = await start("loaded", [REAL_ETCD], PORT);
  const value = new Uint8Array(LOAD.valueBytes).fill(120);
  await fill(server, keys, (i) => ({ key: scatteredPodKey(i), value }));
  await stop(server);
}

async function lacksChecksums({ port }: Server): Promise<boolean> {
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return metrics.includes("\netcd_ts_disk_database_checksummed 0");
}

async function measure(command: readonly string[]): Promise<Record<string, number>> {
  execFileSync("cp", ["-a", join(work, "loaded"), join(work, "data")]);
  execFileSync("sync");
  const server = await start("data", command, PORT);
  const startMs = performance.now();
  let rewrittenMs = 0;
  const { latencies, failures, syncMs } = await writeDuring(server, LOAD, async () => {
    const minimum = sleep(Number(options.seconds) * 1000);
    for (; await lacksChecksums(server); await sleep(2000)) rewrittenMs = performance.now() - startMs;
    // The old file is freed after the switch.
    await Promise.all([minimum, sleep(3000)]);
  });
  await killAll();
  rmSync(join(work, "data"), { recursive: true });
  if (failures > 0) throw new Error(`${failures} puts failed`);
  return {
    "put p99, ms": quantile(latencies, 0.99),
    "longest put, ms": latencies.at(-1)!,
    "longest sync, ms": syncMs,
    "rewritten after, s": rewrittenMs / 1000,
  };
}

try {
  await load(Number(options.keys));
  const subjects = etcdAndBuilds(options.ours);
  const results: Record<string, number>[] = [];
  for (const { command } of subjects) results.push(await measure(command));
  printBesideEtcd(`${options.keys} keys`, subjects, results);
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
