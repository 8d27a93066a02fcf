/** The folder around a database file: leftovers of crashes in it. */
import { baseNameOf, parentOf } from "../../base/text/parent-path.ts";
import { Bucket } from "../../core/mvcc/backend.ts";
import { removeFilesNamed } from "../../io/discard.ts";
import type { File, FileSystem } from "../../io/file-system.ts";
import { DEFAULT_PAGE_BYTES, emptyDatabase } from "./empty-database.ts";

/**
 * Removes the copy that a defragmentation left when a crash cut it short. Only for the process that has locked the
 * database: else the defragmentation may still run.
 */
export async function removeLeftovers(fileSystem: FileSystem, path: string): Promise<void> {
  const prefix = `${baseNameOf(path)}.tmp.`;
  await removeFilesNamed(fileSystem, parentOf(path), (name) => name.startsWith(prefix));
}

/**
 * An empty file, or one that has not come beyond its creation: no longer than a fresh one, and all zero where the meta
 * pages go, or with nothing but parts of a fresh one with this page size, as a power failure leaves them.
 */
export async function wasNeverCreated(file: File, pageSize: number = DEFAULT_PAGE_BYTES): Promise<boolean> {
  const size = await file.size();
  if (size === 0) return true;
  if (size > 65536 * 3) return false;
  const bytes = new Uint8Array(size);
  await file.read(bytes, 0);
  if (bytes.subarray(0, Math.floor((size * 2) / 3)).every((byte) => byte === 0)) return true;
  if (size > pageSize * 3) return false;
  const fresh = emptyDatabase(pageSize, Object.values(Bucket));
  return bytes.every((byte, at) => byte === 0 || byte === fresh[at]);
}
