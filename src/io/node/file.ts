/**
 * One open file: node:fs callbacks, wrapped thinly (a FileHandle costs a second promise and a reference count per
 * operation).
 *
 * `writevDurable` takes one step (`durable-writes.ts`), which makes only its own range durable. So when plain writes
 * went before it, write + fdatasync is used: after writevDurable everything written to the file earlier is durable as
 * well.
 */

import * as fs from "node:fs";
import { assert } from "../../base/assert.ts";
import { allEnded } from "../all-ended.ts";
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

/** What the files of one file system share. */
export interface FileEnvironment {
  readonly log: Logger;
  /** Name or path of flock(1); null: use the fallback. */
  readonly flockProgram: string | null;
  /** Name or path of fallocate(1); null: write zeros. */
  readonly fallocateProgram: string | null;
  /** Starts flock and fallocate when this process is large. */
  readonly programThread: ProgramThread;
  readonly alignedMemory: AlignedMemory;
  /**
   * Nobody else knows the files: locks are given without asking the system, and space is not reserved while there is
   * enough. Both take a child and 10 ms each.
   */
  readonly isPrivate: boolean;
}

/**
 * A piece of zeros: large enough to be quick, small enough that a durable write of the WAL beside it waits 1 ms and not
 * 20.
 */
const ZERO_PIECE_BYTES = 1 << 20;
/** What st_blocks counts. */
const STAT_BLOCK_BYTES = 512;
/**
 * A number that no open file has. Reads may go on when a member stops, or its database was replaced: they are to fail
 * with EBADF, though the descriptor that the file had may be another one's by now.
 */
const CLOSED_FD = 2 ** 31 - 1;

export class NodeFile implements File {
  path: string;
  #fd: number;
  readonly #environment: FileEnvironment;
  #durable: DurableWrites | undefined;
  /** From the first durable write on. Settled from the start where there is nothing to open. */
  #durableOpening: Promise<DurableWrites | undefined> | undefined;
  /** Counts plain writes; `#syncedWrites` is its value at the start of the last datasync that succeeded. */
  #writes: number;
  #syncedWrites: number;
  #lock: HeldLock | undefined;

  constructor(path: string, fd: number, environment: FileEnvironment) {
    this.path = path;
    this.#fd = fd;
    this.#environment = environment;
    this.#durable = undefined;
    this.#durableOpening = process.platform === "linux" ? undefined : Promise.resolve(undefined);
    this.#writes = 0;
    this.#syncedWrites = 0;
    this.#lock = undefined;
  }

  read(into: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      let done = 0;
      const next = (): void => {
        fs.read(this.#fd, into, done, into.length - done, position + done, (error, bytes) => {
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

  readSync(into: Uint8Array, position: number): number {
    let done = 0;
    while (done < into.length) {
      try {
        const bytes = fs.readSync(this.#fd, into, done, into.length - done, position + done);
        if (bytes === 0) break;
        done += bytes;
      } catch (error) {
        if (!isInterruption(error)) throw fileError("read", this.path, error as NodeJS.ErrnoException);
      }
    }
    return done;
  }

  openUncached(): FileReader | undefined {
    return UncachedReader.open(this.#fd, this);
  }

  writev(parts: readonly Uint8Array[], position: number): Promise<void> {
    // Counted at both ends: a datasync that starts in between covers the first only.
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
    // Inode numbers of some file systems need all 64 bits.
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
   * By a child `fallocate` (64 MB in 3 ms; durable writes beside it stay below 2 ms). Zeros, where there is no such
   * program or the file system does not know the call, take 57-161 ms in pieces that are durable each; durable writes
   * beside them stay below 13 ms, against 29 ms with one fdatasync at the end. Zeros are added from the present end
   * only: holes below stay. On ext4 the first write to each block that was only reserved costs a journal entry, and
   * twice the time of one that holds zeros (ADR 0036).
   * A private file is only made longer while there is room: its start need not wait for a child.
   */
  async preallocate(size: number): Promise<void> {
    const { size: before, blocks } = await this.#stat();
    // All of it has blocks already: a start of a child less.
    if (before >= size && blocks * STAT_BLOCK_BYTES >= before) return;
    if (this.#environment.isPrivate && (await freeBytes(this.path)) >= size - before)
      return before < size ? this.truncate(size) : undefined;
    const program = await this.#reserver(size - blocks * STAT_BLOCK_BYTES);
    if (program !== undefined) {
      const end = await runOnDescriptor(program, reservation(size), this.#fd, this.#environment.programThread);
      if (end.kind === "exit" && end.status === 0) return;
    }
    if (before >= size) return;
    try {
      // The child cannot tell why it failed. A full disk is not filled to the brim to find out.
      const free = await freeBytes(this.path);
      if (free < size - before) throw new FileError("preallocate", this.path, "ENOSPC");
      const zeros = new Uint8Array(Math.min(ZERO_PIECE_BYTES, size - before));
      for (let at = before; at < size; at += zeros.length)
        await this.writevDurable([zeros.subarray(0, Math.min(zeros.length, size - at))], at);
    } catch (error) {
      await this.truncate(before);
      throw error;
    }
  }

  /** The program that reserves so many more bytes; undefined when there is none, or no room. */
  async #reserver(bytes: number): Promise<string | undefined> {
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
    const program = reserveBytes > 0 ? await this.#reserver(reserveBytes) : undefined;
    const next = program === undefined ? undefined : [program, ...reservation(reserveBytes)];
    this.#lock = await takeLock({ ...this.#lockTarget(), shared, flockOnly, thread, next }, flockProgram, log);
    return this.#lock !== undefined;
  }

  #lockTarget(): Omit<LockTarget, "shared" | "flockOnly" | "thread" | "next"> {
    try {
      const { dev, ino } = fs.fstatSync(this.#fd, { bigint: true });
      // Node gives it a sign, which /proc/locks does not.
      return { fd: this.#fd, path: this.path, device: Number(dev), inode: BigInt.asUintN(64, ino) };
    } catch (error) {
      throw fileError("lock", this.path, error as NodeJS.ErrnoException);
    }
  }

  async close(): Promise<void> {
    const fd = this.#fd;
    if (fd === CLOSED_FD) return;
    const released = typeof this.#lock === "object" ? releaseLock(this.#lockTarget(), this.#lock) : undefined;
    this.#fd = CLOSED_FD;
    this.#durable = undefined;
    // It needs the descriptor. Its failure is told below.
    await Promise.allSettled([released]);
    const descriptors = [...((await this.#durableOpening)?.descriptors ?? []), fd];
    // Each of them, also if one fails: one of them holds the lock.
    await allEnded([released, ...descriptors.map((each) => closeDescriptor(each, this.path))]);
  }
}

/**
 * On FUSE and network file systems a signal can interrupt a call, such as that of a child's end. libuv repeats writes
 * and syncs then, but not reads.
 */
function isInterruption(error: unknown): boolean {
  return codeOf(error) === "EINTR";
}

/** Arguments of fallocate(1) for the file that it inherits. */
function reservation(bytes: number): string[] {
  return ["-l", String(bytes), "/proc/self/fd/3"];
}

function closeDescriptor(fd: number, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.close(fd, (error) => (error ? reject(fileError("close", path, error)) : resolve()));
  });
}
