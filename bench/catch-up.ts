/**
 * How a member of a busy cluster catches up over a slow link, compared with etcd. The member returns once after 20 s,
 * and once with its data wiped.
 *
 *   npm run bench -- catch-up [--pods 40000] [--pod-bytes 20000] [--rate 500] [--megabytes 512] [--link-megabytes 20]
 *                             [--away-seconds 20] [--patience-seconds 240] [--only etcd|etcd-ts] [--others etcd]
 *                             [--skip-wipe] [--node PATH] [--dist DIST] [--logs FOLDER]
 *
 * Three members hold 800 MB. An API server updates pods and node leases in turn at the other two, 10 kB on average.
 * These two are etcd-ts, unless --others says etcd. etcd has no memory limit. The restarted member should need no
 * snapshot, and the wiped one exactly one. Needs root, `tc` and control groups of version 1.
 *
 * Programs: etcd kubeload node-26 namespaces
 */
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { NamespaceNetwork } from "../test/real/member-network.ts";
import type { Kind } from "../test/real/process-cluster.ts";
import { temporaryFolder } from "../test/real/reference.ts";
import { ApiServers } from "./busy/api-servers.ts";
import { BusyCluster, kindsOf, type Return, returnText } from "./busy/busy-cluster.ts";
import { loadPods } from "./busy/pod-database.ts";

const { values: options } = parseArgs({
  options: {
    pods: { type: "string", default: "40000" },
    "pod-bytes": { type: "string", default: "20000" },
    rate: { type: "string", default: "500" },
    megabytes: { type: "string", default: "512" },
    "link-megabytes": { type: "string", default: "20" },
    "away-seconds": { type: "string", default: "20" },
    "patience-seconds": { type: "string", default: "240" },
    only: { type: "string" },
    others: { type: "string", default: "etcd-ts" },
    "skip-wipe": { type: "boolean", default: false },
    node: { type: "string", default: process.execPath },
    dist: { type: "string", default: "dist" },
    logs: { type: "string" },
  },
});
const WARM_UP_MS = 5000;
const podBytes = Number(options["pod-bytes"]);
const [, others] = kindsOf(options.others)[0]!;

async function measure(kind: Kind, database: string): Promise<void> {
  const network = new NamespaceNetwork();
  const cluster = new BusyCluster({
    kinds: [others, others, kind],
    database,
    network,
    megabytes: Number(options.megabytes),
    ours: [options.node, resolve(options.dist, "cli/etcd.js")],
    patienceMs: Number(options["patience-seconds"]) * 1000,
    logs: options.logs,
  });
  let load: ApiServers | undefined;
  try {
    await cluster.start();
    const { members, endpoints } = cluster.processes;
    const member = members[2]!;
    await cluster.processes.moveLeader(members[0]!);
    network.throttle(member.at, Number(options["link-megabytes"]) * 1e6);
    load = await ApiServers.start(endpoints.slice(0, 2), { podBytes, rate: Number(options.rate), apiServers: 1 });
    const fromMs = Date.now();
    await sleep(WARM_UP_MS);
    const report = (outage: string, result: Return): void => {
      console.log(`${outage}: ${returnText(result)}`);
      if (Number.isNaN(result.seconds)) process.exitCode = 1;
    };
    const awaySeconds = Number(options["away-seconds"]);
    report(`${awaySeconds} s away`, await cluster.restart(member, awaySeconds * 1000));
    if (!options["skip-wipe"]) report("wiped", await cluster.wipe(member));
    const toMs = Date.now();
    await load.stop();
    const { updatesPerSecond, p99Ms, longestMs } = load.traffic({ fromMs, toMs });
    console.log(
      `updates: ${updatesPerSecond.toFixed(0)}/s, p99 ${p99Ms.toFixed(0)} ms, max ${longestMs.toFixed(0)} ms`,
    );
    console.log(`failed requests: ${load.failures().join("; ") || "none"}`);
    console.log(`peak anonymous MiB: ${cluster.peakBytes.map((bytes) => Math.round(bytes / 2 ** 20)).join(", ")}`);
  } finally {
    load?.kill();
    await cluster.close();
  }
}

const subjects = kindsOf(options.only);
const folder = temporaryFolder("pods");
try {
  const database = join(folder.path, "db");
  await loadPods(others, { pods: Number(options.pods), podBytes }, database);
  for (const [title, kind] of subjects) {
    console.log(`\n${title} as the member that returns, beside ${options.others}`);
    await measure(kind, database);
  }
} finally {
  folder.remove();
}
