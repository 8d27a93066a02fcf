/**
 * The file I/O of the WAL: writes batches of records at their assigned offsets, truncates a full segment after its last
 * record, and renames the next segment into place. `wal.ts` assigns the offsets and tracks the waiting callers.
 *
 * Space is zeroed ahead of the records: a write that reaches blocks which were never written also zeroes the next 256
 * kB (ADR 0036). Anything that a torn write left after the end of the WAL is therefore erased before a record is
 * written there (etcd zeroes the whole rest of the segment at each start).
 *
 * Each write is padded to whole blocks, so that it can bypass the OS page cache ({@link LastBlock}, ADR 0044).
 */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import { closeAll } from "../../../base/io/closing.ts";
import { BLOCK_BYTES, type File, isOutOfSpace } from "../../../base/io/file-system.ts";
import { BRIEF_BYTES_MAX, BriefWrites } from "./brief-writes.ts";
import { DiskFullRetry } from "./disk-full-retry.ts";
import { parseSegmentFileName } from "./format/file-name.ts";
import { SECTOR_BYTES } from "./format/record.ts";
import type { EncodedBatch } from "./format/record-encoder.ts";
import type { WalOptions } from "./wal-options.ts";

const SLOW_SYNC_MS = 1000;
const ZEROS_AHEAD_BYTES = 256 * 1024;
/** A batch of this size or more does not zero ahead: that would cost more than it saves the next batch. */
const LONG_BATCH_BYTES = 64 * 1024;

/** A segment file that this WAL has locked. */
export interface Segment {
  readonly file: File;
  /** `<directory>/<sequence>-<index>.wal`. `file.path` is a temporary name until the segment's header is durable. */
  readonly path: string;
  readonly sequence: number;
  readonly index: number;
  readonly reservedBytes: number;
}

/** A segment for reading. `bytes` is its durable length if it is still being appended to, otherwise undefined. */
export interface DurableSegment {
  readonly file: File;
  readonly path: string;
  readonly bytes: number | undefined;
}

/** An encoded batch of records, and the segment and offset to write it to. */
export interface Chunk {
  readonly segment: Segment;
  readonly offset: number;
  readonly batch: EncodedBatch;
}

/**
 * Returns the offset up to which zeros are written: `recordsEnd + ahead`, rounded up to a block boundary, but not
 * beyond the preallocated size.
 */
function blockEnd(recordsEnd: number, { reservedBytes }: Segment, ahead = 0): number {
  return Math.max(recordsEnd, Math.min(Math.ceil((recordsEnd + ahead) / BLOCK_BYTES) * BLOCK_BYTES, reservedBytes));
}

/** These operations may be retried after running out of space. An fsync may not. */
const REPEATABLE_OPERATIONS: readonly string[] = ["write", "truncate", "rename"];

export class SegmentWriter {
  readonly #options: WalOptions;
  /** The locked segments that have their final names, oldest first. */
  readonly #segments: Segment[];
  /** The end offset of the records written to the last segment. */
  #tailEnd: number;
  /**
   * Up to this offset, the current segment holds records or zeros. The rest is at most preallocated, and may hold the
   * remains of a torn write.
   */
  #filledTo: number;
  /**
   * True if the current segment existed before this start. Remains of an earlier torn write must then be zeroed durably
   * before records overwrite them. Otherwise a second torn write could leave bytes that are neither the new records nor
   * zeros, which a reader treats as corruption.
   */
  #mayHaveTornBytes: boolean;
  readonly #zeros: Uint8Array = new Uint8Array(ZEROS_AHEAD_BYTES + BLOCK_BYTES);
  readonly #lastBlock = new LastBlock();
  #bytesWritten = 0;
  readonly #brief: BriefWrites;
  readonly #spaceWait: DiskFullRetry;
  /** Set while {@link hold} has paused writes. Resolves when they may resume. */
  #release: PromiseWithResolvers<void> | undefined;
  /**
   * True once {@link endWaits} has aborted a write that was paused or waiting for free space. It stays true, because
   * closing the WAL calls `endWaits` again, possibly while that write is still in progress.
   */
  #abortedWait = false;

  /** `tail.isNew` is true if only zeros follow the records of the last segment. */
  constructor(options: WalOptions, segments: Segment[], tail: { readonly offset: number; readonly isNew: boolean }) {
    this.#options = options;
    this.#segments = segments;
    this.#tailEnd = tail.offset;
    this.#filledTo = tail.offset;
    this.#mayHaveTornBytes = !tail.isNew;
    this.#brief = new BriefWrites(options.clock);
    this.#spaceWait = new DiskFullRetry(options.clock, options.log, "WAL records");
    if (options.failsWhenFull === true) this.#spaceWait.end();
  }

