/**
 * Scans past the "hole", the point where the last WAL segment stops being readable, to distinguish a torn write from
 * corruption (ADR 0002).
 *
 * Only a sync mark (`etcd/disk/wal/format/sync-mark.ts`) proves corruption. Intact entries and hard states after the
 * hole do not: one write by this server can hold any number of saves, a follower's commit index may cover entries of
 * the same write, and a WAL does not record which program wrote it.
 */
import type { Crc32c } from "../../../base/crc32c.ts";
import type { File } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { FRAME_LENGTH_BYTES, RecordType } from "./format/record.ts";
import { continuesCrc, frameAt } from "./format/stray-frame.ts";
import { isSyncMark } from "./format/sync-mark.ts";
import { isAllZero } from "./zeros.ts";

/** The scan stops at the first all-zero chunk, so that startup does not read all the preallocated space (ADR 0036). */
const CHUNK_BYTES = 1 << 20;

export interface AfterHole {
  /** The offset of the first sync mark after the hole, if any. The segment was durable up to that offset. */
  readonly syncedTo: number | undefined;
  /** The number of records after the hole whose CRC continues the CRC of the preceding record. */
  readonly intactRecords: number;
}

/**
 * Scans from `offset`, the first frame that is unreadable or zero. `key` is the value that this segment's sync marks
 * carry. Rejects with FileError.
 */
export async function scanAfterHole(
  file: Pick<File, "read">,
  { offset, fileBytes, key }: { readonly offset: number; readonly fileBytes: number; readonly key: number },
  crc32c: Crc32c,
): Promise<AfterHole> {
  const chunks: Uint8Array[] = [];
  for (let at = offset; at < fileBytes; at += CHUNK_BYTES) {
    const chunk = new Uint8Array(Math.min(CHUNK_BYTES, fileBytes - at));
    await file.read(chunk, at);
    if (isAllZero(chunk)) break;
    chunks.push(chunk);
  }
  const bytes = Buffer.concat(chunks);
  let syncedTo: number | undefined;
  let intactRecords = 0;
  let crc: number | undefined;
  let frameEnd = 0;
  // Search for sync marks inside frames too: bytes in a user's value can look like a frame of any length.
  for (let at = FRAME_LENGTH_BYTES; at < bytes.length; at += FRAME_LENGTH_BYTES) {
    const frame = frameAt(bytes, at);
    if (frame === undefined) continue;
    if (isSyncMark(frame, { offset: offset + at, key })) syncedTo ??= offset + at;
    if (at < frameEnd) continue;
    if (frame.type !== RecordType.Crc && continuesCrc(frame, crc, crc32c)) intactRecords++;
    crc = frame.crc;
    frameEnd = frame.end;
  }
  return { syncedTo, intactRecords };
}

/** Logs a warning if resuming the WAL at `offset` drops intact records that follow the hole. */
export function warnAboutDroppedRecords(
  log: Logger,
  { path, offset, droppedRecords }: { readonly path: string; readonly offset: number; readonly droppedRecords: number },
): void {
  if (droppedRecords === 0) return;
  log.warn("dropping intact WAL records after a hole: a torn write, or damage if there was no power loss", {
    path,
    offset,
    records: droppedRecords,
  });
}
