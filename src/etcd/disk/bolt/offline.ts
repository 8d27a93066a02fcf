/** Opens a bbolt file read-only while no server is using it. For etcdutl, member startup and tests. */
import type { Clock } from "../../../base/io/clock.ts";
import { closeAfterFailure } from "../../../base/io/closing.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { BoltFile } from "./bolt-file.ts";
import type { EntryVisitor } from "./bolt-open.ts";
import { type CheckReport, checkBoltFile } from "./checker.ts";
import { BoltLockedError } from "./errors.ts";
import { BoltPinnedReader } from "./pinned-reader.ts";

export interface OfflineOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly path: string;
  /**
   * Whether to lock the file, which fails if a server has it open. Default true. Turn it off for files that no server
   * owns, such as snapshots in read-only directories.
   */
  readonly lock?: boolean;
  /** The page cache size in bytes. Default 32 MB. */
  readonly cacheBytes?: number;
  readonly visit?: EntryVisitor;
}

const CACHE_BYTES = 32 << 20;

export class OfflineBolt {
  /** A reader of the file's newest transaction. */
  readonly reader: BoltPinnedReader;
  readonly #file: File;
  readonly #clock: Clock;

  private constructor(file: File, clock: Clock, bolt: BoltFile) {
    this.#file = file;
    this.#clock = clock;
    this.reader = new BoltPinnedReader(bolt, clock);
  }

  /** Rejects with BoltLockedError, BoltDamagedError, BoltUnsupportedError or FileError. */
  static async open(options: OfflineOptions): Promise<OfflineBolt> {
    const file = await options.fileSystem.open(options.path, "read");
    try {
      if (options.lock !== false && !(await file.lock({ shared: true }))) throw new BoltLockedError(options.path);
      const settings = { clock: options.clock, cache: options.cacheBytes ?? CACHE_BYTES };
      const bolt = await BoltFile.open(file, settings, options.visit);
      return new OfflineBolt(file, options.clock, bolt);
    } catch (error) {
      await closeAfterFailure(file);
      throw error;
    }
  }

  /** Runs the checks of `bbolt check`, and the additional ones in `checker.ts`. */
  check(): Promise<CheckReport> {
    return checkBoltFile(this.#file, this.#clock);
  }

  async close(): Promise<void> {
    this.reader.release();
    await this.#file.close();
  }
}
