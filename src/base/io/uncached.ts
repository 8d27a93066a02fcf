/** Reads directly from the disk, for checks where the OS page cache could hide corruption. */
import type { ByteRange } from "../errors/damage-error.ts";
import { withClosing } from "./closing.ts";
import { type File, FileError, type FileReader } from "./file-system.ts";

/**
 * Returns a reader that bypasses the page cache if possible, and otherwise reads normally. Closing it leaves `file`
 * open.
 */
export function uncached(file: File): FileReader {
  return (
    file.openUncached?.() ?? {
      path: file.path,
      read: (into, position) => file.read(into, position),
      readSync: (into, position) => file.readSync(into, position),
      size: () => file.size(),
      close: () => Promise.resolve(),
    }
  );
}

/** Whether the error is EIO on a read, as from a bad sector or a checksum failure in the file system. */
export function isUnreadable(error: unknown): error is FileError {
  return error instanceof FileError && error.operation === "read" && error.code === "EIO";
}

/**
 * Whether the range can be read from the disk without EIO. Its contents are not checked. Rejects with any other
 * FileError.
 */
export function isReadable(file: File, { position, length }: ByteRange): Promise<boolean> {
  const disk = uncached(file);
  return withClosing(disk, () =>
    disk.read(new Uint8Array(length), position).then(
      () => true,
      (error: unknown) => (isUnreadable(error) ? false : Promise.reject(error)),
    ),
  );
}
