/**
 * The single executable compared with the npm install on the same Node. Measures the start, etcdctl, puts and ranges.
 * Builds both first.
 *
 *     npm run bench -- executable [--rounds 7] [--requests 30000]
 *
 * Programs: etcd node-26
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { linkSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { buildExecutable } from "../scripts/release/executable.ts";
import { releaseNode } from "../test/real/programs.ts";
import { mustRun, temporaryFolder } from "../test/real/reference.ts";
import { freePort } from "../test/support/free-port.ts";
import { median, spread } from "./figures.ts";

interface Form {
  readonly command: (program: string) => [string, ...string[]];
  readonly timesMs: Map<string, number[]>;
}

const { values } = parseArgs({
  options: { rounds: { type: "string", default: "7" }, requests: { type: "string", default: "30000" } },
});
const node = releaseNode()!;
const { path: stage, remove } = temporaryFolder("bench-executable");
const executable: Form = { command: (program) => [join(stage, program)], timesMs: new Map() };
const npm: Form = { command: (program) => [node, join(stage, `dist/cli/${program}.js`)], timesMs: new Map() };
try {
  await buildExecutable({ node, stage, output: join(stage, "etcd") });
  linkSync(join(stage, "etcd"), join(stage, "etcdctl"));
  // Otherwise the first rounds compete with the write-back of the build.
  execFileSync("sync", ["--file-system", stage]);
  for (let round = 0; round < Number(values.rounds); round++)
    for (const form of round % 2 === 0 ? [executable, npm] : [npm, executable]) await measure(form);
} finally {
  remove();
}
console.log("| milliseconds | executable | npm install | executable / npm |\n| --- | --- | --- | --- |");
for (const [name, times] of executable.timesMs) {
  const npmTimes = npm.timesMs.get(name)!;
  const ratio = Number(median(times)) / Number(median(npmTimes));
  console.log(`| ${name} | ${spread(times)} | ${spread(npmTimes)} | ${ratio.toFixed(2)} |`);
}

async function measure({ command, timesMs }: Form): Promise<void> {
  const record = (name: string, ms: number): void => void timesMs.set(name, [...(timesMs.get(name) ?? []), ms]);
  const url = `http://127.0.0.1:${await freePort()}`;
  const [etcd, ...args] = command("etcd");
  args.push(`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`);
  args.push(`--listen-peer-urls=http://127.0.0.1:${await freePort()}`, `--data-dir=${mkdtempSync(`${stage}/data-`)}`);
  const startMs = performance.now();
  const server = spawn(etcd, args, { stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(server, "exit");
  try {
    for await (const line of createInterface(server.stderr)) if (line.includes("notifying init daemon")) break;
    record("start until ready", performance.now() - startMs);
    const [etcdctl, ...script] = command("etcdctl");
    for (let i = 0; i < 5; i++) {
      const getMs = performance.now();
      execFileSync(etcdctl, [...script, `--endpoints=${url}`, "get", "a"]);
      record("etcdctl get", performance.now() - getMs);
    }
    const load = [`--endpoints=${url}`, "--conns=10", "--clients=100", `--total=${values.requests}`];
    for (const words of [
      ["put", "--val-size=1024", "--key-space-size=10000"],
      ["range", "a"],
    ]) {
      const seconds = Number(/Total:\s+([\d.]+)/.exec(mustRun("benchmark", ...words, ...load))![1]);
      record(`${values.requests} ${words[0]}s`, seconds * 1000);
    }
  } finally {
    server.kill("SIGKILL");
    await exited;
  }
}
