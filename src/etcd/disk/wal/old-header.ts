/**
 * Recognizes the remains of an earlier header in the last segment. A crash during a cut leaves a header under the
 * temporary name. etcd reuses that file without truncating it, so if its own header is shorter and it appends nothing,
 * the end of the old hard state follows the last record:
 *
 *   old:   | crc | metadata | hard state       |
 *   new:   | crc | metadata | hard state |remains| zeros
 *
 * These bytes were never part of the log, so they count as a torn write. The rule is narrow, so that a damaged entry
 * does not pass for them.
 */
import { FRAME_LENGTH_BYTES, RecordType, SECTOR_BYTES } from "./format/record.ts";

/** The longest frame of a hard state, and the most by which two CRCs of other lengths move it. */
const HARD_STATE_BYTES_MAX = 56 + 16;
/** Every frame but a CRC record's is longer than this. */
const FRAGMENT_BYTES_MAX = 16;

/** `sector` is the start of the segment. `offset` is that of the unreadable frame. */
export function isOldHeader(
  sector: Uint8Array,
  { offset, metadataEnd }: { readonly offset: number; readonly metadataEnd: number },
): boolean {
  const end = sector.subarray(0, SECTOR_BYTES).findLastIndex((byte) => byte !== 0) + 1;
  if (end <= offset || end > Math.min(metadataEnd + HARD_STATE_BYTES_MAX, SECTOR_BYTES - 1)) return false;
  if (end - offset <= FRAGMENT_BYTES_MAX) return true;
  // etcd's header has no hard state if etcd has saved none since its start.
  const type = sector[offset + FRAME_LENGTH_BYTES + 1];
  const startsRecord = sector[offset + FRAME_LENGTH_BYTES] === 0x08;
  return offset === metadataEnd && !(startsRecord && (type === RecordType.Entry || type === RecordType.Snapshot));
}
