/** Queries the free space on a path's file system (statfs(2)). */
import { type StatsFs, statfs, statfsSync } from "node:fs";
import { callCSync } from "./c-library.ts";
import { fileError } from "./file-error.ts";
import { systemPath } from "./system-path.ts";

/** The Linux statfs(2) type of FUSE, which includes virtiofs. */
const FUSE = 0x65735546;
/** The types of file systems that may compress data: ZFS, Btrfs, bcachefs, and FUSE (which may be anything). */
const MAY_COMPRESS: readonly number[] = [0x2fc12fc1, 0x9123683e, 0xca451a4e, FUSE];
/** We assume that compression shrinks a database to no less than this fraction of its size. */
const COMPRESSED_SHARE_MIN = 0.1;
const USUAL_BLOCK_BYTES = 4096;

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
  return inBytes(path, stat);
}

/** Like {@link spaceOf}, but blocks the thread, and throws Node's error. */
export function spaceOfSync(path: string): Space {
  return inBytes(path, statfsSync(systemPath(path)));
}

/**
 * Blocks are counted in units of `frsize`. `bsize` is the preferred size of a transfer, which on virtiofs is 256 times
 * larger. Node 20 and 22 report only `bsize`, so the C library is asked, except on an ordinary file system.
 */
function inBytes(path: string, stat: StatsFs & { readonly frsize?: number }): Space {
  const { type, bsize } = stat;
  const isOrdinary = process.platform !== "linux" || (type !== FUSE && bsize <= USUAL_BLOCK_BYTES);
  const unit = (stat.frsize ?? (isOrdinary ? bsize : fragmentBytes(path))) || bsize;
  return { type, totalBytes: stat.blocks * unit, availableBytes: stat.bavail * unit, unusedBytes: stat.bfree * unit };
}

/** Returns `f_frsize`, the second `long` of `struct statvfs`, or 0 if it is unknown. */
function fragmentBytes(path: string): number {
  if (!process.arch.endsWith("64")) return 0;
  const fields = new BigUint64Array(32);
  callCSync("statvfs", Buffer.from(systemPath(`${path}\0`)), Buffer.from(fields.buffer));
  return Number(fields[1]);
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
