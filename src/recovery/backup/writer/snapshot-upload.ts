/**
 * Adds a snapshot that a client has downloaded to a backup archive. It becomes a base in a backup history that has no
 * Raft entries.
 */

import { withClosing } from "../../../base/io/closing.ts";
import { NodeRandom } from "../../../base/io/node/random.ts";
import { OfflineBolt } from "../../../etcd/disk/bolt/offline.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { loadConsistentIndex } from "../../../etcd/state/apply/consistent-index.ts";
import type { BackendReader } from "../../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { fileChunks } from "../../offline/replay/snapshot-checksum.ts";
import { snapshotStatus } from "../../offline/snapshot/snapshot-status.ts";
import { UNKNOWN_ANCHOR } from "../archive/entries.ts";
import type { BaseManifest, Samples } from "../archive/envelope.ts";
import { newHistoryId, newWriterId, type Point } from "../archive/object-names.ts";
import { isAhead } from "../lineage/inferred-claims.ts";
import { originNote } from "../lineage/new-notes.ts";
import { newNoteName } from "../lineage/note.ts";
import { contradicts, takeSamples } from "../lineage/samples.ts";
import type { ArchiveWriter } from "./archive-writer.ts";

export interface FetchedSnapshot {
  /** The path of the database file, which has no trailing checksum. */
  readonly path: string;
  readonly timeMs: number;
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly etcdVersion: string;
}

/** Verifies every page of the database, and then uploads it. */
export async function uploadSnapshot(
  environment: ToolEnvironment,
  writer: ArchiveWriter,
  snapshot: FetchedSnapshot,
  onBytes: (sent: number) => void,
): Promise<{ readonly history: string; readonly base: BaseManifest }> {
  const { point, samples, history } = await inspect(environment, writer, snapshot);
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
    const facts = { revision: point.revision, anchor: UNKNOWN_ANCHOR, etcdVersion: snapshot.etcdVersion, samples };
    return { history, base: await writer.finishBase(facts) };
  } finally {
    // A failure to abort must not hide the failure of the upload.
    await writer.abortBase().catch(() => undefined);
    await file.close();
  }
}

async function inspect(
  { fileSystem, clock, logger, resolve }: ToolEnvironment,
  writer: ArchiveWriter,
  { path, timeMs, clusterId }: FetchedSnapshot,
): Promise<{ point: Point; samples: Samples; history: string }> {
  // Pass an environment without `ensureHeapForKeys`, which would restart the program with a larger heap.
  const { revision } = await snapshotStatus({ fileSystem, clock, logger, resolve }, path);
  const bolt = await OfflineBolt.open({ fileSystem, clock, path, lock: false });
  return await withClosing(bolt, async () => {
    const { scheduled = 0, finished = 0 } = readCompactionMarks(bolt.reader);
    const point = {
      timeMs,
      index: loadConsistentIndex(bolt.reader).index,
      revision: Math.max(1, revision, scheduled, finished),
    };
    const continued = await continuedHistory(writer, clusterId, point, bolt.reader);
    // Names sort by index and then by time. A snapshot that sorted before the previous one could count as expired as
    // soon as it is written.
    if (continued?.last.index === point.index) point.timeMs = Math.max(timeMs, continued.last.timeMs + 1);
    const history = continued?.history ?? (await newHistory(writer, clusterId, point));
    return { point, samples: takeSamples(bolt.reader, point.revision), history };
  });
}

/**
 * Returns the backup history that this snapshot continues, if any. A cluster with a lower revision or different data
 * was restored or rebuilt. It gets a new history, so that its snapshots do not expire the old ones.
 */
async function continuedHistory(
  writer: ArchiveWriter,
  clusterId: bigint,
  point: Point,
  database: BackendReader,
): Promise<{ history: string; last: BaseManifest } | undefined> {
  const newest = (await writer.histories(clusterId, "snapshots")).at(-1);
  if (newest === undefined) return undefined;
  const last = await writer.newestBase(newest);
  if (last === undefined || !isAhead(point, last)) return undefined;
  return last.samples !== undefined && contradicts(database, last.samples) ? undefined : { history: newest, last };
}

async function newHistory(writer: ArchiveWriter, clusterId: bigint, point: Point): Promise<string> {
  const random = new NodeRandom();
  const outlines = await writer.outlines();
  const history = newHistoryId(clusterId, "snapshots", point.timeMs, random, outlines.at(-1)?.id);
  const note = originNote(outlines, { clusterId: clusterId.toString(16), kind: "snapshots", point });
  if (note !== undefined) await writer.putNote(history, newNoteName(note, random), note);
  return history;
}
