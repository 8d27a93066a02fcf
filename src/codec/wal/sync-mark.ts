/**
 * The sync mark: a crc record at the start of a write, which states that all bytes before it were durable when the
 * write began (ADR 0002). etcd and our earlier releases accept a crc record anywhere, and ignore its data.
 *
 *   data := offset:u32le key:u32le
 *
 * `offset` is that of the mark's own frame, and `key` the first non-zero CRC in a crc record of the segment. So a copy
 * of a log in a user's value holds no valid mark, and forging one takes a CRC over entries that clients never see.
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

/** A key of 0 is unknown, and matches no mark. */
export function isSyncMark({ type, data }: Frame, { offset, key }: SyncMark): boolean {
  if (key === 0 || type !== RecordType.Crc || data.length !== DATA_BYTES) return false;
  const view = new DataView(data.buffer, data.byteOffset, DATA_BYTES);
  return view.getUint32(0, true) === offset && view.getUint32(4, true) === key;
}
