/**
 * Lag, memory and cost to the source of a standby that follows stock etcd. Lag is measured under the Kubernetes load,
 * and memory during a mass deletion.
 *
 *     npm run bench -- follow [--pods 30000] [--rate 200] [--seconds 30] [--keys 1000000] [--start-seconds 60]
 *                             [--only load|range|lease|ordinary] [--port 24850] [--node PATH]
 *
 * The load is kubeload's, on three members with mutual TLS. Its steady phase has a window of --seconds without a
 * follower, and one with it. Then it runs flat out for as long. The lag is the time between an event at a watcher on
 * the source's leader and the same event at a watcher on the follower, for the node leases, which are half of the
 * updates. The member that is read is also compared with the other one that does not lead, which cancels drift in the
 * machine's speed. The deletions use a source of one member. Takes about 8 minutes. Linux.
 *
 * --start-seconds is the time between the two steady windows, for the follower's start, snapshot and first hash.
 *
 * Programs: etcd kubeload
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { loadavg } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { metricValue } from "../src/apps/doctor/metrics.ts";
import { Surveyor } from "../src/apps/doctor/surveyor.ts";
import { utf8 } from "../src/base/bytes.ts";
import type { FollowStatus } from "../src/base/proto/follow-methods.ts";
import { EtcdClient } from "../src/client/etcd-client.ts";
import { repository } from "../test/support/repository.ts";
import { cpuSeconds, forgetPeak, memoryMiB, quantile, recordFigures } from "./figures.ts";
import { etcdctl, fill, killAll, REAL_ETCD, type Server, sleep, start, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    pods: { type: "string", default: "30000" },
    rate: { type: "string", default: "200" },
    seconds: { type: "string", default: "30" },
    keys: { type: "string", default: "1000000" },
    "start-seconds": { type: "string", default: "60" },
    only: { type: "string" },
    port: { type: "string", default: "24850" },
    node: { type: "string", default: process.execPath },
  },
});
const [pods, rate, seconds, keys, port, startSeconds] = (
  ["pods", "rate", "seconds", "keys", "port", "start-seconds"] as const
).map((name) => {
  if (!/^[1-9]\d*$/.test(options[name])) throw new Error(`--${name} must be a positive integer`);
  return Number(options[name]);
}) as [number, number, number, number, number, number];

const PARTS = {
  load: measureLoad,
  range: () => measureDeletion("range"),
  lease: () => measureDeletion("lease"),
  ordinary: measureOrdinaryDeletion,
};
if (options.only !== undefined && !Object.hasOwn(PARTS, options.only))
  throw new Error(`--only must be one of ${Object.keys(PARTS).join(", ")}`);

const WAIT_MS_MAX = 600_000;
const OURS = [options.node, join(repository, "dist/cli/etcd.js")];
const EVENTS = "/registry/events/";
const NODE_LEASES = { prefix: "/registry/leases/" };

interface Follower {
  readonly server: Server;
  readonly client: EtcdClient;
  status(): Promise<FollowStatus>;
}

const print = (figure: string, result: string): void => console.log(`| ${figure} | ${result} |`);
const percent = (ratio: number): string => `${ratio >= 1 ? "+" : ""}${(100 * (ratio - 1)).toFixed(1)} %`;
const revisionOf = async (client: EtcdClient): Promise<number> => (await client.maintenance.status()).header!.revision;

/** Resolves to the seconds that it took. */
async function until(goal: string, isReached: () => boolean | Promise<boolean>): Promise<number> {
  const startMs = performance.now();
  for (; !(await isReached()); await sleep(200))
    if (performance.now() - startMs > WAIT_MS_MAX) throw new Error(`timed out waiting until ${goal}`);
  return (performance.now() - startMs) / 1000;
}

async function startFollower(name: string, flags: readonly string[], alsoTls = false): Promise<Follower> {
  const server = await start(name, [...OURS, ...flags], port + 6, { alsoTls });
  const client = new EtcdClient({ endpoints: [`127.0.0.1:${server.port}`], timeoutMs: WAIT_MS_MAX });
  const status = async (): Promise<FollowStatus> => (await client.maintenance.followStatus())!;
  await until("it follows", async () => (await status()).state === "following");
  return { server, client, status };
}

/** Waits for the follower to reach the revision. A follower that took another snapshot has not kept up. */
async function catchUp({ status }: Follower, revision: number): Promise<number> {
  return await until("the follower has caught up", async () => {
    const now = await status();
    assert.ok(now.state !== "stopped" && now.snapshotsCopied === 1, JSON.stringify(now));
    return now.revision >= revision;
  });
}

/** The arrival time of each revision that changes a node lease. */
function arrivals(client: EtcdClient): Map<number, number> {
  const times = new Map<number, number>();
  client.watch(NODE_LEASES).on("put", ({ kv }) => times.set(kv.modRevision, performance.now()));
  return times;
}

