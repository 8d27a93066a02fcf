/**
 * Reads the records of segment files in order, 256 kB at a time, and more where they are long: the loop is held about a
 * millisecond a piece, however large the log is. Formats: `codec/wal`; behaviour: etcd server/storage/wal/wal.go
 * ReadAll and decoder.go.
 */
import type { Crc32c } from "../../codec/crc32c.ts";
import { RecordType } from "../../codec/wal/record.ts";
import { Decoded, RecordDecoder } from "../../codec/wal/record-decoder.ts";
import type { File } from "../../io/file-system.ts";
import { lookAfterHole } from "./after-hole.ts";
import type { RecordPlace } from "./log-index.ts";
import type { WalProblem, WalProblemKind } from "./wal-problem.ts";

const PIECE_BYTES = 256 * 1024;
const LONG_PIECE_BYTES = 4 << 20;
/** In a piece, when they are long. */
const RECORDS_PER_PIECE = 16;

/** An open segment file under its present name. */
export interface SegmentFile {
  readonly file: File;
  readonly path: string;
}

interface ReadableSegment {
  readonly file: Pick<File, "read" | "size">;
  readonly path: string;
}

/** Sees every record. The data is bytes[start, end): a view of memory that is not used again, so it may be kept. */
export interface RecordVisitor {
  /** Returns what is wrong with the record, if anything. */
  record(type: number, bytes: Uint8Array, start: number, end: number, place: RecordPlace): RecordProblem | undefined;
}

export interface RecordProblem {
  readonly kind: WalProblemKind;
  readonly reason: string;
}

/** Where reading ended: after the last good record. `problem` says why, if it was not the end. */
export interface ReadEnd {
  readonly path: string;
  readonly offset: number;
  /** Running CRC after the last good record. */
  readonly crc: number;
  /** See `RecordDecoder.markKey`. */
  readonly markKey: number;
  /** Intact records after a hole that may be a torn write. */
  readonly droppedRecords: number;
  readonly problem: WalProblem | undefined;
}

/**
 * Reads all records of the segments, which must be consecutive. `endsLog`: the last of them is the log's last one, and
 * may end in a torn write. Rejects with FileError.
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
    problem = await readSegment(segment, decoder, visitor);
    if (!isLast || !mayBeTail(problem)) continue;
    const hole = { offset: decoder.offset, fileBytes, key: decoder.markKey };
    const { syncedTo, intactRecords } = await lookAfterHole(segment.file, hole, crc32c);
    if (syncedTo === undefined) droppedRecords = intactRecords;
    else problem = await readSynced(segment, decoder, visitor, syncedTo);
  }
  return { path, offset: decoder.offset, crc: decoder.crc, markKey: decoder.markKey, droppedRecords, problem };
}

function mayBeTail(problem: WalProblem | undefined): boolean {
  return problem === undefined || problem.kind === "torn";
}

/**
 * Reads a hole before a sync mark again, because a running member may have filled it meanwhile. If not, it is damage.
 */
async function readSynced(
  segment: ReadableSegment,
  decoder: RecordDecoder,
  visitor: RecordVisitor,
  syncedTo: number,
): Promise<WalProblem | undefined> {
  const problem = await readSegment(segment, decoder, visitor);
  if (decoder.offset >= syncedTo || !mayBeTail(problem)) return problem;
  const reason = `zeros in place of records that were synced: a later write begins at byte ${syncedTo}`;
  return { kind: "damaged", path: segment.path, offset: decoder.offset, reason, isHole: true };
}

async function readSegment(
  segment: ReadableSegment,
  decoder: RecordDecoder,
  visitor: RecordVisitor,
): Promise<WalProblem | undefined> {
  const { fileBytes } = decoder;
  let piece: Uint8Array = new Uint8Array(Math.min(PIECE_BYTES, fileBytes - decoder.offset));
  let end = await segment.file.read(piece, decoder.offset);
  let at = 0;
  // Reading resumes only after the two records of the head.
  let records = decoder.offset === 0 ? 0 : 2;
  for (;;) {
    const { offset, crc } = decoder;
    const problem = (kind: WalProblemKind, reason: string): WalProblem => ({
      kind,
      path: segment.path,
      offset,
      reason,
    });
    const step = decoder.step(piece, at, end);
    switch (step) {
      case Decoded.Record: {
        // Every file was complete up to its metadata before it got its name.
        if (records < 2 && decoder.type !== (records === 0 ? RecordType.Crc : RecordType.Metadata))
          return problem("damaged", "file does not begin with a crc and a metadata record");
        records++;
        const place = { path: segment.path, offset, crc, end: decoder.offset };
        const wrong = visitor.record(decoder.type, piece, decoder.dataStart, decoder.dataEnd, place);
        if (wrong !== undefined) return problem(wrong.kind, wrong.reason);
        at = decoder.next;
        break;
      }
      case Decoded.More: {
        // A fresh piece each time: entries that are kept are views of the old ones.
        const left = end - at;
        const several = Math.min(decoder.bytesNeeded * RECORDS_PER_PIECE, LONG_PIECE_BYTES);
        const wanted = Math.max(decoder.bytesNeeded, several, PIECE_BYTES);
        const grown = new Uint8Array(Math.min(wanted, fileBytes - offset));
        grown.set(piece.subarray(at, end));
        const read = await segment.file.read(grown.subarray(left), offset + left);
        if (left + read < Math.min(decoder.bytesNeeded, grown.length) || read === 0)
          return problem("damaged", "file became shorter while it was read");
        piece = grown;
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
        return problem("damaged", decoder.reason ?? "damaged");
    }
  }
}
