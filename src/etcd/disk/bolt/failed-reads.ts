/**
 * Handles reads that fail with EIO. A single failure only makes the range suspect, since errors from a disk controller
 * or a network volume are often transient. The range counts as damaged if a second read from the disk fails too, and
 * only until a read succeeds.
 */
import type { ByteRange } from "../../../base/errors/damage-error.ts";
import type { File } from "../../../base/io/file-system.ts";
import { isReadable, isUnreadable } from "../../../base/io/uncached.ts";
import type { PageVerifier } from "./page-verifier.ts";

export type PageReads = Readonly<Pick<File, "path" | "read" | "readSync">>;

/** Wraps `file` so that `onFailure` is called with the byte range of each EIO before the error is thrown. */
export function watchedReads(file: PageReads, onFailure: (range: ByteRange) => void): PageReads {
  const failed = (error: unknown, { length }: Uint8Array, position: number): never => {
    if (isUnreadable(error)) onFailure({ position, length });
    throw error;
  };
  return {
    get path(): string {
      return file.path;
    },
    read: (into, position) => file.read(into, position).catch((error: unknown) => failed(error, into, position)),
    readSync(into, position) {
      try {
        return file.readSync(into, position);
      } catch (error) {
        return failed(error, into, position);
      }
    },
  };
}

/** Rereads the range of a failed read, and records or clears the damage. The caller must keep the file open. */
export async function recheckFailedRead(file: File, verifier: PageVerifier): Promise<void> {
  const range = verifier.failedRead;
  if (range === undefined) return;
  if (await isReadable(file, range)) verifier.readAgain(range);
  else verifier.unreadable(range);
}
