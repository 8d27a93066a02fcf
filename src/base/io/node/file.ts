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
import { assert } from "../../assert.ts";
import { allAfterSettled } from "../all-after-settled.ts";
import { type File, FileError, type FileReader, type LockOptions } from "../file-system.ts";
import type { AlignedMemory } from "./aligned-memory.ts";
import { callC } from "./c-library.ts";
import { DurableWrites } from "./durable-writes.ts";
import { codeOf, fileError, isAbsent } from "./file-error.ts";
import { takeLock } from "./file-lock.ts";
import { freeBytes, mayFit } from "./free-space.ts";
import { systemPath } from "./system-path.ts";
import { UncachedReader } from "./uncached-reader.ts";
import { writeAll } from "./write-all.ts";

/** The settings and resources that all files of one file system share. */
export interface FileEnvironment {
  readonly alignedMemory: AlignedMemory;
  /**
   * True if no other process uses the files. Locks then succeed without a system call, and space is not preallocated
   * while enough is free. So the native add-on is not needed.
   */
  readonly isPrivate: boolean;
}

/**
 * The size of each write when preallocating with zeros. It is large enough to be fast, and small enough that a
 * concurrent durable WAL write waits 1 ms instead of 20.
 */
const ZERO_CHUNK_BYTES = 1 << 20;
/** With glibc on a 32-bit system, `fallocate` takes 32-bit offsets. */
const FALLOCATE = process.arch === "arm" ? "fallocate64" : "fallocate";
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
  #writes = 0;
  /** The value of `#writes` at the start of the last datasync that succeeded. */
  #syncedWrites = 0;
  #isLocked = false;
  /** Settles when the reads for other files have ended. The descriptor stays open until then. */
  #lentReads: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(path: string, fd: number, environment: FileEnvironment) {
    this.path = path;
    this.#fd = fd;
    this.#environment = environment;
    this.#durableOpening = process.platform === "linux" ? undefined : Promise.resolve(undefined);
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
    const identity = this.#identity();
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
   * Preallocates with fallocate(2), during which concurrent durable writes stay below 2 ms.
   *
   * If the system or the file system does not support it, zeros are written in durable chunks, which for 64 MB takes
   * 57-161 ms. Concurrent durable writes then stay below 13 ms, against 29 ms with one fdatasync at the end. Zeros are
   * only appended, so existing holes remain. On ext4, the first write to a block from fallocate costs a journal entry,
   * and takes twice as long as one to a zero-filled block (ADR 0036).
   *
   * A private file (`isPrivate`) is only extended while there is enough free space.
   */
  async preallocate(size: number): Promise<void> {
    const { size: before, blocks } = await this.#stat();
    if (before >= size && blocks * STAT_BLOCK_BYTES >= before) return;
    if (this.#environment.isPrivate && (await freeBytes(this.path)) >= size - before)
      return before < size ? this.truncate(size) : undefined;
    const mayAllocate = process.platform === "linux" && (await mayFit(this.path, size - blocks * STAT_BLOCK_BYTES));
    if (mayAllocate && (await callC(FALLOCATE, this.#fd, 0, 0n, BigInt(size))).code === undefined) return;
    if (before >= size) return;
    try {
      // Check the free space first, instead of filling the disk to find out.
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

  async lock({ shared }: LockOptions = {}): Promise<boolean> {
    assert(this.#fd !== CLOSED_FD, "a closed file is not locked");
    if (this.#isLocked || this.#environment.isPrivate) return true;
    // The lock is in force before the call that takes it has returned.
    lockHolders.set(this, this.#identity());
    try {
      this.#isLocked = await takeLock({ fd: this.#fd, path: this.path }, shared);
    } finally {
      if (!this.#isLocked) lockHolders.delete(this);
    }
    return this.#isLocked;
  }

  #identity(): string {
    try {
      const { dev, ino } = fs.fstatSync(this.#fd, { bigint: true });
      return `${dev}:${ino}`;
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
    this.#fd = CLOSED_FD;
    this.#durable = undefined;
    await this.#lentReads;
    const descriptors = [...((await this.#durableOpening)?.descriptors ?? []), fd];
    // Close every descriptor even if one close fails, because one of them holds the lock.
    await allAfterSettled(descriptors.map((each) => closeDescriptor(each, this.path)));
  }
}

/**
 * Whether the error is EINTR. On FUSE and network file systems, a signal such as SIGCHLD can interrupt a system call.
 * libuv then retries writes and syncs, but not reads.
 */
function isInterruption(error: unknown): boolean {
  return codeOf(error) === "EINTR";
}

function closeDescriptor(fd: number, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.close(fd, (error) => (error ? reject(fileError("close", path, error)) : resolve()));
  });
}
