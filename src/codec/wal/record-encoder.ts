/**
 * Builds WAL frames one after the other (formats: `record.ts`). Small entries go straight from the caller's fields into
 * their place in one buffer, with no object, array or copy in between; the data of large ones is not copied at all but
 * becomes a part of its own.
 *
 *   batch := part*            part := a stretch of a buffer | the caller's data of one entry
 *
 * Invariants: `crc` is the running CRC of the log up to the last byte built; the parts of a batch in sequence are its
 * bytes.
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { writeUint32 } from "../../proto/field.ts";
import {
  type Entry,
  type HardState,
  putEntry,
  putHardState,
  sizeOfEntry,
  sizeOfHardState,
} from "../../proto/generated/raft.ts";
import { sizeOfUint32 } from "../../proto/writer.ts";
import type { Crc32c } from "../crc32c.ts";
import { FRAME_LENGTH_BYTES, paddingBytes, RECORD_HEAD_BYTES_MAX, RecordType } from "./record.ts";

const CRC_VARINT_BYTES_MAX = 5;
const PADDING_BYTES_MAX = 7;
const FRAME_OVERHEAD_BYTES_MAX = FRAME_LENGTH_BYTES + RECORD_HEAD_BYTES_MAX + PADDING_BYTES_MAX;
/**
 * From here on a part of its own costs less than a copy: 1.5 MB take 0.2 ms instead of 1.1 ms (nearly all of it the
 * CRC).
 */
const SEPARATE_DATA_BYTES_MIN = 16 * 1024;
const BUFFER_BYTES_MIN = 1 << 16;
/** A buffer that one large batch has blown up beyond this is not kept. */
const BUFFER_BYTES_KEPT_MAX = 4 << 20;

/** What was built between two calls of {@link RecordEncoder.take}. */
export interface EncodedBatch {
  /** In sequence. Data of entries is the caller's own memory. */
  readonly parts: Uint8Array[];
  /** Bytes of all parts. */
  readonly length: number;
  /** When the parts are written, this buffer may be given to a later `take`; undefined when it is not worth keeping. */
  readonly reusable: Uint8Array | undefined;
}

export class RecordEncoder {
  readonly #crc32c: Crc32c;
  #buffer: Uint8Array;
  /** End of what is built in the buffer. */
  #end: number;
  /** Start in the buffer of what is in no part yet. */
  #open: number;
  #parts: Uint8Array[];
  /** Bytes in the parts. */
  #partsLength: number;
  #crc: number;

  /** `crc`: that of the log so far. */
  constructor(crc32c: Crc32c, crc: number) {
    this.#crc32c = crc32c;
    this.#buffer = new Uint8Array(BUFFER_BYTES_MIN);
    this.#end = 0;
    this.#open = 0;
    this.#parts = [];
    this.#partsLength = 0;
    this.#crc = crc;
  }

  get crc(): number {
    return this.#crc;
  }

  /** Bytes built since the last {@link take}. */
  get length(): number {
    return this.#partsLength + this.#end - this.#open;
  }

  /** The entry's data must stay as it is until the batch is written. */
  entry(entry: Entry): void {
    if (entry.data.length >= SEPARATE_DATA_BYTES_MIN) {
      this.#largeEntry(entry);
      return;
    }
    const size = sizeOfEntry(entry);
    const at = this.#place(size, size);
    putEntry(entry, this.#buffer, at + size);
    this.#finish(RecordType.Entry, at, size);
  }

  hardState(state: HardState): void {
    const size = sizeOfHardState(state);
    const at = this.#place(size, size);
    putHardState(state, this.#buffer, at + size);
    this.#finish(RecordType.State, at, size);
  }

  /** A record whose data is marshalled already: metadata or snapshot. */
  data(type: RecordType, data: Uint8Array): void {
    const at = this.#place(data.length, data.length);
    this.#buffer.set(data, at);
    this.#finish(type, at, data.length);
  }

  /** The first record of a file: the CRC so far. */
  crcRecord(): void {
    this.#finish(RecordType.Crc, this.#place(0, 0), 0);
  }

  /** A crc record with data, which the running CRC does not cover (`sync-mark.ts`). */
  syncMark(data: Uint8Array): void {
    const at = this.#place(data.length, data.length);
    this.#buffer.set(data, at);
    this.#pad(this.#frame(RecordType.Crc, at, data.length, data.length, this.#crc));
  }

  /**
   * What was built. The encoder goes on after it in `next`, a buffer that is not in use any more, or in fresh memory.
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
    this.#open = 0;
    this.#parts = [];
    this.#partsLength = 0;
    return batch;
  }

  /** Data is the last field of an entry: what is before it goes into the buffer, and the data becomes a part. */
  #largeEntry(entry: Entry): void {
    const { data } = entry;
    const bare: Entry = { type: entry.type, term: entry.term, index: entry.index, data: EMPTY_BYTES };
    const bareSize = sizeOfEntry(bare);
    const headSize = bareSize + 1 + sizeOfUint32(data.length);
    const size = headSize + data.length;
    const at = this.#place(headSize, size);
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

  /** Completes a record whose data lies in the buffer, where {@link #place} said. */
  #finish(type: RecordType, at: number, size: number): void {
    const crc = size === 0 ? this.#crc : this.#crc32c(this.#buffer.subarray(at, at + size), this.#crc);
    this.#pad(this.#frame(type, at, size, size, crc));
  }

  /**
   * Where the data of a record begins when the crc takes its usual five bytes, with room for `inBuffer` of the `size`
   * bytes and all around them.
   */
  #place(inBuffer: number, size: number): number {
    const needed = inBuffer + FRAME_OVERHEAD_BYTES_MAX;
    if (this.#end + needed > this.#buffer.length) {
      this.#closePart();
      this.#buffer = new Uint8Array(Math.max(needed, Math.min(this.#buffer.length * 2, BUFFER_BYTES_KEPT_MAX)));
      this.#end = 0;
      this.#open = 0;
    }
    const fieldHead = size === 0 ? 0 : 1 + sizeOfUint32(size);
    return this.#end + FRAME_LENGTH_BYTES + 3 + CRC_VARINT_BYTES_MAX + fieldHead;
  }

  /**
   * Writes length, type and crc before the data at `at`, of which the buffer holds `inBuffer` bytes. Returns how much
   * padding the frame needs.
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
    // One out of sixteen CRCs is shorter than five bytes; then the data moves up.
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
    if (this.#end === this.#open) return;
    this.#parts.push(this.#buffer.subarray(this.#open, this.#end));
    this.#partsLength += this.#end - this.#open;
    this.#open = this.#end;
  }
}

/** More than the frame, the record's head and the numbers of an entry or a hard state take. */
export const RECORD_OVERHEAD_BYTES_MAX = 64;

/** No fewer bytes than the records of these entries take. */
export function entryRecordBytesMax(entries: readonly Entry[]): number {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += entries[i]!.data.length + RECORD_OVERHEAD_BYTES_MAX;
  return bytes;
}
