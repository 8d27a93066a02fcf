/**
 * Reports uncaught exceptions. Node's default handler first prints the offending source line, which is a hundred
 * kilobytes long in a bundle, and loses buffered log lines.
 */
import { writeError } from "./output.ts";

const CRASH_STATUS = 1;

/**
 * On an uncaught exception, calls the given reporter and exits with status 1. The default reporter writes the stack to
 * stderr.
 */
export function exitOnUncaughtException(report: (error: unknown) => void = writeStack): void {
  process.removeAllListeners("uncaughtException");
  process.on("uncaughtException", (error) => {
    report(error);
    process.exit(CRASH_STATUS);
  });
}

/** Returns the error's stack, which starts with its name and message, or the error as a string if it has none. */
export function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? String(error)) : String(error);
}

function writeStack(error: unknown): void {
  writeError(`${stackOf(error)}\n`);
}
