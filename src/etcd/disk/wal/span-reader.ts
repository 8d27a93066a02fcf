/**
 * Reads a WAL in bounded memory: one pass over a segment indexes its entries, which are then read one span (run of
 * entries) at a time.
 */

import type { File } from "../../../base/io/file-system.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import { RecordType } from "./format/record.ts";
import { decodeEntry, decodeSnapshot } from "./format/record-data.ts";
import { Decoded, RecordDecoder } from "./format/record-decoder.ts";
import { LogIndex, type RecordPlace, type Span } from "./log-index.ts";
import type { RecordProblem, RecordVisitor } from "./segment-reader.ts";
import { WalDamagedError } from "./wal-problem.ts";

/** Builds the {@link LogIndex} of the records that `readSegments()` visits. */
export class IndexCollector implements RecordVisitor {
  readonly index: LogIndex = new LogIndex();
  /** The running CRC at the beginning of the first segment. */
  firstCrc: number | undefined;

  record(type: number, bytes: Uint8Array, start: number, end: number, at: RecordPlace): RecordProblem | undefined {
    if (type === RecordType.Entry) {
      const entry = decodeEntry(bytes, start, end);
      if (entry === undefined) return { kind: "damaged", reason: "malformed entry" };
      this.index.noteEntry(entry, at);
    } else if (type === RecordType.Snapshot) {
      const snapshot = decodeSnapshot(bytes, start, end);
      if (snapshot === undefined) return { kind: "damaged", reason: "malformed snapshot record" };
      this.index.noteSnapshot(snapshot, at.path);
    } else if (type === RecordType.Metadata) this.firstCrc ??= at.crc;
    return undefined;
  }
}

/**
 * Reads the entries of a span and verifies their CRCs. The entries are views of one new buffer. Bytes after the last
 * entry need not have been written yet. Rejects with FileError or WalDamagedError.
 */
export async function readSpan(file: Pick<File, "read">, span: Readonly<Span>): Promise<Entry[]> {
  const { path, offset, term, firstIndex, lastIndex } = span;
  const bytes = new Uint8Array(span.end - offset);
  const length = await file.read(bytes, offset);
  const decoder = new RecordDecoder(crc32c);
  decoder.resume({ offset, crc: span.crc, end: offset + length });
  const entries: Entry[] = [];
  for (let at = 0; firstIndex + entries.length <= lastIndex; at = decoder.next) {
    const index = firstIndex + entries.length;
    const isRecord = decoder.step(bytes, at, length) === Decoded.Record;
    if (isRecord && decoder.type !== RecordType.Entry) continue;
    const entry = isRecord ? decodeEntry(bytes, decoder.dataStart, decoder.dataEnd) : undefined;
    if (entry?.index !== index || entry.term !== term) {
      const reason = decoder.reason ?? `entry ${index} is missing`;
      throw new WalDamagedError({ kind: "damaged", path, offset: offset + at, reason });
    }
    entries.push(entry);
  }
  return entries;
}
