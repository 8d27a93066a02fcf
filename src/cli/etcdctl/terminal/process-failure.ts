/** Runs a program, and says why it did not end well in the words of Go's os/exec. */
import { spawn } from "node:child_process";
import { goQuote } from "../../../base/go/go-quote.ts";
import { fileErrorText } from "../../../io/node/file-error.ts";
import { endProcessTree, type Marks } from "./process-tree.ts";

/** Of signals that end programs, and stand in Go's messages. */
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

export interface ProcessEnd {
  readonly error?: Error | undefined;
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * Resolves when the program has ended. It writes where we write, and has nothing to read. `stop` ends it and its
 * descendants.
 */
export async function runToEnd(
  command: readonly string[],
  env: NodeJS.ProcessEnv,
  stop?: { readonly when: Promise<unknown>; readonly marks: Marks },
): Promise<ProcessEnd> {
  const [program, ...args] = command;
  try {
    const child = spawn(program!, args, { env, stdio: ["ignore", "inherit", "inherit"] });
    let ending: Promise<void> | undefined;
    void stop?.when.then(() => {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (isRunning && child.pid !== undefined) ending = endProcessTree(child.pid, stop.marks);
    });
    return await new Promise<ProcessEnd>((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (status, signal) => resolve({ status, signal }));
    }).finally(() => ending);
  } catch (error) {
    // Node tells of some failures to start by an event and throws others: "" (a variable that was not set), ENOTDIR,
    // E2BIG.
    return { error: error as Error, status: null, signal: null };
  }
}

/** Of a program that could not be started, was ended by a signal, or ended with a code other than 0. */
export function processFailure(program: string, { error, status, signal }: ProcessEnd): string {
  if (error !== undefined) {
    if (program === "") return "exec: no command";
    if (program.includes("/")) return `fork/exec ${program}: ${fileErrorText(error)}`;
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    return `exec: ${goQuote(program)}: ${isMissing ? "executable file not found in $PATH" : fileErrorText(error)}`;
  }
  if (status !== null) return `exit status ${status}`;
  return `signal: ${SIGNAL_TEXTS[signal!] ?? signal}`;
}
