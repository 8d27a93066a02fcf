/**
 * Read-only access to a WAL, for `etcdutl`, integrity checks and member startup. Opening a WAL for writing shares this
 * code. Behaviour: etcd server/storage/wal/wal.go (ReadAll, ValidSnapshotEntries, Verify).
 */

import { equalBytes } from "../../../base/bytes.ts";
import { closeAll } from "../../../base/io/closing.ts";
import { ignoreFileError } from "../../../base/io/discard.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import { type Entry, EntryType, type HardState } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import { parseSegmentFileName } from "./format/file-name.ts";
import { RecordType } from "./format/record.ts";
import { decodeEntry, decodeHardState, decodeSnapshot, type WalSnapshot } from "./format/record-data.ts";
import { LogIndex, type RecordPlace } from "./log-index.ts";
import { readEntries, type WalOutline } from "./outlined-entries.ts";
import { type RecordProblem, type RecordVisitor, readSegments, type SegmentFile } from "./segment-reader.ts";
import type { WalProblem } from "./wal-problem.ts";

/** The index and term of the snapshot after which entries are read. {0, 0} reads all entries. */
export interface WalStart {
  readonly index: number;
  readonly term: number;
}

export interface WalContents {
  /** The metadata that was passed to {@link Wal.create}. It is the same in every segment. */
  readonly metadata: Uint8Array;
  /** The last hard state in the WAL, or undefined if there is none. */
  readonly hardState: HardState | undefined;
  /** The entries from start.index + 1. Those after hardState.commit may still be replaced by others. */
  readonly log: WalOutline;
}

export interface WholeContents extends WalContents {
  readonly entries: Entry[];
}

export type WalReadResult<Contents = WalContents> =
  | {
      readonly ok: true;
      readonly contents: Contents;
      /** Set if the WAL ends with a torn write, which was ignored. */
      readonly torn: WalProblem | undefined;
    }
  | { readonly ok: false; readonly problem: WalProblem };

export type WalSnapshotsResult =
  { readonly ok: true; readonly snapshots: WalSnapshot[] } | { readonly ok: false; readonly problem: WalProblem };

/** True if the directory contains a WAL. As in etcd, any file named `*.wal` counts. */
export async function walExists(fileSystem: FileSystem, directory: string): Promise<boolean> {
  if ((await fileSystem.stat(directory)) === undefined) return false;
  return (await fileSystem.list(directory)).some((name) => name.endsWith(".wal"));
}

/** Like {@link outlineWal}, but loads all entries into memory. Use only for a WAL that is known to be short. */
export async function readWal(
  fileSystem: FileSystem,
  directory: string,
  start: WalStart,
): Promise<WalReadResult<WholeContents>> {
  const read = await outlineWal(fileSystem, directory, start);
  if (!read.ok) return read;
  return { ...read, contents: { ...read.contents, entries: await readEntries(fileSystem, read.contents.log) } };
}

/**
 * Verifies the WAL from a snapshot on, and returns the locations of its entries (an outline) without their data. Writes
 * nothing and takes no lock. Rejects with FileError.
 */
export async function outlineWal(fileSystem: FileSystem, directory: string, start: WalStart): Promise<WalReadResult> {
  const selected = await selectSegments(fileSystem, directory, start.index);
  if (!selected.ok) return selected;
  return reading(fileSystem, selected.paths, async (segments) => {
    const collector = new ContentsCollector(start);
    const end = await readSegments(segments, crc32c, collector);
    const torn = end.problem?.kind === "torn" ? end.problem : undefined;
    const problem = torn === undefined ? (end.problem ?? collector.missing(directory)) : collector.missing(directory);
    if (problem !== undefined) return { ok: false, problem };
    return { ok: true, contents: collector.contents(), torn };
  });
}

/**
 * Returns the WAL's committed snapshots, oldest first: those whose index is at most the last hard state's commit. A
 * member starts from the newest of these for which it has the data. Rejects with FileError.
 */
export async function validSnapshotEntries(fileSystem: FileSystem, directory: string): Promise<WalSnapshotsResult> {
  const selected = await selectSegments(fileSystem, directory, undefined);
  if (!selected.ok) return selected;
  return reading(fileSystem, selected.paths, async (segments) => {
    const collector = new SnapshotCollector();
    const { problem } = await readSegments(segments, crc32c, collector);
    if (problem !== undefined && problem.kind !== "torn") return { ok: false, problem };
    const { snapshots, commit = 0 } = collector;
    return { ok: true, snapshots: snapshots.filter((snapshot) => snapshot.index <= commit) };
  });
}

/** Keeps the files open for reading while `read` runs. Errors on closing are ignored, because nothing was written. */
export async function reading<R>(
  fileSystem: FileSystem,
  paths: readonly string[],
  read: (segments: SegmentFile[]) => Promise<R>,
): Promise<R> {
  const segments: SegmentFile[] = [];
  try {
    for (const path of paths) segments.push({ path, file: await fileSystem.open(path, "read") });
    return await read(segments);
  } finally {
    await closeAll(segments).catch(ignoreFileError);
  }
}

