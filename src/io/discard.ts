/** Cleaning up behind a failure, mostly temporary files that could not be finished. */
import { type File, FileError, type FileSystem } from "./file-system.ts";

/**
 * Closes and removes the file as far as the disk lets it. What fails here is not told: it mostly follows from the first
 * failure, as EROFS from an EIO, and would hide it. The file is removed also if its close fails, which NFS does on a
 * full disk, where its room is needed most.
 */
export async function discard(fileSystem: FileSystem, file: File, path: string): Promise<void> {
  await file.close().catch(passFileError);
  await fileSystem.remove(path).catch(passFileError);
}

/** For the `catch` of a cleanup whose FileError would hide what went wrong before. */
export function passFileError(error: unknown): void {
  if (!(error instanceof FileError)) throw error;
}

/**
 * Removes the files of a folder that have such a name. A folder among them is somebody else's, and stays. Rejects with
 * FileError.
 */
export async function removeFilesNamed(
  fileSystem: FileSystem,
  directory: string,
  matches: (name: string) => boolean,
): Promise<void> {
  for (const name of (await fileSystem.list(directory)).filter(matches)) {
    const path = `${directory}/${name}`;
    if ((await fileSystem.stat(path))?.isDirectory !== true) await fileSystem.remove(path);
  }
}