  /** The last segment that has been renamed into place. */
  get tail(): Segment {
    return this.#segments.at(-1)!;
  }

  /** See `Wal.durableSegments`. */
  get durableSegments(): DurableSegment[] {
    const { file: tailFile } = this.tail;
    return this.#segments.map(({ file, path }) => ({
      file,
      path,
      bytes: file === tailFile ? this.#tailEnd : undefined,
    }));
  }

  get bytesWritten(): number {
    return this.#bytesWritten;
  }

  /** True while every write needs a second one before it, which zeroes its space. */
  get zeroesFirst(): boolean {
    return this.#mayHaveTornBytes;
  }

  get isWaitingForSpace(): boolean {
    return this.#spaceWait.isWaiting;
  }

  /**
   * Writes a batch durably. Only one call may be in progress. Rejects with FileError.
   *
   * A write can run out of space beyond the preallocated part of a segment, or anywhere on a copy-on-write file system.
   * It is then retried every second. The retry overwrites any partial records, which were never acknowledged as
   * durable. A failed fsync is never retried.
   */
  write(chunk: Chunk): Promise<void> {
    if (this.#release !== undefined) return this.#release.promise.then(() => this.write(chunk));
    return this.#spaceWait.write(
      () => this.#writeChunk(chunk),
      ({ operation }) => !REPEATABLE_OPERATIONS.includes(operation),
    );
  }

  /**
   * Like {@link write}, but synchronous, and only if the write is expected to be fast. Returns false if the batch was
   * not written durably; the caller must then use {@link write}. Throws FileError.
   */
  writeNow(chunk: Chunk): boolean {
    const { segment, offset, batch } = chunk;
    const end = offset + batch.length;
    if (segment !== this.tail || this.#needsZeros(end) || this.#options.noSync === true) return false;
    if (this.#release !== undefined || batch.length > BRIEF_BYTES_MAX || !this.#brief.expectsBrief()) return false;
    const { parts, position } = this.#inBlocks(chunk, blockEnd(end, segment));
    const startMs = this.#options.clock.now();
    try {
      if (!segment.file.writevDurableSync(parts, position)) return false;
    } catch (error) {
      if (isOutOfSpace(error)) return false;
      throw error;
    }
    this.#synced(startMs, true);
    this.#written(end, batch);
    return true;
  }

  async #writeChunk(chunk: Chunk): Promise<void> {
    const { segment, offset, batch } = chunk;
    const { tail } = this;
    if (segment !== tail) {
      await this.#finishTail(tail);
      this.#filledTo = 0;
      this.#mayHaveTornBytes = false;
    }
    const end = offset + batch.length;
    const ahead = batch.length < LONG_BATCH_BYTES ? ZEROS_AHEAD_BYTES : SECTOR_BYTES;
    const filledTo = blockEnd(end, segment, this.#needsZeros(end) ? ahead : 0);
    if (this.#mayHaveTornBytes) await this.#zeroTo(segment.file, Math.min(filledTo, segment.reservedBytes));
    const { parts, position } = this.#inBlocks(chunk, this.#mayHaveTornBytes ? blockEnd(end, segment) : filledTo);
    await this.#writeParts(segment.file, parts, position);
    if (segment !== tail) await this.#publish(segment, end);
    this.#filledTo = Math.max(this.#filledTo, filledTo);
    this.#written(end, batch);
  }

  /** Pads the chunk: the existing bytes of its first block go before it, and zeros up to `zerosEnd` after it. */
  #inBlocks({ offset, batch }: Chunk, zerosEnd: number): { readonly parts: Uint8Array[]; readonly position: number } {
    const before = this.#lastBlock.before(offset);
    const zeros = this.#zeros.subarray(0, zerosEnd - offset - batch.length);
    return { parts: [before, ...batch.parts, zeros], position: offset - before.length };
  }

  /** Writes zeros from `#filledTo` up to `end`. Does nothing if the file is already filled that far. */
  async #zeroTo(file: File, end: number): Promise<void> {
    const parts: Uint8Array[] = [];
    for (let at = this.#filledTo; at < end; at += ZEROS_AHEAD_BYTES)
      parts.push(this.#zeros.subarray(0, Math.min(end - at, ZEROS_AHEAD_BYTES)));
    if (parts.length > 0) await this.#writeParts(file, parts, this.#filledTo);
  }

  #written(end: number, batch: EncodedBatch): void {
    this.#tailEnd = end;
    this.#lastBlock.written(batch.parts, end);
    this.#bytesWritten += batch.length;
  }

  /**
   * True if zeros must be written after records that end at `end`. A WAL reader expects zeros up to the end of the
   * sector.
   */
  #needsZeros(end: number): boolean {
    return end + SECTOR_BYTES > this.#filledTo;
  }

  async #writeParts(file: File, parts: readonly Uint8Array[], offset: number): Promise<void> {
    if (this.#options.noSync === true) return file.writev(parts, offset);
    const startMs = this.#options.clock.now();
    await file.writevDurable(parts, offset);
    this.#synced(startMs, false);
  }

  #synced(startMs: number, onLoop: boolean): void {
    const { clock, log } = this.#options;
    const durationMs = clock.now() - startMs;
    this.#brief.ended(durationMs, onLoop);
    this.#options.observeSync?.(durationMs / 1000);
    if (durationMs > SLOW_SYNC_MS)
      log.warn("slow fdatasync", { took: goDurationTextMs(durationMs), "expected-duration": "1s" });
  }

  /** Durably truncates the old last segment after its records. This must happen before the next segment is renamed. */
  async #finishTail(tail: Segment): Promise<void> {
    await tail.file.truncate(this.#tailEnd);
    if (this.#options.noSync !== true) await tail.file.datasync();
  }

  async #publish(segment: Segment, end: number): Promise<void> {
    const { fileSystem, directory, log } = this.#options;
    await fileSystem.rename(segment.file.path, segment.path);
    segment.file.path = segment.path;
    if (this.#options.noSync !== true) await fileSystem.syncDirectory(directory);
    this.#segments.push(segment);
    this.#tailEnd = end;
    log.info("created a new WAL segment", { path: segment.path });
  }

  /** See `Wal.releaseTo`. */
  async releaseTo(index: number): Promise<void> {
    const next = this.#segments.findIndex((segment) => segment.index >= index);
    const keepFrom = (next < 0 ? this.#segments.length : next) - 1;
    if (keepFrom <= 0) return;
    await closeAll(this.#segments.splice(0, keepFrom));
  }

  /** See `Wal.purge`. */
  async purge(maxFiles: number, removing: (path: string) => void): Promise<string[]> {
    const { fileSystem, directory, log } = this.#options;
    const names = (await fileSystem.list(directory)).filter((name) => parseSegmentFileName(name) !== undefined);
    const purged: string[] = [];
    for (const name of names.slice(0, Math.max(0, names.length - maxFiles))) {
      const path = `${directory}/${name}`;
      if (this.#segments.some((segment) => segment.path === path)) break;
      removing(path);
      await fileSystem.remove(path);
      log.info("purged", { path });
      purged.push(name);
    }
    return purged;
  }

  /** See `Wal.hold`. */
  hold(isHeld: boolean): void {
    if (isHeld && !this.#spaceWait.isEnded) this.#release ??= Promise.withResolvers<void>();
    else {
      this.#release?.resolve();
      this.#release = undefined;
    }
  }

  /** See `Wal.endWaits`. */
  endWaits(): boolean {
    this.#abortedWait ||= this.#release !== undefined || this.#spaceWait.isWaiting;
    this.hold(false);
    this.#spaceWait.end();
    return this.#abortedWait;
  }

  /**
   * Closes all segments. `target` is the segment written last, which may still have a temporary name after a failed
   * write.
   */
  close(target: Segment): Promise<void> {
    return closeAll(target === this.tail ? this.#segments : [...this.#segments, target]);
  }
}

/**
 * A copy of the segment's last, partly filled block. Each write starts with the existing bytes of that block, so that
 * the disk receives whole blocks (ADR 0044).
 *
 *   |  earlier records | batch ...                   | zeros |
 *   ^ block            ^ offset        ^ block       ^ end   ^ block
 */
class LastBlock {
  readonly #bytes: Uint8Array = new Uint8Array(BLOCK_BYTES);
  /** False while the WAL still ends in the block where it ended at startup, whose earlier bytes were never copied. */
  #isKnown = false;

  /**
   * Returns the bytes from the block boundary up to `offset`, which must be the end of the last batch or the start of a
   * segment. Empty if those bytes are unknown. Valid until {@link written}.
   */
  before(offset: number): Uint8Array {
    return this.#isKnown ? this.#bytes.subarray(0, offset % BLOCK_BYTES) : EMPTY_BYTES;
  }

  /** Records that `parts` have been written to the segment and end at offset `end`. */
  written(parts: readonly Uint8Array[], end: number): void {
    let missing = end % BLOCK_BYTES;
    for (let i = parts.length - 1; i >= 0 && missing > 0; i--) {
      const part = parts[i]!;
      const taken = Math.min(missing, part.length);
      missing -= taken;
      this.#bytes.set(taken === part.length ? part : part.subarray(part.length - taken), missing);
    }
    if (missing === 0) this.#isKnown = true;
  }
}
