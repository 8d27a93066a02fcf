// Side-by-side benchmark of etcd and a candidate server under etcd's `benchmark` client. The servers take turns in one
// run.
// usage: npm run bench -- compare [--ours "CMD ARGS"] [--members N] [--rounds N] [--only REGEX] [--scale F]
//                                 [--json FILE] [--dir DIR]
//   --ours    command that starts the candidate; etcd's own flags are appended (default: "node dist/cli/etcd.js")
//   --members size of each cluster (default 1); the client spreads over all members
//   --rounds  alternated rounds per workload, medians are printed (default 3)
//   --scale   multiplies the number of requests (default 1)
// Prints one row per workload: requests/s and server CPU per request of both, and the ratios ours / etcd. A rate above
// 1 is faster, and CPU below 1 is cheaper.
import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { REFERENCE_FOLDER as bin } from "../test/real/programs.ts";
import { recordFigures } from "./figures.ts";

const { values: opt } = parseArgs({
  options: {
    ours: { type: "string", default: "node dist/cli/etcd.js" },
    members: { type: "string", default: "1" },
    rounds: { type: "string", default: "3" },
    only: { type: "string", default: "." },
    scale: { type: "string", default: "1" },
    json: { type: "string" },
    dir: { type: "string", default: tmpdir() },
  },
});
const rounds = Number(opt.rounds);
const n = (count) => String(Math.max(100, Math.round(count * Number(opt.scale))));
const work = mkdtempSync(join(opt.dir, "compare-"));

const put = (clients, conns, total, val = 256) => [
  "put",
  `--clients=${clients}`,
  `--conns=${conns}`,
  `--total=${n(total)}`,
  "--key-size=16",
  `--val-size=${val}`,
  "--key-space-size=100000",
];
const range = (clients, conns, total, consistency, ...keys) => [
  "range",
  ...keys,
  `--clients=${clients}`,
  `--conns=${conns}`,
  `--total=${n(total)}`,
  `--consistency=${consistency}`,
];
// name, benchmark arguments, number of requests that the CPU time is divided by
const workloads = [
  ["put, 1 client", put(1, 1, 3000)],
  ["put, 100 clients", put(100, 100, 20000)],
  ["put, 1000 clients / 100 conns", put(1000, 100, 40000)],
  ["put 4 KiB, 100 clients", put(100, 100, 10000, 4096)],
  ["linearizable get, 1 client", range(1, 1, 5000, "l", "one")],
  ["linearizable get, 100 clients", range(100, 100, 30000, "l", "one")],
  ["linearizable get, 1000 clients / 100 conns", range(1000, 100, 40000, "l", "one")],
  ["serializable get, 100 clients", range(100, 100, 30000, "s", "one")],
  ["serializable get, 1000 clients / 100 conns", range(1000, 100, 40000, "s", "one")],
  ["list 1000 keys x 1 KiB, 10 clients", range(10, 10, 600, "l", "/list/", "/list0")],
  [
    "txn of 8 puts, 100 clients",
    [
      "txn-put",
      "--clients=100",
      "--conns=100",
      `--total=${n(5000)}`,
      "--txn-ops=8",
      "--key-size=16",
      "--val-size=128",
      "--key-space-size=100000",
    ],
  ],
  ["lease keepalive, 100 clients", ["lease-keepalive", "--clients=100", "--conns=100", `--total=${n(20000)}`]],
  ["watch latency, 500 puts/s", ["watch-latency", "--put-rate=500", `--put-total=${n(2000)}`, "--val-size=256"]],
  [
    "watch, 100 streams x 100 watchers",
    [
      "watch",
      "--clients=100",
      "--conns=10",
      "--streams=100",
      "--watch-per-stream=100",
      `--put-total=${n(1000)}`,
      "--put-rate=500",
      "--watched-key-total=100",
    ],
  ],
].filter(([name]) => new RegExp(opt.only).test(name));

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function descendants(pid) {
  const children = new Map();
  for (const entry of readdirSync("/proc")) {
    if (!/^\d+$/.test(entry)) continue;
    try {
      const stat = readFileSync(`/proc/${entry}/stat`, "utf8");
      const parent = Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[1]);
      children.set(parent, [...(children.get(parent) ?? []), Number(entry)]);
    } catch {
      /* it ended meanwhile */
    }
  }
  const all = [pid];
  for (let i = 0; i < all.length; i++) all.push(...(children.get(all[i]) ?? []));
  return all;
}
function usage(cluster) {
  // CPU microseconds and resident MiB of the members and their child processes
  let cpu = 0,
    rss = 0;
  for (const p of cluster.children.flatMap((child) => descendants(child.pid))) {
    try {
      const stat = readFileSync(`/proc/${p}/stat`, "utf8");
      const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      cpu += (Number(fields[11]) + Number(fields[12])) * 10_000;
      rss += Number(fields[21]) * 4096;
    } catch {
      /* it ended meanwhile */
    }
  }
  return { cpu, rss: rss / 2 ** 20 };
}

