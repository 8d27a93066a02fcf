/** Queries the free space on a path's file system (statfs(2)). */
import { type StatsFs, statfs } from "node:fs";
import { fileError } from "./file-error.ts";
import { systemPath } from "./system-path.ts";

/**
 * The Linux statfs(2) types of file systems that may compress data: ZFS, Btrfs, bcachefs, and FUSE (which may be
 * anything).
 */
const MAY_COMPRESS: readonly number[] = [0x2fc12fc1, 0x9123683e, 0xca451a4e, 0x65735546];
/** We assume that compression shrinks a database to no less than this fraction of its size. */
const COMPRESSED_SHARE_MIN = 0.1;

function statOf(path: string): Promise<StatsFs> {
  return new Promise((resolve, reject) => {
    statfs(systemPath(path), (error, stat) => (error ? reject(fileError("statfs", path, error)) : resolve(stat)));
  });
}

/**
 * Returns the bytes available to an unprivileged writer, or Infinity if the file system reports no size. Rejects with
 * FileError.
 */
export async function freeBytes(path: string): Promise<number> {
  const { blocks, bavail, bsize } = await statOf(path);
  return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
}

/**
 * Returns false if `bytes` more bytes certainly do not fit. Call it before fallocate(2), which on ext4 takes all free
 * blocks before it fails, so that no process can write until they are freed. For root, the reserved blocks count as
 * free. Returns true if the file system reports no size.
 */
export async function mayFit(path: string, bytes: number): Promise<boolean> {
  const stat = await statOf(path).catch(() => undefined);
  if (stat === undefined || stat.blocks === 0) return true;
  return (process.geteuid?.() === 0 ? stat.bfree : stat.bavail) * stat.bsize >= bytes;
}

/**
 * Like {@link mayFit}, for a file that is written without fallocate(2), and that the file system may therefore
 * compress.
 */
export async function mayFitCompressed(path: string, bytes: number): Promise<boolean> {
  const stat = await statOf(path).catch(() => undefined);
  return await mayFit(path, MAY_COMPRESS.includes(stat?.type ?? 0) ? bytes * COMPRESSED_SHARE_MIN : bytes);
}
