/**
 * Encodes a batch of WAL frames (format: `record.ts`). Small entries are encoded directly into one buffer, without
 * intermediate objects or copies. The data of a large entry is not copied at all, and becomes a separate part of the
 * batch.
 *
 *   batch := part*            part := a range of an encoder's buffer | the data of one large entry
 *
 * Invariants: `crc` is the WAL's running CRC up to the last encoded byte. A batch's bytes are its parts, concatenated.
 */
import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import type { Crc32c } from "../../../../base/crc32c.ts";
import { writeUint32 } from "../../../../base/proto/field.ts";
import {
  type Entry,
  type HardState,
  putEntry,
  putHardState,
  sizeOfEntry,
  sizeOfHardState,
} from "../../../../base/proto/generated/raft.ts";
import { sizeOfUint32 } from "../../../../base/proto/writer.ts";
import { FRAME_LENGTH_BYTES, paddingBytes, RECORD_HEAD_BYTES_MAX, RecordType } from "./record.ts";

const CRC_VARINT_BYTES_MAX = 5;
const PADDING_BYTES_MAX = 7;
const FRAME_OVERHEAD_BYTES_MAX = FRAME_LENGTH_BYTES + RECORD_HEAD_BYTES_MAX + PADDING_BYTES_MAX;
/**
 * Entry data of at least this size becomes a separate part, which is cheaper than a copy: 1.5 MB take 0.2 ms (nearly
 * all for the CRC) instead of 1.1 ms.
 */
const SEPARATE_DATA_BYTES_MIN = 16 * 1024;
const BUFFER_BYTES_MIN = 1 << 16;
/** A buffer that a large batch has grown beyond this size is not reused. */
const BUFFER_BYTES_KEPT_MAX = 4 << 20;

/** The frames encoded between two calls of {@link RecordEncoder.take}. */
export interface EncodedBatch {
  /** The buffers to write, in order. The data of a large entry is the caller's memory, not a copy. */
  readonly parts: Uint8Array[];
  /** The total size of the parts in bytes. */
  readonly length: number;
  /** A buffer that may be passed to a later `take` once the parts are written. Undefined if it is too large to keep. */
  readonly reusable: Uint8Array | undefined;
}

export class RecordEncoder {
  readonly #crc32c: Crc32c;
  #buffer: Uint8Array = new Uint8Array(BUFFER_BYTES_MIN);
  /** The end of the encoded bytes in `#buffer`. */
  #end = 0;
  /** The offset in `#buffer` of the first byte that is not yet in `#parts`. */
  #partStart = 0;
  #parts: Uint8Array[] = [];
  /** The total size of `#parts` in bytes. */
  #partsLength = 0;
  #crc: number;

  /** `crc`: the running CRC of the WAL so far. */
  constructor(crc32c: Crc32c, crc: number) {
    this.#crc32c = crc32c;
    this.#crc = crc;
  }

  get crc(): number {
    return this.#crc;
  }

  /** The number of bytes encoded since the last {@link take}. */
  get length(): number {
    return this.#partsLength + this.#end - this.#partStart;
  }

  /** Appends an entry record. The entry's data must not be modified until the batch is written. */
  entry(entry: Entry): void {
    if (entry.data.length >= SEPARATE_DATA_BYTES_MIN) {
      this.#largeEntry(entry);
      return;
    }
    const size = sizeOfEntry(entry);
    const at = this.#reserve(size, size);
    putEntry(entry, this.#buffer, at + size);
    this.#finish(RecordType.Entry, at, size);
  }

  hardState(state: HardState): void {
    const size = sizeOfHardState(state);
    const at = this.#reserve(size, size);
    putHardState(state, this.#buffer, at + size);
    this.#finish(RecordType.State, at, size);
  }

  /** Appends a record whose data is already encoded: metadata or a snapshot record. */
  data(type: RecordType, data: Uint8Array): void {
    const at = this.#reserve(data.length, data.length);
    this.#buffer.set(data, at);
    this.#finish(type, at, data.length);
  }

  /** Appends the first record of a file, which holds the running CRC. */
  crcRecord(): void {
    this.#finish(RecordType.Crc, this.#reserve(0, 0), 0);
  }

  /**
   * Appends a sync mark, which states that all bytes before it are durable (`sync-mark.ts`). It is a crc record with
   * data, and the running CRC does not cover that data.
   */
  syncMark(data: Uint8Array): void {
    const at = this.#reserve(data.length, data.length);
    this.#buffer.set(data, at);
    this.#pad(this.#frame(RecordType.Crc, at, data.length, data.length, this.#crc));
  }

  /**
   * Returns the batch encoded so far. The encoder continues in `next`, which must no longer be in use, or else in a new
   * buffer.
   */
  take(next: Uint8Array | undefined): EncodedBatch {
    this.#closePart();
    const batch: EncodedBatch = {
      parts: this.#parts,
      length: this.#partsLength,
      reusable: this.#buffer.length > BUFFER_BYTES_KEPT_MAX ? undefined : this.#buffer,
    };
    this.#buffer = next ?? new Uint8Array(BUFFER_BYTES_MIN);
    this.#end = 0;
    this.#partStart = 0;
    this.#parts = [];
    this.#partsLength = 0;
    return batch;
  }

  /**
   * Appends an entry without copying its data. The data is the entry's last field, so the other fields go into the
   * buffer and the data follows as a separate part.
   */
  #largeEntry(entry: Entry): void {
    const { data } = entry;
    const bare: Entry = { type: entry.type, term: entry.term, index: entry.index, data: EMPTY_BYTES };
    const bareSize = sizeOfEntry(bare);
    const headSize = bareSize + 1 + sizeOfUint32(data.length);
    const size = headSize + data.length;
    const at = this.#reserve(headSize, size);
    const b = this.#buffer;
    putEntry(bare, b, at + bareSize);
    b[at + bareSize] = 0x22;
    writeUint32(data.length, b, at + bareSize + 1);
    const crc = this.#crc32c(data, this.#crc32c(b.subarray(at, at + headSize), this.#crc));
    const padding = this.#frame(RecordType.Entry, at, headSize, size, crc);
    this.#closePart();
    this.#parts.push(data);
    this.#partsLength += data.length;
    this.#pad(padding);
  }

  /** Completes a record whose data is already in the buffer, at the offset that {@link #reserve} returned. */
  #finish(type: RecordType, at: number, size: number): void {
    const crc = size === 0 ? this.#crc : this.#crc32c(this.#buffer.subarray(at, at + size), this.#crc);
    this.#pad(this.#frame(type, at, size, size, crc));
  }