async function start(name, command, port) {
  const members = Array.from({ length: Number(opt.members) }, (_, i) => ({
    name: `${name}${i}`,
    client: port + 2 * i,
    peer: port + 2 * i + 1,
  }));
  const initial = members.map((m) => `${m.name}=http://127.0.0.1:${m.peer}`).join(",");
  const began = performance.now();
  const children = members.map((m) => {
    const log = openSync(join(work, `${m.name}.log`), "a");
    return spawn(
      command[0],
      [
        ...command.slice(1),
        "--name",
        m.name,
        "--data-dir",
        join(work, m.name),
        "--listen-client-urls",
        `http://127.0.0.1:${m.client}`,
        "--advertise-client-urls",
        `http://127.0.0.1:${m.client}`,
        "--listen-peer-urls",
        `http://127.0.0.1:${m.peer}`,
        "--initial-advertise-peer-urls",
        `http://127.0.0.1:${m.peer}`,
        "--initial-cluster",
        initial,
        "--log-level",
        "error",
        "--quota-backend-bytes",
        String(8 * 2 ** 30),
      ],
      { stdio: ["ignore", log, log] },
    );
  });
  const cluster = { name, command, children, endpoint: members.map((m) => `127.0.0.1:${m.client}`).join(",") };
  try {
    for (const [i, m] of members.entries()) {
      for (;;) {
        if (children[i].exitCode !== null)
          throw new Error(
            `${m.name} ended with code ${children[i].exitCode} while starting:\n${readFileSync(join(work, `${m.name}.log`), "utf8").slice(-2000)}`,
          );
        if (performance.now() - began > 60_000) throw new Error(`${m.name} was not healthy after 60 s`);
        const health = await fetch(`http://127.0.0.1:${m.client}/health`)
          .then((r) => r.json())
          .catch(() => undefined);
        if (health?.health === "true") break;
        await sleep(10);
      }
    }
  } catch (error) {
    await stop(cluster);
    throw error;
  }
  return { ...cluster, startMs: performance.now() - began };
}
async function stop(cluster) {
  const running = (child) => child.exitCode === null && child.signalCode === null;
  for (const child of cluster.children) child.kill("SIGTERM");
  for (let i = 0; i < 200 && cluster.children.some(running); i++) await sleep(50);
  for (const child of cluster.children) if (running(child)) child.kill("SIGKILL");
}

function load(cluster, args) {
  const before = usage(cluster);
  const began = performance.now();
  const ran = spawnSync(join(bin, "benchmark"), [`--endpoints=${cluster.endpoint}`, "--precise", ...args], {
    encoding: "utf8",
    timeout: 300_000,
  });
  const seconds = (performance.now() - began) / 1000;
  const after = usage(cluster);
  const text = ran.stdout + ran.stderr;
  const grab = (pattern) => Number([...text.matchAll(pattern)].at(-1)?.[1] ?? NaN);
  const total = Number(args.find((a) => /-total=/.test(a))?.split("=")[1] ?? 1);
  const errors = /Error distribution:\s*\n\s*\[/.test(text) || ran.status !== 0;
  return {
    rps: grab(/Requests\/sec:\s+([\d.e+]+)/g),
    p50: grab(/50% in ([\d.e+-]+)/g),
    p99: grab(/99% in ([\d.e+-]+)/g),
    cpu: (after.cpu - before.cpu) / total,
    rss: after.rss,
    seconds,
    errors,
    text,
  };
}
const median = (values) => [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)];
const fmt = (x, digits = 0) => (Number.isFinite(x) ? x.toFixed(digits) : "-");

