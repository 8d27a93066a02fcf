/**
 * How stock etcd is affected while its standby is frozen, killed, starved of disk or cut off.
 *
 *     npm run bench -- standby-faults [--copy-seconds 30] [--cut-seconds 300] [--recover-seconds 100]
 *                                     [--defrag-seconds 60] [--compact-seconds 300] [--pods 10000] [--rate 200]
 *                                     [--port 24870]
 *
 * The source is three members under kubeload's steady traffic, with mutual TLS as kubeadm sets it up. They are
 * compacted as Kubernetes does it, and every --defrag-seconds each is defragmented in turn. That runs twice: without a
 * standby, and with one that copies, is cut off, and recovers. While it is cut off, a second standby goes through the
 * five other faults, each for a fifth of that time. So the source serves one standby at any time.
 *
 * A standby would have a machine of its own, so it runs at the lowest priority and on tmpfs. Memory is the highest
 * anonymous memory of a member, sampled each second. Takes about 15 minutes. Linux, as root.
 *
 * Programs: etcd kubeload
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { loadavg } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { quantile } from "../figures.ts";
import { REAL_ETCD, sleep, work } from "../measured-server.ts";
import { Standby } from "./standby.ts";

const DEFAULTS = {
  "copy-seconds": 30,
  "cut-seconds": 300,
  "recover-seconds": 100,
  "defrag-seconds": 60,
  "compact-seconds": 300,
  pods: 10_000,
  rate: 200,
  port: 24_870,
};
const { values } = parseArgs({
  options: Object.fromEntries(Object.keys(DEFAULTS).map((name) => [name, { type: "string" as const }])),
});
const option = (name: keyof typeof DEFAULTS): number => {
  const text = values[name] ?? String(DEFAULTS[name]);
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${name} must be a positive integer`);
  return Number(text);
};
if (process.getuid?.() !== 0) throw new Error("this benchmark needs root, for tmpfs and network namespaces");

const PORTS = [0, 2, 4].map((offset) => option("port") + offset);
const URLS = PORTS.map((port) => `https://127.0.0.1:${port}`);
const FAULT_SECONDS = option("cut-seconds") / 5;
const PHASES = {
  "first copy": option("copy-seconds"),
  frozen: FAULT_SECONDS,
  "killed in a loop": FAULT_SECONDS,
  "disk full": FAULT_SECONDS,
  "disk too small for a snapshot": FAULT_SECONDS,
  "frozen in a snapshot": FAULT_SECONDS,
  "back after the cut": option("recover-seconds"),
};
type Phase = keyof typeof PHASES;
const TOTAL_SECONDS = option("copy-seconds") + option("cut-seconds") + option("recover-seconds");
/** More than all other responses to a new standby, and less than any snapshot. */
const SNAPSHOT_BEGUN_BYTES = 500_000;
const KILL_AFTER_MS = [1500, 4000, 2500, 7000];

/** A line of `kubeload -trace`. */
interface Call {
  readonly kind: string;
  readonly atMs: number;
  readonly tookMs: number;
  readonly error?: string;
}

interface Run {
  readonly startMs: number;
  readonly calls: Call[];
  readonly defragmentations: { fromMs: number; toMs: number }[];
  readonly memory: { atMs: number; mib: number }[];
  readonly notes: Map<Phase, string>;
}

const sleepUntil = (ms: number): Promise<void> => sleep(Math.max(0, ms - Date.now()));

function windowOf({ startMs }: Run, phase: Phase): { fromMs: number; toMs: number } {
  const earlier = Object.values(PHASES).slice(0, Object.keys(PHASES).indexOf(phase));
  const fromMs = startMs + 1000 * earlier.reduce((sum, seconds) => sum + seconds, 0);
  return { fromMs, toMs: fromMs + 1000 * PHASES[phase] };
}