export type SelectedSegments =
  { readonly ok: true; readonly paths: string[] } | { readonly ok: false; readonly problem: WalProblem };

/**
 * Selects the segment that may contain the entry after `index`, and all later ones. Selects all segments if `index` is
 * undefined.
 */
export async function selectSegments(
  fileSystem: FileSystem,
  directory: string,
  index: number | undefined,
): Promise<SelectedSegments> {
  const refuse = (kind: WalProblem["kind"], path: string, reason: string): SelectedSegments => ({
    ok: false,
    problem: { kind, path, offset: undefined, reason },
  });
  if ((await fileSystem.stat(directory)) === undefined) return refuse("noFiles", directory, "folder does not exist");
  const names = (await fileSystem.list(directory)).filter((name) => parseSegmentFileName(name) !== undefined);
  if (names.length === 0) return refuse("noFiles", directory, "no segment file");
  let first = 0;
  if (index !== undefined) {
    first = names.findLastIndex((name) => parseSegmentFileName(name)!.index <= index);
    if (first < 0) return refuse("noFileForSnapshot", directory, `all segments begin after index ${index}`);
  }
  const paths: string[] = [];
  let sequence: number | undefined;
  for (const name of names.slice(first)) {
    const found = parseSegmentFileName(name)!.sequence;
    if (sequence !== undefined && found !== sequence + 1)
      return refuse("sequenceGap", `${directory}/${name}`, `segment ${found} follows segment ${sequence}`);
    sequence = found;
    paths.push(`${directory}/${name}`);
  }
  return { ok: true, paths };
}

/** Builds {@link WalContents} from records. It keeps entry data only for configuration changes. */
export class ContentsCollector implements RecordVisitor {
  #start: WalStart;
  /** The term of the entry at `#start.index`, if that entry was among the records read. */
  #startTerm: number | undefined;
  /** The locations of the entries. Only those after `#start` and up to `#endIndex` belong to the log. */
  readonly #index = new LogIndex();
  #endIndex: number;
  #changes: Entry[] = [];
  #metadata: Uint8Array | undefined;
  #hardState: HardState | undefined;
  #lastIndex = 0;
  #replacedBytes = 0;
  #matched = false;
  #isWriteMarked: boolean;
  #isTermMarked: boolean;

  constructor(start: WalStart) {
    this.#start = start;
    this.#endIndex = start.index;
    this.#isWriteMarked = this.#isTermMarked = false;
  }

  /** True if a write in the last Raft term has a sync mark. This server writes one at every start; etcd never does. */
  get isTermMarked(): boolean {
    return this.#isTermMarked;
  }

  /** Index of the entry that was written last. */
  get lastIndex(): number {
    return this.#lastIndex;
  }

  get hardState(): HardState | undefined {
    return this.#hardState;
  }

  get start(): WalStart {
    return this.#start;
  }

  /** An upper bound on the total size of the entry records that a later leader has replaced. */
  get replacedBytes(): number {
    return this.#replacedBytes;
  }

  /**
   * Continues as if collection had started at this snapshot. Its record must have been read, and it must not precede
   * the current start.
   */
  moveStart(snapshot: WalStart): void {
    this.#changes = this.#changes.filter(({ index }) => index > snapshot.index);
    this.#endIndex = Math.max(this.#endIndex, snapshot.index);
    this.#start = snapshot;
    this.#startTerm = snapshot.term;
    this.#matched = true;
  }

