/**
 * Serves the archive requests of a member's repair, such as building a database from the backup. It runs in the backup
 * worker thread, and is not part of the server's bundle.
 */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../../base/io/node/file-system.ts";
import type { DataDir } from "../../../etcd/disk/data-dir.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { LogRuns } from "../../offline/salvage/log-runs.ts";
import { SegmentFiles } from "../../offline/salvage/stored-entries.ts";
import { lastUnshippedWrite } from "../../rules/unshipped-writes.ts";
import { surveyDatabase } from "../../survey/database-survey.ts";
import { type Archive, orObjectError } from "../archive/archive.ts";
import { listEnds } from "../archive/catalog.ts";
import { UNKNOWN_ANCHOR } from "../archive/entries.ts";
import { type BaseManifest, ObjectError } from "../archive/envelope.ts";
import { readLog } from "../archive/log-reader.ts";
import { loadOrigin } from "../lineage/origin.ts";
import { openArchive } from "../open-archive.ts";
import { openBase, replayLog } from "../restore/log-replay.ts";
import { planRestore } from "../restore/restore-plan.ts";
import { type BackupLead, backupLead, type LeadQuery, unwrittenHistories } from "./backup-lead.ts";

export interface ArchiveQuery {
  /** The cluster ID in hexadecimal. */
  readonly clusterId: string;
  /** The ID of the backup history to use. Undefined selects the cluster's newest history. */
  readonly history: string | undefined;
}

export interface ArchivedDatabase {
  readonly history: string;
  readonly index: number;
  /** A hash that identifies the Raft log at `index` (see `entries.ts`). */
  readonly anchor: string;
}

export type RepairRequest =
  | { readonly kind: "lead"; readonly query: LeadQuery }
  | { readonly kind: "loss"; readonly dirs: DataDir; readonly point: string }
  | {
      readonly kind: "build";
      readonly query: ArchiveQuery;
      readonly path: string;
      readonly identityFiles: readonly string[];
    };

export async function serveRepair(
  url: string,
  request: RepairRequest,
): Promise<ArchivedDatabase | BackupLead | string | undefined> {
  if (request.kind === "loss") return await restoreLoss(new NodeFileSystem(), request.dirs, request.point);
  const archive = await openArchive(url, { ...(request.kind === "build" && request), mayBeMissing: true });
  try {
    if (request.kind === "lead") {
      const { histories, lineage } = await listEnds(archive);
      return backupLead({ histories, heads: lineage.heads, unwritten: unwrittenHistories(lineage) }, request.query);
    }
    const environment = {
      fileSystem: new NodeFileSystem(),
      clock: new NodeClock(),
      logger: SILENT_LOGGER,
      resolve: async () => undefined,
    };
    return await buildArchivedDatabase(environment, archive, request.query, request.path);
  } finally {
    archive.close();
  }
}

/**
 * Writes the backup's newest state to `path`. Unlike a restore, this keeps the alarms and the revision, because the
 * member continues with the same Raft log.
 */
async function buildArchivedDatabase(
  environment: ToolEnvironment,
  archive: Archive,
  query: ArchiveQuery,
  path: string,
): Promise<ArchivedDatabase> {
  const catalog = await listEnds(archive);
  const own = catalog.histories.filter(({ clusterId }) => clusterId === query.clusterId);
  const history = (own.find(({ id }) => id === query.history) ?? own.at(-1))?.id;
  if (history === undefined) throw new ToolError(`the archive has no backup of cluster ${query.clusterId}`);
  const { bases, point } = await planRestore(archive, { history });
  const problems: string[] = [];
  for (const base of bases.toReversed()) {
    const database = await orObjectError(openBase(environment, archive, base, path, {}));
    if (database instanceof ObjectError) {
      problems.push(database.message);
      continue;
    }
    await withClosing(database, () => replayLog(archive, database, { history, base, untilIndex: point.index }));
    return { history, index: database.index, anchor: await anchorAt(archive, history, base, database.index) };
  }
  throw new ToolError(problems.join("; "));
}

async function anchorAt(archive: Archive, history: string, base: BaseManifest, index: number): Promise<string> {
  if (base.index === index) return base.anchor;
  const query = { history, from: { index, timeMs: 0 }, untilIndex: index, isWanted: () => false };
  for await (const { stored, read } of readLog(archive, query)) {
    if (stored.index === index) return stored.anchor;
    const parts = stored.afterIndex < index ? await read() : [];
    const part = parts instanceof ObjectError ? undefined : parts.find((each) => each.index === index);
    if (part !== undefined) return part.anchor;
  }
  return UNKNOWN_ANCHOR;
}

/**
 * Describes the writes that a stopped member's damaged files hold and the backup lacks at `point`
 * (`HISTORY/INDEX/BUMP`, see `first-start.ts`). Undefined if there are none. Rejects with FileError.
 */
export async function restoreLoss(fileSystem: FileSystem, dirs: DataDir, point: string): Promise<string | undefined> {
  const [history, index] = point.split("/");
  const origin = await loadOrigin(fileSystem, dirs.root);
  // The index in `point` is comparable with the member's only if that backup history holds this member's Raft log.
  const isOwn = origin?.kind === "history" && origin.history === history;
  const shippedIndex = isOwn ? Number(index) : 0;
  // Read the database's index even if it is damaged, because `etcdutl recover` could still use most of it.
  const database = await surveyDatabase({ fileSystem, clock: new NodeClock() }, dirs.db, { isThorough: false });
  const files = new SegmentFiles(fileSystem);
  const last = await withClosing(files, async () => {
    const { runs } = await LogRuns.read(files, dirs.wal, { fromIndex: shippedIndex });
    const entries = runs.flatMap((run) => run.entries);
    return lastUnshippedWrite({ appliedIndex: database.index, entries }, shippedIndex);
  });
  if (last === undefined) return undefined;
  const backup = isOwn ? `ends with entry ${shippedIndex}` : "is not known to come from them";
  return `its files hold writes up to entry ${last}, and the backup ${backup}`;
}
