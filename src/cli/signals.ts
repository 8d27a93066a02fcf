/** Makes the process handle signals as a Go program does, where Node's defaults differ. */
import { isatty } from "node:tty";

const TEXTS: Readonly<Partial<Record<NodeJS.Signals, string>>> = {
  SIGTERM: "terminated",
  SIGINT: "interrupt",
  SIGHUP: "hangup",
};

/** The signal's name as Go's os.Signal prints it. */
export function signalText(signal: NodeJS.Signals): string {
  return TEXTS[signal] ?? signal;
}

/**
 * Ignores SIGUSR1, SIGUSR2 and SIGALRM, as Go programs do. Log rotation and supervisors send them to whole process
 * groups. Node would exit or, on SIGUSR1, open a debugger to every user of the machine.
 */
export function ignoreUserSignals(): void {
  for (const signal of ["SIGUSR1", "SIGUSR2", "SIGALRM"] as const) process.on(signal, () => undefined);
}

/** The exit status of a Go program when a fatal signal fails to kill it, as happens to PID 1. */
const UNKILLED_EXIT_STATUS = 2;

/**
 * True if SIGHUP should stop the program, because it is attached to a terminal. Under nohup(1) it must not stop, but
 * Node resets the ignored signal at startup. So nohup is recognized by its redirections: stdout and stderr are not a
 * terminal, and on Linux neither is stdin (other systems leave stdin unchanged).
 */
export function exitsWithTerminal(): boolean {
  const descriptors = process.platform === "linux" ? [0, 1, 2] : [1, 2];
  return descriptors.some((descriptor) => isatty(descriptor));
}

/**
 * Ignores SIGHUP when there is no terminal. As PID 1, also exits on SIGHUP, SIGINT and SIGTERM unless another handler
 * is installed. For programs that need no cleanup at exit, or do it in their own handlers.
 */
export function installSignalHandlers(): void {
  if (!exitsWithTerminal()) process.on("SIGHUP", () => undefined);
  if (!isPidOne()) return;
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"] as const)
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(UNKILLED_EXIT_STATUS);
    });
}

/** Terminates the process by re-raising `signal`, so that the parent sees which signal stopped it. */
export function exitBySignal(signal: NodeJS.Signals): void {
  if (isPidOne()) process.exit(0);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}

/**
 * True for PID 1, as in a container. The kernel does not deliver signals to PID 1 unless it has a handler, so their
 * default action cannot terminate it.
 */
function isPidOne(): boolean {
  return process.pid === 1;
}
