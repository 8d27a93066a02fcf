/** Containers under runc, with a read-only root and no capabilities. Use them only inside enterSandbox(). */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";
import { findProgram } from "../programs.ts";
import { eventually, type RunResult, run } from "../reference.ts";
import { execute, must, PATIENCE_MS } from "./sandbox.ts";

export interface Mount {
  readonly source: string;
  readonly destination: string;
  readonly readOnly?: boolean;
}

export interface ContainerOptions {
  readonly root: string;
  readonly command: readonly string[];
  readonly user: number;
  readonly mounts: readonly Mount[];
  readonly env?: Readonly<Record<string, string>>;
  /** A name from `ip netns`. By default the container shares the test's network namespace. */
  readonly network?: string | undefined;
}

export class Container implements AsyncDisposable {
  readonly #bundle = mkdtempSync("/run/etcd-ts-");
  readonly #id = basename(this.#bundle);
  readonly #network: string | undefined;
  readonly #runc: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(options: ContainerOptions) {
    writeFileSync(join(this.#bundle, "config.json"), JSON.stringify(runtimeSpec(options)));
    const log = openSync(join(this.#bundle, "log"), "a");
    this.#runc = spawn("runc", ["run", "--bundle", this.#bundle, this.#id], { stdio: ["ignore", log, log] });
    closeSync(log);
    this.#network = options.network;
    this.#exited = once(this.#runc, "exit");
  }

  log(): string {
    return readFileSync(join(this.#bundle, "log"), "utf8");
  }

  exec(...command: string[]): string {
    return must(["runc", "exec", this.#id, ...command]);
  }

  tryExec(...command: string[]): RunResult {
    return run(["runc", "exec", this.#id, ...command]);
  }

  /** An HTTP request from the container's network namespace. Rejects if the status is an error. */
  get(url: string, ...curlFlags: string[]): Promise<string> {
    const enter = this.#network === undefined ? [] : ["nsenter", `--net=/run/netns/${this.#network}`];
    return execute([...enter, "curl", "-sS", "--fail", "--compressed", "--max-time", "30", ...curlFlags, url]);
  }

  memoryMaps(): string {
    const { pid } = JSON.parse(must(["runc", "state", this.#id])) as { pid: number };
    return readFileSync(`/proc/${pid}/maps`, "utf8");
  }

  /** Like eventually(), but fails at once if the container exits, and shows its log. */
  async until<T>(what: string, attempt: () => T | undefined | Promise<T | undefined>): Promise<T> {
    try {
      const found = await eventually(what, async () => (this.#runc.exitCode === null ? attempt() : null), PATIENCE_MS);
      assert.ok(found !== null, `the container exited with ${this.#runc.exitCode}`);
      return found;
    } catch (cause) {
      throw new Error(`${what}: ${String((cause as Error).cause ?? cause)}\n${this.log().slice(-3000)}`, { cause });
    }
  }

  async untilBackedUp(metricsUrl: string): Promise<void> {
    const restorable = /^\w+_backup_restorable_timestamp_seconds [1-9]/m;
    await this.until("the backup is restorable", async () => restorable.exec(await this.get(metricsUrl))?.[0]);
  }

  async exitCode(): Promise<number | null> {
    await this.#exited;
    return this.#runc.exitCode;
  }

  /** Sends SIGTERM, and returns the exit code. */
  stop(): Promise<number | null> {
    this.#runc.kill();
    return this.exitCode();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (run(["runc", "kill", this.#id, "KILL"]).code !== 0) this.#runc.kill();
    await this.#exited;
  }
}

function runtimeSpec({ root, command, user, mounts, env, network }: ContainerOptions): object {
  const variables = Object.entries({ PATH: "/usr/local/bin:/usr/bin:/bin", ...env });
  return {
    ociVersion: "1.0.2",
    root: { path: root, readonly: true },
    process: {
      args: command,
      cwd: "/",
      env: variables.map(([name, value]) => `${name}=${value}`),
      user: { uid: user, gid: user },
      capabilities: {},
      noNewPrivileges: true,
    },
    mounts: [
      { destination: "/proc", type: "proc", source: "proc" },
      { destination: "/dev", type: "tmpfs", source: "tmpfs", options: ["mode=755"] },
      ...mounts.map(({ readOnly, ...paths }) => ({ ...paths, options: ["bind", "noexec", readOnly ? "ro" : "rw"] })),
    ],
    linux: {
      namespaces: [
        ...["pid", "mount", "ipc", "uts"].map((type) => ({ type })),
        ...(network === undefined ? [] : [{ type: "network", path: `/run/netns/${network}` }]),
      ],
    },
  };
}

/** Copies the shared libraries of a program into a root file system, and returns their names. */
function copyLibraries(program: string, root: string): string[] {
  const libraries = must(["ldd", program]).match(/\/\S+/g) ?? [];
  for (const path of libraries) {
    // The container has no ld.so.cache, so its loader searches only the standard directories.
    const target = /^(\/usr)?\/lib/.test(path) ? path : join("usr/lib", basename(path));
    cpSync(path, join(root, target), { dereference: true });
  }
  return libraries.map((path) => basename(path));
}

/** Copies the shared libraries of a Node build and of the native add-ons. */
export function copyNodeLibraries(node: string, root: string): string[] {
  const { resolve } = createRequire(import.meta.url);
  const addons = ["@node-rs/bcrypt", "@yuuang/ffi-rs"].map((name) => resolve(`${name}-linux-${process.arch}-gnu`));
  return [node, ...addons].flatMap((program) => copyLibraries(program, root));
}

/** Copies programs of this machine to /usr/bin of a root file system. */
export function copyPrograms(names: readonly string[], root: string): void {
  for (const name of names) {
    cpSync(findProgram(name)!, join(root, "usr/bin", name), { dereference: true });
    copyLibraries(findProgram(name)!, root);
  }
}

export function writeFiles(directory: string, files: Readonly<Record<string, string>>): string {
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}
