/** Signals as Go's programs take them, where Node's do otherwise. */
import { isatty } from "node:tty";

const TEXTS: Readonly<Partial<Record<NodeJS.Signals, string>>> = {
  SIGTERM: "terminated",
  SIGINT: "interrupt",
  SIGHUP: "hangup",
};

/** As Go's os.Signal says it. */
export function signalText(signal: NodeJS.Signals): string {
  return TEXTS[signal] ?? signal;
}

/**
 * Log rotation and supervisors send these to whole groups. Go's programs live on; Node would end, and open a debugger
 * to everybody on the machine.
 */
export function outliveUserSignals(): void {
  for (const signal of ["SIGUSR1", "SIGUSR2", "SIGALRM"] as const) process.on(signal, () => undefined);
}

/** Of a program of Go that a signal should have ended and did not. */
const NOT_ENDED_STATUS = 2;

/**
 * Whether this program ends with its terminal (SIGHUP). Under nohup(1) it must not, and Node has forgotten by now that
 * the signal was ignored. What is left of nohup is that no output is a terminal, and on Linux no input either
 * (elsewhere the input stays as it was).
 */
export function endsWithTerminal(): boolean {
  const descriptors = process.platform === "linux" ? [0, 1, 2] : [1, 2];
  return descriptors.some((descriptor) => isatty(descriptor));
}

/** For programs that have nothing to put in order at their end, or do that in handlers of their own. */
export function takeSignals(): void {
  if (!endsWithTerminal()) process.on("SIGHUP", () => undefined);
  if (!isFirstProcess()) return;
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"] as const)
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(NOT_ENDED_STATUS);
    });
}

/** Ends the process by the signal that asked for it: whoever waits sees which one it was. */
export function endBySignal(signal: NodeJS.Signals): void {
  if (isFirstProcess()) process.exit(0);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}

/** In a container. The kernel keeps signals from it that it has no handler for, so that none ends it by itself. */
function isFirstProcess(): boolean {
  return process.pid === 1;
}
