/**
 * Finds where a member goes on from: the newest committed snapshot in the log. Reading begins at the segment that
 * should have it, and the entries behind the snapshot are outlined for {@link Wal.open}, so that a start reads the log
 * once. If that fails, segments are read from the newest back until one has a snapshot.
 *
 * DIVERGES: etcd reads the whole log, and does not start when a part is damaged that nobody needs any more (ADR 0002).
 */

import { RecordType } from "../../codec/wal/record.ts";
import type { WalSnapshot } from "../../codec/wal/record-data.ts";
import type { FileSystem } from "../../io/file-system.ts";
import { crc32c } from "../crc32c.ts";
import type { RecordPlace } from "./log-index.ts";
import { type ReadEnd, type RecordProblem, readSegments, type SegmentFile } from "./segment-reader.ts";
import type { WalProblem } from "./wal-problem.ts";
import { ContentsCollector, reading, SnapshotCollector, selectSegments, type WalStart } from "./wal-reader.ts";

/** What the newest segments held behind the collector's start when they were read, before they were locked. */
export interface ReadTail {
  readonly paths: readonly string[];
  readonly collector: ContentsCollector;
  readonly end: ReadEnd;
  /** Of the last one. */
  readonly fileBytes: number;
}

export type NewestSnapshotResult =
  | {
      readonly ok: true;
      readonly snapshot: WalSnapshot | undefined;
      /** All that a start from the snapshot needs of the log; undefined when that has to be read again. */
      readonly tail: ReadTail | undefined;
    }
  | { readonly ok: false; readonly problem: WalProblem };

/** `expected`: the snapshot that it probably is. Rejects with FileError. */
export async function newestSnapshotEntry(
  fileSystem: FileSystem,
  directory: string,
  expected: WalStart,
): Promise<NewestSnapshotResult> {
  const selected = await selectSegments(fileSystem, directory, undefined);
  if (!selected.ok) return selected;
  const newest = await selectSegments(fileSystem, directory, expected.index);
  const found = newest.ok ? await readTail(fileSystem, newest.paths, expected) : undefined;
  if (found !== undefined) return found;
  let snapshots: WalSnapshot[] = [];
  let commit: number | undefined;
  let lowestLaterIndex = Number.POSITIVE_INFINITY;
  for (const [i, path] of selected.paths.reverse().entries()) {
    const collector = new SnapshotCollector();
    const { problem } = await reading(fileSystem, [path], (segments) =>
      readSegments(segments, crc32c, collector, i === 0),
    );
    if (problem !== undefined && problem.kind !== "torn") return { ok: false, problem };
    // A segment begins with the hard state: nearly always the newest one tells what is committed.
    commit ??= collector.commit;
    collector.entryFollows(lowestLaterIndex);
    lowestLaterIndex = collector.lowestIndex;
    snapshots = [...collector.snapshots, ...snapshots];
    const snapshot = newestOf(snapshots, commit);
    if (snapshot !== undefined) return { ok: true, snapshot, tail: undefined };
  }
  return { ok: true, snapshot: newestOf(snapshots, 0), tail: undefined };
}

/** Undefined when the segments, the newest ones, are damaged or hold no committed snapshot. */
async function readTail(
  fileSystem: FileSystem,
  paths: readonly string[],
  expected: WalStart,
): Promise<NewestSnapshotResult | undefined> {
  const collector = new TailCollector(expected);
  return reading(fileSystem, paths, async (segments) => {
    const end = await readSegments(segments, crc32c, collector);
    if (end.problem !== undefined && end.problem.kind !== "torn") return undefined;
    const snapshot = newestOf(collector.snapshots, collector.commit);
    if (snapshot === undefined) return undefined;
    const contents = end.problem === undefined ? collector.finish() : undefined;
    const fileBytes = await segments.at(-1)!.file.size();
    return { ok: true, snapshot, tail: contents && { paths, collector: contents, end, fileBytes } };
  });
}

/**
 * Whether the tail is all that these segments, locked by now, hold behind the snapshot: nobody has written to it since
 * it was read.
 */
export async function holdsAll(tail: ReadTail, start: WalStart, segments: readonly SegmentFile[]): Promise<boolean> {
  if (segments.length !== tail.paths.length || segments.some(({ path }, i) => path !== tail.paths[i])) return false;
  const { start: read } = tail.collector;
  if (start.index !== read.index || start.term !== read.term) return false;
  const { file } = segments.at(-1)!;
  if ((await file.size()) !== tail.fileBytes) return false;
  const next = new Uint8Array(8);
  await file.read(next, tail.end.offset);
  return next.every((byte) => byte === 0);
}

/** Finds the snapshots of a segment, and gathers what stands behind the newest committed one. */
class TailCollector extends SnapshotCollector {
  /** Undefined once the segment turned out not to hold everything. */
  #contents: ContentsCollector | undefined;

  /** Entries up to `expected` are left out. */
  constructor(expected: WalStart) {
    super();
    this.#contents = new ContentsCollector(expected);
  }

  override record(
    type: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    place: RecordPlace,
  ): RecordProblem | undefined {
    const contents = this.#contents;
    if (contents === undefined) return super.record(type, bytes, start, end, place);
    const problem = contents.record(type, bytes, start, end, place);
    if (type === RecordType.State) {
      this.commit = contents.hardState?.commit;
      // The record of a snapshot from the leader comes before the commit index that makes it count, and the next
      // entries follow that.
      if ((this.snapshots.at(-1)?.index ?? 0) > contents.start.index) this.#moveStart();
      return problem;
    }
    if (problem !== undefined) this.#contents = undefined;
    else if (type === RecordType.Entry) {
      // It is decoded already.
      this.entryFollows(contents.lastIndex);
      return undefined;
    }
    const own = super.record(type, bytes, start, end, place);
    if (type === RecordType.Snapshot && own === undefined) this.#moveStart();
    return own;
  }

  /** After the last record: the contents behind the newest committed snapshot, if the segment holds them all. */
  finish(): ContentsCollector | undefined {
    return this.#moveStart() ? this.#contents : undefined;
  }

  /** To the newest committed snapshot; false when there is none, or it lies before what is kept. */
  #moveStart(): boolean {
    const newest = newestOf(this.snapshots, this.commit);
    if (newest === undefined || this.#contents === undefined || newest.index < this.#contents.start.index) return false;
    this.#contents.moveStart(newest);
    return true;
  }
}

/** The highest one, which need not be the last: another may have been saved late. */
function newestOf(snapshots: readonly WalSnapshot[], commit: number | undefined): WalSnapshot | undefined {
  if (commit === undefined) return undefined;
  let newest: WalSnapshot | undefined;
  for (const snapshot of snapshots)
    if (snapshot.index <= commit && (newest === undefined || snapshot.index >= newest.index)) newest = snapshot;
  return newest;
}
