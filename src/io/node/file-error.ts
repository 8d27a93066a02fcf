/** Errors of node:fs as the FileError that users of a file system expect. */
import { FileError } from "../file-system.ts";

export function fileError(operation: string, path: string, cause: NodeJS.ErrnoException): FileError {
  return new FileError(operation, path, cause.code ?? "UNKNOWN", cause);
}