const ours = opt.ours.split(" ");
const servers = [];
const seed = (s) => {
  // the keys that the read workloads use
  const ctl = (...args) =>
    spawnSync(join(bin, "etcdctl"), [`--endpoints=${s.endpoint}`, ...args], { encoding: "utf8" });
  ctl("put", "one", "x".repeat(256));
  const value = "y".repeat(1024);
  for (let i = 0; i < 10; i++) {
    const ops = Array.from(
      { length: 100 },
      (_, j) => `put /list/${String(i * 100 + j).padStart(6, "0")} ${value}`,
    ).join("\n");
    const ran = spawnSync(join(bin, "etcdctl"), [`--endpoints=${s.endpoint}`, "txn"], {
      input: `\n${ops}\n\n\n`,
      encoding: "utf8",
    });
    if (ran.status !== 0) throw new Error(`seeding ${s.name}: ${ran.stderr}`);
  }
};
const report = [];
try {
  servers.push(await start("etcd", [join(bin, "etcd")], 23790));
  servers.push(await start("ours", ours, 23890));
  servers.forEach(seed);
  console.log(`start to healthy: etcd ${fmt(servers[0].startMs)} ms, ours ${fmt(servers[1].startMs)} ms`);
  console.log(
    [
      "workload".padEnd(44),
      "etcd req/s",
      "ours req/s",
      "ratio",
      "etcd cpu us",
      "ours cpu us",
      "ratio",
      "etcd p99 ms",
      "ours p99 ms",
    ].join("  "),
  );
  for (const [name, args] of workloads) {
    const runs = { etcd: [], ours: [] };
    for (let r = 0; r < rounds; r++)
      for (const s of r % 2 ? [...servers].reverse() : servers) runs[s.name].push(load(s, args));
    const of = (who, key) => median(runs[who].map((x) => x[key]));
    const row = { name, etcd: {}, ours: {} };
    for (const who of ["etcd", "ours"])
      for (const key of ["rps", "cpu", "p50", "p99", "rss"]) row[who][key] = of(who, key);
    row.failed = ["etcd", "ours"].filter((who) => runs[who].some((x) => x.errors));
    report.push(row);
    for (const who of ["etcd", "ours"])
      for (const { rps, cpu, errors } of runs[who])
        recordFigures(who, {
          [`${String(name)}: per s`]: errors ? NaN : rps,
          [`${String(name)}: CPU us`]: errors ? NaN : cpu,
        });
    console.log(
      [
        name.padEnd(44),
        fmt(row.etcd.rps).padStart(10),
        fmt(row.ours.rps).padStart(10),
        fmt(row.ours.rps / row.etcd.rps, 2).padStart(5),
        fmt(row.etcd.cpu, 1).padStart(11),
        fmt(row.ours.cpu, 1).padStart(11),
        fmt(row.ours.cpu / row.etcd.cpu, 2).padStart(5),
        fmt(row.etcd.p99 * 1000, 2).padStart(11),
        fmt(row.ours.p99 * 1000, 2).padStart(11),
        row.failed.length ? `ERRORS: ${row.failed}` : "",
      ].join("  "),
    );
  }
  const memory = servers.map((s) => usage(s).rss);
  for (const [i, s] of servers.entries()) recordFigures(s.name, { "resident MiB": memory[i] });
  console.log(`resident memory at the end: etcd ${fmt(memory[0])} MiB, ours ${fmt(memory[1])} MiB`);
  for (const s of servers) await stop(s);
  const commands = servers.splice(0, 2).map((s) => s.command);
  servers.push(await start("etcd", commands[0], 23790));
  servers.push(await start("ours", commands[1], 23890));
  const again = servers;
  console.log(`restart to healthy on that data: etcd ${fmt(again[0].startMs)} ms, ours ${fmt(again[1].startMs)} ms`);
  if (opt.json)
    writeFileSync(opt.json, JSON.stringify({ report, memory, restart: again.map((s) => s.startMs) }, null, 2));
} finally {
  for (const s of servers) await stop(s);
  rmSync(work, { recursive: true, force: true });
}
