/** The error classes of the bbolt backend. Callers distinguish errors by class and field, never by message text. */
import { resolve } from "node:path";
import { type ByteRange, DamageError } from "../../../base/errors/damage-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { type Problem, ProblemError } from "../../../base/remedy/problem.ts";
import { reading } from "../../../base/text/printed-command.ts";

/** The database file is corrupt. The message names the file, the page and the reason. */
export class BoltDamagedError extends DamageError {
  override readonly name = "BoltDamagedError";
  /** The page number, or -1 if the damage concerns the whole file. */
  readonly page: number;

  constructor(path: string, page: number, offset: number, reason: string, failedRead?: ByteRange) {
    const place = page < 0 ? path : `${path}: page ${page} at offset ${offset}`;
    super(`${place}: ${reason}`, { part: "database", path, offset, reason, failedRead });
    this.page = page;
  }
}

/** The page is well formed, but does not match its checksum. */
export class BoltChecksumError extends BoltDamagedError {}

/** The file is valid, but uses a bbolt feature that etcd never does (nested buckets). */
export class BoltUnsupportedError extends Error {
  override readonly name = "BoltUnsupportedError";

  constructor(path: string, reason: string) {
    super(`${path}: ${reason}`);
  }
}

/** Another process has locked this database or WAL segment. */
export function lockedProblem(path: string): Problem {
  return {
    summary: "another process uses the data directory",
    remedy: [
      { text: "Find the member or etcdutl that uses it:", command: reading`lsof ${resolve(path)}` },
      { text: "Stop that process, or give this member its own --data-dir and --wal-dir." },
    ],
  };
}

/** The file is locked by another process, or by another open handle in this process. */
export class BoltLockedError extends ProblemError {
  override readonly name = "BoltLockedError";
  readonly path: string;

  constructor(path: string) {
    super(`${path}: locked by another process`, { problem: lockedProblem(path) });
    this.path = path;
  }
}

/** The disk is full. Nothing is lost: the writes stay buffered, reads see them, and a later commit writes them. */
export class BackendOutOfSpaceError extends Error {
  override readonly name = "BackendOutOfSpaceError";

  constructor(path: string, cause: unknown) {
    super(`${path}: no space left to commit`, { cause });
  }
}

/**
 * A commit, or a read in the middle of a write batch, failed on disk. It is unknown which writes are durable or
 * buffered, so nothing more is written. Reads may continue.
 */
export class BackendFatalError extends Error {
  override readonly name = "BackendFatalError";

  constructor(path: string, cause: unknown) {
    super(`${path}: the disk failed, the backend takes no more writes: ${reasonOf(cause)}`, { cause });
  }
}

/** The backend was closed. */
export class BackendClosedError extends Error {
  override readonly name = "BackendClosedError";

  constructor(path: string) {
    super(`${path}: backend is closed`);
  }
}
