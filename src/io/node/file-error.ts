/** Errors of node:fs by their errno names, in Go's words, and as the FileError that users of a file system expect. */
import { statfsSync } from "node:fs";
import { constants } from "node:os";
import { dirname } from "node:path";
import { ERRNO_TEXTS } from "../../base/errors/errno-text.ts";
import { FileError } from "../file-system.ts";
import { systemPath } from "./system-path.ts";

/**
 * libuv has no name for some numbers, and says so in the place of the code. One of them is EDQUOT: a full disk to a
 * user with a quota, and on ZFS.
 */
const UNNAMED = /^Unknown system error -(\d+)$/;
/** Linux's answer for a damaged file system, which Node's table lacks too. */
const EUCLEAN = 117;

/** The errno name, such as ENOSPC; empty for an error without a code. */
export function codeOf(error: unknown): string {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  const unnamed = UNNAMED.exec(code);
  if (unnamed === null) return code;
  const errno = Number(unnamed[1]);
  return Object.entries({ ...constants.errno, EUCLEAN }).find(([, number]) => number === errno)?.[0] ?? code;
}

/** The system's text, without the operation and the path. */
export function fileErrorText(error: unknown): string {
  return ERRNO_TEXTS[codeOf(error)] ?? (error as Error).message;
}

export function fileError(operation: string, path: string, cause: NodeJS.ErrnoException): FileError {
  const code = codeOf(cause) || "UNKNOWN";
  const lacksInodes =
    code === "ENOSPC" && ["open", "mkdir"].includes(cause.syscall ?? "") && hasNoInodes(dirname(path));
  return lacksInodes ? new NoInodesError(operation, path, cause) : new FileError(operation, path, code, cause);
}

/** The system reports this as a full disk, although `df` shows free space. */
export class NoInodesError extends FileError {
  constructor(operation: string, path: string, cause: unknown) {
    super(operation, path, "ENOSPC", cause);
    this.message += " (no free inodes)";
  }
}

function hasNoInodes(directory: string): boolean {
  try {
    const { files, ffree } = statfsSync(systemPath(directory));
    return files > 0 && ffree === 0;
  } catch {
    return false;
  }
}

/** A path names nothing. */
export function isAbsent({ code }: NodeJS.ErrnoException): boolean {
  return code === "ENOENT" || code === "ENOTDIR";
}

/** Why a whole file could not be read, as Go's os.ReadFile says it: `open ca.pem: permission denied`. */
export function readErrorText(path: string, error: unknown): string {
  return `${codeOf(error) === "EISDIR" ? "read" : "open"} ${path}: ${fileErrorText(error)}`;
}
