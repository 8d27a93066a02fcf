/**
 * The write-ahead log (WAL): appending, segment rotation and release. Reading is in `wal-reader.ts`, formats are in
 * `etcd/disk/wal/format`. Behaviour: etcd server/storage/wal/wal.go.
 *
 * Group commit: `save` encodes its records into a buffer immediately. Records that arrive while a write is in progress
 * accumulate there and form the next batch. Each batch is written and synced in a single thread-pool operation, or on
 * the event loop if the write is expected to be fast (`brief-writes.ts`).
 *
 * Invariants:
 * - The promises of `save` resolve in call order. When one resolves, the records that it had to sync are durable, and
 *   so is everything saved before them.
 * - Records go only into preallocated space, as long as the disk has space for the next segment: a batch that does not
 *   fit in the rest of a segment starts the next one. DIVERGES: etcd writes past the end and rotates afterwards. Each
 *   implementation reads the other's files.
 * - While the next segment cannot be preallocated and the current one is half full, `outOfSpace` is true. The caller
 *   then rejects writes, except those that free space. The WAL continues past the segment's end, where a write may have
 *   to wait for free space.
 * - After the first failure nothing more is written, and every call rejects with WalWriteError.
 */

import { assert } from "../../../base/assert.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { runAllSteps } from "../../../base/io/closing.ts";
import type { File } from "../../../base/io/file-system.ts";
import type { Entry, HardState } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import { segmentFileName } from "./format/file-name.ts";
import { RecordType } from "./format/record.ts";
import { encodeSnapshot, type WalSnapshot } from "./format/record-data.ts";
import { entryRecordBytesMax, RECORD_OVERHEAD_BYTES_MAX, RecordEncoder } from "./format/record-encoder.ts";
import { SYNC_MARK_BYTES_MAX } from "./format/sync-mark.ts";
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
/**
 * An append of this size ends a segment that was reopened after a restart. A member that catches up would otherwise
 * write the rest of that segment twice, first as zeros (ADR 0036; bench/slow-disk-catch-up.ts).
 */
const CATCH_UP_BYTES = 512 * 1024;

export class Wal {
  readonly history: WalHistory;
  readonly #options: WalOptions;
  readonly #metadata: Uint8Array;
  readonly #encoder: RecordEncoder;
  readonly #marker: SyncMarker;
  readonly #pipeline: SegmentPipeline;
  readonly #writer: SegmentWriter;
  /** The segment that the encoder's bytes will go to: the last segment, or its successor if a rotation is queued. */
  #target: Segment;
  /** The offset in `#target` of the encoder's first byte. */
  #offset: number;
  /** The size of the header records (CRC, metadata, hard state) that rotation put at the start of `#target`. */
  #headBytes = 0;
  #queue: Chunk[] = [];
  #spare: Uint8Array | undefined;
  #hardState: HardState | undefined;
  #lastIndex: number;
  /** Settles when the next batch is durable. Undefined if no caller is waiting for that batch. */
  #nextBatch: PromiseWithResolvers<void> | undefined;
  #writing = false;
  #isRotationDue = false;
  #failure: WalWriteError | undefined;
  #closed = false;

