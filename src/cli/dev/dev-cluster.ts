/**
 * Manages the member processes of `etcd dev`. A member always starts with the same flags, which let it rejoin by itself
 * after its data is wiped.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { MemberAction, MemberControl } from "../../apps/console/backend.ts";
import { Refusal } from "../../apps/console/problem.ts";
import type { MemberProcess } from "../../apps/console/protocol.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { isSingleExecutable } from "../../base/io/package-files.ts";

interface DevMember extends MemberProcess {
  readonly clientUrl: string;
  readonly peerUrl: string;
  child?: ChildProcess;
}

const PASSWORD_FILE = "password";

export class DevCluster implements MemberControl {
  readonly endpoints: readonly string[];
  readonly backupUrl: string;
  /** A user with the root role, so that the console and a wiped member keep access once authentication is enabled. */
  readonly auth: { readonly username: string; readonly password: string };
  readonly #directory: string;
  readonly #members: readonly DevMember[];
  #isClosed = false;

  /** `ports` has two ports per member: client, then peer. The constructor starts no member. */
  constructor(directory: string, ports: readonly number[]) {
    this.#directory = directory;
    this.#members = Array.from({ length: ports.length / 2 }, (_, i) => ({
      name: `dev-${i + 1}`,
      clientUrl: `http://127.0.0.1:${ports[2 * i]}`,
      peerUrl: `http://127.0.0.1:${ports[2 * i + 1]}`,
      state: "stopped",
      failure: undefined,
    }));
    this.endpoints = this.#members.map(({ clientUrl }) => clientUrl);
    this.backupUrl = pathToFileURL(join(directory, "backup")).href;
    // Create the backup directory here, because the console may read it before any member has written to it.
    mkdirSync(join(directory, "backup"), { recursive: true, mode: 0o700 });
    this.auth = { username: "etcd-dev", password: randomBytes(24).toString("hex") };
    writeFileSync(join(directory, PASSWORD_FILE), this.auth.password, { mode: 0o600 });
  }

  processes(): MemberProcess[] {
    return this.#members.map(({ name, state, failure }) => ({ name, state, failure }));
  }

  async control(name: string, action: MemberAction): Promise<void> {
    const member = this.#members.find((each) => each.name === name);
    if (member === undefined) throw new Refusal("invalid", `there is no member ${JSON.stringify(name)}`);
    if (action === "start") return this.#start(member);
    await kill(member);
    if (action === "stop") return;
    // Remove the data directory synchronously, so that the member cannot be started halfway through.
    rmSync(join(this.#directory, name), { recursive: true, force: true });
    member.state = "wiped";
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#members.map(kill));
  }

  #start(member: DevMember): void {
    if (member.state === "running" || this.#isClosed) return;
    const logPath = join(this.#directory, `${member.name}.log`);
    const log = openSync(logPath, "a");
    // Drop ETCD_* variables, which may configure a real member on this machine.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD_")));
    const args = [...(isSingleExecutable() ? [] : [process.argv[1]!]), "dev", "member", ...this.#flags(member)];
    // Spawn detached, so that Ctrl-C reaches only the parent. The member exits when the IPC channel to the parent
    // closes (see dev.ts).
    const child = spawn(process.execPath, args, {
      argv0: process.argv0,
      env,
      detached: true,
      stdio: ["ignore", log, log, "ipc"],
    });
    closeSync(log);
    Object.assign(member, { child, state: "running", failure: undefined });
    const stopped = (failure: string | undefined): void => void Object.assign(member, { state: "stopped", failure });
    child.once("error", (error) => stopped(error.message));
    child.once("exit", (_, signal) => stopped(child.killed ? undefined : (signal ?? lastLine(logPath))));
  }

  #flags({ name, clientUrl, peerUrl }: DevMember): string[] {
    return [
      `--name=${name}`,
      `--data-dir=${join(this.#directory, name)}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${this.#members.map((each) => `${each.name}=${each.peerUrl}`).join(",")}`,
      `--initial-cluster-token=${basename(this.#directory)}`,
      "--initial-cluster-state=auto",
      "--initial-cluster-from-backup",
      `--join-user=${this.auth.username}`,
      `--join-password-file=${join(this.#directory, PASSWORD_FILE)}`,
      `--backup-url=${this.backupUrl}`,
      "--auto-compaction-retention=1h",
    ];
  }
}

/**
 * Uses SIGKILL to simulate a crash. A leader that stops gracefully would transfer leadership, and the user would see no
 * election.
 */
async function kill({ child, state }: DevMember): Promise<void> {
  if (state === "running" && child?.kill("SIGKILL")) await once(child, "exit");
}

function lastLine(path: string): string | undefined {
  return readFileSync(path, "utf8").trimEnd().split("\n").at(-1);
}

export async function freePorts({
  first,
  count,
  except,
}: Record<"first" | "count" | "except", number>): Promise<number[]> {
  const ports: number[] = [];
  for (let port = first; ports.length < count; port++) {
    if (port > 65_535) throw new ToolError(`fewer than ${count} ports are free from ${first}: lower --base-port`);
    if (port !== except && (await isFree(port))) ports.push(port);
  }
  return ports;
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
