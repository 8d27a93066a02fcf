/**
 * Finds WAL frames after a damaged region, where neither their offsets nor the running CRC are known (format:
 * `record.ts`).
 */
import type { Crc32c } from "../../../../base/crc32c.ts";
import { FRAME_LENGTH_BYTES, paddingBytes, RecordType } from "./record.ts";

export interface Frame {
  readonly type: number;
  readonly crc: number;
  /** The record's data, as a view of the input. */
  readonly data: Uint8Array;
  readonly end: number;
}

/** Parses the frame at `start` without checking its CRC. Returns undefined if the bytes are not a well-formed frame. */
export function frameAt(bytes: Uint8Array, start: number): Frame | undefined {
  let at = start + FRAME_LENGTH_BYTES;
  if (bytes[at] !== 0x08 || bytes[at + 2] !== 0x10) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + start, FRAME_LENGTH_BYTES);
  const length = view.getUint32(0, true);
  const padding = paddingBytes(length);
  const recordEnd = at + length;
  if (view.getUint32(4) !== (padding === 0 ? 0 : 0x80 | padding) || recordEnd > bytes.length) return undefined;
  const type = bytes[at + 1]!;
  at += 3;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1; at < recordEnd; scale *= 128) {
      value += (bytes[at]! & 0x7f) * scale;
      if (bytes[at++]! < 0x80) break;
    }
    return value;
  };
  const crc = varint();
  if (at !== recordEnd && (bytes[at++] !== 0x1a || varint() !== recordEnd - at)) return undefined;
  if (crc > 0xffffffff) return undefined;
  return {
    type,
    crc,
    data: new Uint8Array(bytes.buffer, bytes.byteOffset + at, recordEnd - at),
    end: recordEnd + padding,
  };
}

/** Whether the frame's CRC continues the running CRC `crc`. The data of a crc record is excluded from the CRC. */
export function continuesCrc(frame: Frame, crc: number | undefined, crc32c: Crc32c): boolean {
  return crc !== undefined && (frame.type === RecordType.Crc ? crc : crc32c(frame.data, crc)) === frame.crc;
}
