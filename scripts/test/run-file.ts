/** Runs one test file from its source, in a process of its own. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { constants, setPriority } from "node:os";
import { join } from "node:path";
import { repository } from "../../test/support/repository.ts";
import type { TestFile } from "./catalog.ts";
import { type Counts, countTests, failures, progressText, summaryValue } from "./tap.ts";

/** A file that hangs is reported after this time, instead of blocking the whole run. */
const FILE_TIMEOUT_MS = 1_500_000;
/** A file in the background gets almost no CPU for as long as the others use all cores. */
const BACKGROUND_TIMEOUT_MS = 2_700_000;
/** The liveness drill takes hours. */
const EXTENDED_TIMEOUT_MS = 6 * 3_600_000;
const STDERR_CHARACTERS_MAX = 4000;
/** Variables that the enclosing `npm run` sets. They must not reach the npm commands that tests run. */
const NPM_RUN = /^npm_(command$|lifecycle_|package_|config_(loglevel|local_prefix)$)/;
const NODE_OPTIONS = [
  `--import=${import.meta.resolve("./preload.ts")}`,
  `--test-reporter=${import.meta.resolve("./reporter.ts")}`,
  // Each backup worker loads one bundle, instead of hundreds of sources ("imports" in package.json).
  "--conditions=built",
];
/**
 * By default, V8 runs a full collection for every 64 MB of buffers, which is one WAL segment, and whenever a small heap
 * has doubled. That takes a fifth of the tests' CPU time.
 */
const FEWER_COLLECTIONS = ["--external-memory-accounted-in-global-limit", "--initial-old-space-size=512"];

export interface FileOptions {
  /** Further options of Node, such as `--test-name-pattern=lease`. */
  readonly nodeOptions?: readonly string[];
  readonly variables?: NodeJS.ProcessEnv;
  /** Receives the file's progress and output while it runs. */
  readonly onOutput?: (text: string) => void;
}

export interface FileResult extends Counts {
  readonly file: TestFile;
  /** For a file in the background, its CPU time, since it mostly waits for a core. */
  readonly seconds: number;
  /** The errors of the failed tests, and the end of stderr. */
  readonly details: string;
}

const running = new Set<ChildProcess>();

/** Passes a signal on to the files that run. */
export function signalFiles(signal: NodeJS.Signals): void {
  for (const child of running) child.kill(signal);
}

/** Runs the file itself. `node --test` would only start it in a second process. */
export async function runFile(file: TestFile, options: FileOptions = {}): Promise<FileResult> {
  const { nodeOptions = [], variables, onOutput } = options;
  const startMs = performance.now();
  const env = { ...testEnvironment(), ...variables };
  const args = [...NODE_OPTIONS, ...(file.needsV8Defaults ? [] : FEWER_COLLECTIONS), ...nodeOptions, file.path];
  const child = spawn(process.execPath, args, { cwd: repository, env });
  running.add(child);
  if (file.isBackground) setPriority(child.pid!, constants.priority.PRIORITY_LOW);
  let [tap, stderr] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    tap += text;
    onOutput?.(progressText(text));
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr = (stderr + text).slice(-STDERR_CHARACTERS_MAX);
    onOutput?.(text);
  });
  const gateTimeoutMs = file.isBackground ? BACKGROUND_TIMEOUT_MS : FILE_TIMEOUT_MS;
  const timeoutMs = file.suite === undefined ? gateTimeoutMs : EXTENDED_TIMEOUT_MS;
  let problem: string | undefined;
  const timeout = setTimeout(() => {
    problem = `timed out after ${timeoutMs / 1000} s`;
    child.kill("SIGKILL");
    // The test's child processes may hold these pipes open.
    for (const stream of child.stdio) stream?.destroy();
  }, timeoutMs);
  const [code, signal] = await once(child, "close");
  running.delete(child);
  clearTimeout(timeout);
  if (code !== 0 && failures(tap) === "") problem ??= `exited with ${code ?? signal}`;
  if (problem !== undefined) {
    // An error outside any test appears as a TAP comment near the end.
    const lastLines = tap.split("\n").slice(-20);
    tap += `\nnot ok 0 - ${file.path} ${problem}\n${lastLines.map((line) => `  | ${line}\n`).join("")}`;
  }
  const counts = countTests(tap, Boolean(process.env["CI"]));
  return {
    ...counts,
    file,
    seconds: (file.isBackground ? summaryValue(tap, "cpu_ms") : performance.now() - startMs) / 1000,
    details: counts.failed === 0 ? "" : (failures(tap) || tap) + stderr,
  };
}

/**
 * Removes etcd's variables, which would configure the programs under test, and proxy settings, which gRPC clients would
 * apply even to loopback.
 */
function testEnvironment(): NodeJS.ProcessEnv {
  const own = Object.entries(process.env).filter(([name]) => !/^ETCD(CTL)?_(?!TS_)/.test(name) && !NPM_RUN.test(name));
  return {
    ...Object.fromEntries(own),
    no_grpc_proxy: "127.0.0.1,localhost",
    // Go programs such as the API server and kubectl then use more memory, and less CPU.
    GOGC: "400",
    // Keeps the sources without their types. A simulation then loads in a third of the time.
    NODE_COMPILE_CACHE: join(repository, ".tmp/compile-cache"),
  };
}
