/**
 * Writes that are durable when they end, through further descriptors of an open file (Linux).
 *
 * With O_DSYNC that takes one trip to the thread pool instead of two. 1-kB appends into a preallocated file on ext4:
 * 133-139 us against 159-211 us for write + fdatasync, and a third of the CPU time (600 writes each, 3 runs). Such a
 * write makes only its own range durable.
 *
 * Whole blocks also go past the system's cache, with O_DIRECT (ADR 0044). A file system that refuses this gets them
 * through the cache.
 */
import * as fs from "node:fs";
import { totalLength } from "../../base/bytes.ts";
import { BLOCK_BYTES, type File, FileError } from "../file-system.ts";
import type { AlignedMemory } from "./aligned-memory.ts";
import { writeAll, writeAllSync } from "./write-all.ts";

const DURABLE = fs.constants.O_RDWR | fs.constants.O_DSYNC;

type NamedFile = Readonly<Pick<File, "path">>;

export class DurableWrites {
  /** For the file to close. */
  readonly descriptors: readonly number[];
  readonly #file: NamedFile;
  readonly #memory: AlignedMemory;
  readonly #cachedFd: number;
  #directFd: number | undefined;

  private constructor(file: NamedFile, memory: AlignedMemory, cachedFd: number, directFd: number | undefined) {
    this.descriptors = directFd === undefined ? [cachedFd] : [cachedFd, directFd];
    this.#file = file;
    this.#memory = memory;
    this.#cachedFd = cachedFd;
    this.#directFd = directFd;
  }

  /** Undefined where the file cannot be opened again. */
  static async open(fd: number, file: NamedFile, memory: AlignedMemory): Promise<DurableWrites | undefined> {
    const [cachedFd, directFd] = await Promise.all([reopen(fd, DURABLE), reopen(fd, DURABLE | fs.constants.O_DIRECT)]);
    if (cachedFd !== undefined) return new DurableWrites(file, memory, cachedFd, directFd);
    if (directFd !== undefined) fs.closeSync(directFd);
    return undefined;
  }

  /** Resolves to false when it has to be tried again. Rejects with FileError. */
  async write(parts: readonly Uint8Array[], position: number): Promise<boolean> {
    const blocks = this.#blocksOf(parts, position);
    if (blocks === undefined) await writeAll(this.#cachedFd, this.#file.path, parts, position);
    else
      try {
        await writeAll(this.#directFd!, this.#file.path, [blocks], position);
      } catch (error) {
        return this.#refused(error);
      } finally {
        this.#memory.giveBack();
      }
    return true;
  }

  /** As {@link write}, but holds the loop. */
  writeSync(parts: readonly Uint8Array[], position: number): boolean {
    const blocks = this.#blocksOf(parts, position);
    if (blocks === undefined) writeAllSync(this.#cachedFd, this.#file.path, parts, position);
    else
      try {
        writeAllSync(this.#directFd!, this.#file.path, [blocks], position);
      } catch (error) {
        return this.#refused(error);
      } finally {
        this.#memory.giveBack();
      }
    return true;
  }

  /** The parts in lent memory, if they can go past the cache. */
  #blocksOf(parts: readonly Uint8Array[], position: number): Uint8Array | undefined {
    if (this.#directFd === undefined || position % BLOCK_BYTES !== 0) return undefined;
    const length = totalLength(parts);
    return length % BLOCK_BYTES === 0 ? this.#memory.lend(parts, length) : undefined;
  }

  /**
   * Some file systems take the flag and refuse the write, and some want larger blocks. Any other error is thrown again.
   */
  #refused(error: unknown): false {
    if (!(error instanceof FileError) || error.code !== "EINVAL") throw error;
    this.#directFd = undefined;
    return false;
  }
}

/** By way of /proc/self/fd, as the name may have changed since the file was opened. */
function reopen(fd: number, flags: number): Promise<number | undefined> {
  return new Promise((resolve) => {
    fs.open(`/proc/self/fd/${fd}`, flags, (error, opened) => resolve(error ? undefined : opened));
  });
}