async function measureLoad(): Promise<void> {
  const steadySeconds = 2 * seconds + startSeconds;
  const flags = [`-port=${port}`, `-pods=${pods}`, `-rate=${rate}`, `-seconds=${steadySeconds}`, REAL_ETCD];
  const load = spawn(join(dirname(REAL_ETCD), "kubeload"), flags, {
    stdio: ["ignore", "ignore", "inherit"],
    env: { TMPDIR: work },
  });
  // kubeload's members exit with it.
  const endLoad = (): boolean => load.kill("SIGKILL");
  process.once("exit", endLoad);
  const file = (name: string): string =>
    join(work, readdirSync(work).find((n) => n.startsWith("kubeload-")) ?? "", name);
  await until("the members start", () => existsSync(file("m2")));
  const [ca, cert, key] = ["ca.crt", "member.crt", "member.key"].map((name) => readFileSync(file(name)));
  const tls = { ca, cert, key };
  const urls = [0, 2, 4].map((offset) => `https://127.0.0.1:${port + offset}`);
  const surveyor = new Surveyor({ endpoints: urls, tls, dialTimeoutMs: 30_000, timeoutMs: 30_000 });
  const metric = (name: string): Promise<number[]> =>
    Promise.all(
      urls.map(async (url) => {
        const metrics = await surveyor.metrics(url);
        return (metrics.ok ? metricValue(metrics.value, name) : undefined) ?? Number.NaN;
      }),
    );
  const leaderIndex = async (): Promise<number> => (await metric("etcd_server_is_leader")).indexOf(1);
  await until("a member leads", async () => (await leaderIndex()) >= 0);
  const leader = await leaderIndex();
  const source = new EtcdClient({ endpoints: [urls[leader]!], tls, timeoutMs: 30_000 });
  /** CPU microseconds per update of each member, and the revisions of the window. */
  const window = async (): Promise<{ cpu: number[]; from: number; to: number }> => {
    const [before, from] = await Promise.all([metric("process_cpu_seconds_total"), revisionOf(source)]);
    await sleep(1000 * seconds);
    const [after, to] = await Promise.all([metric("process_cpu_seconds_total"), revisionOf(source)]);
    return { cpu: after.map((each, at) => (1e6 * (each - before[at]!)) / (to - from)), from, to };
  };

  // Each write is one revision, so the revision tells kubeload's phase.
  const steadyFrom = 1 + pods + Math.ceil(pods / 30);
  const steadyTo = steadyFrom + rate * steadySeconds;
  await until("the load is steady", async () => (await revisionOf(source)) > steadyFrom + 2 * rate);
  const atSource = arrivals(source);
  const without = await window();
  const tlsFlags = [
    `--trusted-ca-file=${file("ca.crt")}`,
    `--cert-file=${file("member.crt")}`,
    `--key-file=${file("member.key")}`,
  ];
  const follower = await startFollower("follower", [`--follow=${urls.join(",")}`, ...tlsFlags], true);
  const atFollower = arrivals(follower.client);
  await catchUp(follower, await revisionOf(source));
  await until("the last window is due", async () => (await revisionOf(source)) > steadyTo - rate * (seconds + 5));
  const cpuBefore = cpuSeconds(follower.server);
  const steady = await window();
  const ownCpu = (1e6 * (cpuSeconds(follower.server) - cpuBefore)) / (steady.to - steady.from);
  assert.ok(steady.to <= steadyTo, "the follower took too long to start: use fewer --pods, or a quieter machine");
  const read = urls.indexOf((await follower.status()).endpoint);
  assert.ok(read >= 0 && read !== leader && leader === (await leaderIndex()), "the source has elected another leader");
  const other = 3 - read - leader;

  await until("the load is flat out", async () => (await revisionOf(source)) > steadyTo);
  const flatOut = await window();
  load.kill("SIGSTOP");
  const catchUpSeconds = await catchUp(follower, await revisionOf(source));
  await sleep(1000);
  const lags = (phase: string, { from, to }: typeof steady): string => {
    const revisions = [...atSource.keys()].filter((revision) => revision > from && revision <= to);
    assert.ok(revisions.length > 0 && revisions.every((revision) => atFollower.has(revision)), "events are missing");
    const sorted = revisions.map((each) => atFollower.get(each)! - atSource.get(each)!).sort((a, b) => a - b);
    recordFigures("ours", {
      [`${phase}: updates per s`]: (to - from) / seconds,
      [`${phase}: lag p50 ms`]: quantile(sorted, 0.5),
      [`${phase}: lag p99 ms`]: quantile(sorted, 0.99),
    });
    return `${[0.5, 0.99, 1].map((share) => quantile(sorted, share).toFixed(0)).join(", ")} ms`;
  };
  const rateOf = ({ from, to }: typeof steady): string => ((to - from) / seconds).toFixed(0);
  const change = (at: number): number => steady.cpu[at]! / without.cpu[at]!;
  const cpuText = (at: number): string =>
    `${without.cpu[at]!.toFixed(0)} and ${steady.cpu[at]!.toFixed(0)} µs, ${percent(change(at))}`;
  print(`lag at ${rateOf(steady)} updates/s: p50, p99, most`, lags("steady", steady));
  print(`lag flat out, at ${rateOf(flatOut)} updates/s: p50, p99, most`, lags("flat out", flatOut));
  print("time to catch up after that", `${catchUpSeconds.toFixed(1)} s`);
  print("CPU per update of the member that is read, without and with the follower", cpuText(read));
  print("the same of the other member that does not lead", cpuText(other));
  print("the same of the leader", cpuText(leader));
  print("extra CPU of the member that is read, relative to that other member", percent(change(read) / change(other)));
  recordFigures("ours", { "CPU of the member that is read / other": change(read) / change(other) });
  print("CPU per update of the follower", `${ownCpu.toFixed(0)} µs`);
  print("load average", loadavg()[0]!.toFixed(1));
  await Promise.all([source.close(), follower.client.close(), surveyor.close()]);
  endLoad();
  await killAll();
}

