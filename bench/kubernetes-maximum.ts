/**
 * The load of the largest supported Kubernetes cluster, compared with etcd. The run includes a rolling restart,
 * maintenance and a wiped member.
 *
 *   npm run bench -- kubernetes-maximum [--pods 150000] [--pod-bytes 20000] [--rate 1000] [--megabytes 1024]
 *                                       [--seconds 20] [--away-seconds 5] [--patience-seconds 240]
 *                                       [--only etcd|etcd-ts] [--node PATH] [--dist DIST] [--logs FOLDER]
 *
 * Three API servers know all three members, and send what kubeload/main.go describes, without TLS. Pods have 8 to
 * 32 kB. If the machine cannot carry --rate, the rate is what it carries. Our members have --megabytes of memory each.
 * etcd has no limit, and the peak shows what it needs. Exits with 1 if etcd-ts fails a request or loses a member.
 * Needs root, control groups of version 1, and free disk space of 12 times the pods (36 GB).
 *
 * Programs: etcd kubeload node-26
 */
import { rmSync, statfsSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { reasonOf } from "../src/base/errors/failure-reason.ts";
import type { Kind } from "../test/real/process-cluster.ts";
import { temporaryFolder } from "../test/real/reference.ts";
import { ApiServers } from "./busy/api-servers.ts";
import { BusyCluster, kindsOf, type Return, returnText } from "./busy/busy-cluster.ts";
import { loadPods } from "./busy/pod-database.ts";

const { values: options } = parseArgs({
  options: {
    pods: { type: "string", default: "150000" },
    "pod-bytes": { type: "string", default: "20000" },
    rate: { type: "string", default: "1000" },
    megabytes: { type: "string", default: "1024" },
    seconds: { type: "string", default: "20" },
    "away-seconds": { type: "string", default: "5" },
    "patience-seconds": { type: "string", default: "240" },
    only: { type: "string" },
    node: { type: "string", default: process.execPath },
    dist: { type: "string", default: "dist" },
    logs: { type: "string" },
  },
});
const DISK_BYTES_PER_POD_BYTE = 12;
const size = { pods: Number(options.pods), podBytes: Number(options["pod-bytes"]) };

/** Resolves with a note on the outcome, and rejects if the step has failed. */
type Step = [name: string, run: () => Promise<string>];

interface Outcome {
  readonly name: string;
  readonly fromMs: number;
  readonly toMs: number;
  readonly note: string;
}

function returned(result: Return): string {
  if (Number.isNaN(result.seconds)) throw new Error(returnText(result));
  return returnText(result);
}

function stepsOf(cluster: BusyCluster): Step[] {
  const { members } = cluster.processes;
  const awayMs = Number(options["away-seconds"]) * 1000;
  const compact = (): Promise<string> =>
    cluster.withClient(async (client) => {
      // An API server compacts up to a revision that it has seen earlier, so that no watch is affected.
      const { revision } = (await client.maintenance.status()).header!;
      await sleep(3000);
      await client.compact(revision, { physical: true });
      return "";
    });
  const defragment = (endpoint: string): Promise<string> =>
    cluster.withClient(async ({ maintenance }) => {
      const gigabytes = async (): Promise<string> => ((await maintenance.status({ endpoint })).dbSize / 1e9).toFixed(1);
      const before = await gigabytes();
      await maintenance.defragment({ endpoint });
      return `from ${before} to ${await gigabytes()} GB`;
    });
  const wipeFollower = async (): Promise<string> => {
    const leader = await cluster.processes.ready(120_000);
    return returned(await cluster.wipe(members.findLast((member) => member !== leader)!));
  };
  return [
    ["steady", () => sleep(Number(options.seconds) * 1000, "")],
    ...members.map((each): Step => [`restart of ${each.name}`, () => cluster.restart(each, awayMs).then(returned)]),
    ["compaction", compact],
    [`defragmentation of ${members[0]!.name}`, () => defragment(members[0]!.url)],
    ["wiped member", wipeFollower],
  ];
}

function printTable(outcomes: readonly Outcome[], load: ApiServers): void {
  console.log("\n| step | seconds | updates/s | p50 ms | p99 ms | longest ms | failed requests | |");
  console.log(`| --- |${" ---: |".repeat(6)} --- |`);
  for (const { name, note, ...period } of outcomes) {
    const { updatesPerSecond, p50Ms, p99Ms, longestMs, failed } = load.traffic(period);
    const figures = [(period.toMs - period.fromMs) / 1000, updatesPerSecond, p50Ms, p99Ms, longestMs, failed];
    console.log(`| ${[name, ...figures.map(Math.round), note].join(" | ")} |`);
  }
}

/** Whether every request succeeded, and every member returned with the same data. */
async function measure(kind: Kind, database: string): Promise<boolean> {
  const cluster = new BusyCluster({
    kinds: [kind, kind, kind],
    database,
    megabytes: Number(options.megabytes),
    ours: [options.node, resolve(options.dist, "cli/etcd.js")],
    patienceMs: Number(options["patience-seconds"]) * 1000,
    logs: options.logs,
  });
  let load: ApiServers | undefined;
  try {
    await loadPods(kind, size, database);
    await cluster.start();
    rmSync(database);
    load = await ApiServers.start(cluster.processes.endpoints, { ...size, rate: Number(options.rate), apiServers: 3 });
    const outcomes: Outcome[] = [];
    let isComplete = true;
    for (const [name, run] of stepsOf(cluster)) {
      const fromMs = Date.now();
      const note = await run().catch((error: unknown) => {
        isComplete = false;
        return `FAILED: ${reasonOf(error).split("\n")[0]}`;
      });
      outcomes.push({ name, fromMs, toMs: Date.now(), note });
      console.error(`${name}: ${Math.round((Date.now() - fromMs) / 1000)} s ${note}`);
      // A further outage could cost the quorum.
      if (!isComplete) break;
    }
    await load.stop();
    printTable([...outcomes, { ...outcomes.at(-1)!, name: "all", fromMs: outcomes[0]!.fromMs, note: "" }], load);
    console.log(`\nfailed requests: ${load.failures().join("; ") || "none"}`);
    console.log(`peak anonymous MiB: ${cluster.peakBytes.map((bytes) => Math.round(bytes / 2 ** 20)).join(", ")}`);
    if (!isComplete) return false;
    const agrees = await cluster.agrees();
    console.log(`all members have the same hash: ${agrees ? "yes" : "NO"}`);
    return agrees && load.failures().length === 0;
  } finally {
    load?.kill();
    await cluster.close();
  }
}

const subjects = kindsOf(options.only);
const folder = temporaryFolder("pods");
try {
  const { bavail, bsize } = statfsSync(folder.path);
  if (bavail * bsize < DISK_BYTES_PER_POD_BYTE * size.pods * size.podBytes)
    throw new Error(`${folder.path} has too little free space; lower --pods`);
  for (const [title, kind] of subjects) {
    console.log(`\n${title}: ${size.pods} pods, ${kind === "ours" ? `${options.megabytes} MiB` : "no memory limit"}`);
    if (!(await measure(kind, join(folder.path, "db"))) && kind === "ours") process.exitCode = 1;
  }
} finally {
  folder.remove();
}
