/**
 * Reads everything that is intact in a damaged WAL, as runs of consecutive entries. A run ends at damage, at a missing
 * segment, or where a snapshot from the leader replaced the Raft log.
 *
 * Each record stores the running CRC (`etcd/disk/wal/format/record.ts`). After damage, the next well-formed record
 * cannot be verified and is skipped, but its CRC is used to verify the records after it.
 */

import type { File } from "../../../base/io/file-system.ts";
import { isUnreadable } from "../../../base/io/uncached.ts";
import { type Entry, EntryType } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../../../etcd/disk/crc32c.ts";
import { parseSegmentFileName } from "../../../etcd/disk/wal/format/file-name.ts";
import { FRAME_LENGTH_BYTES, RecordType } from "../../../etcd/disk/wal/format/record.ts";
import { decodeEntry, decodeHardState, decodeSnapshot } from "../../../etcd/disk/wal/format/record-data.ts";
import { continuesCrc, type Frame, frameAt } from "../../../etcd/disk/wal/format/stray-frame.ts";
import type { ConsistentIndex } from "../../../etcd/state/apply/consistent-index.ts";
import { type SegmentFiles, StoredEntry } from "./stored-entries.ts";

const BLOCK_BYTES = 4096;
/**
 * Extra buffer space, because segments differ in size by their last write. Memory that is never touched costs nothing.
 */
const SEGMENT_EXCESS_BYTES = 16 << 20;

export interface ReadOptions {
  /** Segments that end before this index are skipped. */
  readonly fromIndex?: number;
}

export interface LogRun {
  /** The index just before the run's first entry. */
  readonly after: number;
  readonly entries: StoredEntry[];
  /** The commit index of the last hard state that was written within the run. */
  commitIndex: number;
}

export interface LogTail {
  readonly entries: readonly Entry[];
  readonly commitIndex: number;
  /** True if these entries end the WAL: neither damage nor another run follows them. */
  readonly endsLog: boolean;
}

export class LogRuns {
  readonly runs: LogRun[] = [];
  metadata: Uint8Array | undefined;
  /** The highest commit index in any hard state record. */
  commitIndex = 0;
  /** True if a snapshot restore created the WAL, so that its entries cannot be replayed onto an empty database. */
  isRestored = false;
  #open: LogRun | undefined;

  /** Reads the WAL in `directory`. The entries' data stays readable until `files` is closed. Rejects with FileError. */
  static async read(files: SegmentFiles, directory: string, { fromIndex = 0 }: ReadOptions = {}): Promise<LogRuns> {
    const log = new LogRuns();
    const { fileSystem } = files;
    const names = (await fileSystem.stat(directory))?.isDirectory ? await fileSystem.list(directory) : [];
    const segments = names.flatMap((name) => {
      const parsed = parseSegmentFileName(name);
      return parsed === undefined ? [] : [{ ...parsed, name }];
    });
    const first = segments.findLastIndex(({ index }) => index <= fromIndex);
    let crc: number | undefined;
    // Reuse one buffer for all segments. The garbage collector would let several of this size accumulate.
    let memory = Buffer.alloc(0);
    for (const { name } of segments.slice(Math.max(0, first))) {
      const file = await files.open(`${directory}/${name}`);
      const size = await file.size();
      if (size > memory.length) memory = Buffer.alloc(size + SEGMENT_EXCESS_BYTES);
      crc = log.#addSegment(file, await readSegment(file, memory.subarray(0, size)), crc);
    }
    return log;
  }

  /** The index of the entry that was written last, or 0 if there is none. */
  get lastIndex(): number {
    const run = this.runs.findLast(({ entries }) => entries.length > 0);
    return run === undefined ? 0 : endOf(run);
  }

  /**
   * Treats everything after the entry at `index` as a torn write, unless a hard state shows that later entries were
   * committed.
   */
  endAt(index: number): void {
    const at = this.runs.findLastIndex((run) => run.entries.length > 0 && endOf(run) === index);
    if (at < 0 || this.commitIndex > index) return;
    this.runs.length = at + 1;
    this.#open = this.runs[at];
  }

