/**
 * Decodes WAL frames from successive slices of a file (format: `record.ts`; behaviour: etcd
 * server/storage/wal/decoder.go).
 *
 * A power loss can only affect the last file, because a file is complete before the next one gets its name. The WAL
 * then ends in one of two ways:
 * - `End`: a frame length of zero, which is space that was never written.
 * - `Torn`: a frame that runs past the end of the file, or that has a wrong CRC and an all-zero 512-byte sector. It is
 *   to be truncated.
 *
 * Any other invalid frame is `Damaged`, and must not be overwritten.
 *
 * DIVERGES: etcd treats a frame as torn based on its size or on zeros alone, and so can discard acknowledged entries
 * after a bit flip. We report damage in three cases that a disk with atomic sector writes cannot produce: a frame
 * length that contradicts the size inside the record although their sector was written, a zero length followed by
 * non-zero bytes in its sector, and wrong padding.
 */
import { assert } from "../../../../base/assert.ts";
import type { Crc32c } from "../../../../base/crc32c.ts";
import { FRAME_LENGTH_BYTES, paddingBytes, RECORD_HEAD_BYTES_MAX, RecordType, SECTOR_BYTES } from "./record.ts";

export const Decoded = {
  /** A record was decoded. The decoder's fields describe it until the next step. */
  Record: 0,
  /** The slice ends within the frame. Call again with at least `bytesNeeded` bytes from the frame's start. */
  More: 1,
  /** The end of the file, or of its written part. */
  End: 2,
  Torn: 3,
  Damaged: 4,
} as const;
export type Decoded = (typeof Decoded)[keyof typeof Decoded];

export type DamageReason =
  | "frame length contradicts the record"
  | "frame runs past the end of the file"
  | "wrong padding"
  | "zero length before other bytes"
  | "malformed record"
  | "unknown record type"
  | "wrong CRC"
  | "CRC differs from the file before";

export class RecordDecoder {
  readonly #crc32c: Crc32c;
  #crc = 0;
  #fileBytes = 0;
  #isLastFile = false;
  /** The file offset of the next frame. After a failure, that of the invalid frame. */
  offset = 0;
  /** The key that this file's sync marks must contain, or 0 until it is known. `sync-mark.ts` defines sync marks. */
  markKey = 0;
  /** After `Record`: the record's type and CRC. Its data is `[dataStart, dataEnd)` of the slice. */
  type = 0;
  recordCrc = 0;
  dataStart = 0;
  dataEnd = 0;
  /** After `Record`: where the next frame starts in the slice. */
  next = 0;
  /** After `More`: how many bytes the slice must have from the frame's start. */
  bytesNeeded = 0;
  /** After `Damaged` or `Torn`: why the frame is invalid. */
  reason: DamageReason | undefined;

  constructor(crc32c: Crc32c) {
    this.#crc32c = crc32c;
  }

  /** The running CRC after the last record. */
  get crc(): number {
    return this.#crc;
  }

  /** The file's size when reading started. */
  get fileBytes(): number {
    return this.#fileBytes;
  }

  /** Starts decoding a new file. The running CRC carries over from the previous file. */
  beginFile(fileBytes: number, isLastFile: boolean): void {
    this.#fileBytes = fileBytes;
    this.#isLastFile = isLastFile;
    this.offset = 0;
    this.markKey = 0;
  }

  /**
   * Resumes decoding at the frame at `offset`, given the running CRC before that frame. Nothing at or after `end` is
   * read.
   */
  resume({ offset, crc, end }: { readonly offset: number; readonly crc: number; readonly end: number }): void {
    this.beginFile(end, false);
    this.offset = offset;
    this.#crc = crc;
  }