async function disturb(run: Run, flags: readonly string[], databaseMiB: number): Promise<void> {
  const start = (diskMiB = 8192): Promise<Standby> => Standby.start({ sourcePorts: PORTS, flags, diskMiB });
  /** `act` gets the time at which the phase ends. */
  const phase = async (name: Phase, standby: Standby, act: (endMs: number) => unknown = () => ""): Promise<void> => {
    const { toMs } = windowOf(run, name);
    const { receivedBytes, starts } = standby;
    const note = await act(toMs);
    await sleepUntil(toMs);
    const cost = `${((standby.receivedBytes - receivedBytes) / 1e6).toFixed(0)} MB, ${standby.starts - starts} restarts`;
    run.notes.set(name, `${cost}; ${typeof note === "string" && note !== "" ? note : await standby.status()}`);
  };
  const first = await start();
  await phase("first copy", first);
  first.cut();

  const second = await start();
  await phase("frozen", second, async (endMs) => {
    let before = "";
    const latestMs = endMs - 700 * FAULT_SECONDS;
    while (!before.startsWith("following") && Date.now() < latestMs) before = await second.status();
    second.signal("SIGSTOP");
    return `was ${before}`;
  });
  second.signal("SIGCONT");
  await phase("killed in a loop", second, async (endMs) => {
    for (let i = 0; Date.now() < endMs; i++) {
      await sleepUntil(Math.min(endMs, Date.now() + KILL_AFTER_MS[i % KILL_AFTER_MS.length]!));
      second.signal("SIGKILL");
    }
    return "killed";
  });
  await phase("disk full", second, async () => {
    await sleep(100 * FAULT_SECONDS);
    second.fillDisk();
  });
  second.remove();

  // The standby's WAL takes two files of 64 MB.
  const small = await start(Math.ceil(128 + databaseMiB / 2));
  await phase("disk too small for a snapshot", small);
  small.remove();

  const frozen = await start();
  let frozenMs: number | undefined;
  frozen.onReceived = () => {
    if (frozenMs !== undefined || frozen.receivedBytes < SNAPSHOT_BEGUN_BYTES) return;
    frozenMs = Date.now();
    frozen.signal("SIGSTOP");
  };
  await phase("frozen in a snapshot", frozen, async (endMs) => {
    await sleepUntil(endMs);
    return frozenMs === undefined
      ? "NOT FROZEN: it took no snapshot"
      : `frozen for ${Math.round((endMs - frozenMs) / 1000)} s`;
  });
  frozen.remove();

  first.reconnect();
  await phase("back after the cut", first);
  first.remove();
}

/** Maintenance failures are counted like failed calls of the load. */
async function maintain(run: Run, client: EtcdClient): Promise<void> {
  const every = async (seconds: number, firstSeconds: number, act: () => Promise<void>): Promise<void> => {
    for (let at = firstSeconds; at < TOTAL_SECONDS; at += seconds) {
      await sleepUntil(run.startMs + 1000 * at);
      const atMs = Date.now();
      await act().catch((error: unknown) => {
        // The members exit together with kubeload.
        const hasEnded = Date.now() >= run.startMs + 1000 * TOTAL_SECONDS;
        if (!hasEnded) run.calls.push({ kind: "maintenance", atMs, tookMs: 0, error: String(error) });
      });
    }
  };
  let compactAt = 0;
  const compact = async (): Promise<void> => {
    const revision = compactAt;
    compactAt = (await client.maintenance.status()).header!.revision;
    if (revision > 0) await client.compact(revision);
  };
  const defragment = async (): Promise<void> => {
    const window = { fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY };
    run.defragmentations.push(window);
    try {
      for (const endpoint of URLS) await client.maintenance.defragment({ endpoint });
    } finally {
      // The extra second covers calls that were queued.
      window.toMs = Date.now() + 1000;
    }
  };
  // With the default times, one defragmentation falls into each fault, after the fault has begun.
  const firstSeconds = (option("copy-seconds") + FAULT_SECONDS / 3) % option("defrag-seconds");
  await Promise.all([
    every(option("compact-seconds"), 0, compact),
    every(option("defrag-seconds"), firstSeconds, defragment),
  ]);
}

