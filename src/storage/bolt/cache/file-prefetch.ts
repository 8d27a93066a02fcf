/**
 * Reads a file from front to back in the thread pool, only so that the system caches it: what etcd has from
 * MAP_POPULATE. After a reboot, a walk or a list would otherwise wait for the disk at each leaf (ADR 0049).
 *
 * One read is under way at a time, so the reads of clients and the writes of the WAL take turns with it.
 */
import { type File, FileError } from "../../../io/file-system.ts";
import { readMemory } from "../../../io/read-memory.ts";

/**
 * The next read is issued only when the loop turns, so a list on the loop gets several reads for each chunk. With 1 MiB
 * it took most of a slow disk's reads. Larger chunks make the reads of clients wait longer behind them.
 */
const CHUNK_BYTES = 4 << 20;

/** The positions of all chunks in the first `bytes` of a file. */
export function allChunks(bytes: number): number[] {
  return Array.from({ length: Math.ceil(bytes / CHUNK_BYTES) }, (_, i) => i * CHUNK_BYTES);
}

/** The positions of the chunks with a page in use, up to `bytesMax` in all. `used` has a byte for each page. */
export function usedChunks(used: Uint8Array, { pageSize, bytesMax }: { pageSize: number; bytesMax: number }): number[] {
  return allChunks(used.length * pageSize)
    .filter((at) => used.subarray(at / pageSize, (at + CHUNK_BYTES) / pageSize).includes(1))
    .slice(0, Math.ceil(bytesMax / CHUNK_BYTES));
}

export class FilePrefetch {
  /** It has begun, and has chunks left to read. */
  isRunning: boolean;
  readonly #file: Pick<File, "read">;
  readonly #chunks: readonly number[];
  #reading: Promise<void> | undefined;
  #isStopped: boolean;

  /** `chunks` come from {@link allChunks} or {@link usedChunks}. */
  constructor(file: Pick<File, "read">, chunks: readonly number[]) {
    this.isRunning = false;
    this.#file = file;
    this.#chunks = chunks;
    this.#reading = undefined;
    this.#isStopped = false;
  }

  /** Does nothing the second time, or once stopped. */
  begin(): void {
    this.#reading ??= this.#readAll();
  }

  /** Resolves when no read is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#reading;
  }

  async #readAll(): Promise<void> {
    const chunk = readMemory(CHUNK_BYTES);
    this.isRunning = true;
    try {
      for (const at of this.#chunks) if (!this.#isStopped) await this.#file.read(chunk, at);
    } catch (error) {
      // The bad place may be a free page. If not, whoever needs it reports it.
      if (!(error instanceof FileError)) throw error;
    } finally {
      this.isRunning = false;
    }
  }
}
