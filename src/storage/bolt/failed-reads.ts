/**
 * Reads that end with EIO. One is only a suspicion: the place is damaged if it then cannot be read from the disk
 * either, and for as long as that lasts. Errors of a controller or a network volume often pass by themselves.
 */
import type { ByteRange } from "../../base/errors/damage-error.ts";
import type { File } from "../../io/file-system.ts";
import { isReadable, isUnreadable } from "../../io/uncached.ts";
import type { PageVerifier } from "./page-verifier.ts";

export type PageReads = Readonly<Pick<File, "path" | "read" | "readSync">>;

/** Reads as `file` does, and tells of each EIO before it is thrown. */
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

/** Reads the place of a failed read again, and records or ends the damage. The caller keeps the file open. */
export async function recheckFailedRead(file: File, verifier: PageVerifier): Promise<void> {
  const range = verifier.failedRead;
  if (range === undefined) return;
  if (await isReadable(file, range)) verifier.readAgain(range);
  else verifier.unreadable(range);
}
