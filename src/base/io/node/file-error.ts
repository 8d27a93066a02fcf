/** Converts node:fs errors to errno names, to Go's error messages, and to FileError. */
import { statfsSync } from "node:fs";
import { constants } from "node:os";
import { dirname } from "node:path";
import { ERRNO_TEXTS } from "../../errors/errno-text.ts";
import { shownPath } from "../../text/shown-path.ts";
import { FileError } from "../file-system.ts";
import { systemPath } from "./system-path.ts";

/**
 * The error code that libuv reports for an errno that it has no name for. One such errno is EDQUOT, which means a full
 * disk under a user quota or on ZFS.
 */
const UNNAMED = /^Unknown system error -(\d+)$/;
/** Linux's errno for a corrupt file system. Node's errno table lacks it. */
const EUCLEAN = 117;

/** The errno name, such as ENOSPC; empty for an error without a code. */
export function codeOf(error: unknown): string {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  const unnamed = UNNAMED.exec(code);
  return unnamed === null ? code : errnoName(Number(unnamed[1]));
}

export function errnoName(errno: number): string {
  const names = Object.entries({ ...constants.errno, EUCLEAN });
  return names.find(([, number]) => number === errno)?.[0] ?? `Unknown system error -${errno}`;
}

/** Returns the errno's message, without the operation and the path. */
export function fileErrorText(error: unknown): string {
  return ERRNO_TEXTS[codeOf(error)] ?? (error as Error).message;
}

export function fileError(operation: string, path: string, cause: NodeJS.ErrnoException): FileError {
  const code = codeOf(cause) || "UNKNOWN";
  const lacksInodes =
    code === "ENOSPC" && ["open", "mkdir"].includes(cause.syscall ?? "") && hasNoInodes(dirname(path));
  return lacksInodes ? new NoInodesError(operation, path, cause) : new FileError(operation, path, code, cause);
}

/** The file system is out of inodes. The OS reports this as ENOSPC, although `df` shows free space. */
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

/** Whether the error means that the path does not exist. */
export function isAbsent({ code }: NodeJS.ErrnoException): boolean {
  return code === "ENOENT" || code === "ENOTDIR";
}

/** Formats a failure to read a file like Go's os.ReadFile: `open ca.pem: permission denied`. */
export function readErrorText(path: string, error: unknown): string {
  return `${codeOf(error) === "EISDIR" ? "read" : "open"} ${shownPath(path)}: ${fileErrorText(error)}`;
}