function fillEvents(server: Server, lease: bigint): Promise<void> {
  const value = new Uint8Array(100);
  return fill(server, keys, (i) => ({ key: utf8(`${EVENTS}team-${i % 100}/event-${i}`), value, lease }));
}

/** The same deletion on an ordinary member, to separate the cost of following from that of the deletion itself. */
async function measureOrdinaryDeletion(): Promise<void> {
  const server = await start("ordinary", OURS, port + 6);
  await using client = new EtcdClient({ endpoints: [`127.0.0.1:${server.port}`], timeoutMs: WAIT_MS_MAX });
  await fillEvents(server, 0n);
  const before = memoryMiB(server);
  forgetPeak(server);
  await etcdctl(server, ["del", "--prefix", EVENTS]).catch((error: unknown) => console.error(String(error)));
  await until("the keys are deleted", async () => (await client.count({ prefix: EVENTS })) === 0);
  const memory = [before.resident, before.peak, memoryMiB(server).peak].map((each) => each.toFixed(0)).join(", ");
  print("the same memory figures of an ordinary etcd-ts member that deletes that range", `${memory} MiB`);
  await killAll();
}

async function measureDeletion(kind: "range" | "lease"): Promise<void> {
  const server = await start(`source-${kind}`, [REAL_ETCD], port + 8);
  const url = `http://127.0.0.1:${server.port}`;
  const source = new EtcdClient({ endpoints: [url], timeoutMs: WAIT_MS_MAX });
  const follower = await startFollower(`follower-${kind}`, [`--follow=${url}`]);
  const lease = kind === "lease" ? (await source.lease(36_000)).id : 0n;
  await fillEvents(server, lease);
  await catchUp(follower, await revisionOf(source));
  const before = memoryMiB(follower.server);
  const cpuBefore = cpuSeconds(follower.server);
  forgetPeak(follower.server);
  const revision = (await revisionOf(source)) + 1;
  // etcd may report a timeout and still apply it, so the revision decides.
  const command = kind === "lease" ? ["lease", "revoke", lease.toString(16)] : ["del", "--prefix", EVENTS];
  await etcdctl(server, command).catch((error: unknown) => console.error(String(error)));
  await until("the source has deleted the keys", async () => (await revisionOf(source)) === revision);
  const lagSeconds = await catchUp(follower, revision);
  const { peak } = memoryMiB(follower.server);
  assert.equal(await follower.client.count({ prefix: "/registry/" }), 0);
  const name = `${kind === "lease" ? "revoking a lease with" : "deleting a range of"} ${keys} keys`;
  const memory = [before.resident, before.peak, peak].map((each) => each.toFixed(0)).join(", ");
  print(`${name}: the follower's memory before, its peak before, and its peak during it`, `${memory} MiB`);
  const cpu = cpuSeconds(follower.server) - cpuBefore;
  print("time until the follower has it too, and its CPU time", `${lagSeconds.toFixed(1)} and ${cpu.toFixed(1)} s`);
  print("load average", loadavg()[0]!.toFixed(1));
  await Promise.all([source.close(), follower.client.close()]);
  await killAll();
}

console.log("| figure | result |\n| --- | ---: |");
try {
  for (const [name, measure] of Object.entries(PARTS)) if (name === (options.only ?? name)) await measure();
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true, maxRetries: 5 });
}
