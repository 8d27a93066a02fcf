/**
 * Reads a file from front to back in the thread pool, only so that the system caches it: what etcd has from MAP_POPULATE. After a reboot, a walk in the
 * order of the tree would wait for the disk at each leaf (ADR 0049).
 */
import { type File, FileError } from "../../../io/file-system.ts";
import { readMemory } from "../../../io/read-memory.ts";

const PIECE_BYTES = 1 << 20;

export class FilePrefetch {
  readonly #file: Pick<File, "read">;
  readonly #bytes: number;
  #reading: Promise<void> | undefined;
  #isStopped: boolean;

  /** For the first `bytes` of the file. */
  constructor(file: Pick<File, "read">, bytes: number) {
    this.#file = file;
    this.#bytes = bytes;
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
    const piece = readMemory(PIECE_BYTES);
    try {
      for (let at = 0; at < this.#bytes && !this.#isStopped; at += PIECE_BYTES) await this.#file.read(piece, at);
    } catch (error) {
      // The bad place may be a free page. If not, whoever needs it reports it.
      if (!(error instanceof FileError)) throw error;
    }
  }
}
