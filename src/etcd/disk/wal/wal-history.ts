/**
 * Reads old entries from a WAL that is still being written. Entries that this process writes are indexed as they are
 * encoded. Segments from before the process started are indexed on demand, newest first, because later records may
 * replace earlier ones.
 */

import type { Entry } from "../../../base/proto/generated/raft.ts";
import { baseNameOf } from "../../../base/text/parent-path.ts";
import { crc32c } from "../crc32c.ts";
import { parseSegmentFileName } from "./format/file-name.ts";
import { LogIndex, type Span } from "./log-index.ts";
import { readSegments } from "./segment-reader.ts";
import { IndexCollector, readSpan } from "./span-reader.ts";
import type { WalOptions } from "./wal-options.ts";
import { WalDamagedError } from "./wal-problem.ts";
import { reading } from "./wal-reader.ts";

export interface ListedSegment {
  readonly path: string;
  readonly sequence: number;
  /**
   * The index in the segment's name. All entries of earlier segments have a lower index, unless a later leader replaced
   * them.
   */
  readonly index: number;
  readonly bytes: number;
}

/** The position in the WAL at which the indexed records begin, and the running CRC there. */
export interface IndexStart {
  readonly path: string;
  readonly offset: number;
  readonly crc: number;
}

export class WalHistory {
  readonly index: LogIndex = new LogIndex();
  readonly #options: Pick<WalOptions, "fileSystem" | "directory">;
  /** Where the indexed records start. Undefined once no older records can be indexed. */
  #start: IndexStart | undefined;
  /** The newest segment that was purged. */
  #purgedPath = "";

  constructor(options: Pick<WalOptions, "fileSystem" | "directory">, start: IndexStart | undefined) {
    this.#options = options;
    this.#start = start;
  }

  /** Whether {@link extend} may find older entries. */
  get canExtend(): boolean {
    return this.#start !== undefined && !this.index.isCut;
  }

  /** The segments on disk, oldest first. Rejects with FileError. */
  async segments(): Promise<ListedSegment[]> {
    const { fileSystem, directory } = this.#options;
    const segments: ListedSegment[] = [];
    for (const name of await fileSystem.list(directory)) {
      const path = `${directory}/${name}`;
      const parsed = parseSegmentFileName(name);
      const found = parsed && (await fileSystem.stat(path));
      if (parsed !== undefined && found !== undefined) segments.push({ ...parsed, path, bytes: found.size });
    }
    return segments;
  }

  /**
   * Indexes the newest segment that is not indexed yet. Only one call may be in progress. Rejects with FileError or
   * WalDamagedError, after which no older segment is indexed.
   */
  async extend(): Promise<void> {
    const start = this.#start;
    if (start === undefined) return;
    const path = start.offset > 0 ? start.path : await this.#segmentBefore(start.path);
    try {
      this.#start = path === undefined ? undefined : await this.#indexSegment(path, start);
    } catch (error) {
      this.#start = undefined;
      if (!this.isPurged(path!)) throw error;
    }
  }

  /** Reads the entries of a span. Rejects with FileError or WalDamagedError. */
  read(span: Readonly<Span>): Promise<Entry[]> {
    return reading(this.#options.fileSystem, [span.path], ([segment]) => readSpan(segment!.file, span));
  }

  /** Call before a segment is removed. Segments must be removed oldest first. */
  purging(path: string): void {
    this.#purgedPath = path;
    this.index.forgetThrough(path);
  }

  isPurged(path: string): boolean {
    return path <= this.#purgedPath;
  }

  async #segmentBefore(path: string): Promise<string | undefined> {
    const { sequence } = parseSegmentFileName(baseNameOf(path))!;
    return (await this.segments()).find((segment) => segment.sequence === sequence - 1)?.path;
  }

  async #indexSegment(path: string, start: IndexStart): Promise<IndexStart | undefined> {
    const collector = new IndexCollector();
    const end = await reading(this.#options.fileSystem, [path], ([segment]) => {
      const { file } = segment!;
      const size = async (): Promise<number> => (path === start.path ? start.offset : await file.size());
      return readSegments([{ path, file: { read: file.read.bind(file), size } }], crc32c, collector, false);
    });
    if (end.problem !== undefined) throw new WalDamagedError(end.problem);
    // A CRC mismatch means that records are missing at the end of the segment, and those could have replaced entries.
    if (end.crc !== start.crc)
      throw new WalDamagedError({
        kind: "short",
        path,
        offset: end.offset,
        reason: "later records do not continue it",
      });
    if (this.isPurged(path)) return undefined;
    this.index.prepend(collector.index);
    return { path, offset: 0, crc: collector.firstCrc! };
  }
}
