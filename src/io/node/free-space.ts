/** What the file system of a path says of its room (statfs(2)). */
import { type StatsFs, statfs } from "node:fs";
import { fileError } from "./file-error.ts";
import { systemPath } from "./system-path.ts";

function statOf(path: string): Promise<StatsFs> {
  return new Promise((resolve, reject) => {
    statfs(systemPath(path), (error, stat) => (error ? reject(fileError("statfs", path, error)) : resolve(stat)));
  });
}

/** Free bytes for an unprivileged writer; Infinity where the file system tells no numbers. Rejects with FileError. */
export async function freeBytes(path: string): Promise<number> {
  const { blocks, bavail, bsize } = await statOf(path);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}

/**
 * False when so many more bytes surely do not fit. To be asked before fallocate(2): on ext4 that takes all free blocks before it fails, and until they are
 * given back nobody can write. Root may use the blocks that are kept from others, and some file systems tell no numbers.
 */
export async function mayFit(path: string, bytes: number): Promise<boolean> {
  const stat = await statOf(path).catch(() => undefined);
  if (stat === undefined || stat.blocks === 0) return true;
  return (process.geteuid?.() === 0 ? stat.bfree : stat.bavail) * stat.bsize >= bytes;
}
