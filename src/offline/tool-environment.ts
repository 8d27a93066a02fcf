/** What the commands of etcdutl are given of the outside, and how they open a database. */

import { ERRNO_TEXTS } from "../base/errors/errno-text.ts";
import { ExitCode } from "../base/errors/exit-code.ts";
import { ToolError } from "../base/errors/tool-error.ts";
import { type Clock, sleep } from "../io/clock.ts";
import { FileError, type FileSystem } from "../io/file-system.ts";
import type { Logger } from "../io/logger.ts";
import { BoltDamagedError, BoltLockedError, BoltUnsupportedError } from "../storage/bolt/errors.ts";

export interface ToolEnvironment {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The address of a host name, or undefined when it has none. */
  readonly resolve: (host: string) => Promise<string | undefined>;
  /**
   * Before all keys of this file are taken into the heap, and before anything else is done: the program may begin anew.
   */
  readonly makeRoomForKeys?: (path: string) => void;
}

export interface CommandSurroundings {
  readonly environment: ToolEnvironment;
  readonly stdout: (text: string) => void;
  readonly stderr: (text: string) => void;
}

/**
 * The refusal of the disk, or the damage in a file, that an error goes back to; undefined when it has another cause.
 */
export function storageFailure(error: unknown): Error | undefined {
  if (error instanceof FileError || error instanceof BoltDamagedError) return error;
  return error instanceof Error ? storageFailure(error.cause) : undefined;
}

/**
 * Turns the refusals of an opening into a ToolError. A file that is no database has bbolt's text alone; the cause says
 * what is wrong with it.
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

/** Tries until the lock is free. Throws a ToolError after `timeoutMs` (0: never; negative: at once). */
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

/** Throws as os.Stat would when there is no file. */
export async function requireFile(fileSystem: FileSystem, path: string): Promise<void> {
  if ((await fileSystem.stat(path)) === undefined) throw new ToolError(`stat ${path}: ${ERRNO_TEXTS.ENOENT!}`);
}
