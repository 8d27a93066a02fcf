/**
 * Runs Go tests against a server command. Each test has its own process, since it skips itself if it finds goroutines
 * of an earlier one; its own directory; and its own network, since the ports are fixed. Any process that it leaves
 * running is killed with its PID namespace.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { goModuleDirectory, REFERENCE_FOLDER } from "../../test/real/programs.ts";
import { copyWritable, SUITES } from "./suites.ts";

/** Some tests need a default route. It leads to the other end of a veth pair inside the namespace. */
const NETWORK = [
  "ip link set lo up",
  "ip link add here type veth peer name there",
  "ip address add 192.0.2.1/24 dev here",
  "ip link set here up",
  "ip link set there up",
  "ip route add default via 192.0.2.2",
];
const UNSHARE = [
  ...(process.getuid?.() === 0 ? [] : ["--user", "--map-root-user"]),
  ...["--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", `${NETWORK.join(" && ")} && "$@"`, "sh"],
];

export interface SandboxOptions {
  /** Shell commands by program name: etcd, etcdctl and etcdutl. */
  readonly commands: Readonly<Record<string, string>>;
  /** Whether to run all cluster shapes of the common suite. */
  readonly isFull: boolean;
}

export interface GoTest {
  readonly suite: string;
  readonly goPackage: string;
  readonly program: string;
  readonly name: string;
  /** The rest of the pattern, from its first slash. */
  readonly subtests: string;
}

export class Sandbox {
  readonly logs: string;
  readonly #folder: string;
  readonly #isFull: boolean;
  readonly #children: Set<ChildProcess>;

  /** Throws if this machine allows no namespaces. */
  constructor({ commands, isFull }: SandboxOptions) {
    try {
      execFileSync("unshare", [...UNSHARE, "true"], { stdio: "inherit" });
    } catch (cause) {
      throw new Error("cannot create a network namespace: this needs Linux, and root or user namespaces", { cause });
    }
    const folder = mkdtempSync(join(tmpdir(), "etcd-ts-suites-"));
    this.logs = join(folder, "logs");
    this.#folder = folder;
    this.#isFull = isFull;
    this.#children = new Set();
    for (const name of ["bin", "logs", "tests"]) mkdirSync(join(folder, name));
    for (const [name, command] of Object.entries(commands))
      writeFileSync(join(folder, "bin", name), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
    // etcd's tests find these relative to their working directory.
    copyWritable(join(goModuleDirectory("go.etcd.io/etcd/tests/v3"), "fixtures"), join(folder, "tests/fixtures"));
    cpSync(join(goModuleDirectory("go.etcd.io/etcd/v3"), "etcd.conf.yml.sample"), join(folder, "etcd.conf.yml.sample"));
  }

  /** The names of a program's tests that match. */
  list(suite: string, program: string, pattern: string): string[] {
    const options = { cwd: join(this.#folder, "tests/fixtures"), encoding: "utf8" } as const;
    const listed = execFileSync(program, ["-test.list", pattern, ...this.#flags(suite)], options);
    return listed.split("\n").filter((line) => /^Test\w*$/.test(line));
  }

  /** Resolves to the output, which is also kept in the file of that name in `logs`. */
  async run({ suite, program, name, subtests }: GoTest, logName: string): Promise<string> {
    const [cwd, scratch] = [mkdtempSync(join(this.#folder, "tests/")), mkdtempSync(join(tmpdir(), "suite-"))];
    const path = join(this.logs, logName);
    const log = openSync(path, "w");
    // A server warns of every ETCD_ variable that it does not know, and some tests expect no warning.
    const inherited = Object.entries(process.env).filter(([key]) => !key.startsWith("ETCD"));
    const env = {
      ...Object.fromEntries(inherited),
      TMPDIR: scratch,
      E2E_TEST_MINIMAL: String(!this.#isFull),
      SERVER_PROGRAM: join(this.#folder, "bin/etcd"),
    };
    const names = [SUITES[suite]!.prerequisites?.[name] ?? [], name].flat().join("|");
    const flags = ["-test.v", "-test.timeout=15m", `-test.run=^(${names})$${subtests}`, ...this.#flags(suite)];
    const child = spawn("unshare", [...UNSHARE, program, ...flags], { cwd, env, stdio: ["ignore", log, log] });
    this.#children.add(child);
    try {
      await once(child, "exit");
      return readFileSync(path, "utf8");
    } finally {
      this.#children.delete(child);
      closeSync(log);
      for (const each of [cwd, scratch]) rmSync(each, { recursive: true, force: true, maxRetries: 5 });
    }
  }

  /** Stops the running tests. */
  interrupt(): void {
    for (const child of this.#children) child.kill("SIGKILL");
  }

  #flags(suite: string): string[] {
    if (suite === "storage") return [];
    // With a "last release", the common suite adds cluster shapes that mix it with the server command.
    const other = suite === "e2e" ? "etcd-3.6" : this.#isFull ? "etcd" : undefined;
    const mixed = other === undefined ? [] : [`-bin-last-release=${join(REFERENCE_FOLDER, other)}`];
    return [`-bin-dir=${join(this.#folder, "bin")}`, ...mixed];
  }
}
