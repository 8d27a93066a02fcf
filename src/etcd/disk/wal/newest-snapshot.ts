/**
 * Finds the snapshot that a member restarts from: the newest committed snapshot in the WAL. Reading starts at the
 * segment that should contain it, and the entries after the snapshot are indexed for {@link Wal.open}, so that startup
 * reads the WAL only once. If that fails, segments are read from newest to oldest until one has a snapshot.
 *
 * DIVERGES: etcd reads the whole WAL, and fails to start even if the damaged part is no longer needed (ADR 0002).
 */

import type { FileSystem } from "../../../base/io/file-system.ts";
import { crc32c } from "../crc32c.ts";
import { RecordType } from "./format/record.ts";
import type { WalSnapshot } from "./format/record-data.ts";
import type { RecordPlace } from "./log-index.ts";
import { type ReadEnd, type RecordProblem, readSegments, type SegmentFile } from "./segment-reader.ts";
import type { WalProblem } from "./wal-problem.ts";
import { ContentsCollector, reading, SnapshotCollector, selectSegments, type WalStart } from "./wal-reader.ts";

/**
 * The contents of the newest segments after the snapshot `collector.start`, as read before the segments were locked.
 */
export interface ReadTail {
  readonly paths: readonly string[];
  readonly collector: ContentsCollector;
  readonly end: ReadEnd;
  /** The size of the last segment. */
  readonly fileBytes: number;
}

export type NewestSnapshotResult =
  | {
      readonly ok: true;
      readonly snapshot: WalSnapshot | undefined;
      /** Everything that a start from the snapshot needs from the WAL. Undefined if the WAL has to be read again. */
      readonly tail: ReadTail | undefined;
    }
  | { readonly ok: false; readonly problem: WalProblem };

/** Finds the newest committed snapshot. `expected` is the caller's guess at it. Rejects with FileError. */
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
    // Every segment starts with the hard state, so the newest segment nearly always supplies the commit index.
    commit ??= collector.commit;
    collector.entryFollows(lowestLaterIndex);
    lowestLaterIndex = collector.lowestIndex;
    snapshots = [...collector.snapshots, ...snapshots];
    const snapshot = newestOf(snapshots, commit);
    if (snapshot !== undefined) return { ok: true, snapshot, tail: undefined };
  }
  return { ok: true, snapshot: newestOf(snapshots, 0), tail: undefined };
}

/** Reads the newest segments (`paths`). Returns undefined if they are damaged or contain no committed snapshot. */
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
 * True if `tail` is still everything that the locked `segments` contain after the snapshot `start`, that is, nothing
 * has been written since `tail` was read.
 */
export async function isTailCurrent(
  tail: ReadTail,
  start: WalStart,
  segments: readonly SegmentFile[],
): Promise<boolean> {
  if (segments.length !== tail.paths.length || segments.some(({ path }, i) => path !== tail.paths[i])) return false;
  const { start: read } = tail.collector;
  if (start.index !== read.index || start.term !== read.term) return false;
  const { file } = segments.at(-1)!;
  if ((await file.size()) !== tail.fileBytes) return false;
  const next = new Uint8Array(8);
  await file.read(next, tail.end.offset);
  return next.every((byte) => byte === 0);
}

/** Finds the snapshot records in the segments, and collects the contents that follow the newest committed one. */
class TailCollector extends SnapshotCollector {
  /**
   * Collects the entries and state after the snapshot. Undefined once it is clear that the segments being read do not
   * contain all of those.
   */
  #contents: ContentsCollector | undefined;

  /** Entries up to and including `expected` are not collected. */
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
      // A snapshot from the leader is written first, then the commit index that makes it valid, then the next entries.
      if ((this.snapshots.at(-1)?.index ?? 0) > contents.start.index) this.#moveStart();
      return problem;
    }
    if (problem !== undefined) this.#contents = undefined;
    else if (type === RecordType.Entry) {
      // `contents` has already decoded the entry, so do not decode it again.
      this.entryFollows(contents.lastIndex);
      return undefined;
    }
    const own = super.record(type, bytes, start, end, place);
    if (type === RecordType.Snapshot && own === undefined) this.#moveStart();
    return own;
  }

  /**
   * Call after the last record. Returns the contents after the newest committed snapshot, if the segments had them all.
   */
  finish(): ContentsCollector | undefined {
    return this.#moveStart() ? this.#contents : undefined;
  }

  /**
   * Moves the start of the contents to the newest committed snapshot. Returns false if there is none, or if it precedes
   * the collected entries.
   */
  #moveStart(): boolean {
    const newest = newestOf(this.snapshots, this.commit);
    if (newest === undefined || this.#contents === undefined || newest.index < this.#contents.start.index) return false;
    this.#contents.moveStart(newest);
    return true;
  }
}

/**
 * Returns the committed snapshot with the highest index. It need not be the last record: an older snapshot may have
 * been saved late.
 */
function newestOf(snapshots: readonly WalSnapshot[], commit: number | undefined): WalSnapshot | undefined {
  if (commit === undefined) return undefined;
  let newest: WalSnapshot | undefined;
  for (const snapshot of snapshots)
    if (snapshot.index <= commit && (newest === undefined || snapshot.index >= newest.index)) newest = snapshot;
  return newest;
}
