/**
 * A sync mark is a crc record at the start of a WAL write. It states that all bytes before it were durable when the
 * write started (ADR 0002). etcd accepts a crc record anywhere, and ignores its data.
 *
 *   data := offset:u32le key:u32le
 *
 * `offset` is the file offset of the mark's own frame, and `key` is the first non-zero CRC in a crc record of the
 * segment. So WAL bytes that a user stores as a value hold no valid mark, and forging one requires a CRC over entries
 * that clients never see.
 */
import { RecordType } from "./record.ts";
import type { Frame } from "./stray-frame.ts";

const DATA_BYTES = 8;
export const SYNC_MARK_BYTES_MAX = 32;

export interface SyncMark {
  readonly offset: number;
  readonly key: number;
}

export function encodeSyncMark({ offset, key }: SyncMark): Uint8Array {
  const data = new Uint8Array(DATA_BYTES);
  const view = new DataView(data.buffer);
  view.setUint32(0, offset, true);
  view.setUint32(4, key, true);
  return data;
}

/** Whether the frame is a sync mark with this offset and key. A key of 0 means unknown, and matches no mark. */
export function isSyncMark({ type, data }: Frame, { offset, key }: SyncMark): boolean {
  if (key === 0 || type !== RecordType.Crc || data.length !== DATA_BYTES) return false;
  const view = new DataView(data.buffer, data.byteOffset, DATA_BYTES);
  return view.getUint32(0, true) === offset && view.getUint32(4, true) === key;
}
