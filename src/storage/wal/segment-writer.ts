/**
 * The segments of the log on disk: batches of records are written to the place that was meant for them, a segment that
 * is full ends where its records end, and the next one gets its name. What goes where, and who waits for it, is decided
 * in `wal.ts`.
 *
 * Zeros run ahead of the records: a write that comes to blocks which were never written takes a quarter of a megabyte
 * of them along (ADR 0036). So whatever a torn write left behind the end of the log is gone before a record comes there
 * (etcd zeroes the whole rest at each start).
 *
 * A write is widened to whole blocks, so that it can go past the system's cache ({@link LastBlock}, ADR 0044).
 */

import { EMPTY_BYTES } from "../../base/bytes.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { type Settlement, settlement } from "../../base/settlement.ts";
import { parseSegmentFileName } from "../../codec/wal/file-name.ts";
import { SECTOR_BYTES } from "../../codec/wal/record.ts";
import type { EncodedBatch } from "../../codec/wal/record-encoder.ts";
import { closeAll } from "../../io/closing.ts";
import { BLOCK_BYTES, type File, isOutOfSpace } from "../../io/file-system.ts";
import { BRIEF_BYTES_MAX, BriefWrites } from "./brief-writes.ts";
import { RoomWait } from "./room-wait.ts";
import type { WalOptions } from "./wal-options.ts";

const SLOW_SYNC_MS = 1000;
const ZEROS_AHEAD_BYTES = 256 * 1024;
/** A batch as long as this pays more for them than they spare the next one. */
const LONG_BATCH_BYTES = 64 * 1024;

/** A segment on disk that this log holds locked. */
export interface Segment {
  readonly file: File;
  /** `<directory>/<sequence>-<index>.wal`; `file.path` is a temporary name until its head is durable. */
  readonly path: string;
  readonly sequence: number;
  readonly index: number;
  readonly reservedBytes: number;
}

/** `bytes`: how much of the segment is durable, if it is still written to. */
export interface DurableSegment {
  readonly file: File;
  readonly path: string;
  readonly bytes: number | undefined;
}

/** Encoded bytes on their way to a place in a segment. */
export interface Chunk {
  readonly segment: Segment;
  readonly offset: number;
  readonly batch: EncodedBatch;
}

/**
 * The end of the block that lies so far ahead of the records' end. Zeros go up to there, but not beyond what is
 * reserved.
 */
function blockEnd(recordsEnd: number, { reservedBytes }: Segment, ahead = 0): number {
  return Math.max(recordsEnd, Math.min(Math.ceil((recordsEnd + ahead) / BLOCK_BYTES) * BLOCK_BYTES, reservedBytes));
}

/** They may be tried again when they have found no room; a sync may not. */
const REPEATABLE_OPERATIONS: readonly string[] = ["write", "truncate", "rename"];

export class SegmentWriter {
  readonly #options: WalOptions;
  /** Named and locked, oldest first. */
  readonly #segments: Segment[];
  /** Where the records end that were written to the tail. */
  #tailEnd: number;
  /**
   * Up to here the segment that is written to holds records or zeros; what follows is reserved at best, and may hold
   * what a torn write left.
   */
  #filledTo: number;
  /**
   * The segment that is written to was there before. What an older torn write left in it is zeroed durably before
   * records take its place: another torn write over it would show neither the records nor zeros, which is damage.
   */
  #mayHoldRemains: boolean;
  readonly #zeros: Uint8Array;
  readonly #lastBlock: LastBlock;
  #bytesWritten: number;
  readonly #brief: BriefWrites;
  readonly #room: RoomWait;
  /** While writes are held. */
  #release: Settlement<void> | undefined;
  /** {@link endWaits} has ended a wait. Kept for the close, which may come while that write is still under way. */
  #gaveUp: boolean;

  /** `isNew`: there is nothing but zeros behind the tail's records. */
  constructor(options: WalOptions, segments: Segment[], tail: { readonly offset: number; readonly isNew: boolean }) {
    this.#options = options;
    this.#segments = segments;
    this.#tailEnd = tail.offset;
    this.#filledTo = tail.offset;
    this.#mayHoldRemains = !tail.isNew;
    this.#zeros = new Uint8Array(ZEROS_AHEAD_BYTES + BLOCK_BYTES);
    this.#lastBlock = new LastBlock();
    this.#bytesWritten = 0;
    this.#brief = new BriefWrites(options.clock);
    this.#room = new RoomWait(options.clock, options.log, "WAL records");
    this.#release = undefined;
    this.#gaveUp = false;
    if (options.failsWhenFull === true) this.#room.end();
  }

  /** The last segment that has its name. */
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

  get waitsForRoom(): boolean {
    return this.#room.isWaiting;
  }

  /**
   * Makes a batch durable; one at a time. Rejects with FileError.
   *
   * Writes beyond the reserved part of a segment meet a full disk, and all writes do on a file system that copies on
   * write. They are waited for, tried again every second. What such a write has left of its records is written over;
   * nobody was told that they are durable. A failed fsync is final all the same.
   */
  write(chunk: Chunk): Promise<void> {
    if (this.#release !== undefined) return this.#release.promise.then(() => this.write(chunk));
    return this.#room.write(
      () => this.#writeChunk(chunk),
      ({ operation }) => !REPEATABLE_OPERATIONS.includes(operation),
    );
  }

