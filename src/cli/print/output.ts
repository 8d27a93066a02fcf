/**
 * Synchronous writes to stdout and stderr. A slow pipe reader blocks the program, and no output is lost if the program
 * exits right after a write. `process.stdout` would buffer what a full pipe does not accept, and lose it at
 * `process.exit`.
 */
import { fchmodSync, fstatSync, writeSync } from "node:fs";
import { rawBytes } from "../../base/text/raw-text.ts";

/** The status that a shell reports for a process killed by SIGPIPE, as a Go program is when its stdout is closed. */
const BROKEN_PIPE_STATUS = 141;
const UNWRITABLE_STATUS = 1;
const FULL_PIPE_WAIT_MS = 1;
const BATCH_LENGTH = 1 << 16;

/** The type of {@link writeOut} and of its replacements. */
export type Write = (data: string | Uint8Array) => void;

/**
 * Writes to stdout: bytes unchanged, and text as UTF-8 with its raw bytes restored (raw-text.ts). Exits the process if
 * the reader has closed the pipe (`| head`) or the write fails.
 * DIVERGES: etcd's tools ignore a failed write and exit with 0, even if a full disk has truncated the output of `get >
 * file`.
 */
export function writeOut(data: string | Uint8Array): void {
  const failure = writeAll(1, data);
  if (failure !== undefined) exitOnStdoutError(failure);
}

/**
 * Call this before printing stored values for keeping. If the shell has just created stdout as a file, usually with
 * mode 0644, the file becomes its owner's alone, as a snapshot is. Returns true if stdout is such a private file.
 */
export function keepOutputPrivate(): boolean {
  const found = fstatSync(1);
  if (!found.isFile()) return false;
  try {
    if (found.size === 0) fchmodSync(1, found.mode & 0o700);
  } catch {
    // The file is another user's, or its file system has no modes.
  }
  return (fstatSync(1).mode & 0o077) === 0;
}

/** Exits the process after a failed write to stdout, as {@link writeOut} does. */
export function exitOnStdoutError(failure: NodeJS.ErrnoException): never {
  if (failure.code === "EPIPE") process.exit(BROKEN_PIPE_STATUS);
  writeError(`Error: cannot write to stdout: ${failure.message}\n`);
  process.exit(UNWRITABLE_STATUS);
}

/**
 * Writes text that may exceed V8's string limit of 512 MiB, given as chunks. Small chunks are combined into one write.
 */
export function writeChunkedText(write: Write, chunks: Iterable<string>): void {
  let batch = "";
  for (const chunk of chunks) {
    batch += chunk;
    if (batch.length < BATCH_LENGTH) continue;
    write(batch);
    batch = "";
  }
  write(batch);
}

/** Writes to stderr. Errors, such as a closed pipe or a full disk, are ignored. */
export function writeError(text: string): void {
  writeAll(2, text);
}

/** Writes all of `data`. Returns the error that stopped the write, or undefined. */
function writeAll(descriptor: number, data: string | Uint8Array): NodeJS.ErrnoException | undefined {
  let bytes = typeof data === "string" ? rawBytes(data) : data;
  while (bytes.length > 0) {
    try {
      bytes = bytes.subarray(writeSync(descriptor, bytes));
    } catch (error) {
      const failure = error as NodeJS.ErrnoException;
      if (failure.code !== "EAGAIN") return failure;
      // The pipe is full, and another process has made it non-blocking. Wait and retry.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PIPE_WAIT_MS);
    }
  }
  return undefined;
}
