/** Handles what a crash can leave of a database: a defragmentation's temporary copy, or a partly created file. */

import { removeFilesNamed } from "../../../base/io/discard.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { baseNameOf, parentOf } from "../../../base/text/parent-path.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { DEFAULT_PAGE_BYTES, emptyDatabase } from "./empty-database.ts";

/**
 * Removes the temporary copy of a defragmentation that a crash interrupted. The caller must hold the database lock, or
 * else that defragmentation could still be running.
 */
export async function removeLeftovers(fileSystem: FileSystem, path: string): Promise<void> {
  const prefix = `${baseNameOf(path)}.tmp.`;
  await removeFilesNamed(fileSystem, parentOf(path), (name) => name.startsWith(prefix));
}

/**
 * True if the file is empty or its creation never finished. That means that it is no longer than a new database, and
 * either has only zeros where the meta pages go, or has only fragments of a new database with this page size, as after
 * a power failure.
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
