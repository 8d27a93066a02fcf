/** What can go wrong with a bbolt file, as types: callers decide by class and field, never by text. */
import { type ByteRange, DamageError } from "../../base/errors/damage-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";

/** The file is not what it should be. Names file, page and reason. */
export class BoltDamagedError extends DamageError {
  override readonly name = "BoltDamagedError";
  /** Page number, -1 when it is about the file as a whole. */
  readonly page: number;

  constructor(path: string, page: number, offset: number, reason: string, failedRead?: ByteRange) {
    const place = page < 0 ? path : `${path}: page ${page} at offset ${offset}`;
    super(`${place}: ${reason}`, { part: "database", path, offset, reason, failedRead });
    this.page = page;
  }
}

/** The page is well formed, but is not what was written. */
export class BoltChecksumError extends BoltDamagedError {}

/** A sound file with something in it that etcd never writes (nested buckets). */
export class BoltUnsupportedError extends Error {
  override readonly name = "BoltUnsupportedError";
  readonly path: string;
  readonly reason: string;

  constructor(path: string, reason: string) {
    super(`${path}: ${reason}`);
    this.path = path;
    this.reason = reason;
  }
}

/** Another process, or another open in this one, holds the file. */
export class BoltLockedError extends Error {
  override readonly name = "BoltLockedError";
  readonly path: string;

  constructor(path: string) {
    super(`${path}: locked by another process`);
    this.path = path;
  }
}

/** The disk is full. Nothing is lost: the writes stay buffered, reads see them, a later commit takes them along. */
export class BackendOutOfSpaceError extends Error {
  override readonly name = "BackendOutOfSpaceError";

  constructor(path: string, cause: unknown) {
    super(`${path}: no space left to commit`, { cause });
  }
}

/**
 * The disk failed a commit, or a read in the middle of a batch: what is durable or buffered is unknown, so nothing is
 * written any more. Reads may go on.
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