  /**
   * Returns the entries that follow a database with this consistent index, or undefined if no run continues it. A term
   * of 0 means unknown.
   */
  tailAfter({ index, term }: ConsistentIndex): LogTail | undefined {
    const at = this.runs.findLastIndex((run) => run.after <= index && index <= endOf(run) && run.entries.length > 0);
    const run = this.runs[at];
    if (run === undefined) return undefined;
    const own = run.entries[index - run.after - 1];
    if (term !== 0 && (own === undefined ? run.entries[0]!.term < term : own.term !== term)) return undefined;
    // A later run that overlaps this one comes from a later leader, and replaces this run's uncommitted entries.
    const later = this.runs.slice(at + 1).filter(({ entries }) => entries.length > 0);
    const end = Math.min(endOf(run), ...later.map(({ after }) => Math.max(after, run.commitIndex)));
    const entries = run.entries.slice(index - run.after, Math.max(index, end) - run.after);
    return { entries, commitIndex: Math.min(end, run.commitIndex), endsLog: run === this.#open };
  }

  /**
   * Parses one segment and returns its last CRC. `bytes` must start at offset 0 of its buffer, so that `byteOffset` is
   * a file offset.
   */
  #addSegment(file: File, bytes: Buffer, previousCrc: number | undefined): number | undefined {
    let crc = previousCrc;
    let isAfterZeros = false;
    const end = usedLength(bytes);
    for (let at = 0; at + FRAME_LENGTH_BYTES <= end;) {
      const frame = frameAt(bytes, at);
      if (frame === undefined) {
        if (bytes.readInt32LE(at) === 0) isAfterZeros = true;
        else this.#open = undefined;
        at += FRAME_LENGTH_BYTES;
        continue;
      }
      const isVerified = continuesCrc(frame, crc, crc32c);
      if (isAfterZeros || !isVerified) this.#open = undefined;
      if (isVerified && frame.type !== RecordType.Crc && !this.#add(file, frame)) this.#open = undefined;
      isAfterZeros = false;
      crc = frame.crc;
      at = frame.end;
    }
    return crc;
  }

  /** Adds a verified record. Returns false if it is malformed. */
  #add(file: File, { type, data }: Frame): boolean {
    if (type === RecordType.Entry) {
      const entry = decodeEntry(data, 0, data.length);
      if (entry !== undefined) this.#addEntry(new StoredEntry(entry, file, entry.data.byteOffset));
      return entry !== undefined;
    }
    if (type === RecordType.State) {
      const commit = decodeHardState(data, 0, data.length)?.commit;
      this.commitIndex = Math.max(this.commitIndex, commit ?? 0);
      if (this.#open !== undefined && commit !== undefined) this.#open.commitIndex = commit;
      return commit !== undefined;
    }
    if (type === RecordType.Snapshot) {
      const snapshot = decodeSnapshot(data, 0, data.length);
      if (snapshot !== undefined) this.#addSnapshot(snapshot);
      return snapshot !== undefined;
    }
    if (type === RecordType.Metadata) this.metadata ??= new Uint8Array(data);
    return type === RecordType.Metadata;
  }

  #addEntry(entry: StoredEntry): void {
    const last = this.runs.at(-1);
    // Two consecutive entries of the same term come from one leader's log, even if there was damage between their
    // records.
    if (last !== undefined && endOf(last) === entry.index - 1 && last.entries.at(-1)?.term === entry.term)
      this.#open = last;
    let run = this.#open;
    if (run === undefined || entry.index <= run.after || entry.index > endOf(run) + 1)
      run = this.#begin(entry.index - 1);
    run.entries.length = entry.index - run.after - 1;
    run.entries.push(entry);
  }

  #addSnapshot({ index, term }: ConsistentIndex): void {
    const run = this.#open;
    if (run === undefined || index <= run.after) return;
    if (run.entries[index - run.after - 1]?.term !== term) this.#begin(index);
    else if (run.after === 0 && term === 1)
      this.isRestored ||= run.entries.slice(0, index).every(({ type }) => type === EntryType.EntryConfChange);
  }

  #begin(after: number): LogRun {
    this.#open = { after, entries: [], commitIndex: 0 };
    this.runs.push(this.#open);
    return this.#open;
  }
}

function endOf({ after, entries }: LogRun): number {
  return after + entries.length;
}

/** Returns the length without the last blocks of zeros. They make up most of a preallocated segment. */
function usedLength(bytes: Buffer): number {
  const zeros = Buffer.alloc(BLOCK_BYTES);
  let end = Math.ceil(bytes.length / BLOCK_BYTES) * BLOCK_BYTES;
  const isZero = (block: Buffer): boolean => block.equals(zeros.subarray(0, block.length));
  while (end > 0 && isZero(bytes.subarray(end - BLOCK_BYTES, end))) end -= BLOCK_BYTES;
  return Math.min(end, bytes.length);
}

/** Reads a whole segment. Blocks that the disk cannot read are left as zeros. */
async function readSegment(file: File, bytes: Buffer): Promise<Buffer> {
  bytes.fill(0);
  const read = (from: number, to: number): Promise<boolean> =>
    file.read(bytes.subarray(from, to), from).then(
      () => true,
      (error: unknown) => (isUnreadable(error) ? false : Promise.reject(error)),
    );
  if (!(await read(0, bytes.length)))
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES) await read(at, at + BLOCK_BYTES);
  return bytes;
}
