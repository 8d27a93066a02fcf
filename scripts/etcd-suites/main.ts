/** Installs, compiles and runs the test suites of etcd and Kubernetes against this server. See USAGE. */
import { availableParallelism } from "node:os";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import { REFERENCE_FOLDER } from "../../test/real/programs.ts";
import { repository } from "../../test/support/repository.ts";
import { build, installPrograms } from "../prepare.ts";
import { isSuccess, judge, resultLine, splitPattern, summary, type TestResult } from "./results.ts";
import { type GoTest, Sandbox } from "./sandbox.ts";
import { SUITES, testProgram } from "./suites.ts";

const USAGE = `usage: npm run test:etcd -- [common] [e2e] [storage] [OPTION...]
  --run PATTERN       only these tests, as in go test: 'TestKV|TestTxn', 'TestHTTPLivezReadyzHandler/corrupt'
  --full              all cluster shapes of the common suite, also mixed with real etcd
  --jobs N            tests at a time (default: two per core)
  --server COMMAND    test this shell command instead of a new build of dist/
  --etcdctl COMMAND   instead of the real etcdctl; likewise --etcdutl
  --compile-only      install and compile, and run no test`;

const OPTIONS = {
  run: { type: "string", default: "." },
  full: { type: "boolean", default: false },
  // The tests wait for elections and leases about as long as they compute.
  jobs: { type: "string", default: String(2 * availableParallelism()) },
  server: { type: "string" },
  etcdctl: { type: "string" },
  etcdutl: { type: "string" },
  "compile-only": { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const quoted = (...words: string[]): string => words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");

/** Several packages of a suite may have a test of the same name. */
function fullName({ suite, goPackage, name, subtests }: GoTest): string {
  return `${SUITES[suite]!.packages.length > 1 ? `${basename(goPackage)}.` : ""}${name}${subtests}`;
}

/** Runs the tests concurrently, then reruns each failed one alone. A signal ends the run early. */
async function runAll(sandbox: Sandbox, tests: readonly GoTest[], jobs: number): Promise<TestResult[]> {
  const results = new Map<GoTest, TestResult>();
  const queue: GoTest[] = [];
  for (const test of tests) {
    const [suite, name] = [test.suite, fullName(test)];
    const note = SUITES[suite]!.leftOut?.[test.name];
    results.set(
      test,
      note === undefined ? { suite, name, status: "not run" } : { suite, name, status: "left out", note },
    );
    if (note === undefined) queue.push(test);
  }
  let isInterrupted = false;
  for (const signal of ["SIGINT", "SIGTERM"])
    process.on(signal, () => {
      isInterrupted = true;
      sandbox.interrupt();
    });
  const work = async (waiting: GoTest[], isRerun: boolean): Promise<void> => {
    for (let test = waiting.shift(); test !== undefined && !isInterrupted; test = waiting.shift()) {
      const { suite, goPackage, name } = test;
      const startMs = performance.now();
      const output = await sandbox.run(test, `${basename(goPackage)}.${name}${isRerun ? ".alone" : ""}.log`);
      if (isInterrupted) return;
      const result = { suite, name: fullName(test), isRerun, ...judge(name, output) };
      results.set(test, result);
      console.log(
        `${resultLine(result)} [${Math.round((performance.now() - startMs) / 1000)} s, ${waiting.length} waiting]`,
      );
    }
  };
  const workers = Math.min(jobs, queue.length);
  await Promise.all(Array.from({ length: workers }, () => work(queue, false)));
  const failed = tests.filter((test) => results.get(test)!.status === "failed");
  if (workers > 1) await work(failed, true);
  return [...results.values()];
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  const unknown = positionals.find((name) => !Object.hasOwn(SUITES, name));
  if (unknown !== undefined) throw new Error(`unknown suite "${unknown}"\n${USAGE}`);
  if (!/^[1-9]\d*$/.test(values.jobs)) throw new Error(`--jobs must be a positive number, not "${values.jobs}"`);
  const chosen = Object.entries(SUITES).filter(([name]) => positionals.length === 0 || positionals.includes(name));

  const groups = new Set(["namespaces", ...chosen.flatMap(([, suite]) => suite.programs)]);
  if (!(await installPrograms([...groups]))) throw new Error("a program is missing");
  const programs = chosen.flatMap(([name, suite]) =>
    suite.packages.map((goPackage) => ({ suite: name, goPackage, program: testProgram(suite, goPackage) })),
  );
  if (values["compile-only"]) return 0;
  if (values.server === undefined) await build();

  const commands = {
    etcd: values.server ?? quoted(process.execPath, join(repository, "dist/cli/etcd.js")),
    etcdctl: values.etcdctl ?? quoted(join(REFERENCE_FOLDER, "etcdctl")),
    etcdutl: values.etcdutl ?? quoted(join(REFERENCE_FOLDER, "etcdutl")),
  };
  const sandbox = new Sandbox({ commands, isFull: values.full });
  const { tests: pattern, subtests } = splitPattern(values.run);
  const tests = programs.flatMap(({ suite, goPackage, program }) => {
    const names = sandbox.list(suite, program, pattern);
    if (names.length === 0 && pattern === ".") throw new Error(`${program} lists no tests`);
    return names.map((name) => ({ suite, goPackage, program, name, subtests }));
  });
  console.log(`${tests.length} tests, ${values.jobs} at a time; their output is in ${sandbox.logs}`);
  const results = await runAll(sandbox, tests, Number(values.jobs));
  console.log(`\n== Summary (${values.full ? "all" : "minimal"} cluster shapes; output in ${sandbox.logs})`);
  console.log(summary(Object.keys(SUITES), results));
  return isSuccess(results) ? 0 : 1;
}

process.exitCode = await main().catch((error: Error) => {
  console.error(`test:etcd: ${error.message}`);
  return 2;
});
