/**
 * Reads old entries of a WAL that is being written. Entries that this process writes are indexed as they are encoded.
 * Segments from before its start are indexed on demand, newest first, because later records may replace earlier ones.
 */
import { baseNameOf } from "../../base/text/parent-path.ts";
import { parseSegmentFileName } from "../../codec/wal/file-name.ts";
import type { Entry } from "../../proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import { LogIndex, type Span } from "./log-index.ts";
import { readSegments } from "./segment-reader.ts";
import { IndexCollector, readSpan } from "./span-reader.ts";
import type { WalOptions } from "./wal-options.ts";
import { WalDamagedError } from "./wal-problem.ts";
import { reading } from "./wal-reader.ts";

export interface ListedSegment {
  readonly path: string;
  readonly sequence: number;
  /** All entries that were written before this segment have a lower index, unless a later leader replaced them. */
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
  readonly index: LogIndex;
  readonly #options: Pick<WalOptions, "fileSystem" | "directory">;
  /** Undefined once no older records can be indexed. */
  #start: IndexStart | undefined;
  /** The newest segment that was purged. */
  #purgedPath: string;

  constructor(options: Pick<WalOptions, "fileSystem" | "directory">, start: IndexStart | undefined) {
    this.index = new LogIndex();
    this.#options = options;
    this.#start = start;
    this.#purgedPath = "";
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
   * Indexes the newest segment that is not indexed yet; one call at a time. Rejects with FileError or WalDamagedError,
   * and nothing older is indexed after that.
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

  /** Rejects with FileError or WalDamagedError. */
  read(span: Readonly<Span>): Promise<Entry[]> {
    return reading(this.#options.fileSystem, [span.path], ([segment]) => readSpan(segment!.file, span));
  }

  /** To be called before a segment is removed. Segments are removed oldest first. */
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
    // Records that are missing at its end could have replaced entries.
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
