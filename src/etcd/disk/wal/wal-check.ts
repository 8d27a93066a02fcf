/**
 * Checks a WAL for damage without changing it: either in a stopped member's directory, or in the open segments of a
 * running member.
 */
import type { ByteRange } from "../../../base/errors/damage-error.ts";
import { closeAll } from "../../../base/io/closing.ts";
import type { FileReader, FileSystem } from "../../../base/io/file-system.ts";
import { isUnreadable, uncached } from "../../../base/io/uncached.ts";
import { watchedReads } from "../bolt/failed-reads.ts";
import { crc32c } from "../crc32c.ts";
import type { WalSnapshot } from "./format/record-data.ts";
import { newestSnapshotEntry, type ReadTail } from "./newest-snapshot.ts";
import { type ReadEnd, type RecordVisitor, readSegments } from "./segment-reader.ts";
import type { DurableSegment } from "./segment-writer.ts";
import type { WalProblem } from "./wal-problem.ts";
import { ContentsCollector, reading, selectSegments, type WalContents, type WalStart } from "./wal-reader.ts";

const LOG_START: WalSnapshot = { index: 0, term: 0, confState: undefined };
const NO_VISITOR: RecordVisitor = { record: () => undefined };

export interface IntactLog {
  readonly ok: true;
  /** The WAL's newest committed snapshot. */
  readonly start: WalSnapshot;
  readonly contents: WalContents;
  readonly end: ReadEnd;
  /**
   * True if this server, and not etcd, wrote the WAL during the last Raft term. See `ContentsCollector.isTermMarked`.
   */
  readonly isTermMarked: boolean;
  /** The contents already read, which save `Wal.open()` a second pass. */
  readonly tail: ReadTail | undefined;
}

export type StoppedLog = IntactLog | { readonly ok: false; readonly problem: WalProblem };

/**
 * Verifies the segments that a restart needs. A torn last write is not reported as a problem. With `isThorough`, reads
 * bypass the OS page cache. `expected` is the snapshot that is probably the newest. Rejects with FileError.
 */
export async function checkStoppedLog(
  fileSystem: FileSystem,
  directory: string,
  { isThorough = true, expected }: { readonly isThorough?: boolean; readonly expected?: WalStart | undefined } = {},
): Promise<StoppedLog> {
  const newest = await newestSnapshotEntry(fileSystem, directory, expected ?? LOG_START);
  if (!newest.ok) return newest;
  const { snapshot: start = LOG_START, tail } = newest;
  const intact = (collector: ContentsCollector, end: ReadEnd) =>
    ({ ok: true, start, contents: collector.contents(), end, isTermMarked: collector.isTermMarked }) as const;
  if (tail !== undefined && !isThorough) return { ...intact(tail.collector, tail.end), tail };
  const selected = await selectSegments(fileSystem, directory, start.index);
  if (!selected.ok) return selected;
  return await reading(fileSystem, selected.paths, async (opened) => {
    const segments = isThorough ? opened.map(({ file, path }) => ({ path, file: uncached(file) })) : undefined;
    const collector = new ContentsCollector(start);
    const end = await readSegments(segments ?? opened, crc32c, collector).finally(() => closeAll(segments ?? []));
    const problem = (end.problem?.kind === "torn" ? undefined : end.problem) ?? collector.missing(directory);
    if (problem !== undefined) return { ok: false, problem };
    return { ...intact(collector, end), tail: undefined };
  });
}

/**
 * Reads the durable records of a running member's WAL from the disk, calling `pause` after each read. Resolves to the
 * problem found, if any. Rejects with FileError, for example if a segment is released during the read.
 */
export async function scrubLog(
  durable: readonly DurableSegment[],
  pause: (bytes: number) => Promise<void>,
): Promise<WalProblem | undefined> {
  let failedRead: ByteRange | undefined;
  const onFailure = (range: ByteRange): void => {
    failedRead = range;
  };
  const segments = durable.map(({ file, path, bytes }) => {
    const disk = uncached(file);
    const watched = { ...watchedReads(disk, onFailure), size: () => disk.size(), close: () => disk.close() };
    return { path, file: paced(watched, bytes, pause) };
  });
  try {
    const { problem, path, offset } = await readSegments(segments, crc32c, NO_VISITOR);
    // Everything that was read had been durable, so a problem cannot be a torn write.
    if (problem !== undefined) return { ...problem, kind: "damaged" };
    const { bytes = offset } = durable.at(-1)!;
    if (offset >= bytes) return undefined;
    return { kind: "short", path, offset, reason: `the records end here, but were written up to byte ${bytes}` };
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return { kind: "damaged", path: error.path, offset: undefined, reason: "the disk cannot read it", failedRead };
  } finally {
    await closeAll(segments);
  }
}

function paced(
  disk: FileReader,
  bytes: number | undefined,
  pause: (bytes: number) => Promise<void>,
): Pick<FileReader, "read" | "size" | "close"> {
  return {
    async read(into, position) {
      const got = await disk.read(into, position);
      await pause(got);
      return got;
    },
    size: async () => Math.min(await disk.size(), bytes ?? Number.POSITIVE_INFINITY),
    close: () => disk.close(),
  };
}
