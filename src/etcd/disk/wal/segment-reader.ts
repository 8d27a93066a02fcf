/**
 * Reads the records of segment files in order, in chunks of 256 kB (larger for long records). Each chunk blocks the
 * event loop for about a millisecond, however large the WAL is. Formats: `etcd/disk/wal/format`. Behaviour: etcd
 * server/storage/wal/wal.go ReadAll and decoder.go.
 */
import type { Crc32c } from "../../../base/crc32c.ts";
import type { File } from "../../../base/io/file-system.ts";
import { scanAfterHole } from "./after-hole.ts";
import { FRAME_LENGTH_BYTES, RecordType, SECTOR_BYTES } from "./format/record.ts";
import { Decoded, RecordDecoder } from "./format/record-decoder.ts";
import type { RecordPlace } from "./log-index.ts";
import type { WalProblem, WalProblemKind } from "./wal-problem.ts";

const CHUNK_BYTES = 256 * 1024;
const LONG_CHUNK_BYTES = 4 << 20;
/** For long records, the chunk grows to hold about this many records. */
const RECORDS_PER_CHUNK = 16;
/** The longest frame of a hard state, and the most by which two CRCs of other lengths move it. */
const HARD_STATE_BYTES_MAX = 56 + 16;
/** Every frame but a CRC record's is longer than this. */
const FRAGMENT_BYTES_MAX = 16;

/** An open segment file and its current path. */
export interface SegmentFile {
  readonly file: File;
  readonly path: string;
}

interface ReadableSegment {
  readonly file: Pick<File, "read" | "size">;
  readonly path: string;
}

/**
 * Receives every record. The data is bytes[start, end). The buffer is never reused, so the visitor may keep views of
 * it.
 */
export interface RecordVisitor {
  /** Returns a problem if the record is invalid. */
  record(type: number, bytes: Uint8Array, start: number, end: number, place: RecordPlace): RecordProblem | undefined;
}

export interface RecordProblem {
  readonly kind: WalProblemKind;
  readonly reason: string;
}

/** The position after the last valid record. `problem` is set if reading stopped before a clean end. */
export interface ReadEnd {
  readonly path: string;
  readonly offset: number;
  /** Running CRC after the last good record. */
  readonly crc: number;
  /** The value that the last segment's sync marks carry. See `RecordDecoder.markKey`. */
  readonly markKey: number;
  /**
   * The number of intact records that were dropped because they follow an unreadable range that may be a torn write.
   */
  readonly droppedRecords: number;
  readonly problem: WalProblem | undefined;
}

/**
 * Reads all records of the segments, which must be consecutive. `endsLog` means that the last of them is the WAL's last
 * segment, and so may end in a torn write. Rejects with FileError.
 */
export async function readSegments(
  segments: readonly ReadableSegment[],
  crc32c: Crc32c,
  visitor: RecordVisitor,
  endsLog = true,
): Promise<ReadEnd> {
  const decoder = new RecordDecoder(crc32c);
  let path = "";
  let problem: WalProblem | undefined;
  let droppedRecords = 0;
  for (let i = 0; i < segments.length && problem === undefined; i++) {
    const segment = segments[i]!;
    path = segment.path;
    const isLast = endsLog && i === segments.length - 1;
    const fileBytes = await segment.file.size();
    decoder.beginFile(fileBytes, isLast);
    problem = await readSegment(segment, decoder, visitor, isLast);
    if (!isLast || !mayBeTail(problem)) continue;
    const hole = { offset: decoder.offset, fileBytes, key: decoder.markKey };
    const { syncedTo, intactRecords } = await scanAfterHole(segment.file, hole, crc32c);
    if (syncedTo === undefined) droppedRecords = intactRecords;
    else problem = await readSynced(segment, decoder, visitor, syncedTo);
  }
  return { path, offset: decoder.offset, crc: decoder.crc, markKey: decoder.markKey, droppedRecords, problem };
}