  private constructor(options: WalOptions, { segments, tail, metadata, hardState, lastIndex }: OpenedLog) {
    this.#options = options;
    this.#metadata = metadata;
    this.#encoder = new RecordEncoder(crc32c, tail.crc);
    this.#marker = new SyncMarker(this.#encoder, tail.markKey, options);
    this.#writer = new SegmentWriter(options, segments, tail);
    this.#target = segments.at(-1)!;
    this.history = new WalHistory(options, tail.isNew ? undefined : { ...tail, path: this.#target.path });
    this.#offset = tail.offset;
    this.#hardState = hardState;
    this.#lastIndex = lastIndex;
    this.#pipeline = new SegmentPipeline({ ...options, segmentBytes: options.segmentBytes ?? SEGMENT_BYTES });
  }

  /** Creates a WAL in a directory that has none; see {@link createLog}. Rejects with FileError. */
  static async create(options: WalOptions, metadata: Uint8Array): Promise<Wal> {
    return new Wal(options, await createLog(options, metadata));
  }

  /** Opens a WAL for appending and returns its contents; see {@link openLog}. Rejects with FileError. */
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
   * True if the caller should reject writes: either a WAL write is waiting for free space, or the next segment cannot
   * be preallocated and the current one is half full. (Until it is half full, space for one segment is enough.)
   */
  get outOfSpace(): boolean {
    if (this.isWaitingForSpace) return true;
    return this.#pipeline.outOfSpace && this.#offset + this.#encoder.length > this.#target.reservedBytes / 2;
  }

  /** True while a write is being retried because the disk is full. */
  get isWaitingForSpace(): boolean {
    return this.#writer.isWaitingForSpace;
  }

  /** The file of the last segment that has been renamed into place. */
  get tailFile(): File {
    return this.#writer.tail.file;
  }

  /** The segments that a restart would read, oldest first. Their durable records never change. */
  get durableSegments(): DurableSegment[] {
    return this.#writer.durableSegments;
  }

  /**
   * Pauses or resumes writes. While paused, no write starts, as on a stalled disk. {@link endWaits} and {@link close}
   * also resume writes.
   */
  hold(isHeld: boolean): void {
    this.#writer.hold(isHeld);
  }

  /** Makes the next batch start a new segment, if one is prepared by then. */
  cutSoon(): void {
    this.#isRotationDue = true;
    this.#pipeline.hurry();
  }

  /** The index of the last saved entry, or of a saved snapshot if that is higher. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  /** Bytes written since the WAL was opened (etcd_disk_wal_write_bytes_total). */
  get bytesWritten(): number {
    return this.#writer.bytesWritten;
  }

  /** The write error that stopped the WAL, if any. */
  get failure(): WalWriteError | undefined {
    return this.#failure;
  }

  /**
   * Appends entries and the hard state. Resolves when they are durable. If only `commit` changed, resolves immediately,
   * and the state goes out with the next durable write, as in etcd. The caller must not modify the entries' data until
   * the promise resolves. Rejects with WalWriteError.
   */
  save(state: HardState | undefined, entries: readonly Entry[]): Promise<void> {
    return this.append(state, entries, false) ?? DONE;
  }

  /**
   * Like {@link save}, but returns undefined if there is nothing to wait for. With `mayHoldLoop`, a single entry may be
   * written synchronously, which blocks the event loop.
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
    this.#rotateIfNeeded(entries);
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
   * Records that a snapshot exists at this index and term. The snapshot itself must already be durable. Rejects with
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

  /** Flushes records that were saved without a sync (commit-only hard states). Rejects with WalWriteError. */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return this.#encoder.length === 0 && !this.#writing ? DONE : this.#flush();
  }

  /**
   * Unlocks all segments before the one that may contain `index`, so that {@link purge} can remove them. `index` is the
   * index of a snapshot.
   */
  releaseTo(index: number): Promise<void> {
    return this.#writer.releaseTo(index);
  }

  /**
   * Removes the oldest segments until `maxFiles` are left or the oldest is still needed. Returns the names of the
   * removed files. Rejects with FileError.
   */
  purge(maxFiles: number): Promise<string[]> {
    return this.#writer.purge(maxFiles, (path) => this.history.purging(path));
  }

  /**
   * Stops writes from waiting for free space or on {@link hold}. Returns true if a write was waiting. That write may
   * now fail, and its caller then gets the error.
   */
  endWaits(): boolean {
    return this.#writer.endWaits();
  }

  /**
   * Flushes the remaining records and closes the files. Rejects with WalWriteError, unless that failure was reported
   * before.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    const flushed = this.#failure === undefined ? this.sync() : DONE;
    this.#closed = true;
    const abortedWait = this.endWaits();
    await runAllSteps([
      () => (abortedWait ? flushed.catch(() => undefined) : flushed),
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

  /** Rotates to the next segment if the batch may not fit in the preallocated space of the current one. */
  #rotateIfNeeded(entries: readonly Entry[]): void {
    const markBytes = this.#marker.isDue(this.#offset) ? SYNC_MARK_BYTES_MAX : 0;
    const bytes = markBytes + entryRecordBytesMax(entries) + RECORD_OVERHEAD_BYTES_MAX;
    const length = this.#offset + this.#encoder.length;
    if (bytes >= CATCH_UP_BYTES && this.#writer.zeroesFirst && this.#target === this.#writer.tail) this.cutSoon();
    if (length + bytes > this.#target.reservedBytes / 2) this.#pipeline.hurry();
    if (length + bytes <= this.#target.reservedBytes && !this.#isRotationDue) return;
    // Do not rotate while the previous rotation's segment still has its temporary name. Nor right after a segment
    // header: in that case the batch is larger than any segment.
    if (this.#target !== this.#writer.tail || length <= this.#headBytes) return;
    const prepared = this.#pipeline.take();
    if (prepared !== undefined) this.#cut(prepared);
  }

  #cut(prepared: PreparedSegment): void {
    this.#isRotationDue = false;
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
    // Queue the header separately, so that only the header is written under the temporary name. After a crash, etcd
    // would reuse that file as its next segment without truncating it.
    this.#enqueue();
  }

  /** Moves the encoded records to the write queue. */
  #enqueue(): void {
    if (this.#encoder.length === 0) return;
    const batch = this.#encoder.take(this.#spare);
    this.#spare = undefined;
    this.#queue.push({ segment: this.#target, offset: this.#offset, batch });
    this.#offset += batch.length;
  }

  /**
   * Tries to write the encoded records synchronously. Returns false if conditions do not allow that, or if the write
   * failed.
   */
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

  /**
   * Returns a promise that resolves when all records encoded so far are durable. Starts a write unless one is in
   * progress.
   */
  #flush(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#nextBatch ??= Promise.withResolvers<void>();
    const { promise } = this.#nextBatch;
    if (!this.#writing) void this.#writeAll();
    return promise;
  }

  /** Writes one batch after another until no caller is waiting. Never rejects. */
  async #writeAll(): Promise<void> {
    this.#writing = true;
    while (this.#nextBatch !== undefined) {
      const waiting = this.#nextBatch;
      this.#nextBatch = undefined;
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
    this.#options.log.error("failed to save Raft hard state and entries", { error: reasonOf(cause) });
    this.#nextBatch?.reject(failure);
    this.#nextBatch = undefined;
    this.#queue = [];
    return failure;
  }
}