  /** Decodes the frame at the start of `b[at, end)`. `at` corresponds to `this.offset` in the file. */
  step(b: Uint8Array, at: number, end: number): Decoded {
    const inFile = this.#fileBytes - this.offset;
    const have = end - at;
    assert(have <= inFile, "the slice ends within the file");
    if (inFile === 0) return Decoded.End;
    if (inFile < FRAME_LENGTH_BYTES) return have < inFile ? this.#more(inFile) : this.#truncated();
    if (have < FRAME_LENGTH_BYTES) return this.#more(FRAME_LENGTH_BYTES);
    const low = (b[at]! | (b[at + 1]! << 8) | (b[at + 2]! << 16) | (b[at + 3]! << 24)) >>> 0;
    const high = b[at + 4]! | (b[at + 5]! << 8) | (b[at + 6]! << 16);
    const padByte = b[at + 7]!;
    if (low === 0 && high === 0 && padByte === 0) return this.#endOfWritten(b, at, have);

    const recordBytes = high * 2 ** 32 + low;
    const padding = paddingBytes(low);
    if (padByte !== (padding === 0 ? 0 : 0x80 | padding)) return this.#damaged("wrong padding");
    const frameBytes = FRAME_LENGTH_BYTES + recordBytes + padding;
    if (frameBytes > inFile) return this.#pastEnd(b, at, have, recordBytes);
    if (have < frameBytes) return this.#more(frameBytes);

    const head = at + FRAME_LENGTH_BYTES;
    if (!this.#parseHead(b, head, head + recordBytes)) {
      return this.#headerMayBeUnwritten(b, head, recordBytes + padding)
        ? this.#torn()
        : this.#damaged("malformed record");
    }
    if (this.dataEnd !== head + recordBytes) {
      return this.#headerMayBeUnwritten(b, head, recordBytes + padding)
        ? this.#torn()
        : this.#damaged("frame length contradicts the record");
    }
    if (this.type === RecordType.Crc) {
      // The first file read may not be the WAL's first file, so its initial CRC is accepted unchecked.
      if (this.#crc !== 0 && this.#crc !== this.recordCrc) return this.#damaged("CRC differs from the file before");
      this.#crc = this.recordCrc;
      this.markKey ||= this.recordCrc;
    } else {
      const crc =
        this.dataStart === this.dataEnd ? this.#crc : this.#crc32c(b.subarray(this.dataStart, this.dataEnd), this.#crc);
      if (crc !== this.recordCrc) {
        return this.#isLastFile && hasZeroSector(b, head, at + frameBytes, this.offset + FRAME_LENGTH_BYTES)
          ? this.#torn()
          : this.#damaged("wrong CRC");
      }
      if (this.type < RecordType.Metadata || this.type > RecordType.Snapshot)
        return this.#damaged("unknown record type");
      this.#crc = crc;
    }
    for (let i = head + recordBytes; i < at + frameBytes; i++) if (b[i] !== 0) return this.#damaged("wrong padding");
    this.offset += frameBytes;
    this.next = at + frameBytes;
    return Decoded.Record;
  }

  #more(bytes: number): Decoded {
    this.bytesNeeded = bytes;
    return Decoded.More;
  }

