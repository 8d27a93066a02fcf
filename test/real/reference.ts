/**
 * The real programs that tests in this folder compare with, and small tools to run members of theirs and ours.
 * programs.ts lists them. Importing this file adds the installed ones to the PATH.
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { accessSync, closeSync, constants, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../support/free-port.ts";
import { repository } from "../support/repository.ts";
import { exposePrograms, findProgram, REFERENCE_FOLDER } from "./programs.ts";

exposePrograms();

export type ReferenceProgram =
  | "etcd"
  | "etcd-3.6"
  | "etcd-3.5"
  | "etcdctl"
  | "etcdutl"
  | "benchmark"
  | "etcd-dump-db"
  | "etcd-dump-logs"
  | "bbolt"
  | "h2spec"
  | "kubernetes-1.38";

/** Path of a reference program, or undefined when it was not built here. */
export function reference(program: ReferenceProgram): string | undefined {
  const path = join(REFERENCE_FOLDER, program);
  try {
    accessSync(path, constants.X_OK);
    return path;
  } catch {
    return undefined;
  }
}

/** Value for a test's `skip` option: false if all programs are installed, otherwise the reason. */
export function missing(...programs: ReferenceProgram[]): false | string {
  const absent = programs.filter((program) => reference(program) === undefined);
  return absent.length === 0 ? false : `not built here: ${absent.join(", ")}`;
}

/** Value for a test's `skip` option: false when the programs are in the PATH, else the reason. */
export function absent(...programs: string[]): false | string {
  const missed = programs.filter((program) => findProgram(program) === undefined);
  return missed.length === 0 ? false : `not installed here: ${missed.join(", ")}`;
}

export { repository };

export const OUR_ETCD: readonly string[] = [
  process.execPath,
  process.env["ETCD_TS_DIST"] ?? join(repository, "dist/cli/etcd.js"),
];

export function temporaryFolder(name: string): { path: string; remove: () => void } {
  const path = mkdtempSync(join(tmpdir(), `etcd-ts-${name}-`));
  const removeNow = (): void => rmSync(path, { recursive: true, force: true });
  const remove = (): void => {
    try {
      removeNow();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOTEMPTY") throw error;
      // A server is still writing to the folder. A hook that throws would skip the later hook that stops it, and hang
      // the test file.
      process.once("exit", removeNow);
    }
  };
  return { path, remove };
}

export interface RunResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program until it exits. A non-zero exit code does not throw. */
export function run(command: readonly string[], options: { input?: string; env?: NodeJS.ProcessEnv } = {}): RunResult {
  const ran = spawnSync(command[0]!, command.slice(1), {
    encoding: "utf8",
    timeout: 120_000,
    maxBuffer: 2 ** 28,
    ...(options.input === undefined ? {} : { input: options.input }),
    env: { ...process.env, ...options.env },
  });
  return { code: ran.status ?? 128, stdout: ran.stdout, stderr: ran.stderr };
}

/** Runs a reference program and throws with its output when it fails. */
export function mustRun(program: ReferenceProgram, ...args: string[]): string {
  const path = reference(program);
  if (path === undefined) throw new Error(`${program} is not built`);
  const ran = run([path, ...args]);
  if (ran.code !== 0)
    throw new Error(`${program} ${args.join(" ")} ended with ${ran.code}\n${ran.stdout}${ran.stderr}`);
  return ran.stdout;
}

/** Runs etcdctl against comma-separated endpoints; throws with its output if it fails. */
export function etcdctl(endpoints: string, ...args: string[]): string {
  return mustRun("etcdctl", "--endpoints", endpoints, ...args);
}

/** Retries until the attempt returns a value. On timeout, fails with the last error. */
export async function eventually<T>(
  what: string,
  attempt: () => T | undefined | Promise<T | undefined>,
  limitMs = 60_000,
): Promise<T> {
  const endMs = Date.now() + limitMs;
  let last: unknown;
  while (Date.now() < endMs) {
    try {
      const found = await attempt();
      if (found !== undefined) return found;
    } catch (error) {
      last = error;
    }
    await delay(100);
  }
  throw new Error(`${what}: not within ${limitMs} ms`, { cause: last });
}

export interface Member {
  readonly process: ChildProcess;
  readonly endpoint: string;
  readonly clientPort: number;
  readonly logFile: string;
  log(): string;
  /** Sends the signal and waits for the exit; resolves to the exit code or signal name. */
  stop(signal?: NodeJS.Signals): Promise<number | string>;
}

/** Starts a one-member cluster and waits until it serves linearizable reads, ignoring any alarms. */
export async function startMember(options: {
  command: readonly string[];
  dataDir: string;
  args?: readonly string[];
  clientPort?: number;
  peerPort?: number;
  /** Another path to poll, for a member that will not become ready. */
  readyPath?: string | undefined;
}): Promise<Member> {
  const clientPort = options.clientPort ?? (await freePort());
  const peerPort = options.peerPort ?? (await freePort());
  const client = `http://127.0.0.1:${clientPort}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  const logFile = `${options.dataDir}.${Date.now()}.log`;
  const fd = openSync(logFile, "a");
  const child = spawn(
    options.command[0]!,
    [
      ...options.command.slice(1),
      ...[
        "--name",
        "default",
        "--data-dir",
        options.dataDir,
        "--listen-client-urls",
        client,
        "--advertise-client-urls",
        client,
      ],
      ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", `default=${peer}`],
      ...(options.args ?? []),
    ],
    { stdio: ["ignore", fd, fd] },
  );
  closeSync(fd);
  const ended = new Promise<number | string>((resolve) => {
    child.once("exit", (code, signal) => resolve(code ?? signal ?? "unknown"));
  });
  const log = (): string => readFileSync(logFile, "utf8");
  const member: Member = {
    process: child,
    endpoint: `127.0.0.1:${clientPort}`,
    clientPort,
    logFile,
    log,
    stop: async (signal = "SIGTERM") => {
      child.kill(signal);
      return ended;
    },
  };
  const deadline = Date.now() + 60_000;
  for (;;) {
    if (child.exitCode !== null || child.signalCode !== null)
      throw new Error(`member ended with ${child.exitCode ?? child.signalCode}:\n${log().slice(-4000)}`);
    const ready = await fetch(`${client}${options.readyPath ?? "/readyz/linearizable_read"}`).catch(() => undefined);
    await ready?.body?.cancel();
    if (ready?.ok === true) return member;
    if (Date.now() > deadline) {
      child.kill("SIGKILL");
      throw new Error(`member was not ready after 60 s:\n${log().slice(-4000)}`);
    }
    await delay(20);
  }
}
