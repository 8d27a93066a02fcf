/**
 * The write-ahead log: append, rotation, release. Reading is in `wal-reader.ts`, formats in `codec/wal`. Behaviour:
 * etcd server/storage/wal/wal.go.
 *
 * Group commit: `save` encodes at once into the gathering buffer; a durable write that is under way takes nothing more
 * in, and when it ends, all that has gathered leaves in the next one. One write per batch, made durable in the same
 * trip off the main thread, or on it where that is brief (`brief-writes.ts`).
 *
 * Invariants:
 * - What `save` promised is durable when its promise resolves, in the order of the calls, and so is all that was saved
 *   before it.
 * - Bytes go only into space that is reserved, as long as the disk has room for the next segment: a batch that does not
 *   fit the rest of a segment begins the next one. DIVERGES: etcd writes across the end and rotates afterwards. Both
 *   read both.
 * - While no next segment can be prepared and the present one is half full, `outOfSpace` is true (the caller refuses
 *   writes; what makes room again still goes in) and the log goes on beyond the segment's end, where a write may have
 *   to wait for room.
 * - After the first failure nothing is written any more and every call rejects with WalWriteError.
 */

import { assert } from "../../base/assert.ts";
import { type Settlement, settlement } from "../../base/settlement.ts";
import { segmentFileName } from "../../codec/wal/file-name.ts";
import { RecordType } from "../../codec/wal/record.ts";
import { encodeSnapshot, type WalSnapshot } from "../../codec/wal/record-data.ts";
import { entryRecordBytesMax, RECORD_OVERHEAD_BYTES_MAX, RecordEncoder } from "../../codec/wal/record-encoder.ts";
import { SYNC_MARK_BYTES_MAX } from "../../codec/wal/sync-mark.ts";
import { allTried } from "../../io/closing.ts";
import type { File } from "../../io/file-system.ts";
import type { Entry, HardState } from "../../proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import type { ReadTail } from "./newest-snapshot.ts";
import { type AppliedEntry, createLog, type OpenedLog, openLog } from "./opened-log.ts";
import { type PreparedSegment, SegmentPipeline } from "./segment-pipeline.ts";
import { type Chunk, type DurableSegment, type Segment, SegmentWriter } from "./segment-writer.ts";
import { SyncMarker } from "./sync-marker.ts";
import { WalHistory } from "./wal-history.ts";
import { SEGMENT_BYTES, type WalOptions } from "./wal-options.ts";
import { type WalProblem, WalWriteError } from "./wal-problem.ts";
import type { WalContents, WalStart } from "./wal-reader.ts";

export type WalOpenResult =
  | { readonly ok: true; readonly wal: Wal; readonly contents: WalContents }
  | { readonly ok: false; readonly problem: WalProblem };

const DONE: Promise<void> = Promise.resolve();

export class Wal {
  readonly history: WalHistory;
  readonly #options: WalOptions;
  readonly #metadata: Uint8Array;
  readonly #encoder: RecordEncoder;
  readonly #marker: SyncMarker;
  readonly #pipeline: SegmentPipeline;
  readonly #writer: SegmentWriter;
  /** Where the encoder's bytes go: the tail, or the one that will be the tail when the queue is written. */
  #target: Segment;
  /** Offset in the target of the encoder's first byte. */
  #offset: number;
  /** Bytes of the target before the records of the first batch in it. */
  #headBytes: number;
  #queue: Chunk[];
  #spare: Uint8Array | undefined;
  #hardState: HardState | undefined;
  #lastIndex: number;
  /** Those whose records are in the encoder; undefined when nobody waits for what is there. */
  #gathering: Settlement<void> | undefined;
  #writing: boolean;
  #isCutDue: boolean;
  #failure: WalWriteError | undefined;
  #closed: boolean;

