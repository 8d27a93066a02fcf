/**
 * Windows refuses to rename a file over one that is open, as the database is during a defragmentation or the
 * installation of a snapshot. It does let Node rename and delete the open file.
 */
import { renameSync, statSync, unlinkSync } from "node:fs";
import { DISPLACED_SUFFIX, FileError } from "../file-system.ts";
import { codeOf } from "./file-error.ts";

/**
 * Moves `to` aside and `from` into its place. A crash in between leaves the old file under {@link DISPLACED_SUFFIX}.
 * Throws FileError: with EIO if the old file could not be put back.
 */
export function replaceOpenFile(from: string, to: string): void {
  const displaced = to + DISPLACED_SUFFIX;
  if (statSync(to, { throwIfNoEntry: false })?.isFile() !== true) throw new FileError("rename", from, "EPERM");
  move(to, displaced);
  try {
    move(from, to);
  } catch (error) {
    move(displaced, to, "EIO");
    throw error;
  }
  try {
    unlinkSync(displaced);
  } catch {
    // The replacement has succeeded, and the next one overwrites this file.
  }
}

function move(from: string, to: string, code?: string): void {
  try {
    renameSync(from, to);
  } catch (error) {
    throw new FileError("rename", from, code ?? codeOf(error), error);
  }
}