function mayBeTail(problem: WalProblem | undefined): boolean {
  return problem === undefined || problem.kind === "torn";
}

/**
 * Rereads an unreadable range that precedes a sync mark, because a running member may have written it in the meantime.
 * If the range is still unreadable, the segment is damaged.
 */
async function readSynced(
  segment: ReadableSegment,
  decoder: RecordDecoder,
  visitor: RecordVisitor,
  syncedTo: number,
): Promise<WalProblem | undefined> {
  const problem = await readSegment(segment, decoder, visitor, false);
  if (decoder.offset >= syncedTo || !mayBeTail(problem)) return problem;
  const reason = `zeros in place of records that were synced: a later write begins at byte ${syncedTo}`;
  return { kind: "damaged", path: segment.path, offset: decoder.offset, reason, isHole: true };
}

async function readSegment(
  segment: ReadableSegment,
  decoder: RecordDecoder,
  visitor: RecordVisitor,
  mayHoldOldHeader: boolean,
): Promise<WalProblem | undefined> {
  const { fileBytes } = decoder;
  let chunk: Uint8Array = new Uint8Array(Math.min(CHUNK_BYTES, fileBytes - decoder.offset));
  let end = await segment.file.read(chunk, decoder.offset);
  let at = 0;
  // A nonzero offset is always past the segment's two header records (CRC and metadata).
  let records = decoder.offset === 0 ? 0 : 2;
  let metadataEnd = 0;
  for (;;) {
    const { offset, crc } = decoder;
    const problem = (kind: WalProblemKind, reason: string): WalProblem => ({
      kind,
      path: segment.path,
      offset,
      reason,
    });
    const step = decoder.step(chunk, at, end);
    switch (step) {
      case Decoded.Record: {
        // A segment is renamed into place only after its header records are written, so they cannot be torn.
        if (records < 2 && decoder.type !== (records === 0 ? RecordType.Crc : RecordType.Metadata))
          return problem("damaged", "file does not begin with a crc and a metadata record");
        if (++records === 2) metadataEnd = decoder.offset;
        const place = { path: segment.path, offset, crc, end: decoder.offset };
        const wrong = visitor.record(decoder.type, chunk, decoder.dataStart, decoder.dataEnd, place);
        if (wrong !== undefined) return problem(wrong.kind, wrong.reason);
        at = decoder.next;
        break;
      }
      case Decoded.More: {
        // Allocate a new buffer each time: entries that the visitor keeps are views of the old buffers.
        const left = end - at;
        const several = Math.min(decoder.bytesNeeded * RECORDS_PER_CHUNK, LONG_CHUNK_BYTES);
        const wanted = Math.max(decoder.bytesNeeded, several, CHUNK_BYTES);
        const grown = new Uint8Array(Math.min(wanted, fileBytes - offset));
        grown.set(chunk.subarray(at, end));
        const read = await segment.file.read(grown.subarray(left), offset + left);
        if (left + read < Math.min(decoder.bytesNeeded, grown.length) || read === 0)
          return problem("damaged", "file became shorter while it was read");
        chunk = grown;
        at = 0;
        end = left + read;
        break;
      }
      case Decoded.End:
        return records < 2 ? problem("damaged", "file is empty or ends within its head") : undefined;
      case Decoded.Torn:
        return records < 2
          ? problem("damaged", `file ends within its head: ${decoder.reason}`)
          : problem("torn", `torn write: ${decoder.reason}`);
      case Decoded.Damaged:
        if (mayHoldOldHeader && metadataEnd > 0 && offset < SECTOR_BYTES) {
          const sector = new Uint8Array(Math.min(SECTOR_BYTES, fileBytes));
          await segment.file.read(sector, 0);
          if (isOldHeader(sector, { offset, metadataEnd }))
            return problem("torn", "torn write: the remains of an earlier header");
        }
        return problem("damaged", decoder.reason ?? "damaged");
    }
  }
}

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
 *
 * `sector` is the start of the segment. `offset` is that of the unreadable frame.
 */
function isOldHeader(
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
