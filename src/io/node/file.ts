/**
 * An open file, as a thin wrapper around node:fs callbacks. A FileHandle would cost a second promise and a reference
 * count per operation.
 *
 * `writevDurable` normally does one O_DSYNC write (`durable-writes.ts`), which makes only its own range durable. If
 * unsynced plain writes precede it, it uses write + fdatasync instead. So after `writevDurable`, all earlier writes to
 * the file are durable too.
 *
 * On SMB, locks are mandatory: I/O on a locked file fails with EACCES, except through the descriptor that holds the
 * lock. A member opens its locked WAL segments again to read them, so such a read goes through the holder.
 */

import * as fs from "node:fs";
import { assert } from "../../base/assert.ts";
import { allAfterSettled } from "../all-after-settled.ts";
import { type File, FileError, type FileReader, type LockOptions } from "../file-system.ts";
import type { Logger } from "../logger.ts";
import type { AlignedMemory } from "./aligned-memory.ts";
import { type ProgramThread, runOnDescriptor } from "./descriptor-program.ts";
import { DurableWrites } from "./durable-writes.ts";
import { codeOf, fileError, isAbsent } from "./file-error.ts";
import { type HeldLock, type LockTarget, releaseLock, takeLock } from "./file-lock.ts";
import { freeBytes, mayFit } from "./free-space.ts";
import { systemPath } from "./system-path.ts";
import { UncachedReader } from "./uncached-reader.ts";
import { writeAll } from "./write-all.ts";

/** The settings and resources that all files of one file system share. */
export interface FileEnvironment {
  readonly log: Logger;
  /** The name or path of flock(1). Null selects the lock file fallback. */
  readonly flockProgram: string | null;
  /** The name or path of fallocate(1). Null means that space is preallocated by writing zeros. */
  readonly fallocateProgram: string | null;
  /** The worker thread that spawns flock and fallocate when this process uses much memory. */
  readonly programThread: ProgramThread;
  readonly alignedMemory: AlignedMemory;
  /**
   * True if no other process uses the files. Locks then succeed without a system call, and space is not preallocated
   * while enough is free. Each would cost a child process and 10 ms.
   */
  readonly isPrivate: boolean;
}

/**
 * The size of each write when preallocating with zeros. It is large enough to be fast, and small enough that a
 * concurrent durable WAL write waits 1 ms instead of 20.
 */
const ZERO_CHUNK_BYTES = 1 << 20;
/** The unit of st_blocks. */
const STAT_BLOCK_BYTES = 512;
/**
 * An invalid descriptor number that replaces `#fd` on close. Reads may continue after a member stops or its database is
 * replaced. They must fail with EBADF, even if the old descriptor number was reused for another file.
 */
const CLOSED_FD = 2 ** 31 - 1;

/** The files of this thread that hold a lock, or are taking or releasing one, with their device and inode numbers. */
const lockHolders = new Map<NodeFile, string>();