  record(type: number, bytes: Uint8Array, start: number, end: number, place: RecordPlace): RecordProblem | undefined {
    switch (type) {
      case RecordType.Entry: {
        const entry = decodeEntry(bytes, start, end);
        if (entry === undefined) return { kind: "damaged", reason: "malformed entry" };
        return this.#entry(entry, place);
      }
      case RecordType.State: {
        const state = decodeHardState(bytes, start, end);
        if (state === undefined) return { kind: "damaged", reason: "malformed hard state" };
        if (state.term !== this.#hardState?.term) this.#isTermMarked = this.#isWriteMarked;
        this.#isWriteMarked = false;
        this.#hardState = state;
        return undefined;
      }
      case RecordType.Crc:
        if (end > start) this.#isWriteMarked = this.#isTermMarked = true;
        return undefined;
      case RecordType.Metadata: {
        const metadata = bytes.slice(start, end);
        if (this.#metadata !== undefined && !equalBytes(this.#metadata, metadata))
          return { kind: "metadataConflict", reason: "metadata differs from that of the file before" };
        this.#metadata = metadata;
        return undefined;
      }
      case RecordType.Snapshot: {
        const snapshot = decodeSnapshot(bytes, start, end);
        if (snapshot === undefined) return { kind: "damaged", reason: "malformed snapshot record" };
        return this.#snapshot(snapshot);
      }
      default:
        return undefined;
    }
  }

  #entry(entry: Entry, place: RecordPlace): RecordProblem | undefined {
    this.#lastIndex = entry.index;
    if (entry.index > this.#endIndex + 1)
      return { kind: "entryGap", reason: `entry ${entry.index} where ${this.#endIndex + 1} is next` };
    // An entry of a later term replaces a deposed leader's entry at that index, and all after it (Raft paper, figure
    // 7).
    // DIVERGES: this also applies if the new entry is at or before the start snapshot. In etcd, a deposed leader's
    // entry would remain after a snapshot of a later term, and the member would vote for peers that have that entry but
    // lack the snapshot's contents.
    this.#endAt(Math.max(this.#start.index, entry.index - 1));
    this.#index.noteEntry(entry, place);
    if (entry.index === this.#start.index) this.#startTerm = entry.term;
    if (entry.index <= this.#start.index) return undefined;
    this.#endIndex = entry.index;
    // Copy the data, since a view would keep the whole read buffer alive.
    if (entry.type !== EntryType.EntryNormal) this.#changes.push({ ...entry, data: new Uint8Array(entry.data) });
    return undefined;
  }

  #snapshot(snapshot: WalSnapshot): RecordProblem | undefined {
    if (snapshot.index > this.#lastIndex) this.#lastIndex = snapshot.index;
    // Drop the entries that a deposed leader had appended after the index of a later leader's snapshot. Raft discarded
    // them, and --force-new-cluster would otherwise commit them.
    const offset = snapshot.index - this.#start.index;
    const span = offset > 0 && snapshot.index <= this.#endIndex ? this.#index.spanOf(snapshot.index) : undefined;
    const term = offset === 0 ? this.#startTerm : span?.term;
    if (term !== undefined && term !== snapshot.term) this.#endAt(snapshot.index);
    if (offset !== 0) return undefined;
    if (snapshot.term !== this.#start.term) {
      const reason = `snapshot ${snapshot.index} has term ${snapshot.term}, not ${this.#start.term}`;
      return { kind: "snapshotMismatch", reason };
    }
    this.#matched = true;
    return undefined;
  }

  #endAt(lastIndex: number): void {
    if (lastIndex >= this.#endIndex) return;
    this.#replacedBytes += this.#index.bytesFrom(lastIndex + 1)!;
    this.#changes = this.#changes.filter(({ index }) => index <= lastIndex);
    this.#endIndex = lastIndex;
  }

  /** Call after all records. Returns a problem if the record of the start snapshot was not among them. */
  missing(directory: string): WalProblem | undefined {
    if (this.#matched) return undefined;
    const reason = `no record of snapshot ${this.#start.index} of term ${this.#start.term}`;
    return { kind: "snapshotNotFound", path: directory, offset: undefined, reason };
  }

  contents(): WalContents {
    const afterIndex = this.#start.index;
    const lastIndex = this.#endIndex;
    const spans = this.#index.spans
      .map((span) => ({ ...span, lastIndex: Math.min(span.lastIndex, lastIndex) }))
      .filter((span) => span.lastIndex > afterIndex && span.firstIndex <= lastIndex);
    const log = { afterIndex, lastIndex, spans, changes: this.#changes };
    return { metadata: this.#metadata ?? new Uint8Array(0), hardState: this.#hardState, log };
  }
}

/**
 * Collects snapshot records, committed or not, but drops a snapshot that is followed by an entry at or before its
 * index. In that case the member stopped between writing the snapshot record and the commit index that makes it valid,
 * and then continued from its old log.
 *
 * DIVERGES: in etcd such a snapshot becomes valid once the commit index reaches it. The database may then lag behind
 * the snapshot, or its record may be in a segment that startup does not read.
 */
export class SnapshotCollector implements RecordVisitor {
  snapshots: WalSnapshot[] = [];
  /** The commit index of the last hard state. */
  commit: number | undefined;
  /** The lowest index of all entries seen. */
  lowestIndex: number = Number.POSITIVE_INFINITY;
  /** An upper bound on the indexes in `snapshots`. */
  #snapshotIndexMax = 0;

  record(type: number, bytes: Uint8Array, start: number, end: number, _: RecordPlace): RecordProblem | undefined {
    if (type === RecordType.Entry) {
      const entry = decodeEntry(bytes, start, end);
      if (entry !== undefined) this.entryFollows(entry.index);
    } else if (type === RecordType.Snapshot) {
      const snapshot = decodeSnapshot(bytes, start, end);
      if (snapshot === undefined) return { kind: "damaged", reason: "malformed snapshot record" };
      this.snapshots.push(snapshot);
      this.#snapshotIndexMax = Math.max(this.#snapshotIndexMax, snapshot.index);
    } else if (type === RecordType.State) {
      const state = decodeHardState(bytes, start, end);
      if (state === undefined) return { kind: "damaged", reason: "malformed hard state" };
      this.commit = state.commit;
    }
    return undefined;
  }

  /**
   * Notes that an entry with this index follows all records seen so far, and drops the snapshots that it invalidates.
   */
  entryFollows(index: number): void {
    if (index < this.lowestIndex) this.lowestIndex = index;
    if (index > this.#snapshotIndexMax) return;
    this.snapshots = this.snapshots.filter((snapshot) => snapshot.index < index);
    this.#snapshotIndexMax = index - 1;
  }
}
