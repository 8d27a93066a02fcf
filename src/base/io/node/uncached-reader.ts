/** Reads a file directly from disk, bypassing the page cache, through a second descriptor with O_DIRECT (Linux). */
import * as fs from "node:fs";
import { BLOCK_BYTES, type FileReader } from "../file-system.ts";
import { alignedBytes } from "./aligned-memory.ts";
import { codeOf, fileError } from "./file-error.ts";

const READ_BYTES = 256 * 1024;
/**
 * The errors after which a read is retried through the page cache: the file system rejects O_DIRECT or this alignment,
 * a signal interrupted the call, or a mandatory lock bars this descriptor.
 */
const RETRIED_THROUGH_CACHE: readonly (string | undefined)[] = ["EINVAL", "EINTR", "EACCES"];

/**
 * An O_DIRECT reader that serves one read at a time. If a direct read returns nothing, as at the end of the file, it
 * falls back to a cached read.
 */
export class UncachedReader implements FileReader {
  readonly path: string;
  readonly #cached: FileReader;
  readonly #fd: number;
  readonly #blocks: Uint8Array = alignedBytes(READ_BYTES + BLOCK_BYTES);
  #isClosed = false;

  private constructor(cached: FileReader, fd: number) {
    this.path = cached.path;
    this.#cached = cached;
    this.#fd = fd;
  }

  /**
   * Reopens `fd` with O_DIRECT, or returns undefined if that fails. It is synchronous, because `fd` could be closed and
   * reused by the next turn.
   */
  static open(fd: number, cached: FileReader): UncachedReader | undefined {
    if (process.platform !== "linux") return undefined;
    try {
      const directFd = fs.openSync(`/proc/self/fd/${fd}`, fs.constants.O_RDONLY | fs.constants.O_DIRECT);
      return new UncachedReader(cached, directFd);
    } catch {
      return undefined; // No /proc, or a file system without O_DIRECT.
    }
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    for (let done = 0; done < into.length;) {
      const rest = into.subarray(done);
      const { start, length } = blocksAround(position + done, rest.length);
      const got = await new Promise<number>((resolve, reject) => {
        fs.read(this.#fd, this.#blocks, 0, length, start, (error, bytes) => {
          if (!error || RETRIED_THROUGH_CACHE.includes(error.code)) resolve(error ? 0 : bytes);
          else reject(fileError("read", this.path, error));
        });
      });
      const copied = this.#copy(rest, position + done - start, got);
      if (copied === 0) return done + (await this.#cached.read(rest, position + done));
      done += copied;
    }
    return into.length;
  }

  readSync(into: Uint8Array, position: number): number {
    for (let done = 0; done < into.length;) {
      const rest = into.subarray(done);
      const { start, length } = blocksAround(position + done, rest.length);
      let got = 0;
      try {
        got = fs.readSync(this.#fd, this.#blocks, 0, length, start);
      } catch (error) {
        if (!RETRIED_THROUGH_CACHE.includes(codeOf(error)))
          throw fileError("read", this.path, error as NodeJS.ErrnoException);
      }
      const copied = this.#copy(rest, position + done - start, got);
      if (copied === 0) return done + this.#cached.readSync(rest, position + done);
      done += copied;
    }
    return into.length;
  }

  #copy(into: Uint8Array, from: number, end: number): number {
    const bytes = this.#blocks.subarray(from, Math.min(end, from + into.length));
    into.set(bytes);
    return bytes.length;
  }

  size(): Promise<number> {
    return this.#cached.size();
  }

  close(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.#isClosed = true;
    // Ignore a close error: this descriptor was only read from.
    return new Promise((resolve) => fs.close(this.#fd, () => resolve()));
  }
}

function blocksAround(position: number, bytes: number): { readonly start: number; readonly length: number } {
  const start = position - (position % BLOCK_BYTES);
  return { start, length: Math.ceil((position - start + Math.min(bytes, READ_BYTES)) / BLOCK_BYTES) * BLOCK_BYTES };
}
