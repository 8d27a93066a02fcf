/**
 * What a log begins with when a server starts: a new first segment, or the segments that are there, read, locked and
 * made durable.
 */

import { assert } from "../../base/assert.ts";
import { baseNameOf, parentOf } from "../../base/text/parent-path.ts";
import { parseSegmentFileName, segmentFileName } from "../../codec/wal/file-name.ts";
import { RecordType } from "../../codec/wal/record.ts";
import { encodeSnapshot } from "../../codec/wal/record-data.ts";
import { RecordEncoder } from "../../codec/wal/record-encoder.ts";
import { allEnded } from "../../io/all-ended.ts";
import { closeAll } from "../../io/closing.ts";
import { discard, passFileError } from "../../io/discard.ts";
import { FileError, isOutOfSpace } from "../../io/file-system.ts";
import type { HardState } from "../../proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import { warnOfDroppedRecords } from "./after-hole.ts";
import { holdsAll, type ReadTail } from "./newest-snapshot.ts";
import { spansOf } from "./outlined-entries.ts";
import { type ReadEnd, readSegments, type SegmentFile } from "./segment-reader.ts";
import type { Segment } from "./segment-writer.ts";
import { SEGMENT_BYTES, type WalOptions } from "./wal-options.ts";
import type { WalProblem } from "./wal-problem.ts";
import { ContentsCollector, selectSegments, type WalContents, type WalStart, walExists } from "./wal-reader.ts";

/** For the other records of a write, and for the block that it begins in. */
const UNSURE_MARGIN_BYTES = 256 * 1024;
/**
 * A follower of etcd applies a batch of committed entries while it writes them: this much (its `maxSizePerMsg`), or one
 * entry.
 */
const APPLIED_EARLY_BYTES_MAX = 1 << 20;
const REWRITE_PIECE_BYTES = 1 << 20;

/**
 * The last entry that the database has seen. It was durable in the log before that; with a follower of etcd, one of the
 * last few was.
 */
export interface AppliedEntry {
  readonly index: number;
  /**
   * No other member would send it again to the one with this metadata: a log that ends before it is a problem
   * (`short`), also when its end is torn.
   */
  isRequired(metadata: Uint8Array): boolean;
}

/** A log that can be appended to. */
export interface OpenedLog {
  /** Locked, oldest first. */
  readonly segments: Segment[];
  /** Where the records end in the last one. `isNew`: nothing but zeros follows them. */
  readonly tail: { readonly offset: number; readonly crc: number; readonly markKey: number; readonly isNew: boolean };
  readonly metadata: Uint8Array;
  readonly hardState: HardState | undefined;
  readonly lastIndex: number;
}

export type OpenResult =
  | { readonly ok: true; readonly log: OpenedLog; readonly contents: WalContents }
  | { readonly ok: false; readonly problem: WalProblem };