  private constructor(options: WalOptions, { segments, tail, metadata, hardState, lastIndex }: OpenedLog) {
    this.#options = options;
    this.#metadata = metadata;
    this.#encoder = new RecordEncoder(crc32c, tail.crc);
    this.#marker = new SyncMarker(this.#encoder, tail.markKey, options);
    this.#writer = new SegmentWriter(options, segments, tail);
    this.#target = segments.at(-1)!;
    this.history = new WalHistory(options, tail.isNew ? undefined : { ...tail, path: this.#target.path });
    this.#offset = tail.offset;
    this.#headBytes = 0;
    this.#queue = [];
    this.#spare = undefined;
    this.#hardState = hardState;
    this.#lastIndex = lastIndex;
    this.#gathering = undefined;
    this.#writing = false;
    this.#isCutDue = false;
    this.#failure = undefined;
    this.#closed = false;
    this.#pipeline = new SegmentPipeline({ ...options, segmentBytes: options.segmentBytes ?? SEGMENT_BYTES });
  }

  /** Makes a new log in a folder that holds none, see {@link createLog}. Rejects with FileError. */
  static async create(options: WalOptions, metadata: Uint8Array): Promise<Wal> {
    return new Wal(options, await createLog(options, metadata));
  }

  /** Opens a log for appending and gives what is in it, see {@link openLog}. Rejects with FileError. */
  static async open(
    options: WalOptions,
    start: WalStart,
    applied?: AppliedEntry,
    tail?: ReadTail,
  ): Promise<WalOpenResult> {
    const opened = await openLog(options, start, applied, tail);
    return opened.ok ? { ok: true, wal: new Wal(options, opened.log), contents: opened.contents } : opened;
  }

  /**
   * True while the disk has no room for the next segment and the present one is half full: writes should be refused
   * until it is false again. (Before that a volume with room for one segment is as good as any.) Also while a write
   * waits for room.
   */
  get outOfSpace(): boolean {
    if (this.waitsForRoom) return true;
    return this.#pipeline.outOfSpace && this.#offset + this.#encoder.length > this.#target.reservedBytes / 2;
  }

  /** A write has met a full disk, and is tried again. */
  get waitsForRoom(): boolean {
    return this.#writer.waitsForRoom;
  }

  /** The last segment that has its name. */
  get tailFile(): File {
    return this.#writer.tail.file;
  }

  /** The segments that a start would read, oldest first. Their durable records do not change any more. */
  get durableSegments(): DurableSegment[] {
    return this.#writer.durableSegments;
  }

  /** While held, no write begins, as on a disk that stands still. {@link endWaits} and {@link close} end that. */
  hold(isHeld: boolean): void {
    this.#writer.hold(isHeld);
  }

  /** The next batch begins a new segment, if one is prepared by then. */
  cutSoon(): void {
    this.#isCutDue = true;
    this.#pipeline.hurry();
  }

  /** Index of the entry (or of the snapshot ahead of it) that was saved last. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Bytes handed to the disk since the log was opened (etcd_disk_wal_write_bytes_total). */
  get bytesWritten(): number {
    return this.#writer.bytesWritten;
  }

  /** Why the log stopped, once a write failed. */
  get failure(): WalWriteError | undefined {
    return this.#failure;
  }

  /**
   * Appends entries and the hard state. Resolves when they are durable; at once when nothing in them has to be (only
   * `commit` moved: it goes out with the next durable write, as in etcd). The entries' data must stay as it is until
   * then. Rejects with WalWriteError.
   */
  save(state: HardState | undefined, entries: readonly Entry[]): Promise<void> {
    return this.append(state, entries, false) ?? DONE;
  }

  /**
   * As {@link save}; undefined when there is nothing to wait for. With `mayHoldLoop` a single entry may be written
   * before this returns.
   */
  append(state: HardState | undefined, entries: readonly Entry[], mayHoldLoop: boolean): Promise<void> | undefined {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    assert(!this.#closed, "a closed log is not written to");
    const hasState = state !== undefined && !(state.term === 0 && state.vote === 0n && state.commit === 0);
    if (!hasState && entries.length === 0) return undefined;
    const previous = this.#hardState;
    const mustSync =
      entries.length !== 0 ||
      (state !== undefined && (previous === undefined || state.term !== previous.term || state.vote !== previous.vote));
    this.#makeRoom(entries);
    this.#marker.markIfDue(this.#offset);
    const encoder = this.#encoder;
    for (let i = 0; i < entries.length; i++) this.#encodeEntry(entries[i]!);
    if (entries.length !== 0) this.#lastIndex = entries[entries.length - 1]!.index;
    if (hasState) {
      this.#hardState = state;
      encoder.hardState(state);
    }
    if (!mustSync) return undefined;
    return mayHoldLoop && entries.length === 1 && this.#writeNow() ? undefined : this.#flush();
  }

  /**
   * Records that a snapshot of this place exists. The snapshot itself must be durable before. Rejects with
   * WalWriteError.
   */
  saveSnapshot(snapshot: WalSnapshot): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    assert(!this.#closed, "a closed log is not written to");
    assert(snapshot.index === 0 || snapshot.confState !== undefined, "a snapshot record has a conf state");
    this.#marker.markIfDue(this.#offset);
    this.#encoder.data(RecordType.Snapshot, encodeSnapshot(snapshot));
    this.history.index.noteSnapshot(snapshot, this.#target.path);
    if (snapshot.index > this.#lastIndex) this.#lastIndex = snapshot.index;
    return this.#flush();
  }

  /** Makes durable what was saved without need to be. Rejects with WalWriteError. */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return this.#encoder.length === 0 && !this.#writing ? DONE : this.#flush();
  }

  /**
   * Lets go of segments that hold nothing after `index`: unlocks all before the one that may hold it, so that
   * {@link purge} may remove them. The index is that of a snapshot.
   */
  releaseTo(index: number): Promise<void> {
    return this.#writer.releaseTo(index);
  }

  /**
   * Removes the oldest segments until `maxFiles` are left or one is still needed. Returns the names of those removed.
   * Rejects with FileError.
   */
  purge(maxFiles: number): Promise<string[]> {
    return this.#writer.purge(maxFiles, (path) => this.history.purging(path));
  }

  /**
   * No write waits any more, for room or because it is held. True when one did: it may fail, and its caller is told so.
   */
  endWaits(): boolean {
    return this.#writer.endWaits();
  }

  /**
   * Writes out what is left, and gives the files back. Rejects with WalWriteError, unless that failure was reported
   * before.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    const flushed = this.#failure === undefined ? this.sync() : DONE;
    this.#closed = true;
    const givesUp = this.endWaits();
    await allTried([
      () => (givesUp ? flushed.catch(() => undefined) : flushed),
      () => this.#pipeline.close(),
      () => this.#writer.close(this.#target),
    ]);
  }

  #encodeEntry(entry: Entry): void {
    const encoder = this.#encoder;
    const { crc } = encoder;
    const offset = this.#offset + encoder.length;
    encoder.entry(entry);
    this.history.index.noteEntry(entry, { path: this.#target.path, offset, crc, end: this.#offset + encoder.length });
  }

  /** Begins the next segment when the batch may not fit into what is reserved of this one. */
  #makeRoom(entries: readonly Entry[]): void {
    const markBytes = this.#marker.isDue(this.#offset) ? SYNC_MARK_BYTES_MAX : 0;
    const bytes = markBytes + entryRecordBytesMax(entries) + RECORD_OVERHEAD_BYTES_MAX;
    const length = this.#offset + this.#encoder.length;
    if (length + bytes > this.#target.reservedBytes / 2) this.#pipeline.hurry();
    if (length + bytes <= this.#target.reservedBytes && !this.#isCutDue) return;
    // Not while another one still has its temporary name, and not right after a head: the batch is larger than any
    // segment.
    if (this.#target !== this.#writer.tail || length <= this.#headBytes) return;
    const prepared = this.#pipeline.take();
    if (prepared !== undefined) this.#cut(prepared);
  }

  #cut(prepared: PreparedSegment): void {
    this.#isCutDue = false;
    this.#enqueue();
    const sequence = this.#target.sequence + 1;
    const index = this.#lastIndex + 1;
    this.#target = {
      file: prepared.file,
      path: `${this.#options.directory}/${segmentFileName(sequence, index)}`,
      sequence,
      index,
      reservedBytes: prepared.reservedBytes,
    };
    this.#offset = 0;
    this.#marker.beginSegment();
    this.#encoder.crcRecord();
    this.#encoder.data(RecordType.Metadata, this.#metadata);
    if (this.#hardState !== undefined) this.#encoder.hardState(this.#hardState);
    this.#headBytes = this.#encoder.length;
    // Only the head is written under the temporary name: after a crash, etcd would take that file as its next segment
    // without emptying it.
    this.#enqueue();
  }

  /** Moves what was encoded to the queue. */
  #enqueue(): void {
    if (this.#encoder.length === 0) return;
    const batch = this.#encoder.take(this.#spare);
    this.#spare = undefined;
    this.#queue.push({ segment: this.#target, offset: this.#offset, batch });
    this.#offset += batch.length;
  }

  /** Writes what was encoded before it returns; false when that is not the moment, or the disk failed. */
  #writeNow(): boolean {
    if (this.#writing) return false;
    this.#enqueue();
    const chunk = this.#queue[0]!;
    try {
      if (this.#queue.length > 1 || !this.#writer.writeNow(chunk)) return false;
    } catch (error) {
      this.#fail(error);
      return false;
    }
    this.#queue = [];
    this.#spare = chunk.batch.reusable;
    return true;
  }

  /** A promise for all that was encoded so far; the write begins at once unless one is under way. */
  #flush(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#gathering ??= settlement();
    const { promise } = this.#gathering;
    if (!this.#writing) void this.#writeAll();
    return promise;
  }

  /** Writes batch after batch until nobody waits. Never rejects. */
  async #writeAll(): Promise<void> {
    this.#writing = true;
    while (this.#gathering !== undefined) {
      const waiting = this.#gathering;
      this.#gathering = undefined;
      this.#enqueue();
      const chunks = this.#queue;
      this.#queue = [];
      try {
        for (const chunk of chunks) {
          await this.#writer.write(chunk);
          this.#spare ??= chunk.batch.reusable;
        }
      } catch (error) {
        waiting.reject(this.#fail(error));
        break;
      }
      waiting.resolve();
    }
    this.#writing = false;
  }

  #fail(cause: unknown): WalWriteError {
    const failure = new WalWriteError(cause);
    this.#failure = failure;
    this.#options.log.error("failed to write the WAL; the member must stop", { error: String(cause) });
    this.#gathering?.reject(failure);
    this.#gathering = undefined;
    this.#queue = [];
    return failure;
  }
}
