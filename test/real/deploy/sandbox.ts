/** Gives a test file its own network, mount and process namespaces, so it can use etcd's ports and reaches nothing. */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { promisify } from "node:util";
import { releaseNode } from "../programs.ts";
import { absent, run } from "../reference.ts";

const UNSHARE = ["--net", "--mount", "--pid", "--mount-proc", "--kill-child"];
const INSIDE = "ETCD_TS_TEST_SANDBOX";
export const PATIENCE_MS = 180_000;

/**
 * Runs the test file again in new namespaces, and exits with its status. Inside them it returns false. If that is
 * impossible, or a program is missing, it returns the reason to skip.
 */
export function enterSandbox(...programs: string[]): false | string {
  if (process.env[INSIDE] !== undefined) {
    must(["mount", "-t", "tmpfs", "tmpfs", "/run"]);
    must(["ip", "link", "set", "lo", "up"]);
    return false;
  }
  const reason =
    absent("ip", "runc", "curl", ...programs) ||
    (releaseNode() === undefined && "not installed here: Node 26") ||
    (run(["unshare", ...UNSHARE, "true"]).code !== 0 && "namespaces need root");
  if (reason !== false) return reason;
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const unproxied = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
  const env = { ...Object.fromEntries(unproxied), [INSIDE]: "1" };
  // The shell is process 1, and reaps orphans. Everything in the namespaces is killed when this process exits.
  const args = ["--pdeathsig=KILL", "unshare", ...UNSHARE, "sh", "-c", '"$@"; exit $?', "sh", ...command];
  process.exit(spawnSync("setpriv", args, { stdio: "inherit", env }).status ?? 1);
}

/** The output of a command that must succeed. Its time limit allows for builds. */
export function must(command: readonly string[], options: { cwd?: string; input?: string } = {}): string {
  const ran = spawnSync(command[0]!, command.slice(1), { ...options, encoding: "utf8", timeout: 600_000 });
  assert.equal(ran.status, 0, `${command.join(" ")}\n${ran.error?.message ?? ""}${ran.stdout}${ran.stderr}`);
  return ran.stdout;
}

/** Like must(), but asynchronous. */
export async function execute(command: readonly string[]): Promise<string> {
  return (await promisify(execFile)(command[0]!, command.slice(1), { timeout: PATIENCE_MS })).stdout;
}
