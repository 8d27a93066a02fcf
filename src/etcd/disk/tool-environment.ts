/**
 * The dependencies that etcdutl's commands receive (file system, clock, logger), and helpers for opening a database.
 */

import { ERRNO_TEXTS } from "../../base/errors/errno-text.ts";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { type Clock, sleep } from "../../base/io/clock.ts";
import { FileError, type FileSystem } from "../../base/io/file-system.ts";
import type { Logger } from "../../base/io/logger.ts";
import { shownPath } from "../../base/text/shown-path.ts";
import { BoltDamagedError, BoltLockedError, BoltUnsupportedError } from "./bolt/errors.ts";

export interface ToolEnvironment {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Resolves a host name to an address, or to undefined if it has none. */
  readonly resolve: (host: string) => Promise<string | undefined>;
  /**
   * Ensures that the heap can hold all keys of this database file. Call it before doing anything else, because it may
   * restart the program with a larger heap.
   */
  readonly ensureHeapForKeys?: (path: string) => void;
}

export interface CommandContext {
  readonly environment: ToolEnvironment;
  readonly stdout: (text: string) => void;
  readonly stderr: (text: string) => void;
}

/** Returns the I/O error or database corruption error in the error's `cause` chain, if any. */
export function storageFailure(error: unknown): Error | undefined {
  if (error instanceof FileError || error instanceof BoltDamagedError) return error;
  return error instanceof Error ? storageFailure(error.cause) : undefined;
}

/**
 * Converts errors from opening a database into ToolError. For a file that is not a database, the message is only
 * bbolt's "invalid database", and the cause has the details.
 */
export async function withOpenErrors<T>(opening: Promise<T>): Promise<T> {
  try {
    return await opening;
  } catch (error) {
    if (error instanceof BoltUnsupportedError) throw new ToolError(error.message, ExitCode.Error, error);
    if (!(error instanceof BoltDamagedError)) throw error;
    throw new ToolError(error.page < 0 ? "invalid database" : error.message, ExitCode.Error, error);
  }
}

const LOCK_RETRY_MS = 100;

/**
 * Retries `open` until the file lock is free. Throws ToolError after `timeoutMs`: never if it is 0, immediately if it
 * is negative.
 */
export async function withLockWait<T>(clock: Clock, timeoutMs: number, open: () => Promise<T>): Promise<T> {
  const start = clock.now();
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (!(error instanceof BoltLockedError)) throw error;
      if (timeoutMs !== 0 && clock.now() - start >= timeoutMs) {
        const message = `failed to open database: timeout: ${error.path} is locked by another process`;
        throw new ToolError(message, ExitCode.Crash, error).withHint(
          "stop the member first, or use etcdctl while it runs.",
        );
      }
      await sleep(clock, LOCK_RETRY_MS);
    }
  }
}

/** Throws ToolError with the message of Go's os.Stat if the file does not exist. */
export async function requireFile(fileSystem: FileSystem, path: string): Promise<void> {
  if ((await fileSystem.stat(path)) === undefined)
    throw new ToolError(`stat ${shownPath(path)}: ${ERRNO_TEXTS.ENOENT!}`);
}
