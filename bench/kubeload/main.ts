/**
 * The traffic of Kubernetes API servers on three members with mutual TLS, beside etcd. main.go describes the load.
 *
 *     npm run bench -- kubeload [--pods 30000] [--rate 200] [--seconds 20] [--rounds 3] [--members 3] [--gets 50]
 *                               [--idle-seconds 10] [--node PATH]... [--skip-cold] [--chart FILE.svg] [--baseline DIST]
 *                               [--pod-bytes 5000] [--calm-seconds 0]
 *
 * etcd-ts runs on the Node that runs this script, unless --node names others. The "just started" rows
 * come from separate clusters with 600 pods, over 8 s. The chart shows the first Node. Takes about 15 minutes. Linux.
 * --baseline adds the dist/ of another build, on the first Node. Build it with that Node, or it has no code cache and
 * uses more memory than this build. With --idle-seconds above 10, the end of the idle phase has its own row.
 * --calm-seconds adds an idle phase after the load.
 *
 * Programs: etcd kubeload node-26
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { REFERENCE_FOLDER } from "../../test/real/programs.ts";
import { repository } from "../../test/support/repository.ts";
import { quantile, recordFigures } from "../figures.ts";
import { compileAhead } from "./compile-ahead.ts";
import { kubeloadBars, ratioChart } from "./ratio-chart.ts";

type Figures = Record<string, number>;

interface Server {
  readonly name: string;
  readonly command: readonly string[];
  readonly rounds: Figures[];
}

const { values: options } = parseArgs({
  options: {
    members: { type: "string", default: "3" },
    pods: { type: "string", default: "30000" },
    "pod-bytes": { type: "string", default: "5000" },
    rate: { type: "string", default: "200" },
    seconds: { type: "string", default: "20" },
    gets: { type: "string", default: "50" },
    "idle-seconds": { type: "string", default: "10" },
    "calm-seconds": { type: "string", default: "0" },
    rounds: { type: "string", default: "3" },
    node: { type: "string", multiple: true, default: [process.execPath] },
    "skip-cold": { type: "boolean", default: false },
    chart: { type: "string" },
    baseline: { type: "string" },
  },
});

/** Servers would take these variables as settings, and warn about the unknown ones. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_")));

function runLoad({ command }: Server, ...flags: string[]): Figures {
  const shared = (["members", "pod-bytes", "rate", "gets", "idle-seconds", "calm-seconds"] as const).map(
    (name) => `-${name}=${options[name]}`,
  );
  const args = [...shared, ...flags, ...command];
  const output = execFileSync(join(REFERENCE_FOLDER, "kubeload"), args, { encoding: "utf8", env });
  return JSON.parse(output) as Figures;
}

function runRound(server: Server): Figures {
  const warm = runLoad(server, `-pods=${options.pods}`, `-seconds=${options.seconds}`);
  if (options["skip-cold"]) return warm;
  const cold = runLoad(server, "-pods=600", "-seconds=8", "-steady-only");
  return {
    ...warm,
    "just started: CPU us per update": cold["steady: CPU us per update"]!,
    "just started: p99 ms": cold["steady: p99 ms"]!,
  };
}

function medianOf({ rounds }: Server, figure: string): number {
  const sorted = rounds.map((round) => round[figure]!).sort((a, b) => a - b);
  return quantile(sorted, 0.5);
}

const etcd: Server = { name: "etcd", command: [join(REFERENCE_FOLDER, "etcd")], rounds: [] };
const ours: Server[] = options.node.map((node) => ({
  name: `Node ${execFileSync(node, ["--print", "process.versions.node"], { encoding: "utf8" }).trim()}`,
  command: [node, join(repository, "dist/cli/etcd.js")],
  rounds: [],
}));
if (options.baseline !== undefined)
  ours.push({ name: "baseline", command: [options.node[0]!, resolve(options.baseline, "cli/etcd.js")], rounds: [] });
const ratioOf = (server: Server, figure: string): number => medianOf(server, figure) / medianOf(etcd, figure);

for (const node of options.node) compileAhead(node, "cli/etcd");

const order = [etcd, ...ours];
for (let round = 1; round <= Number(options.rounds); round++) {
  for (const server of order) {
    console.error(`round ${round}: ${server.name}`);
    server.rounds.push(runRound(server));
    console.error(JSON.stringify(server.rounds.at(-1)));
    recordFigures(server === etcd ? "etcd" : "ours", server.rounds.at(-1)!);
  }
  // The order rotates, so that a drift in the machine's speed favours no server.
  order.push(order.shift()!);
}

const figures = Object.keys(etcd.rounds[0]!);
console.log(`| figure | etcd |${ours.map(({ name }) => ` ${name} | ratio |`).join("")}`);
console.log(`| --- | ---: |${" ---: | ---: |".repeat(ours.length)}`);
for (const figure of figures) {
  const ratioText = (server: Server): string => (medianOf(etcd, figure) > 0 ? ratioOf(server, figure).toFixed(2) : "");
  const cells = ours.flatMap((server) => [medianOf(server, figure).toFixed(1), ratioText(server)]);
  console.log(`| ${[figure, medianOf(etcd, figure).toFixed(1), ...cells].join(" | ")} |`);
}

if (options.chart !== undefined) {
  const server = ours[0]!;
  const bars = kubeloadBars(Object.fromEntries(figures.map((figure) => [figure, ratioOf(server, figure)])));
  const title = `etcd-ts on ${server.name} / etcd: ${options.pods} pods, ${options.rate} updates/s. Lower is better.`;
  writeFileSync(options.chart, ratioChart(title, bars));
}
