/**
 * A program's stdout and stderr, written whole before anything goes on: a pipe whose reader is slow makes the program
 * wait, and nothing is left behind when it ends right after. (`process.stdout` would keep what a full pipe does not
 * take, and lose it with `process.exit`.)
 */
import { writeSync } from "node:fs";
import { rawBytes } from "../../base/text/raw-text.ts";

/** What a shell shows of a program that SIGPIPE has ended, as it ends Go's. */
const BROKEN_PIPE_STATUS = 141;
const UNWRITABLE_STATUS = 1;
const FULL_PIPE_WAIT_MS = 1;
const GATHERED_LENGTH = 1 << 16;

/** {@link writeOut}, or what takes its place. */
export type Write = (data: string | Uint8Array) => void;

/**
 * Writes to stdout: text as UTF-8 with raw bytes restored, bytes as they are. Ends the process when nobody reads stdout
 * any more (`| head`), and when it cannot be written: DIVERGES: etcd's tools say nothing and end with 0, though half of
 * what `get > file` found is lost on a full disk.
 */
export function writeOut(data: string | Uint8Array): void {
  const failure = writeAll(1, data);
  if (failure !== undefined) endForUnwritableOut(failure);
}

/** Ends the process as {@link writeOut} does after this error. */
export function endForUnwritableOut(failure: NodeJS.ErrnoException): never {
  if (failure.code === "EPIPE") process.exit(BROKEN_PIPE_STATUS);
  writeError(`Error: cannot write to stdout: ${failure.message}\n`);
  process.exit(UNWRITABLE_STATUS);
}

/** Writes a text that may be too long for one string: V8's end at 512 MiB. Short pieces leave together. */
export function writePieces(write: Write, pieces: Iterable<string>): void {
  let gathered = "";
  for (const piece of pieces) {
    gathered += piece;
    if (gathered.length < GATHERED_LENGTH) continue;
    write(gathered);
    gathered = "";
  }
  write(gathered);
}

/** Writes to stderr; nobody need read it, and a full disk under it changes nothing. */
export function writeError(text: string): void {
  writeAll(2, text);
}

/** The error that kept the rest from being written. */
function writeAll(descriptor: number, data: string | Uint8Array): NodeJS.ErrnoException | undefined {
  let bytes = typeof data === "string" ? rawBytes(data) : data;
  while (bytes.length > 0) {
    try {
      bytes = bytes.subarray(writeSync(descriptor, bytes));
    } catch (error) {
      const failure = error as NodeJS.ErrnoException;
      if (failure.code !== "EAGAIN") return failure;
      // A pipe that another process made non-blocking is full.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_WAIT_MS);
    }
  }
  return undefined;
}
