/** What the file system of a path says of its room (statfs(2)). */
import { type StatsFs, statfs } from "node:fs";
import { fileError } from "./file-error.ts";
import { systemPath } from "./system-path.ts";

/** statfs(2) on Linux: ZFS, Btrfs, bcachefs, and FUSE, which may be anything. */
const MAY_COMPRESS: readonly number[] = [0x2fc12fc1, 0x9123683e, 0xca451a4e, 0x65735546];
/** The least that a database is taken to shrink to there. */
const COMPRESSED_SHARE_MIN = 0.1;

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
 * False when so many more bytes surely do not fit. To be asked before fallocate(2): on ext4 that takes all free blocks
 * before it fails, and until they are given back nobody can write. Root may use the blocks that are kept from others,
 * and some file systems tell no numbers.
 */
export async function mayFit(path: string, bytes: number): Promise<boolean> {
  const stat = await statOf(path).catch(() => undefined);
  if (stat === undefined || stat.blocks === 0) return true;
  return (process.geteuid?.() === 0 ? stat.bfree : stat.bavail) * stat.bsize >= bytes;
}

/** As {@link mayFit}, for a file that is written without fallocate(2), and that some file systems compress. */
export async function mayFitCompressed(path: string, bytes: number): Promise<boolean> {
  const stat = await statOf(path).catch(() => undefined);
  return await mayFit(path, MAY_COMPRESS.includes(stat?.type ?? 0) ? bytes * COMPRESSED_SHARE_MIN : bytes);
}
