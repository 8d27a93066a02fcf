/**
 * Prepares the WAL when a server starts: either creates the first segment, or reads, locks and fsyncs the existing
 * segments.
 */

import { assert } from "../../../base/assert.ts";
import { allAfterSettled } from "../../../base/io/all-after-settled.ts";
import { closeAll } from "../../../base/io/closing.ts";
import { discard, ignoreFileError } from "../../../base/io/discard.ts";
import { FileError, isOutOfSpace } from "../../../base/io/file-system.ts";
import type { HardState } from "../../../base/proto/generated/raft.ts";
import { baseNameOf, parentOf } from "../../../base/text/parent-path.ts";
import { crc32c } from "../crc32c.ts";
import { warnAboutDroppedRecords } from "./after-hole.ts";
import { parseSegmentFileName, segmentFileName } from "./format/file-name.ts";
import { RecordType } from "./format/record.ts";
import { encodeSnapshot } from "./format/record-data.ts";
import { RecordEncoder } from "./format/record-encoder.ts";
import { isTailCurrent, type ReadTail } from "./newest-snapshot.ts";
import { spansOf } from "./outlined-entries.ts";
import { type ReadEnd, readSegments, type SegmentFile } from "./segment-reader.ts";
import type { Segment } from "./segment-writer.ts";
import { SEGMENT_BYTES, type WalOptions } from "./wal-options.ts";
import type { WalProblem } from "./wal-problem.ts";
import { ContentsCollector, selectSegments, type WalContents, type WalStart, walExists } from "./wal-reader.ts";

/** A margin for the range that is rewritten at startup. It covers a write's non-entry records and its first block. */
const REWRITE_MARGIN_BYTES = 256 * 1024;
/**
 * An etcd follower applies a batch of committed entries while it is still writing them to the WAL. The batch has at
 * most this size (etcd's `maxSizePerMsg`), or is a single entry.
 */
const APPLIED_EARLY_BYTES_MAX = 1 << 20;
const REWRITE_CHUNK_BYTES = 1 << 20;

/**
 * The last entry that was applied to the database. It was durable in the WAL before it was applied. If an etcd follower
 * wrote the files, that is only certain of an entry slightly before it.
 */
export interface AppliedEntry {
  readonly index: number;
  /**
   * True if no peer would resend the entry to the member with this WAL metadata. A WAL that ends before the entry is
   * then reported as the problem `short` (it has lost entries), even if it ends in a torn write.
   */
  isRequired(metadata: Uint8Array): boolean;
}

/** A WAL that is ready for appending. */
export interface OpenedLog {
  /** The locked segments, oldest first. */
  readonly segments: Segment[];
  /** The end of the records in the last segment. `isNew` is true if only zeros follow them. */
  readonly tail: { readonly offset: number; readonly crc: number; readonly markKey: number; readonly isNew: boolean };
  readonly metadata: Uint8Array;
  readonly hardState: HardState | undefined;
  readonly lastIndex: number;
}

export type OpenResult =
  | { readonly ok: true; readonly log: OpenedLog; readonly contents: WalContents }
  | { readonly ok: false; readonly problem: WalProblem };

/**
 * Creates a WAL in a directory that has none. After a crash the WAL is either complete or absent. `metadata` is the
 * marshalled etcdserverpb.Metadata that every segment repeats. Rejects with FileError.
 *
 * DIVERGES: etcd builds the WAL in a temporary directory and removes the target directory, including any unrelated
 * files in it (such as when `--wal-dir` is also the data directory, or a home directory). Here the segment is renamed
 * into place as the last step, and other files are kept.
 */
export async function createLog(options: WalOptions, metadata: Uint8Array): Promise<OpenedLog> {
  const { fileSystem, directory, segmentBytes: reservedBytes = SEGMENT_BYTES } = options;
  assert(!(await walExists(fileSystem, directory)), "a log is created only where there is none");
  await fileSystem.makeDirectory(directory);
  await fileSystem.syncDirectory(parentOf(directory));
  const path = `${directory}/${segmentFileName(0, 0)}`;
  const temporary = `${path}.tmp`;
  await fileSystem.remove(temporary);
  const encoder = new RecordEncoder(crc32c, 0);
  encoder.crcRecord();
  encoder.data(RecordType.Metadata, metadata);
  encoder.data(RecordType.Snapshot, encodeSnapshot({ index: 0, term: 0, confState: undefined }));
  const head = encoder.take(undefined);
  const file = await fileSystem.open(temporary, "create");
  try {
    if (!(await file.lock())) throw new FileError("lock", file.path, "EWOULDBLOCK");
    await file.preallocate(reservedBytes);
    await file.writevDurable(head.parts, 0);
    await fileSystem.rename(temporary, path);
    file.path = path;
    await fileSystem.syncDirectory(directory);
  } catch (error) {
    // Remove the file, so that its preallocated space does not stay in use on a full disk.
    await discard(fileSystem, file, temporary);
    throw error;
  }
  return {
    segments: [{ file, path, sequence: 0, index: 0, reservedBytes }],
    tail: { offset: head.length, crc: encoder.crc, markKey: 0, isNew: true },
    metadata: metadata.slice(),
    hardState: undefined,
    lastIndex: 0,
  };
}

/**
 * Opens a WAL for appending and reads its contents, starting at the segment of the snapshot `start`. If a problem is
 * returned, no file has changed. To recover from a torn write, call {@link repairWal} and open again. The records are
 * rewritten in place from shortly before the `applied` entry, or, without `applied`, the whole last segment is (see
 * `makeDurable`). Pass `tail` to reuse what the search for the snapshot has already read. Rejects with FileError.
 */