function anonymousMiB(parent: number): number {
  const read = (path: string): string => {
    try {
      return readFileSync(`/proc/${path}`, "utf8");
    } catch {
      return "";
    }
  };
  const members = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map((pid) => read(`${pid}/status`))
    .filter((status) => status.includes(`\nPPid:\t${parent}\n`));
  return Math.max(0, ...members.map((status) => Number(/RssAnon:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024));
}

async function measure(hasStandby: boolean): Promise<Run> {
  const flags = (["port", "pods", "rate"] as const).map((name) => `-${name}=${option(name)}`);
  const load = spawn(
    join(dirname(REAL_ETCD), "kubeload"),
    ["-trace", "-idle-seconds=1", `-seconds=${TOTAL_SECONDS}`, ...flags, REAL_ETCD],
    { stdio: ["ignore", "pipe", "inherit"], env: { TMPDIR: work } },
  );
  // kubeload's members exit with it.
  process.once("exit", () => load.kill("SIGKILL"));
  const ended = once(load, "close").then(([code]) => {
    if (code !== 0) throw new Error(`kubeload has failed ${hasStandby ? "with" : "without"} a standby`);
  });
  const calls: Call[] = [];
  const lines = createInterface(load.stdout).on("line", (line) => calls.push(JSON.parse(line)));
  await Promise.race([once(lines, "line"), ended]);
  const run: Run = { startMs: calls[0]!.atMs, calls, defragmentations: [], memory: [], notes: new Map() };
  const file = (name: string): string => join(work, readdirSync(work).find((n) => n.startsWith("kubeload-"))!, name);
  const [ca, cert, key] = ["ca.crt", "member.crt", "member.key"].map((name) => readFileSync(file(name)));
  await using client = new EtcdClient({ endpoints: URLS, tls: { ca, cert, key }, timeoutMs: 120_000 });
  const { dbSize } = await client.maintenance.status();
  const standbyFlags = [
    ...[`--follow=${URLS.join(",")}`, "--quota-backend-bytes=8589934592", `--trusted-ca-file=${file("ca.crt")}`],
    ...[`--cert-file=${file("member.crt")}`, `--key-file=${file("member.key")}`],
    "--listen-client-urls=http://localhost:2379,https://localhost:2379",
    "--advertise-client-urls=http://localhost:2379",
  ];
  const sampler = setInterval(() => run.memory.push({ atMs: Date.now(), mib: anonymousMiB(load.pid!) }), 1000);
  await Promise.all([ended, maintain(run, client), hasStandby && disturb(run, standbyFlags, dbSize / 2 ** 20)]);
  clearInterval(sampler);
  return run;
}

function figuresOf(run: Run, phase?: Phase): Record<string, number> {
  const { fromMs, toMs } = phase === undefined ? { fromMs: 0, toMs: Number.POSITIVE_INFINITY } : windowOf(run, phase);
  const within = <T extends { atMs: number }>(all: T[]): T[] => all.filter(({ atMs }) => atMs >= fromMs && atMs < toMs);
  const calls = within(run.calls);
  const puts = calls.filter(({ kind }) => kind === "update");
  const calm = puts.filter(({ atMs }) => !run.defragmentations.some((d) => d.fromMs <= atMs && atMs <= d.toMs));
  const sorted = (some: Call[]): number[] => some.map(({ tookMs }) => tookMs).sort((a, b) => a - b);
  return {
    "put p50, ms": quantile(sorted(puts), 0.5),
    "put p99, ms": quantile(sorted(puts), 0.99),
    "put p99 between defragmentations, ms": quantile(sorted(calm), 0.99),
    "longest put, ms": quantile(sorted(puts), 1),
    "failed requests": calls.filter(({ error }) => error !== undefined).length,
    "memory, MiB": Math.max(...within(run.memory).map(({ mib }) => mib)),
  };
}

function print(without: Run, beside: Run): void {
  const row = (...cells: string[]): void => console.log(`| ${cells.join(" | ")} |`);
  const number = (value: number): string => value.toFixed(value < 100 && !Number.isInteger(value) ? 1 : 0);
  const [base, own] = [figuresOf(without), figuresOf(beside)];
  const names = Object.keys(base);
  row("at the source", "without a standby", "with one", "ratio");
  row("---", "---:", "---:", "---:");
  for (const name of names)
    row(name, number(base[name]!), number(own[name]!), base[name] === 0 ? "" : (own[name]! / base[name]!).toFixed(2));
  console.log("\nBy phase, without and with a standby:\n");
  row("the standby", ...names, "what it received, and its state");
  row("---", ...names.map(() => "---:"), "---");
  for (const phase of Object.keys(PHASES) as Phase[]) {
    const both = [figuresOf(without, phase), figuresOf(beside, phase)];
    row(phase, ...names.map((name) => both.map((each) => number(each[name]!)).join(" / ")), beside.notes.get(phase)!);
  }
  console.log();
  for (const [title, { calls }] of Object.entries({ without, with: beside }))
    for (const error of new Set(calls.flatMap((call) => call.error ?? []))) console.log(`${title} a standby: ${error}`);
  console.log(`load average: ${loadavg()[0]!.toFixed(1)}`);
}

// So that the listeners of "exit" run.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
try {
  print(await measure(false), await measure(true));
} finally {
  process.once("exit", () => rmSync(work, { recursive: true, force: true, maxRetries: 5 }));
}