export class NodeFile implements File {
  path: string;
  #fd: number;
  readonly #environment: FileEnvironment;
  #durable: DurableWrites | undefined;
  /**
   * Resolves to the O_DSYNC descriptors, which the first durable write opens. Outside Linux it resolves to undefined.
   */
  #durableOpening: Promise<DurableWrites | undefined> | undefined;
  /** A counter that plain (non-durable) writes increment. */
  #writes: number;
  /** The value of `#writes` at the start of the last datasync that succeeded. */
  #syncedWrites: number;
  #lock: HeldLock | undefined;
  /** Settles when the reads for other files have ended. The descriptor stays open until then. */
  #lentReads: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(path: string, fd: number, environment: FileEnvironment) {
    this.path = path;
    this.#fd = fd;
    this.#environment = environment;
    this.#durable = undefined;
    this.#durableOpening = process.platform === "linux" ? undefined : Promise.resolve(undefined);
    this.#writes = 0;
    this.#syncedWrites = 0;
    this.#lock = undefined;
    this.#lentReads = undefined;
    this.#closing = undefined;
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return this.#read(into, position, true);
  }

  #read(into: Uint8Array, position: number, mayAskHolder: boolean): Promise<number> {
    return new Promise((resolve, reject) => {
      let done = 0;
      const next = (): void => {
        fs.read(this.#fd, into, done, into.length - done, position + done, (error, bytes) => {
          if (error?.code === "EACCES" && mayAskHolder) return resolve(this.#readLocked(into, position));
          if (error) return isInterruption(error) ? next() : reject(fileError("read", this.path, error));
          done += bytes;
          if (bytes === 0 || done === into.length) resolve(done);
          else next();
        });
      };
      if (into.length === 0) resolve(0);
      else next();
    });
  }

  /** Repeats a read that a lock has barred. Rejects with EACCES if the lock is another process's. */
  async #readLocked(into: Uint8Array, position: number): Promise<number> {
    const holder = this.#lockHolder();
    if (holder !== undefined && holder.#closing === undefined) {
      const reading = holder.#read(into, position, false);
      const ended = Promise.allSettled([holder.#lentReads, reading]);
      holder.#lentReads = ended.then(() => undefined);
      // The holder may have begun to close between two parts of the read.
      const [, read] = await ended;
      if (read.status === "fulfilled") return read.value;
      if (holder.#closing === undefined) throw read.reason;
    }
    if (holder !== undefined) await Promise.allSettled([holder.#closing]);
    return await this.#read(into, position, false);
  }

  #lockHolder(): NodeFile | undefined {
    if (this.#fd === CLOSED_FD) return undefined;
    const identity = identityOf(this.#lockTarget());
    return [...lockHolders].find(([file, locked]) => locked === identity && file !== this)?.[0];
  }

  readSync(into: Uint8Array, position: number): number {
    return this.#readSync(into, position, true);
  }

  #readSync(into: Uint8Array, position: number, mayAskHolder: boolean): number {
    let done = 0;
    while (done < into.length) {
      try {
        const bytes = fs.readSync(this.#fd, into, done, into.length - done, position + done);
        if (bytes === 0) break;
        done += bytes;
      } catch (error) {
        const holder = mayAskHolder && codeOf(error) === "EACCES" ? this.#lockHolder() : undefined;
        if (holder !== undefined) return holder.#readSync(into, position, false);
        if (!isInterruption(error)) throw fileError("read", this.path, error as NodeJS.ErrnoException);
      }
    }
    return done;
  }

  openUncached(): FileReader | undefined {
    return UncachedReader.open(this.#fd, this);
  }

  writev(parts: readonly Uint8Array[], position: number): Promise<void> {
    // Increment `#writes` at both the start and the end of the write, so that a datasync that starts in between does
    // not mark it as synced.
    this.#writes++;
    return writeAll(this.#fd, this.path, parts, position).then(() => {
      this.#writes++;
    });
  }

  async writevDurable(parts: readonly Uint8Array[], position: number): Promise<void> {
    if (this.#durable === undefined && this.#writes === this.#syncedWrites) await this.#openDurable();
    if (this.#writes === this.#syncedWrites && (await this.#durable?.write(parts, position))) return;
    await this.writev(parts, position);
    await this.datasync();
  }

  writevDurableSync(parts: readonly Uint8Array[], position: number): boolean {
    return this.#writes === this.#syncedWrites && this.#durable?.writeSync(parts, position) === true;
  }

  async #openDurable(): Promise<void> {
    this.#durableOpening ??= DurableWrites.open(this.#fd, this, this.#environment.alignedMemory);
    const opened = await this.#durableOpening;
    if (this.#fd !== CLOSED_FD) this.#durable = opened;
  }

  datasync(): Promise<void> {
    const writes = this.#writes;
    return new Promise((resolve, reject) => {
      fs.fdatasync(this.#fd, (error) => {
        if (error) return reject(fileError("datasync", this.path, error));
        if (writes > this.#syncedWrites) this.#syncedWrites = writes;
        resolve();
      });
    });
  }

  size(): Promise<number> {
    return this.#stat().then((stat) => stat.size);
  }

  async isAtPath(): Promise<boolean> {
    // Use bigint, because the inode numbers of some file systems need all 64 bits.
    const own = await new Promise<fs.BigIntStats>((resolve, reject) => {
      fs.fstat(this.#fd, { bigint: true }, (error, stat) =>
        error ? reject(fileError("stat", this.path, error)) : resolve(stat),
      );
    });
    return new Promise((resolve, reject) => {
      fs.stat(systemPath(this.path), { bigint: true }, (error, named) => {
        if (!error) resolve(named.dev === own.dev && named.ino === own.ino);
        else if (isAbsent(error)) resolve(false);
        else reject(fileError("stat", this.path, error));
      });
    });
  }

  #stat(): Promise<fs.Stats> {
    return new Promise((resolve, reject) => {
      fs.fstat(this.#fd, (error, stat) => (error ? reject(fileError("stat", this.path, error)) : resolve(stat)));
    });
  }

  truncate(size: number): Promise<void> {
    return new Promise((resolve, reject) => {
      fs.ftruncate(this.#fd, size, (error) => (error ? reject(fileError("truncate", this.path, error)) : resolve()));
    });
  }

  /**
   * Preallocates with a `fallocate` child process: 64 MB take 3 ms, and concurrent durable writes stay below 2 ms.
   *
   * If the program is missing or the file system does not support it, zeros are written in durable chunks, which takes
   * 57-161 ms. Concurrent durable writes then stay below 13 ms, against 29 ms with one fdatasync at the end. Zeros are
   * only appended, so existing holes remain. On ext4, the first write to a block from fallocate costs a journal entry,
   * and takes twice as long as one to a zero-filled block (ADR 0036).
   *
   * A private file (`isPrivate`) is only extended while there is enough free space, so that startup need not wait for a
   * child process.
   */
  async preallocate(size: number): Promise<void> {
    const { size: before, blocks } = await this.#stat();
    // The whole file is already allocated, so no child process is needed.
    if (before >= size && blocks * STAT_BLOCK_BYTES >= before) return;
    if (this.#environment.isPrivate && (await freeBytes(this.path)) >= size - before)
      return before < size ? this.truncate(size) : undefined;
    const program = await this.#usableFallocate(size - blocks * STAT_BLOCK_BYTES);
    if (program !== undefined) {
      const end = await runOnDescriptor(program, fallocateArgs(size), this.#fd, this.#environment.programThread);
      if (end.kind === "exit" && end.status === 0) return;
    }
    if (before >= size) return;
    try {
      // The child does not report why it failed. Check the free space first, instead of filling the disk to find out.
      const free = await freeBytes(this.path);
      if (free < size - before) throw new FileError("preallocate", this.path, "ENOSPC");
      const zeros = new Uint8Array(Math.min(ZERO_CHUNK_BYTES, size - before));
      for (let at = before; at < size; at += zeros.length)
        await this.writevDurable([zeros.subarray(0, Math.min(zeros.length, size - at))], at);
    } catch (error) {
      await this.truncate(before);
      throw error;
    }
  }

  /** Returns the fallocate program, or undefined if it is not available or `bytes` more bytes would not fit. */
  async #usableFallocate(bytes: number): Promise<string | undefined> {
    const { fallocateProgram } = this.#environment;
    if (fallocateProgram === null || process.platform !== "linux") return undefined;
    return (await mayFit(this.path, bytes)) ? fallocateProgram : undefined;
  }

  async lock(options: LockOptions = {}): Promise<boolean> {
    const { shared = false, flockOnly = false, mayHoldLoop = false, reserveBytes = 0 } = options;
    assert(this.#fd !== CLOSED_FD, "a closed file is not locked");
    if (this.#lock !== undefined || this.#environment.isPrivate) return true;
    const { flockProgram, programThread, log } = this.#environment;
    const thread = mayHoldLoop ? undefined : programThread;
    const program = reserveBytes > 0 ? await this.#usableFallocate(reserveBytes) : undefined;
    const next = program === undefined ? undefined : [program, ...fallocateArgs(reserveBytes)];
    const target = { ...this.#lockTarget(), shared, flockOnly, thread, next };
    // The lock is in force before the child that takes it has exited.
    lockHolders.set(this, identityOf(target));
    try {
      this.#lock = await takeLock(target, flockProgram, log);
    } finally {
      if (this.#lock === undefined) lockHolders.delete(this);
    }
    return this.#lock !== undefined;
  }

  #lockTarget(): Omit<LockTarget, "shared" | "flockOnly" | "thread" | "next"> {
    try {
      const { dev, ino } = fs.fstatSync(this.#fd, { bigint: true });
      // Node reports the inode number as signed, and /proc/locks as unsigned.
      return { fd: this.#fd, path: this.path, device: Number(dev), inode: BigInt.asUintN(64, ino) };
    } catch (error) {
      throw fileError("lock", this.path, error as NodeJS.ErrnoException);
    }
  }

  close(): Promise<void> {
    if (this.#fd === CLOSED_FD) return Promise.resolve();
    this.#closing = this.#close().finally(() => lockHolders.delete(this));
    return this.#closing;
  }

  async #close(): Promise<void> {
    const fd = this.#fd;
    const released = typeof this.#lock === "object" ? releaseLock(this.#lockTarget(), this.#lock) : undefined;
    this.#fd = CLOSED_FD;
    this.#durable = undefined;
    // Releasing the lock file needs the descriptor, so wait before closing. A failure is reported below.
    await Promise.allSettled([released, this.#lentReads]);
    const descriptors = [...((await this.#durableOpening)?.descriptors ?? []), fd];
    // Close every descriptor even if one close fails, because one of them holds the lock.
    await allAfterSettled([released, ...descriptors.map((each) => closeDescriptor(each, this.path))]);
  }
}

function identityOf({ device, inode }: Pick<LockTarget, "device" | "inode">): string {
  return `${device}:${inode}`;
}

/**
 * Whether the error is EINTR. On FUSE and network file systems, a signal such as SIGCHLD can interrupt a system call.
 * libuv then retries writes and syncs, but not reads.
 */
function isInterruption(error: unknown): boolean {
  return codeOf(error) === "EINTR";
}

/** Returns the arguments that make fallocate(1) allocate `bytes` in the file that it inherits as descriptor 3. */
function fallocateArgs(bytes: number): string[] {
  return ["-l", String(bytes), "/proc/self/fd/3"];
}

function closeDescriptor(fd: number, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.close(fd, (error) => (error ? reject(fileError("close", path, error)) : resolve()));
  });
}
