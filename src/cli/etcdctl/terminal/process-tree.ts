/**
 * Ends a program with its descendants: a shell that gets SIGTERM leaves its running command behind. A process group
 * would be simpler, but Node makes one only with a new session, in which the program has no terminal and no Ctrl-C.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";

const GRACE_MS = 2000;
const POLL_MS = 50;

/** Sends SIGTERM, and SIGKILL to those that are left after two seconds. A daemon that has left the tree is not found. */
export async function endProcessTree(rootPid: number): Promise<void> {
  let tree = withDescendants([rootPid]);
  for (const pid of tree) send(pid, "SIGTERM");
  for (const endMs = performance.now() + GRACE_MS; tree.length > 0 && performance.now() < endMs; ) {
    await delay(POLL_MS);
    tree = withDescendants(tree);
  }
  for (const pid of tree) send(pid, "SIGKILL");
}

/** Those of `pids` that still run, and their descendants, parents first. */
function withDescendants(pids: readonly number[]): number[] {
  const parents = runningProcesses();
  const tree = new Set(pids.filter((pid) => (parents.size > 0 ? parents.has(pid) : send(pid, 0))));
  for (const known of tree) for (const [pid, parent] of parents) if (parent === known) tree.add(pid);
  return [...tree];
}

/** The parent of each process, zombies excepted. Empty where the system does not tell. */
function runningProcesses(): Map<number, number> {
  const rows = process.platform === "linux" ? procRows() : psRows();
  return new Map(
    rows
      .map((row) => row.trim().split(/\s+/))
      .filter(([, state]) => state !== undefined && !state.startsWith("Z"))
      .map(([pid, , parent]) => [Number(pid), Number(parent)]),
  );
}

/** "PID STATE PARENT …". Small images have no `ps`. */
function procRows(): string[] {
  const pids = orElse(() => readdirSync("/proc"), []).filter((name) => /^\d+$/.test(name));
  // The program's name, in parentheses, may hold any character.
  return pids.map((pid) => orElse(() => readFileSync(`/proc/${pid}/stat`, "latin1"), "").replace(/\(.*\)/s, ""));
}

function psRows(): string[] {
  return spawnSync("ps", ["-A", "-o", "pid=,state=,ppid="], { encoding: "utf8" }).stdout?.split("\n") ?? [];
}

/** False if the process has exited, or is not ours to end. */
function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  return orElse<boolean>(() => process.kill(pid, signal), false);
}

function orElse<T>(attempt: () => T, fallback: T): T {
  try {
    return attempt();
  } catch {
    return fallback;
  }
}
