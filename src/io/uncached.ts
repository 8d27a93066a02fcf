/** Reading what the disk holds, where the system's cache could hide damage. */
import type { ByteRange } from "../base/errors/damage-error.ts";
import { withClosing } from "./closing.ts";
import { type File, FileError, type FileReader } from "./file-system.ts";

/** Reads past the system's cache where that is possible, and through it elsewhere. Closing it leaves `file` open. */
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

/** The disk, or a file system with checksums of its own, cannot deliver these bytes. */
export function isUnreadable(error: unknown): error is FileError {
  return error instanceof FileError && error.operation === "read" && error.code === "EIO";
}

/** Whether the disk delivers these bytes now, whatever they are. Rejects with any other FileError. */
export function isReadable(file: File, { position, length }: ByteRange): Promise<boolean> {
  const disk = uncached(file);
  return withClosing(disk, () =>
    disk.read(new Uint8Array(length), position).then(
      () => true,
      (error: unknown) => (isUnreadable(error) ? false : Promise.reject(error)),
    ),
  );
}
