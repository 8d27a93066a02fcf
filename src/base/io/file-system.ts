/**
 * The server's interface to the disk. `base/io/node/file-system.ts` is the real implementation. `test/sim/disk.ts` is
 * the simulated one, which loses unsynced data, tears the last write, stalls, fills up and flips bits.
 *
 * Contract:
 * - Every method rejects (or throws) with {@link FileError}, which has the path and the errno text.
 * - `writev` writes all bytes or rejects. It continues after short writes.
 * - A file's contents and length are durable only after `datasync`, and its name only after `syncDirectory` of its
 *   directory.
 * - The caller must not modify a write's buffers until its promise settles.
 */
import { ERRNO_TEXTS } from "../errors/errno-text.ts";

/** The block size for aligned I/O: the write unit of disks and file systems, or a multiple of it. */
export const BLOCK_BYTES = 4096;

export interface FileSystem {
  open(path: string, mode: OpenMode): Promise<File>;
  /** Returns the sorted names in a directory. Rejects if the directory does not exist. */
  list(path: string): Promise<string[]>;
  stat(path: string): Promise<FileStat | undefined>;
  /** Creates the directory and its parents with mode 0700. */
  makeDirectory(path: string): Promise<void>;
  /**
   * Atomically replaces `to` within one file system. The rename is durable after `syncDirectory` of both the source and
   * the target directory.
   */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. Succeeds if the file does not exist. */
  remove(path: string): Promise<void>;
  /**
   * Makes a directory's entries durable (fsync). Does nothing if we lack read permission, or if the file system cannot
   * sync directories.
   */
  syncDirectory(path: string): Promise<void>;
  /**
   * Returns the free space on a path's file system. If that is unknown, it returns Infinity or the method is absent.
   */
  availableBytes?(path: string): Promise<number>;
  /**
   * Until the returned function is called, no operation on a path in these directories reaches a directory that has
   * replaced one of them. It acts on the original, or fails with ENOENT. Directories that cannot be opened are skipped.
   */
  pin?(directories: readonly string[]): () => void;
}

/**
 * How to open a file.
 * - `read`: read-only; the file must exist.
 * - `write`: read and write; created (0600) if absent, never truncated.
 * - `create`: read and write; the file must not exist.
 * - `truncate`: read and write; created or emptied.
 */
export type OpenMode = "read" | "write" | "create" | "truncate";

export interface FileStat {
  readonly size: number;
  readonly isDirectory: boolean;
  /** The nine Unix permission bits. Undefined on systems without them. */
  readonly permissions?: number;
  /**
   * The file's inode number and creation time, as `INODE@TIME`. The time is 0 if the file system keeps none. Both stay
   * the same across writes and renames. Some file systems assign new inode numbers at each mount.
   */
  readonly identity?: string;
}

export interface LockOptions {
  /** Takes a shared lock (LOCK_SH), for a file that is only read. NFS rejects LOCK_EX on a file opened read-only. */
  readonly shared?: boolean;
}

export type FileReader = Readonly<Pick<File, "path">> & Pick<File, "read" | "readSync" | "size" | "close">;

export interface File {
  /** The path used in error messages. Code that renames an open file must update it. */
  path: string;
  /** Reads up to `into.length` bytes at `position`; fewer only at the end of the file. Resolves to the number read. */
  read(into: Uint8Array, position: number): Promise<number>;
  /** Like {@link read}, but blocks the event loop. Use it only for single pages that are not cached. */
  readSync(into: Uint8Array, position: number): number;
  /**
   * Opens a reader that bypasses the OS page cache and serves one read at a time. If that is unsupported, it returns
   * undefined or the method is absent.
   */
  openUncached?(): FileReader | undefined;
  writev(parts: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Writes and syncs (write + fdatasync) in one round trip to the thread pool. Whole blocks ({@link BLOCK_BYTES}) may
   * bypass the OS page cache. After a rejection the file's durable state is unknown, so the caller must treat the error
   * as fatal.
   */
  writevDurable(parts: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Like {@link writevDurable}, but blocks the event loop. Returns false if a single durable write is not possible now;
   * the data must then be treated as unwritten. Throws FileError.
   */
  writevDurableSync(parts: readonly Uint8Array[], position: number): boolean;
  datasync(): Promise<void>;
  size(): Promise<number>;
  /** Whether {@link path} still refers to this open file. False if the file was replaced, moved or removed. */
  isAtPath(): Promise<boolean>;
  /** Sets the file's length. Growing it appends zeros, as a sparse region. */
  truncate(size: number): Promise<void>;
  /**
   * Allocates disk blocks so that writes below offset `size` cannot run out of space. The length becomes at least
   * `size`.
   */
  preallocate(size: number): Promise<void>;
  /**
   * Takes an exclusive lock without waiting. etcd likewise locks its WAL segments, and bbolt locks `db`. Resolves to
   * false if another process (or another descriptor of this process) holds an flock or fcntl lock on the file. Closing
   * the file releases the lock.
   */
  lock(options?: LockOptions): Promise<boolean>;
  /** Closes the file. A second call does nothing. */
  close(): Promise<void>;
}

/** A failed file system operation. Its message has Go's format: `open db: permission denied`. */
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

/** Whether the error means a full disk or an exceeded disk quota. Neither implies corruption. */
export function isOutOfSpace(error: unknown): error is FileError {
  return error instanceof FileError && (error.code === "ENOSPC" || error.code === "EDQUOT");
}