export async function openLog(
  options: WalOptions,
  start: WalStart,
  applied: AppliedEntry | undefined,
  tail: ReadTail | undefined,
): Promise<OpenResult> {
  const { fileSystem, directory } = options;
  const selected = await selectSegments(fileSystem, directory, start.index);
  if (!selected.ok) return selected;
  const files: SegmentFile[] = [];
  let isOpen = false;
  try {
    for (const path of selected.paths) files.push({ file: await fileSystem.open(path, "write"), path });
    const locks = await allAfterSettled(files.map(({ file }) => file.lock()));
    const path = selected.paths[locks.indexOf(false)];
    if (path !== undefined)
      return { ok: false, problem: { kind: "locked", path, offset: undefined, reason: "locked by another process" } };
    const isRead = tail !== undefined && (await isTailCurrent(tail, start, files));
    const collector = isRead ? tail.collector : new ContentsCollector(start);
    const end = isRead ? tail.end : await readSegments(files, crc32c, collector);
    const { lastIndex } = collector;
    const contents = collector.contents();
    const short = applied?.isRequired(contents.metadata) ? tooShort(end, lastIndex, applied.index) : undefined;
    const problem = short ?? end.problem ?? collector.missing(directory);
    if (problem !== undefined) return { ok: false, problem };
    warnAboutDroppedRecords(options.log, end);
    const segments = await allAfterSettled(files.map(segmentOf));
    const rewrite = {
      start: rewriteOffset({ contents, replacedBytes: collector.replacedBytes, end }, applied),
      end: end.offset,
    };
    const [last] = await allAfterSettled([reserveTail(segments.pop()!, options), makeDurable(options, files, rewrite)]);
    segments.push(last);
    const { metadata, hardState } = contents;
    isOpen = true;
    return { ok: true, log: { segments, tail: { ...end, isNew: false }, metadata, hardState, lastIndex }, contents };
  } finally {
    if (!isOpen) await closeAll(files).catch(ignoreFileError);
  }
}

/** Returns a `short` problem if the WAL ends before index `reach`, which it is known to have contained. */
function tooShort(end: ReadEnd, lastIndex: number, reach: number): WalProblem | undefined {
  if ((end.problem !== undefined && end.problem.kind !== "torn") || lastIndex >= reach) return undefined;
  const reason = `the log ends here with entry ${lastIndex}, entry ${reach} was in it`;
  return { kind: "short", path: end.path, offset: end.offset, reason };
}

/** Describes an existing segment. Its file size is taken as its preallocated size. */
async function segmentOf({ file, path }: SegmentFile): Promise<Segment> {
  const { sequence, index } = parseSegmentFileName(baseNameOf(path))!;
  return { file, path, sequence, index, reservedBytes: await file.size() };
}

/** Preallocates the last segment to its full size, if the disk has enough free space. */
async function reserveTail(tail: Segment, { segmentBytes = SEGMENT_BYTES, log }: WalOptions): Promise<Segment> {
  const { file, path } = tail;
  const reservedBytes = Math.max(tail.reservedBytes, segmentBytes);
  try {
    await file.preallocate(reservedBytes);
    return { ...tail, reservedBytes };
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    log.warn("no space to reserve the rest of the WAL segment", { path, size: reservedBytes });
    return tail;
  }
}

/**
 * Returns the offset from which the last segment must be rewritten, because it may hold data of a write that failed on
 * disk. After the first failed write, a member neither writes nor applies further entries, so that write is near the
 * last applied entry.
 */
function rewriteOffset(
  { contents: { log }, replacedBytes, end }: { contents: WalContents; replacedBytes: number; end: ReadEnd },
  applied: AppliedEntry | undefined,
): number {
  if (applied === undefined) return 0;
  // Go back from the span (run of entries) with the applied entry by the largest batch that etcd may apply before
  // writing it. Double that size, because a short entry's record is twice the size of the entry.
  let first = log.spans[0];
  let batchBytes = 0;
  for (const [at, span] of spansOf(log, { lastIndex: applied.index }).reverse().entries()) {
    first = span;
    if (at > 0) batchBytes += span.end - span.offset;
    if (batchBytes > 2 * APPLIED_EARLY_BYTES_MAX) break;
  }
  if (first !== undefined && first.path !== end.path) return 0;
  return Math.max(0, (first?.offset ?? end.offset) - 2 * replacedBytes - REWRITE_MARGIN_BYTES);
}

/**
 * Makes the data that was read durable, before the member acknowledges anything based on it. Data and file names that a
 * killed process wrote may exist only in the OS page cache: they can be read, but a power failure loses them, and later
 * writes make only their own bytes durable. After a failed disk write, the OS marks the pages clean, so even fsync does
 * not flush them. Therefore the `rewrite` range of the last segment is written again.
 */
async function makeDurable(
  options: WalOptions,
  files: readonly SegmentFile[],
  rewrite: { readonly start: number; readonly end: number },
): Promise<void> {
  if (options.noSync === true) return;
  const { file: tail } = files.at(-1)!;
  const memory = new Uint8Array(Math.min(rewrite.end - rewrite.start, REWRITE_CHUNK_BYTES));
  try {
    for (let at = rewrite.start; at < rewrite.end; at += memory.length) {
      const chunk = memory.subarray(0, rewrite.end - at);
      const readBytes = await tail.read(chunk, at);
      await tail.writev([chunk.subarray(0, readBytes)], at);
    }
  } catch (error) {
    // A copy-on-write file system can run out of space even when it overwrites existing bytes.
    if (!isOutOfSpace(error)) throw error;
  }
  await allAfterSettled([
    options.fileSystem.syncDirectory(options.directory),
    ...files.map(({ file }) => file.datasync()),
  ]);
}
