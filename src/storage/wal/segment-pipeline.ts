/**
 * Prepares the next segment file ahead of need: `0.tmp` or `1.tmp` in the log's folder, locked and with all its blocks
 * reserved (etcd server/storage/wal/file_pipeline.go). So a full disk shows here, long before the log runs out of room,
 * and not in the middle of a record.
 */

import type { Clock, Timer } from "../../io/clock.ts";
import { discard, passFileError } from "../../io/discard.ts";
import { type File, FileError, type FileSystem, isOutOfSpace } from "../../io/file-system.ts";
import type { Logger } from "../../io/logger.ts";

const RETRY_MS = 1000;
/** What keeps the log from being cut, and the disk from getting room back, is said once a minute. */
const ATTEMPTS_PER_LINE = 60;

/** An empty, locked file with reserved blocks under a temporary name. */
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
  /** Until the first one is prepared. Default 0. */
  readonly nextSegmentAfterMs?: number;
}

export class SegmentPipeline {
  readonly #options: PipelineOptions;
  #count: number;
  #ready: PreparedSegment | undefined;
  #preparing: Promise<void> | undefined;
  #timer: Timer | undefined;
  #failure: FileError | undefined;
  /** Attempts that failed one after the other. */
  #failures: number;
  #closed: boolean;
  /** The first one waits for its time. */
  #isDeferred: boolean;

  constructor(options: PipelineOptions) {
    this.#options = options;
    this.#count = 0;
    this.#ready = undefined;
    this.#preparing = undefined;
    this.#timer = undefined;
    this.#failure = undefined;
    this.#failures = 0;
    this.#closed = false;
    this.#isDeferred = true;
    this.#prepareAfter(options.nextSegmentAfterMs ?? 0);
  }

  /** The first segment is needed soon: it is prepared now if it was not yet time. */
  hurry(): void {
    if (!this.#isDeferred) return;
    this.#timer?.cancel();
    this.#prepare();
  }

  /**
   * True while no segment could be prepared because the disk (or the quota on it) is full. Tried again every second.
   */
  get outOfSpace(): boolean {
    return isOutOfSpace(this.#failure);
  }

  /**
   * The prepared segment, and preparation of another begins. The caller must have renamed the segment of one call
   * before it takes the next: there are two temporary names.
   */
  take(): PreparedSegment | undefined {
    const taken = this.#ready;
    if (taken === undefined) return undefined;
    this.#ready = undefined;
    this.#count++;
    this.#prepare();
    return taken;
  }

  /** Stops, and removes what was prepared. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    await this.#preparing;
    const left = this.#ready;
    this.#ready = undefined;
    if (left === undefined) return;
    // It holds no record.
    await left.file.close().catch(passFileError);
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
        if (this.#failures++ % ATTEMPTS_PER_LINE === 0) {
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
    // What a killed process had prepared under the other name may hold the very room that is missing.
    if (this.#count === 0 && this.outOfSpace) await fileSystem.remove(`${directory}/1.tmp`);
    // Not the name that was published last: its file may not be renamed yet.
    const path = `${directory}/${this.#count % 2}.tmp`;
    // A process of another user has left it: somebody has started this member as root.
    if (this.#failure?.code === "EACCES") await fileSystem.remove(path);
    // Emptied, because a crash may have left an old one with records in it.
    const file = await fileSystem.open(path, "truncate");
    try {
      if (!(await file.lock({ reserveBytes: segmentBytes }))) throw new FileError("lock", path, "EWOULDBLOCK");
      await file.preallocate(segmentBytes);
      await file.datasync();
    } catch (error) {
      await discard(fileSystem, file, path);
      throw error;
    }
    return { file, reservedBytes: segmentBytes };
  }
}