/**
 * Makes a new log in a folder that holds none: complete, or not there at all after a crash. `metadata` is the
 * marshalled etcdserverpb.Metadata that every segment repeats. Rejects with FileError.
 *
 * DIVERGES: etcd builds the log in a folder beside and removes the one that is in its place, with all that somebody
 * else keeps there (a `--wal-dir` that is also the data directory, a home). Here the segment gets its name last, and
 * other files stay.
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
    if (!(await file.lock({ flockOnly: true }))) throw new FileError("lock", file.path, "EWOULDBLOCK");
    await file.preallocate(reservedBytes);
    await file.writevDurable(head.parts, 0);
    await fileSystem.rename(temporary, path);
    file.path = path;
    await fileSystem.syncDirectory(directory);
  } catch (error) {
    // On a full disk the space that was reserved would be missed.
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
 * Opens a log for appending, from the segment of a snapshot on, and reads what is in it. A problem leaves every file as
 * it was; a torn one goes away by {@link repairWal} and opening again. The log is written again from shortly before the
 * `applied` entry; without one, the whole last segment. With `tail`, what was read while the snapshot was looked for is
 * not read again. Rejects with FileError.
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
    const locks = await allEnded(files.map(({ file }) => file.lock({ mayHoldLoop: true })));
    const path = selected.paths[locks.indexOf(false)];
    if (path !== undefined)
      return { ok: false, problem: { kind: "locked", path, offset: undefined, reason: "locked by another process" } };
    const isRead = tail !== undefined && (await holdsAll(tail, start, files));
    const collector = isRead ? tail.collector : new ContentsCollector(start);
    const end = isRead ? tail.end : await readSegments(files, crc32c, collector);
    const { lastIndex } = collector;
    const contents = collector.contents();
    const short = applied?.isRequired(contents.metadata) ? tooShort(end, lastIndex, applied.index) : undefined;
    const problem = short ?? end.problem ?? collector.missing(directory);
    if (problem !== undefined) return { ok: false, problem };
    warnOfDroppedRecords(options.log, end);
    const segments = await allEnded(files.map(segmentOf));
    const unsure = {
      start: unsureOffset({ contents, replacedBytes: collector.replacedBytes, end }, applied),
      end: end.offset,
    };
    const [last] = await allEnded([reserveTail(segments.pop()!, options), makeDurable(options, files, unsure)]);
    segments.push(last);
    const { metadata, hardState } = contents;
    isOpen = true;
    return { ok: true, log: { segments, tail: { ...end, isNew: false }, metadata, hardState, lastIndex }, contents };
  } finally {
    if (!isOpen) await closeAll(files).catch(passFileError);
  }
}

/** The problem of a log that ends before an entry that it is known to have held. */
function tooShort(end: ReadEnd, lastIndex: number, reach: number): WalProblem | undefined {
  if ((end.problem !== undefined && end.problem.kind !== "torn") || lastIndex >= reach) return undefined;
  const reason = `the log ends here with entry ${lastIndex}, entry ${reach} was in it`;
  return { kind: "short", path: end.path, offset: end.offset, reason };
}

/** A segment that was read, with what is reserved of it. */
async function segmentOf({ file, path }: SegmentFile): Promise<Segment> {
  const { sequence, index } = parseSegmentFileName(baseNameOf(path))!;
  return { file, path, sequence, index, reservedBytes: await file.size() };
}

/** Reserves the tail's full size if the disk has room. */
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
 * From where the last segment may be of a write that the disk refused. The log stops at the first such write, and so
 * does the application of its entries.
 */
function unsureOffset(
  { contents: { log }, replacedBytes, end }: { contents: WalContents; replacedBytes: number; end: ReadEnd },
  applied: AppliedEntry | undefined,
): number {
  if (applied === undefined) return 0;
  // Back from the applied entry's span, past a batch. The records of short entries are twice as large as those.
  let first = log.spans[0];
  let batchBytes = 0;
  for (const [at, span] of spansOf(log, { lastIndex: applied.index }).reverse().entries()) {
    first = span;
    if (at > 0) batchBytes += span.end - span.offset;
    if (batchBytes > 2 * APPLIED_EARLY_BYTES_MAX) break;
  }
  if (first !== undefined && first.path !== end.path) return 0;
  return Math.max(0, (first?.offset ?? end.offset) - 2 * replacedBytes - UNSURE_MARGIN_BYTES);
}

/**
 * Makes durable what was read, before the member promises anything on it. What a killed process wrote, names of files
 * too, may be only in the system's memory: it can be read, but a power failure takes it, and later writes make only
 * themselves durable. What the disk refused stays there even through a sync, because the system takes it for written:
 * so the `unsure` part of the last segment is written again.
 */
async function makeDurable(
  options: WalOptions,
  files: readonly SegmentFile[],
  unsure: { readonly start: number; readonly end: number },
): Promise<void> {
  if (options.noSync === true) return;
  const { file: tail } = files.at(-1)!;
  const memory = new Uint8Array(Math.min(unsure.end - unsure.start, REWRITE_PIECE_BYTES));
  try {
    for (let at = unsure.start; at < unsure.end; at += memory.length) {
      const piece = memory.subarray(0, unsure.end - at);
      const readBytes = await tail.read(piece, at);
      await tail.writev([piece.subarray(0, readBytes)], at);
    }
  } catch (error) {
    // Where nothing is written in place.
    if (!isOutOfSpace(error)) throw error;
  }
  await allEnded([options.fileSystem.syncDirectory(options.directory), ...files.map(({ file }) => file.datasync())]);
}
