/**
 * Looks past the point where the last segment stops being readable, to tell a torn write from damage (ADR 0002).
 *
 * Only a sync mark is proof. Intact entries and hard states are not: one write of ours holds any number of saves, a
 * follower's commit index may cover entries of the same write, and a log does not say which program wrote it.
 */
import type { Crc32c } from "../../codec/crc32c.ts";
import { FRAME_LENGTH_BYTES, RecordType } from "../../codec/wal/record.ts";
import { continuesCrc, frameAt } from "../../codec/wal/stray-frame.ts";
import { isSyncMark } from "../../codec/wal/sync-mark.ts";
import type { File } from "../../io/file-system.ts";
import type { Logger } from "../../io/logger.ts";
import { isAllZero } from "./zeros.ts";

/** The search ends at a chunk of zeros, so that a start does not read all the reserved space (ADR 0036). */
const CHUNK_BYTES = 1 << 20;

export interface AfterHole {
  /** The offset of the first sync mark: the segment was durable up to there. */
  readonly syncedTo: number | undefined;
  /** Records whose CRC continues that of the record before them. */
  readonly intactRecords: number;
}

/** `offset`: of the first frame that is unreadable or zero. `key`: of the segment's marks. Rejects with FileError. */
export async function lookAfterHole(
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
  // Marks are looked for inside frames too: a frame that was found in a user's value may have any length.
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

/** For a start that continues the log at `offset`. */
export function warnOfDroppedRecords(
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
