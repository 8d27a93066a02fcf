/**
 * Writes that are durable on completion, through additional O_DSYNC descriptors of an open file (Linux).
 *
 * O_DSYNC needs one round trip to the thread pool instead of two. For 1-kB appends to a preallocated file on ext4, it
 * takes 133-139 us against 159-211 us for write + fdatasync, and a third of the CPU time (600 writes each, 3 runs).
 * Such a write makes only its own range durable.
 *
 * Whole blocks also bypass the page cache with O_DIRECT (ADR 0044). If the file system rejects that, they are written
 * through the cache. Where locks are mandatory, as on SMB, a locked file cannot be written through these descriptors at
 * all.
 */
import * as fs from "node:fs";
import { totalLength } from "../../bytes.ts";
import { BLOCK_BYTES, type File, FileError } from "../file-system.ts";
import type { AlignedMemory } from "./aligned-memory.ts";
import { writeAll, writeAllSync } from "./write-all.ts";

const DURABLE = fs.constants.O_RDWR | fs.constants.O_DSYNC;

type NamedFile = Readonly<Pick<File, "path">>;

export class DurableWrites {
  /** The additional descriptors. The owning file must close them. */
  readonly descriptors: readonly number[];
  readonly #file: NamedFile;
  readonly #memory: AlignedMemory;
  #cachedFd: number | undefined;
  #directFd: number | undefined;

  private constructor(file: NamedFile, memory: AlignedMemory, cachedFd: number, directFd: number | undefined) {
    this.descriptors = directFd === undefined ? [cachedFd] : [cachedFd, directFd];
    this.#file = file;
    this.#memory = memory;
    this.#cachedFd = cachedFd;
    this.#directFd = directFd;
  }

  /** Reopens `fd` for durable writes. Resolves to undefined if the file cannot be reopened. */
  static async open(fd: number, file: NamedFile, memory: AlignedMemory): Promise<DurableWrites | undefined> {
    const [cachedFd, directFd] = await Promise.all([reopen(fd, DURABLE), reopen(fd, DURABLE | fs.constants.O_DIRECT)]);
    if (cachedFd !== undefined) return new DurableWrites(file, memory, cachedFd, directFd);
    if (directFd !== undefined) fs.closeSync(directFd);
    return undefined;
  }

  /**
   * Writes durably. Resolves to false if the descriptor was rejected, and the caller must repeat the write. Rejects
   * with FileError.
   */
  async write(parts: readonly Uint8Array[], position: number): Promise<boolean> {
    if (this.#cachedFd === undefined) return false;
    const blocks = this.#blocksOf(parts, position);
    try {
      if (blocks === undefined) await writeAll(this.#cachedFd, this.#file.path, parts, position);
      else await writeAll(this.#directFd!, this.#file.path, [blocks], position);
      return true;
    } catch (error) {
      return this.#giveUpDescriptor(error, blocks !== undefined);
    } finally {
      if (blocks !== undefined) this.#memory.giveBack();
    }
  }

  /** Like {@link write}, but blocks the event loop. */
  writeSync(parts: readonly Uint8Array[], position: number): boolean {
    if (this.#cachedFd === undefined) return false;
    const blocks = this.#blocksOf(parts, position);
    try {
      if (blocks === undefined) writeAllSync(this.#cachedFd, this.#file.path, parts, position);
      else writeAllSync(this.#directFd!, this.#file.path, [blocks], position);
      return true;
    } catch (error) {
      return this.#giveUpDescriptor(error, blocks !== undefined);
    } finally {
      if (blocks !== undefined) this.#memory.giveBack();
    }
  }

  /** Copies the parts into borrowed aligned memory if they qualify for O_DIRECT. Otherwise returns undefined. */
  #blocksOf(parts: readonly Uint8Array[], position: number): Uint8Array | undefined {
    if (this.#directFd === undefined || position % BLOCK_BYTES !== 0) return undefined;
    const length = totalLength(parts);
    return length % BLOCK_BYTES === 0 ? this.#memory.lend(parts, length) : undefined;
  }

  /**
   * Disables O_DIRECT after EINVAL: some file systems accept the flag but reject the write, and some need larger
   * blocks. Disables both descriptors after EACCES, which comes from a mandatory lock. Rethrows any other error.
   */
  #giveUpDescriptor(error: unknown, isDirect: boolean): false {
    const code = error instanceof FileError ? error.code : undefined;
    if (code === "EACCES") this.#cachedFd = undefined;
    else if (code === "EINVAL" && isDirect) this.#directFd = undefined;
    else throw error;
    return false;
  }
}

/** Reopens a file through /proc/self/fd, because it may have been renamed since it was opened. */
function reopen(fd: number, flags: number): Promise<number | undefined> {
  return new Promise((resolve) => {
    fs.open(`/proc/self/fd/${fd}`, flags, (error, opened) => resolve(error ? undefined : opened));
  });
}
