/**
 * The disk as the server sees it. Real: `io/node/file-system.ts`. Simulated: `test/sim/disk.ts`, which keeps only what
 * was synced, tears the last write, stalls, fills and flips bits.
 *
 * Contract:
 * - Every method rejects (or throws) with {@link FileError}, which names the path and carries the errno text.
 * - `writev` writes all bytes or rejects: short writes are continued inside.
 * - Bytes are durable only after `datasync` (contents and length) of the file, and names only after `syncDirectory` of
 *   the folder.
 * - The caller leaves buffers untouched until the promise of a write settles.
 */
import { ERRNO_TEXTS } from "../base/errors/errno-text.ts";

/** What disks and file systems write as a unit, or a multiple of it. */
export const BLOCK_BYTES = 4096;

/** On Windows, an open file that a rename replaces has this suffix for a moment, and keeps it after a crash. */
export const DISPLACED_SUFFIX = ".displaced";

export interface FileSystem {
  open(path: string, mode: OpenMode): Promise<File>;
  /** Names in a folder, sorted. Rejects when it is not there. */
  list(path: string): Promise<string[]>;
  stat(path: string): Promise<FileStat | undefined>;
  /** Creates the folder and its parents with mode 0700. */
  makeDirectory(path: string): Promise<void>;
  /**
   * Atomic replace within one file system, but see {@link DISPLACED_SUFFIX}. Durable after syncDirectory, of both
   * folders if they are two.
   */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file; succeeds when it is not there. */
  remove(path: string): Promise<void>;
  /**
   * Makes the names in a folder durable. One that may not be read, or whose file system knows no such thing, is passed
   * over.
   */
  syncDirectory(path: string): Promise<void>;
  /** Free space on the file system of a path. Infinity, or no such method, where that is unknown. */
  availableBytes?(path: string): Promise<number>;
}

/**
 * - `read`: must exist, read-only.
 * - `write`: read and write, created (0600) when absent, never truncated.
 * - `create`: read and write, must not exist.
 * - `truncate`: read and write, created or emptied.
 */
export type OpenMode = "read" | "write" | "create" | "truncate";

export interface FileStat {
  readonly size: number;
  readonly isDirectory: boolean;
  /** The nine permission bits; undefined where a system has none. */
  readonly permissions?: number;
  /** Stays the same through writes, renames and reboots, and differs in a copy: the inode and its time of creation. */
  readonly identity?: string;
}

export interface LockOptions {
  /**
   * For a file that is only read: LOCK_SH, which other readers may hold too. NFS refuses LOCK_EX on a file opened for
   * reading.
   */
  readonly shared?: boolean;
  readonly flockOnly?: boolean;
  readonly mayHoldLoop?: boolean;
  readonly reserveBytes?: number;
}

export type FileReader = Readonly<Pick<File, "path">> & Pick<File, "read" | "readSync" | "size" | "close">;

export interface File {
  /** The name that errors give. Whoever renames an open file sets it. */
  path: string;
  /** Reads up to `into.length` bytes at `position`; fewer only at the end of the file. Resolves to the number read. */
  read(into: Uint8Array, position: number): Promise<number>;
  /** As {@link read} but holds the loop: for single cold pages only. */
  readSync(into: Uint8Array, position: number): number;
  /**
   * A reader that bypasses the system's cache, for one read at a time. Undefined, or no such method, where there is
   * none.
   */
  openUncached?(): FileReader | undefined;
  writev(parts: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Writes and makes durable in one trip off the main thread (write + fdatasync). Whole blocks ({@link BLOCK_BYTES})
   * may go past the system's cache. After a rejection the file's durable state is unknown: the caller must treat it as
   * fatal.
   */
  writevDurable(parts: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * As {@link writevDurable} but holds the loop. False when it takes more than one step here: nothing is promised then.
   * Throws FileError.
   */
  writevDurableSync(parts: readonly Uint8Array[], position: number): boolean;
  datasync(): Promise<void>;
  size(): Promise<number>;
  /** Whether {@link path} still names this file, and not another one or none. */
  isAtPath(): Promise<boolean>;
  /** Sets the length; growing gives zeros (sparse). */
  truncate(size: number): Promise<void>;
  /** Reserves real blocks so that writes below `size` cannot run out of space; length becomes at least `size`. */
  preallocate(size: number): Promise<void>;
  /**
   * Takes flock(2) LOCK_EX without waiting, as etcd does on its WAL segments and bbolt on `db`. Resolves to false when
   * another process (or another open of this one) holds it, or a lock of another kind. Released by close. `flockOnly`:
   * nobody can hold one of another kind on this file, so that is not looked for (10 ms). `mayHoldLoop`: nobody is
   * served yet, and the quickest way is the best. `reserveBytes`: where it costs little more, blocks are reserved too,
   * which {@link preallocate} makes sure of afterwards.
   */
  lock(options?: LockOptions): Promise<boolean>;
  /** A second call does nothing. */
  close(): Promise<void>;
}

/** An operation of the operating system that failed, with the text that Go has for it: `open db: permission denied`. */
export class FileError extends Error {
  override readonly name = "FileError";
  /** errno name: ENOSPC, EIO, ENOENT, EACCES, ... */
  readonly code: string;
  readonly path: string;
  readonly operation: string;

  constructor(operation: string, path: string, code: string, cause?: unknown) {
    super(`${operation} ${path}: ${ERRNO_TEXTS[code] ?? code}`, cause === undefined ? undefined : { cause });
    this.operation = operation;
    this.path = path;
    this.code = code;
  }
}

/** The disk, or the quota on it, is full: nothing was damaged. */
export function isOutOfSpace(error: unknown): error is FileError {
  return error instanceof FileError && (error.code === "ENOSPC" || error.code === "EDQUOT");
}
