/**
 * Measures the figures of docs/reference/performance.md and the README, with Node 26 beside etcd.
 *
 *     npm run bench -- report [SECTION...] [--write] [--minutes 27] [--saved] [--smoke]
 *
 * Run it as root on an idle machine with control groups of version 1, which the rented machines and the sick member
 * need. It prints the page. --write updates the page, its chart and the README instead.
 *
 * Each section saves its result and its log in .tmp/report/ when it ends. One that fails is marked so on the page, the
 * others still run, and the exit code is 1. A section is stopped after three times its expected duration, or when the
 * command has run for --minutes. Naming sections measures only those, and keeps the saved results of the others if they
 * come from the same machine, versions and build. --saved measures nothing, and uses the saved results. --smoke tries
 * the sections at tiny sizes, and cannot be combined with --write.
 *
 * Figures without a result are removed from the pages, so that all figures come from one build.
 *
 * Sections: kubernetes, rented-iops, rented-cpu, rented-distance, one-member, three-members, restart, large-operations,
 * backup, index, etcdctl, follower, sick-member.
 *
 * Programs: etcd kubeload sickload namespaces iptables node-26
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, loadavg, totalmem } from "node:os";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import { REFERENCE_FOLDER, releaseNode } from "../../test/real/programs.ts";
import { readRepositoryFile, repository } from "../../test/support/repository.ts";
import { compileAhead } from "../kubeload/compile-ahead.ts";
import { CHART_PATH, comparable, type Result, type Run, renderChart, renderPage } from "./render.ts";
import { runSection } from "./run-section.ts";
import { SECTIONS, type Section } from "./sections.ts";

const PAGE = "docs/reference/performance.md";
/** The part of --minutes that is reserved for cleaning up after the last section, and for writing the pages. */
const RESERVE_SECONDS = 10;

const { values: options, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    write: { type: "boolean", default: false },
    minutes: { type: "string", default: "27" },
    saved: { type: "boolean", default: false },
    smoke: { type: "boolean", default: false },
  },
});
const folder = join(repository, ".tmp", options.smoke ? "report-smoke" : "report");
const resultFile = ({ name }: Section): string => join(folder, `${name}.json`);
const output = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { cwd: repository, encoding: "utf8" }).trim();

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function describeRun(node: string): Run {
  return {
    loadAverage: loadavg()[0]!,
    startedAt: new Date().toISOString(),
    setup: {
      processor: cpus()[0]!.model.trim(),
      cores: availableParallelism(),
      memoryGiB: Math.round(totalmem() / 2 ** 30),
      node: output(node, "--print", "process.versions.node"),
      etcd: /etcd Version: (\S+)/.exec(output(join(REFERENCE_FOLDER, "etcd"), "--version"))![1]!,
      build: createHash("sha256").update(readRepositoryFile("dist/cli/etcd.cjs")).digest("hex"),
    },
  };
}

async function measure(sections: readonly Section[]): Promise<void> {
  const node = releaseNode();
  if (node === undefined) refuse("Node 26 is not installed: npm run setup:real -- node-26");
  const run = describeRun(node);
  const expectedMinutes = sections.reduce((sum, { expectedSeconds }) => sum + expectedSeconds, 0) / 60;
  console.error(`load average ${run.loadAverage}; at full size this takes about ${Math.ceil(expectedMinutes)} min`);
  for (const bundle of ["cli/etcd", "cli/etcdctl", "cli/etcdutl"] as const) compileAhead(node, bundle);
  mkdirSync(folder, { recursive: true });
  for (const section of sections) rmSync(resultFile(section), { force: true });
  const interruption = new AbortController();
  const { signal } = interruption;
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(name, () => interruption.abort());

  for (const section of sections) {
    const { name, args, smokeArgs, expectedSeconds } = section;
    const startSeconds = process.uptime();
    const leftSeconds = 60 * Number(options.minutes) - RESERVE_SECONDS - startSeconds;
    const limitSeconds = Math.min(leftSeconds, Math.max(60, 3 * expectedSeconds));
    const logFile = join(folder, `${name}.log`);
    const sized = options.smoke ? { ...section, args: [...args, ...smokeArgs] } : section;
    const outcome =
      limitSeconds <= 0
        ? { failure: "had no time left" }
        : await runSection(sized, { node, logFile, limitSeconds, signal }).catch((error: unknown) => {
            console.error(error);
            return { failure: "could not be run" };
          });
    if (signal.aborted) process.exit(130);
    writeFileSync(resultFile(section), JSON.stringify({ section: name, run, ...outcome } satisfies Result));
    const seconds = Math.round(process.uptime() - startSeconds);
    console.error("failure" in outcome ? `${name} ${outcome.failure}: see ${logFile}` : `${name} took ${seconds} s`);
  }
}

function writePages(results: readonly Result[]): void {
  for (const path of [PAGE, "README.md"])
    writeFileSync(join(repository, path), renderPage(readRepositoryFile(path), results));
  const chart = renderChart(results);
  if (chart !== undefined) writeFileSync(join(repository, CHART_PATH), chart);
  else if (!readRepositoryFile(PAGE).includes(basename(CHART_PATH)))
    rmSync(join(repository, CHART_PATH), { force: true });
}

const known = SECTIONS.map(({ name }) => name);
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined) refuse(`unknown section "${unknown}"; the sections are ${known.join(", ")}`);
if (!(Number(options.minutes) > 0)) refuse(`--minutes must be a positive number, not "${options.minutes}"`);
if (options.smoke && options.write) refuse("--smoke does not measure real figures, so it cannot --write them");
if (options.saved && names.length > 0) refuse("--saved measures nothing, so it takes no sections");

const chosen = SECTIONS.filter(({ name }) => names.length === 0 || names.includes(name));
if (!options.saved) await measure(chosen);
const saved = SECTIONS.map(resultFile)
  .filter(existsSync)
  .map((file) => JSON.parse(readFileSync(file, "utf8")) as Result);
if (saved.length === 0) refuse(`there are no results in ${folder}`);
const results = comparable(saved);
for (const { section } of saved.filter((result) => !results.includes(result)))
  console.error(`${section} is left out: it was measured on another machine, version or build`);
if (options.write) writePages(results);
else console.log(renderPage(readRepositoryFile(PAGE), results));

const lacking = known.filter((name) => !results.some((result) => result.section === name && "samples" in result));
if (lacking.length > 0) console.error(`without results: ${lacking.join(" ")}`);
if (chosen.some(({ name }) => lacking.includes(name))) process.exitCode = 1;
