/** Small text files that are replaced atomically and durably. */
import { utf8, utf8Text } from "../../base/bytes.ts";
import { withClosing } from "../../base/io/closing.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { parentOf } from "../../base/text/parent-path.ts";

const FILE_BYTES_MAX = 256 * 1024;

/** Resolves to undefined if the file does not exist. */
export async function readSmallFile(fileSystem: FileSystem, path: string): Promise<string | undefined> {
  if ((await fileSystem.stat(path)) === undefined) return undefined;
  const file = await fileSystem.open(path, "read");
  return await withClosing(file, async () => {
    const bytes = new Uint8Array(Math.min(await file.size(), FILE_BYTES_MAX));
    return utf8Text(bytes.subarray(0, await file.read(bytes, 0)));
  });
}

/**
 * Replaces the file atomically and durably. If `text` is a function, it is called with the path of the temporary file
 * after that is created.
 */
export async function writeSmallFile(
  fileSystem: FileSystem,
  path: string,
  text: string | ((newPath: string) => Promise<string>),
): Promise<void> {
  const file = await fileSystem.open(`${path}.tmp`, "truncate");
  await withClosing(file, async () => {
    await file.writev([utf8(typeof text === "string" ? text : await text(`${path}.tmp`))], 0);
    await file.datasync();
  });
  await fileSystem.rename(`${path}.tmp`, path);
  await fileSystem.syncDirectory(parentOf(path));
}

export async function removeSmallFile(fileSystem: FileSystem, path: string): Promise<void> {
  await fileSystem.remove(path);
  await fileSystem.syncDirectory(parentOf(path));
}
