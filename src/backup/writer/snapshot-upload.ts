/** Adds a snapshot that a client has fetched to an archive, as a base without a log. */
import { loadConsistentIndex } from "../../core/apply/consistent-index.ts";
import { readCompactionMarks } from "../../core/mvcc/compaction-marks.ts";
import { withClosing } from "../../io/closing.ts";
import { NodeRandom } from "../../io/node/random.ts";
import { OfflineBolt } from "../../storage/bolt/offline.ts";
import { UNKNOWN_ANCHOR } from "../archive/entries.ts";
import type { BaseManifest } from "../archive/envelope.ts";
import { newHistoryId, newWriterId, type Point } from "../archive/object-names.ts";
import { originNote } from "../lineage/new-notes.ts";
import { newNoteName } from "../lineage/note.ts";
import { fileChunks } from "../replay/snapshot-checksum.ts";
import { snapshotStatus } from "../snapshot/snapshot-status.ts";
import type { ToolEnvironment } from "../tool-environment.ts";
import type { ArchiveWriter } from "./archive-writer.ts";

export interface FetchedSnapshot {
  /** The database file, without the checksum. */
  readonly path: string;
  readonly timeMs: number;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly etcdVersion: string;
}

/** Checks every page of the database before it uploads anything. */
export async function uploadSnapshot(
  environment: ToolEnvironment,
  writer: ArchiveWriter,
  snapshot: FetchedSnapshot,
  onBytes: (sent: number) => void,
): Promise<{ readonly history: string; readonly base: BaseManifest }> {
  const point = await checkedPoint(environment, snapshot);
  const history = await historyFor(writer, snapshot.clusterId, point);
  const file = await environment.fileSystem.open(snapshot.path, "read");
  try {
    const writerId = newWriterId(snapshot.memberId, new NodeRandom());
    await writer.beginBase(history, { ...point, writer: writerId, databaseBytes: await file.size() });
    let sent = 0;
    for await (const chunk of fileChunks(file)) {
      sent += chunk.length;
      await writer.appendBase(chunk);
      onBytes(sent);
    }
    const facts = { revision: point.revision, anchor: UNKNOWN_ANCHOR, etcdVersion: snapshot.etcdVersion };
    return { history, base: await writer.finishBase(facts) };
  } finally {
    // A failure to abort must not hide the failure of the upload.
    await writer.abortBase().catch(() => undefined);
    await file.close();
  }
}

async function checkedPoint(
  { fileSystem, clock, logger, resolve }: ToolEnvironment,
  { path, timeMs }: FetchedSnapshot,
): Promise<Point> {
  // Without makeRoomForKeys, which would restart the program.
  const { revision } = await snapshotStatus({ fileSystem, clock, logger, resolve }, path);
  const bolt = await OfflineBolt.open({ fileSystem, clock, path, lock: false });
  return await withClosing(bolt, async () => {
    const { scheduled = 0, finished = 0 } = readCompactionMarks(bolt.reader);
    return {
      timeMs,
      index: loadConsistentIndex(bolt.reader).index,
      revision: Math.max(1, revision, scheduled, finished),
    };
  });
}

/** A cluster that went back was restored or rebuilt. Its snapshots must not expire those of the old one. */
async function historyFor(writer: ArchiveWriter, clusterId: bigint, point: Point): Promise<string> {
  const newest = (await writer.histories(clusterId, "snapshots")).at(-1);
  const last = newest === undefined ? undefined : await writer.newestBase(newest);
  if (last !== undefined && last.index <= point.index && last.revision <= point.revision) return newest!;
  const random = new NodeRandom();
  const outlines = await writer.outlines();
  const history = newHistoryId(clusterId, "snapshots", point.timeMs, random, outlines.at(-1)?.id);
  const note = originNote(outlines, { clusterId: clusterId.toString(16), kind: "snapshots", point });
  if (note !== undefined) await writer.putNote(history, newNoteName(note, random), note);
  return history;
}
