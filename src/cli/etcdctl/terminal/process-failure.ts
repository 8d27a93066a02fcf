/** Runs a child process, and describes its failure with the messages of Go's os/exec. */
import { spawn } from "node:child_process";
import { goQuote } from "../../../base/go/go-quote.ts";
import { fileErrorText } from "../../../base/io/node/file-error.ts";
import { killProcessTree, type Marks } from "./process-tree.ts";

/** Go's names for the signals that terminate a process. */
const SIGNAL_TEXTS: Readonly<Partial<Record<NodeJS.Signals, string>>> = {
  SIGHUP: "hangup",
  SIGINT: "interrupt",
  SIGQUIT: "quit",
  SIGILL: "illegal instruction",
  SIGTRAP: "trace/breakpoint trap",
  SIGABRT: "aborted",
  SIGBUS: "bus error",
  SIGFPE: "floating point exception",
  SIGKILL: "killed",
  SIGUSR1: "user defined signal 1",
  SIGSEGV: "segmentation fault",
  SIGUSR2: "user defined signal 2",
  SIGPIPE: "broken pipe",
  SIGALRM: "alarm clock",
  SIGTERM: "terminated",
};

export interface ProcessExit {
  readonly error?: Error | undefined;
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * Runs a program and resolves when it has exited. It inherits stdout and stderr, and has no stdin. When `stop.when`
 * resolves, the program and its descendants are terminated.
 */
export async function runUntilExit(
  command: readonly string[],
  env: NodeJS.ProcessEnv,
  stop?: { readonly when: Promise<unknown>; readonly marks: Marks },
): Promise<ProcessExit> {
  const [program, ...args] = command;
  try {
    const child = spawn(program!, args, { env, stdio: ["ignore", "inherit", "inherit"] });
    let ending: Promise<void> | undefined;
    void stop?.when.then(() => {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (isRunning && child.pid !== undefined) ending = killProcessTree(child.pid, stop.marks);
    });
    return await new Promise<ProcessExit>((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (status, signal) => resolve({ status, signal }));
    }).finally(() => ending);
  } catch (error) {
    // Node reports some spawn failures with an `error` event and throws others, such as an empty program name (an unset
    // shell variable), ENOTDIR and E2BIG.
    return { error: error as Error, status: null, signal: null };
  }
}

/**
 * Returns the error message for a program that could not be started, was killed by a signal, or exited with a non-zero
 * code.
 */
export function processFailure(program: string, { error, status, signal }: ProcessExit): string {
  if (error !== undefined) {
    if (program === "") return "exec: no command";
    if (program.includes("/")) return `fork/exec ${program}: ${fileErrorText(error)}`;
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    return `exec: ${goQuote(program)}: ${isMissing ? "executable file not found in $PATH" : fileErrorText(error)}`;
  }
  if (status !== null) return `exit status ${status}`;
  return `signal: ${SIGNAL_TEXTS[signal!] ?? signal}`;
}
