/** Cleanup after a failure, mostly of unfinished temporary files. */
import { type File, FileError, type FileSystem } from "./file-system.ts";

/**
 * Closes and removes a file, as a best effort. FileErrors are ignored, because they usually result from the original
 * failure (such as EROFS after EIO) and would hide it. The file is removed even if the close fails: on NFS that happens
 * when the disk is full, which is when the space is needed most.
 */
export async function discard(fileSystem: FileSystem, file: File, path: string): Promise<void> {
  await file.close().catch(ignoreFileError);
  await fileSystem.remove(path).catch(ignoreFileError);
}

/**
 * A `catch` handler for cleanup steps. It ignores a FileError, which would hide the original failure, and rethrows any
 * other error.
 */
export function ignoreFileError(error: unknown): void {
  if (!(error instanceof FileError)) throw error;
}

/**
 * Removes the files in `directory` whose names match. Subdirectories are kept, since we did not create them. Rejects
 * with FileError.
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
