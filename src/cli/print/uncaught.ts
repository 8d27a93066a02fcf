/**
 * What a program says when something in it broke that nobody caught. Left to itself Node prints the line of source
 * first, and in a bundle that is a hundred kilobytes, while log lines that were not written yet are lost.
 */
import { writeError } from "./output.ts";

const BROKEN_STATUS = 1;

/**
 * Ends the process with status 1 after `say` was given the first uncaught error; without `say` its stack goes to
 * stderr.
 */
export function endWhenUncaught(say: (error: unknown) => void = writeStack): void {
  process.removeAllListeners("uncaughtException");
  process.on("uncaughtException", (error) => {
    say(error);
    process.exit(BROKEN_STATUS);
  });
}

/** The stack where there is one: it begins with the error's name and message. */
export function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? String(error)) : String(error);
}

function writeStack(error: unknown): void {
  writeError(`${stackOf(error)}\n`);
}