  /**
   * As {@link write}, but at once, on the loop: only where that is expected to be brief. False when nothing was
   * written, or nothing that counts. Throws FileError.
   */
  writeNow(chunk: Chunk): boolean {
    const { segment, offset, batch } = chunk;
    const end = offset + batch.length;
    if (segment !== this.tail || this.#needsZeros(end) || this.#options.noSync === true) return false;
    if (this.#release !== undefined || batch.length > BRIEF_BYTES_MAX || !this.#brief.expectsBrief()) return false;
    const { parts, position } = this.#inBlocks(chunk, blockEnd(end, segment));
    const began = this.#options.clock.now();
    try {
      if (!segment.file.writevDurableSync(parts, position)) return false;
    } catch (error) {
      if (isOutOfSpace(error)) return false;
      throw error;
    }
    this.#synced(began, true);
    this.#written(end, batch);
    return true;
  }

  async #writeChunk(chunk: Chunk): Promise<void> {
    const { segment, offset, batch } = chunk;
    const { tail } = this;
    if (segment !== tail) {
      await this.#finishTail(tail);
      this.#filledTo = 0;
      this.#mayHoldRemains = false;
    }
    const end = offset + batch.length;
    const ahead = batch.length < LONG_BATCH_BYTES ? ZEROS_AHEAD_BYTES : SECTOR_BYTES;
    const filledTo = blockEnd(end, segment, this.#needsZeros(end) ? ahead : 0);
    if (this.#mayHoldRemains) await this.#zeroTo(segment.file, Math.min(filledTo, segment.reservedBytes));
    const { parts, position } = this.#inBlocks(chunk, this.#mayHoldRemains ? blockEnd(end, segment) : filledTo);
    await this.#writeParts(segment.file, parts, position);
    if (segment !== tail) await this.#publish(segment, end);
    this.#filledTo = Math.max(this.#filledTo, filledTo);
    this.#written(end, batch);
  }

  /** The chunk from the beginning of its first block, and zeros behind it up to `zerosEnd`. */
  #inBlocks({ offset, batch }: Chunk, zerosEnd: number): { readonly parts: Uint8Array[]; readonly position: number } {
    const before = this.#lastBlock.before(offset);
    const zeros = this.#zeros.subarray(0, zerosEnd - offset - batch.length);
    return { parts: [before, ...batch.parts, zeros], position: offset - before.length };
  }

  /** Nothing to do when the file is filled beyond that. */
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
   * Whether zeros must go behind records that end there: a reader of the log wants them up to the end of the sector.
   */
  #needsZeros(end: number): boolean {
    return end + SECTOR_BYTES > this.#filledTo;
  }

  async #writeParts(file: File, parts: readonly Uint8Array[], offset: number): Promise<void> {
    if (this.#options.noSync === true) return file.writev(parts, offset);
    const began = this.#options.clock.now();
    await file.writevDurable(parts, offset);
    this.#synced(began, false);
  }

  #synced(beganMs: number, onLoop: boolean): void {
    const { clock, log } = this.#options;
    const durationMs = clock.now() - beganMs;
    this.#brief.ended(durationMs, onLoop);
    this.#options.observeSync?.(durationMs / 1000);
    if (durationMs > SLOW_SYNC_MS)
      log.warn("slow fdatasync", { took: goDurationTextMs(durationMs), "expected-duration": "1s" });
  }

  /** The old tail ends where its records end, durably, before a successor has a name. */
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
    if (isHeld && !this.#room.isEnded) this.#release ??= settlement();
    else {
      this.#release?.resolve();
      this.#release = undefined;
    }
  }

  /** See `Wal.endWaits`. */
  endWaits(): boolean {
    this.#gaveUp ||= this.#release !== undefined || this.#room.isWaiting;
    this.hold(false);
    this.#room.end();
    return this.#gaveUp;
  }

  /** `target`: the segment that was written to last, which after a failed write may not have its name yet. */
  close(target: Segment): Promise<void> {
    return closeAll(target === this.tail ? this.#segments : [...this.#segments, target]);
  }
}

/**
 * The block of a segment in which the records end. A write begins with what that block holds already, so that the disk
 * gets whole blocks (ADR 0044).
 *
 *   |  earlier records | batch ...                   | zeros |
 *   ^ block            ^ offset        ^ block       ^ end   ^ block
 */
class LastBlock {
  readonly #bytes: Uint8Array;
  /** Not the block in which a start found the end of the log. */
  #isKnown: boolean;

  constructor() {
    this.#bytes = new Uint8Array(BLOCK_BYTES);
    this.#isKnown = false;
  }

  /**
   * What lies in its block before the offset, at which the last batch ended or a segment begins; empty when that is not
   * known. Valid until {@link written}.
   */
  before(offset: number): Uint8Array {
    return this.#isKnown ? this.#bytes.subarray(0, offset % BLOCK_BYTES) : EMPTY_BYTES;
  }

  /** These parts are in the segment now, and end there. */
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
