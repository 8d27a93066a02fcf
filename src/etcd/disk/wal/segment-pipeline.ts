/**
 * Prepares the next segment file in advance: `0.tmp` or `1.tmp` in the WAL directory, locked and fully preallocated
 * (etcd server/storage/wal/file_pipeline.go). A full disk is therefore detected here, long before the current segment
 * is full, and not in the middle of a record.
 */

import type { Clock, Timer } from "../../../base/io/clock.ts";
import { discard, ignoreFileError } from "../../../base/io/discard.ts";
import { type File, FileError, type FileSystem, isOutOfSpace } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";

const RETRY_MS = 1000;
/**
 * Log a persistent failure once a minute. It prevents segment rotation, and so the purging that would free disk space.
 */
const ATTEMPTS_PER_LOG_MESSAGE = 60;

/** An empty, locked, preallocated file with a temporary name. */
export interface PreparedSegment {
  readonly file: File;
  readonly reservedBytes: number;
}

export interface PipelineOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly log: Logger;
  readonly directory: string;
  readonly segmentBytes: number;
  /** The delay before the first segment is prepared. Default 0. */
  readonly nextSegmentAfterMs?: number;
}

export class SegmentPipeline {
  readonly #options: PipelineOptions;
  #count = 0;
  #ready: PreparedSegment | undefined;
  #preparing: Promise<void> | undefined;
  #timer: Timer | undefined;
  #failure: FileError | undefined;
  /** The number of consecutive failed attempts. */
  #failures = 0;
  #closed = false;
  /** True while the preparation of the first segment is waiting for `nextSegmentAfterMs`. */
  #isDeferred = true;

  constructor(options: PipelineOptions) {
    this.#options = options;
    this.#prepareAfter(options.nextSegmentAfterMs ?? 0);
  }

  /** Prepares the first segment immediately if it is still delayed. Call when the segment will be needed soon. */
  hurry(): void {
    if (!this.#isDeferred) return;
    this.#timer?.cancel();
    this.#prepare();
  }

  /** True while no segment can be prepared because the disk is full or its quota is exceeded. Retried every second. */
  get outOfSpace(): boolean {
    return isOutOfSpace(this.#failure);
  }

  /**
   * Returns the prepared segment, if any, and starts preparing another. The caller must rename one segment before it
   * takes the next, because there are only two temporary names.
   */
  take(): PreparedSegment | undefined {
    const taken = this.#ready;
    if (taken === undefined) return undefined;
    this.#ready = undefined;
    this.#count++;
    this.#prepare();
    return taken;
  }

  /** Stops the pipeline and removes the prepared segment. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    await this.#preparing;
    const left = this.#ready;
    this.#ready = undefined;
    if (left === undefined) return;
    // The file contains no records, so an error on closing does not matter.
    await left.file.close().catch(ignoreFileError);
    await this.#options.fileSystem.remove(left.file.path);
  }

  #prepareAfter(ms: number): void {
    if (ms === 0) this.#prepare();
    else this.#timer = this.#options.clock.setTimer(ms, () => this.#prepare());
  }

  #prepare(): void {
    this.#isDeferred = false;
    this.#preparing = this.#prepareFile().then(
      (prepared) => {
        this.#preparing = undefined;
        this.#ready = prepared;
        if (this.#failure !== undefined) this.#options.log.info("space for WAL segments is back");
        this.#failure = undefined;
        this.#failures = 0;
      },
      (error: unknown) => {
        this.#preparing = undefined;
        if (!(error instanceof FileError)) throw error;
        if (this.#failures++ % ATTEMPTS_PER_LOG_MESSAGE === 0) {
          this.#options.log.error("failed to preallocate space when creating a new WAL", {
            size: this.#options.segmentBytes,
            error: error.message,
          });
        }
        this.#failure = error;
        if (this.#closed) return;
        this.#prepareAfter(RETRY_MS);
      },
    );
  }

  async #prepareFile(): Promise<PreparedSegment> {
    const { fileSystem, directory, segmentBytes } = this.#options;
    // A killed process may have left a segment under the other temporary name, occupying the space that is needed.
    if (this.#count === 0 && this.outOfSpace) await fileSystem.remove(`${directory}/1.tmp`);
    // Alternate the names: the segment that was taken last may not have been renamed yet.
    const path = `${directory}/${this.#count % 2}.tmp`;
    // Another user owns the leftover file, for example because this member was once started as root.
    if (this.#failure?.code === "EACCES") await fileSystem.remove(path);
    // Truncate, because a crash may have left an old file with records in it.
    const file = await fileSystem.open(path, "truncate");
    try {
      if (!(await file.lock())) throw new FileError("lock", path, "EWOULDBLOCK");
      await file.preallocate(segmentBytes);
      await file.datasync();
    } catch (error) {
      await discard(fileSystem, file, path);
      throw error;
    }
    return { file, reservedBytes: segmentBytes };
  }
}
