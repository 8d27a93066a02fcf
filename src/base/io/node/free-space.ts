/** Queries the free space on a path's file system (statfs(2)). */
import { type StatsFs, statfs, statfsSync } from "node:fs";
import { fileError } from "./file-error.ts";
import { systemPath } from "./system-path.ts";

/** The Linux statfs(2) type of FUSE, which includes virtiofs. */
const FUSE = 0x65735546;
/** The types of file systems that may compress data: ZFS, Btrfs, bcachefs, and FUSE (which may be anything). */
const MAY_COMPRESS: readonly number[] = [0x2fc12fc1, 0x9123683e, 0xca451a4e, FUSE];
/** We assume that compression shrinks a database to no less than this fraction of its size. */
const COMPRESSED_SHARE_MIN = 0.1;

export interface Space {
  /** The file system's type, as statfs(2) reports it. */
  readonly type: number;
  /** 0 if the file system reports no size, as some network file systems do. */
  readonly totalBytes: number;
  /** The bytes available to an unprivileged writer. */
  readonly availableBytes: number;
  /** Includes the blocks that are reserved for root. */
  readonly unusedBytes: number;
}

/** Rejects with FileError. */
export async function spaceOf(path: string): Promise<Space> {
  const stat = await new Promise<StatsFs>((resolve, reject) => {
    statfs(systemPath(path), (error, stat) => (error ? reject(fileError("statfs", path, error)) : resolve(stat)));
  });
  return inBytes(stat);
}

/** Like {@link spaceOf}, but blocks the thread, and throws Node's error. */
export function spaceOfSync(path: string): Space {
  return inBytes(statfsSync(systemPath(path)));
}

/**
 * Blocks are counted in units of `frsize`. `bsize` is the preferred size of a transfer, which on virtiofs is 256 times
 * larger.
 */
function inBytes({ type, frsize, bsize, blocks, bavail, bfree }: StatsFs): Space {
  const unit = frsize || bsize;
  return { type, totalBytes: blocks * unit, availableBytes: bavail * unit, unusedBytes: bfree * unit };
}

/**
 * Returns the bytes available to an unprivileged writer, or Infinity if the file system reports no size. Rejects with
 * FileError.
 */
export async function freeBytes(path: string): Promise<number> {
  const { totalBytes, availableBytes } = await spaceOf(path);
  return totalBytes === 0 ? Number.POSITIVE_INFINITY : availableBytes;
}

/**
 * Returns false if `bytes` more bytes certainly do not fit. Call it before fallocate(2), which on ext4 takes all free
 * blocks before it fails, so that no process can write until they are freed. For root, the reserved blocks count as
 * free. Returns true if the file system reports no size.
 */
export async function mayFit(path: string, bytes: number): Promise<boolean> {
  const space = await spaceOf(path).catch(() => undefined);
  if (space === undefined || space.totalBytes === 0) return true;
  return (process.geteuid?.() === 0 ? space.unusedBytes : space.availableBytes) >= bytes;
}

/**
 * Like {@link mayFit}, for a file that is written without fallocate(2), and that the file system may therefore
 * compress.
 */
export async function mayFitCompressed(path: string, bytes: number): Promise<boolean> {
  const space = await spaceOf(path).catch(() => undefined);
  return await mayFit(path, MAY_COMPRESS.includes(space?.type ?? 0) ? bytes * COMPRESSED_SHARE_MIN : bytes);
}