  #torn(): Decoded {
    this.reason = "wrong CRC";
    return Decoded.Torn;
  }

  /** Handles a file that ends within the frame: a torn write in the last file, and damage in any other. */
  #truncated(): Decoded {
    this.reason = "frame runs past the end of the file";
    return this.#isLastFile ? Decoded.Torn : Decoded.Damaged;
  }

  #damaged(reason: DamageReason): Decoded {
    this.reason = reason;
    return Decoded.Damaged;
  }

  /** Handles a frame length of zero. If this is unwritten space, the rest of the sector must be zeros too. */
  #endOfWritten(b: Uint8Array, at: number, have: number): Decoded {
    const toSectorEnd = SECTOR_BYTES - (this.offset % SECTOR_BYTES);
    const rest = Math.min(toSectorEnd, this.#fileBytes - this.offset);
    if (have < rest) return this.#more(rest);
    return isZero(b, at, at + rest) ? Decoded.End : this.#damaged("zero length before other bytes");
  }

  /**
   * Handles a frame that is longer than the rest of the file. It counts as truncated, unless the record header
   * contradicts the frame length.
   */
  #pastEnd(b: Uint8Array, at: number, have: number, recordBytes: number): Decoded {
    const inFile = this.#fileBytes - this.offset;
    const seen = Math.min(inFile, FRAME_LENGTH_BYTES + RECORD_HEAD_BYTES_MAX);
    if (have < seen) return this.#more(seen);
    const head = at + FRAME_LENGTH_BYTES;
    // If the record header has a data size, compare it with the frame length. A header without one may simply be
    // truncated.
    if (this.#parseHead(b, head, at + seen) && this.dataEnd > this.dataStart) {
      return this.dataEnd === head + recordBytes
        ? this.#truncated()
        : this.#damaged("frame length contradicts the record");
    }
    if (inFile < FRAME_LENGTH_BYTES + RECORD_HEAD_BYTES_MAX || this.#headerMayBeUnwritten(b, head, at + seen - head))
      return this.#truncated();
    return this.#damaged("malformed record");
  }

  /**
   * True if this is the last file, and a sector that holds part of the record header is all zeros. Such a sector was
   * never written, so the header is meaningless.
   */
  #headerMayBeUnwritten(b: Uint8Array, head: number, dataBytes: number): boolean {
    if (!this.#isLastFile) return false;
    const offset = this.offset + FRAME_LENGTH_BYTES;
    const firstBytes = Math.min(SECTOR_BYTES - (offset % SECTOR_BYTES), dataBytes);
    if (isZero(b, head, head + firstBytes)) return true;
    if (firstBytes >= RECORD_HEAD_BYTES_MAX || dataBytes <= firstBytes) return false;
    const secondBytes = Math.min(SECTOR_BYTES, dataBytes - firstBytes);
    return isZero(b, head + firstBytes, head + firstBytes + secondBytes);
  }

  /**
   * Parses the record header: type, CRC and the position of the data. Returns false if it is malformed or truncated.
   */
  #parseHead(b: Uint8Array, from: number, end: number): boolean {
    let at = from;
    if (end - at < 4 || b[at] !== 0x08 || b[at + 1]! >= 0x80 || b[at + 2] !== 0x10) return false;
    this.type = b[at + 1]!;
    at = this.#varint32(b, at + 3, end);
    if (at < 0) return false;
    this.recordCrc = this.bytesNeeded;
    if (at === end || b[at] !== 0x1a) {
      this.dataStart = at;
      this.dataEnd = at;
      return at === end;
    }
    at = this.#varint32(b, at + 1, end);
    if (at < 0) return false;
    this.dataStart = at;
    this.dataEnd = at + this.bytesNeeded;
    return true;
  }

  /**
   * Reads a varint into `bytesNeeded`, used as scratch space. Returns the offset after it, or -1 if it is not a 32-bit
   * varint.
   */
  #varint32(b: Uint8Array, from: number, end: number): number {
    let value = 0;
    let scale = 1;
    for (let at = from; at < end && at < from + 5; at++) {
      const byte = b[at]!;
      value += (byte & 0x7f) * scale;
      scale *= 128;
      if (byte < 0x80) {
        this.bytesNeeded = value;
        return value <= 0xffff_ffff ? at + 1 : -1;
      }
    }
    return -1;
  }
}

/**
 * True if, for at least one disk sector, all bytes of `b[from, end)` in that sector are zero. `offset` is the file
 * offset of `from`.
 */
function hasZeroSector(b: Uint8Array, from: number, end: number, offset: number): boolean {
  let at = from;
  let bytes = SECTOR_BYTES - (offset % SECTOR_BYTES);
  while (at < end) {
    const stop = Math.min(end, at + bytes);
    if (isZero(b, at, stop)) return true;
    at = stop;
    bytes = SECTOR_BYTES;
  }
  return false;
}

function isZero(b: Uint8Array, from: number, end: number): boolean {
  for (let i = from; i < end; i++) if (b[i] !== 0) return false;
  return true;
}