  /**
   * Reserves buffer space for a frame with `size` bytes of data, of which `inBuffer` go into the buffer. Returns the
   * offset of the data, assuming that the CRC varint takes its usual five bytes.
   */
  #reserve(inBuffer: number, size: number): number {
    const needed = inBuffer + FRAME_OVERHEAD_BYTES_MAX;
    if (this.#end + needed > this.#buffer.length) {
      this.#closePart();
      this.#buffer = new Uint8Array(Math.max(needed, Math.min(this.#buffer.length * 2, BUFFER_BYTES_KEPT_MAX)));
      this.#end = 0;
      this.#partStart = 0;
    }
    const fieldHead = size === 0 ? 0 : 1 + sizeOfUint32(size);
    return this.#end + FRAME_LENGTH_BYTES + 3 + CRC_VARINT_BYTES_MAX + fieldHead;
  }

  /**
   * Writes the frame length, type and CRC before the data at `at`, of which `inBuffer` bytes are in the buffer. Returns
   * the padding that the frame needs.
   */
  #frame(type: RecordType, at: number, inBuffer: number, size: number, crc: number): number {
    const b = this.#buffer;
    const frame = this.#end;
    let head = frame + FRAME_LENGTH_BYTES;
    b[head++] = 0x08;
    b[head++] = type;
    b[head++] = 0x10;
    head = writeUint32(crc, b, head);
    if (size !== 0) {
      b[head++] = 0x1a;
      head = writeUint32(size, b, head);
    }
    // One CRC in sixteen takes fewer than five bytes as a varint. Move the data to close the gap.
    if (head !== at) b.copyWithin(head, at, at + inBuffer);
    const recordBytes = head - frame - FRAME_LENGTH_BYTES + size;
    const padding = paddingBytes(recordBytes);
    b[frame] = recordBytes;
    b[frame + 1] = recordBytes >>> 8;
    b[frame + 2] = recordBytes >>> 16;
    b[frame + 3] = recordBytes >>> 24;
    b[frame + 4] = 0;
    b[frame + 5] = 0;
    b[frame + 6] = 0;
    b[frame + 7] = padding === 0 ? 0 : 0x80 | padding;
    this.#end = head + inBuffer;
    this.#crc = crc;
    return padding;
  }

  #pad(bytes: number): void {
    for (let i = 0; i < bytes; i++) this.#buffer[this.#end++] = 0;
  }

  #closePart(): void {
    if (this.#end === this.#partStart) return;
    this.#parts.push(this.#buffer.subarray(this.#partStart, this.#end));
    this.#partsLength += this.#end - this.#partStart;
    this.#partStart = this.#end;
  }
}

/**
 * An upper bound on a record's size without entry data: the frame, the record header, and the numeric fields of an
 * entry or hard state.
 */
export const RECORD_OVERHEAD_BYTES_MAX = 64;

/** Returns an upper bound on the size of these entries as WAL records. */
export function entryRecordBytesMax(entries: readonly Entry[]): number {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += entries[i]!.data.length + RECORD_OVERHEAD_BYTES_MAX;
  return bytes;
}
