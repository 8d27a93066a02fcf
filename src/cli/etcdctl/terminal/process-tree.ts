/**
 * Terminates a program together with its descendants, because a shell that gets SIGTERM leaves its running command
 * alive. A process group would be simpler, but Node creates one only with a new session, in which the program has no
 * terminal and gets no Ctrl-C.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";

const GRACE_MS = 2000;
const POLL_MS = 50;

/**
 * One or more environment variables whose values are unique to the program. They identify its descendants, which
 * inherit them.
 */
export type Marks = Readonly<Record<string, string>>;

/**
 * Sends SIGTERM to the process tree, and SIGKILL to the processes that remain after two seconds. A descendant whose
 * parent has exited is found only on Linux, by its `marks`.
 */
export async function killProcessTree(rootPid: number, marks: Marks): Promise<void> {
  let tree = withDescendants([rootPid], marks);
  for (const pid of tree) send(pid, "SIGTERM");
  for (const endMs = performance.now() + GRACE_MS; tree.length > 0 && performance.now() < endMs;) {
    await delay(POLL_MS);
    tree = withDescendants(tree, marks);
  }
  // Repeat, because a process may fork between the search and the signal.
  for (const endMs = performance.now() + GRACE_MS; tree.length > 0 && performance.now() < endMs;) {
    const killed = tree.filter((pid) => send(pid, "SIGKILL"));
    if (killed.length === 0) return;
    await delay(POLL_MS);
    tree = withDescendants(killed, marks);
  }
}

/** Returns the `pids` that still run, the processes whose environment has `marks`, and the descendants of both. */
function withDescendants(pids: readonly number[], marks: Marks): number[] {
  const parents = runningProcesses();
  const tree = new Set(pids.filter((pid) => (parents.size > 0 ? parents.has(pid) : send(pid, 0))));
  if (process.platform === "linux") for (const pid of parents.keys()) if (hasMarks(pid, marks)) tree.add(pid);
  for (const known of tree) for (const [pid, parent] of parents) if (parent === known) tree.add(pid);
  return [...tree];
}

function hasMarks(pid: number, marks: Marks): boolean {
  const variables = orElse(() => readFileSync(`/proc/${pid}/environ`, "utf8"), "").split("\0");
  // Round-trip the value through UTF-8, as `spawn` did: a lock's name may contain bytes that are not UTF-8.
  return Object.entries(marks).every(([name, value]) => variables.includes(Buffer.from(`${name}=${value}`).toString()));
}

/** Maps the ID of each process, except zombies, to its parent's ID. Empty if processes cannot be listed. */
function runningProcesses(): Map<number, number> {
  const rows = process.platform === "linux" ? procRows() : psRows();
  return new Map(
    rows
      .map((row) => row.trim().split(/\s+/))
      .filter(([, state]) => state !== undefined && !state.startsWith("Z"))
      .map(([pid, , parent]) => [Number(pid), Number(parent)]),
  );
}

/** Returns one row "PID STATE PARENT …" per process. Reads /proc, because small container images have no `ps`. */
function procRows(): string[] {
  const pids = orElse(() => readdirSync("/proc"), []).filter((name) => /^\d+$/.test(name));
  // Remove the program name, which is in parentheses and may contain any character.
  return pids.map((pid) => orElse(() => readFileSync(`/proc/${pid}/stat`, "latin1"), "").replace(/\(.*\)/s, ""));
}

function psRows(): string[] {
  return spawnSync("ps", ["-A", "-o", "pid=,state=,ppid="], { encoding: "utf8" }).stdout?.split("\n") ?? [];
}

/** Sends a signal. Returns false if the process has exited or may not be signalled by this user. */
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
