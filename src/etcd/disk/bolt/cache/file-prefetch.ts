/**
 * Reads a file sequentially in the thread pool, only to fill the OS page cache. etcd gets the same effect from
 * MAP_POPULATE. After a reboot, a tree walk or a range read would otherwise wait for the disk at each leaf (ADR 0049).
 *
 * Only one read is in flight at a time, so that client reads and WAL writes interleave with the prefetch.
 */
import { type File, FileError } from "../../../../base/io/file-system.ts";
import { allocateReadBuffer } from "../../../../base/io/read-buffer.ts";

/**
 * The prefetch reads at most one chunk per turn, while a synchronous range read makes several disk reads in that time.
 * With 1 MiB chunks, the range read therefore took most of a slow disk's capacity away from the prefetch. Larger chunks
 * delay client reads for longer.
 */
const CHUNK_BYTES = 4 << 20;

/** The positions of all chunks in the first `bytes` of a file. */
export function allChunks(bytes: number): number[] {
  return Array.from({ length: Math.ceil(bytes / CHUNK_BYTES) }, (_, i) => i * CHUNK_BYTES);
}

/** The positions of the chunks that contain a used page, up to `bytesMax` in total. `used` has one byte per page. */
export function usedChunks(used: Uint8Array, { pageSize, bytesMax }: { pageSize: number; bytesMax: number }): number[] {
  return allChunks(used.length * pageSize)
    .filter((at) => used.subarray(at / pageSize, (at + CHUNK_BYTES) / pageSize).includes(1))
    .slice(0, Math.ceil(bytesMax / CHUNK_BYTES));
}

export class FilePrefetch {
  /** True if the prefetch has started and has chunks left to read. */
  isRunning = false;
  readonly #file: Pick<File, "read">;
  readonly #chunks: readonly number[];
  #reading: Promise<void> | undefined;
  #isStopped = false;

  /** `chunks` come from {@link allChunks} or {@link usedChunks}. */
  constructor(file: Pick<File, "read">, chunks: readonly number[]) {
    this.#file = file;
    this.#chunks = chunks;
  }

  /** Starts the prefetch. Does nothing if it was already started or stopped. */
  begin(): void {
    this.#reading ??= this.#readAll();
  }

  /** Stops the prefetch. Resolves when no read is in flight. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#reading;
  }

  async #readAll(): Promise<void> {
    const chunk = allocateReadBuffer(CHUNK_BYTES);
    this.isRunning = true;
    try {
      for (const at of this.#chunks) if (!this.#isStopped) await this.#file.read(chunk, at);
    } catch (error) {
      // Ignore I/O errors: the unreadable range may be a free page. If not, the code that reads the page reports it.
      if (!(error instanceof FileError)) throw error;
    } finally {
      this.isRunning = false;
    }
  }
}
