/**
 * Request rate and CPU time of one member under etcd's `benchmark`. Prints them as ratios to the first server, with
 * their error.
 *
 *   node bench/throughput.ts [--ours dist/cli/etcd.js]... [--starts 5] [--only REGEX] [--no-etcd]
 *
 * In each start all servers are new. They take turns in three rounds of each workload, and the median round counts. So
 * a ratio includes V8's warm-up, and depends on the workloads before it. The table has geometric means over the starts.
 * With `--no-etcd` and two programs it compares two builds.
 *
 * Two figures take the load generator's CPU for a request as their unit of time, in percent: `relativeRate` and
 * `relativeCpu`. A machine whose speed changes moves them less. They are for comparing builds, and hide what a build
 * costs or saves the client.
 *
 * Needs dist/ and the reference programs, and nothing else running. A start of two servers takes three minutes.
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { cpuSeconds, endedChildrenCpuSeconds, memoryMiB, quantile } from "./figures.ts";
import { fill, killAll, REAL_ETCD, type Server, start, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    starts: { type: "string", default: "5" },
    only: { type: "string", default: "." },
    "no-etcd": { type: "boolean", default: false },
  },
});
const ROUNDS = 3;
const KEYS = "--key-size=16 --key-space-size=100000";

/** Name, requests or puts in a round, and the command, in which N stands for that number. */
const WORKLOADS: readonly (readonly [string, number, string])[] = [
  ["put, 1 client", 3000, `put ${KEYS} --val-size=256 --total=N`],
  ["put, 100 clients", 20_000, `put ${KEYS} --val-size=256 --clients=100 --conns=100 --total=N`],
  ["put, 1000 clients", 40_000, `put ${KEYS} --val-size=256 --clients=1000 --conns=100 --total=N`],
  ["put of 4 KiB, 100 clients", 10_000, `put ${KEYS} --val-size=4096 --clients=100 --conns=100 --total=N`],
  ["linearizable get, 1 client", 5000, "range one --consistency=l --total=N"],
  ["linearizable get, 100 clients", 30_000, "range one --consistency=l --clients=100 --conns=100 --total=N"],
  ["linearizable get, 1000 clients", 40_000, "range one --consistency=l --clients=1000 --conns=100 --total=N"],
  ["serializable get, 100 clients", 30_000, "range one --consistency=s --clients=100 --conns=100 --total=N"],
  ["serializable get, 1000 clients", 40_000, "range one --consistency=s --clients=1000 --conns=100 --total=N"],
  ["list of 1000 keys of 1 KiB, 10 clients", 600, "range /list/ /list0 --clients=10 --conns=10 --total=N"],
  [
    "transaction of 8 puts, 100 clients",
    5000,
    `txn-put ${KEYS} --val-size=128 --txn-ops=8 --clients=100 --conns=100 --total=N`,
  ],
  ["lease keepalive, 100 clients", 20_000, "lease-keepalive --clients=100 --conns=100 --total=N"],
  ["watch latency, 500 puts/s", 2000, "watch-latency --val-size=256 --put-rate=500 --put-total=N"],
  [
    "events for 10,000 watchers",
    1000,
    "watch --clients=100 --conns=10 --streams=100 --watch-per-stream=100 --watched-key-total=100 --put-rate=500 --put-total=N",
  ],
  ["put of 100 kB, 10 clients", 3000, `put ${KEYS} --val-size=100000 --clients=10 --conns=10 --total=N`],
];

const FIGURES = ["rate", "cpu", "p99", "relativeRate", "relativeCpu"] as const;
type Figures = Record<(typeof FIGURES)[number], number>;

async function round(server: Server, total: number, command: string): Promise<Figures> {
  const flags = [...command.replace("=N", `=${total}`).split(" "), "--precise", `--endpoints=127.0.0.1:${server.port}`];
  const beforeSeconds = cpuSeconds(server);
  const clientBeforeSeconds = endedChildrenCpuSeconds();
  const { stdout } = await promisify(execFile)(join(dirname(REAL_ETCD), "benchmark"), flags, { maxBuffer: 1 << 26 });
  if (stdout.includes("Error distribution"))
    throw new Error(`${server.name} failed requests of ${command}:\n${stdout}`);
  // If `benchmark` prints several reports, the last is for the events. A rate of a million is printed with an exponent.
  const last = (pattern: RegExp): number => Number([...stdout.matchAll(pattern)].at(-1)?.[1]);
  const rate = last(/Requests\/sec:\s+([\d.e+]+)/g);
  const serverSeconds = cpuSeconds(server) - beforeSeconds;
  const clientSeconds = endedChildrenCpuSeconds() - clientBeforeSeconds;
  return {
    rate,
    cpu: (1e6 * serverSeconds) / total,
    p99: 1000 * last(/99% in ([\d.e-]+)/g),
    relativeRate: (100 * rate * clientSeconds) / total,
    relativeCpu: (100 * serverSeconds) / clientSeconds,
  };
}

const medianOf = (rounds: readonly Figures[], figure: keyof Figures): number =>
  quantile(
    rounds.map((each) => each[figure]).sort((a, b) => a - b),
    0.5,
  );

const commands = [
  ...(options["no-etcd"] ? [] : [[REAL_ETCD]]),
  ...options.ours.map((path) => [process.execPath, path]),
];
/** By row of the table, then by server, then by start. */
const results = new Map<string, number[][]>();

function note(row: string, values: readonly number[]): void {
  const before = results.get(row);
  results.set(
    row,
    values.map((value, i) => [...(before?.[i] ?? []), value]),
  );
}

/** `first`: the server that begins. */
async function measureStart(first: number): Promise<void> {
  const servers: Server[] = [];
  for (const [i, command] of commands.entries()) {
    const server = await start(`server${i}`, command, 23790 + 10 * i);
    await fill(server, 1, () => ({ key: utf8("one"), value: new Uint8Array(256) }));
    await fill(server, 1000, (n) => ({
      key: utf8(`/list/${String(n).padStart(6, "0")}`),
      value: new Uint8Array(1024),
    }));
    servers.push(server);
  }
  for (const [name, total, command] of WORKLOADS.filter(([name]) => new RegExp(options.only).test(name))) {
    const rounds = servers.map((): Figures[] => []);
    for (let turn = 0; turn < ROUNDS * servers.length; turn++) {
      const i = (first + turn) % servers.length;
      rounds[i]!.push(await round(servers[i]!, total, command));
    }
    for (const figure of FIGURES)
      note(
        `${name} | ${figure}`,
        rounds.map((each) => medianOf(each, figure)),
      );
  }
  note(
    "after all workloads | MiB",
    servers.map((server) => memoryMiB(server).resident),
  );
  for (const { channel } of servers) channel.close();
  await killAll();
  for (const { name } of servers) rmSync(join(work, name), { recursive: true });
}

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value) / values.length;
const geometricMean = (values: readonly number[]): number => Math.exp(mean(values.map(Math.log)));
const rounded = (value: number): string => value.toFixed(value < 10 ? 1 : 0);

/** Geometric mean, its standard error, and the range. */
function ratioText(ratios: readonly number[]): string {
  const middle = geometricMean(ratios);
  const error = middle * Math.sqrt(mean(ratios.map((ratio) => Math.log(ratio / middle) ** 2)) / (ratios.length - 1));
  return `${middle.toFixed(3)} ± ${error.toFixed(3)} | ${Math.min(...ratios).toFixed(2)}–${Math.max(...ratios).toFixed(2)}`;
}

try {
  for (let i = 0; i < Number(options.starts); i++) await measureStart(i);
  console.log(
    `rate per second, cpu in µs for each request, p99 in ms: ${commands.map((each) => each.at(-1)).join(", ")}`,
  );
  for (const [row, [base, ...others]] of results) {
    const cells = others.map(
      (each) => `${rounded(geometricMean(each))} | ${ratioText(each.map((value, i) => value / base![i]!))}`,
    );
    console.log([row, rounded(geometricMean(base!)), ...cells].join(" | "));
  }
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
