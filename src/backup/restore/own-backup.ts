/**
 * `snapshot restore --expect-newest`, which `recover` prints for the other machines. It has read only the backup on its
 * own machine, and another member's may hold later writes.
 */
import { resolve } from "node:path";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import type { ToolEnvironment } from "../../offline/tool-environment.ts";
import { surveyDatabase } from "../../storage/survey/database-survey.ts";
import { listEnds } from "../archive/catalog.ts";
import { type Point, parseHistoryId } from "../archive/object-names.ts";
import { loadOrigin } from "../lineage/origin.ts";
import { pointText } from "../moment.ts";
import { openArchive } from "../open-archive.ts";
import { readOldData } from "./old-data.ts";
import type { NamedBySource } from "./restore-options.ts";
import { initialClusterOf } from "./restored-cluster.ts";

const WITHOUT_BACKUP =
  "To go on without the backup, and lose the writes that only it holds, leave out --expect-newest.";

/** Throws ToolError if the backup that the member's directory names goes further than the database at `path`. */
export async function requireNewest(environment: ToolEnvironment, options: NamedBySource, path: string): Promise<void> {
  const origin = await loadOrigin(environment.fileSystem, options.dataDir);
  if (origin?.kind !== "history" || origin.isEnded === true || origin.url === undefined) return;
  const { url, history } = origin;
  const { index, members } = await surveyDatabase(environment, path, { isThorough: false });
  const oldMembers = (await readOldData(environment, options, index))?.members ?? [];
  // The indexes of another cluster are not comparable.
  if (oldMembers.length > 0 && !oldMembers.some(({ id }) => members.some((each) => each.id === id))) return;
  const ends = await endsSince(url, history).catch((error: unknown) => {
    throw new ToolError(`cannot compare the snapshot with this member's backup at ${url}: ${reasonOf(error)}`).withHint(
      `make it readable here. ${WITHOUT_BACKUP}`,
    );
  });
  const later = ends.findLast((end) => end.index > index);
  if (later === undefined) return;
  const { name, walDir, seats, dropsLeases } = options;
  const dataDir = resolve(options.dataDir);
  const flags = [
    ...(walDir === "" ? [] : [`--wal-dir=${resolve(walDir)}`]),
    ...(seats === undefined ? [] : [`--initial-cluster=${initialClusterOf(seats)}`]),
    ...(dropsLeases ? ["--drop-leases"] : []),
  ];
  const recover = changing`etcdutl recover ${dataDir} --member=${name} --data-dir=${dataDir} ${flags}`;
  throw new ToolError(
    `this member's backup at ${url} is newer than the snapshot, which ends at entry ${index}: it reaches ` +
      `${pointText(later)}. Keep all members stopped, and recover on this machine instead:\n  ${shellCommand(recover)}`,
  ).withHint(`then restore all other members with its lines, also those that are done. ${WITHOUT_BACKUP}`);
}

/**
 * Returns the last restorable point of `history`, and of its cluster's later backup histories, which an old volume does
 * not know. Their IDs begin with the time.
 */
async function endsSince(url: string, history: string): Promise<Point[]> {
  const archive = await openArchive(url);
  try {
    return (await listEnds(archive)).histories
      .filter(({ id, clusterId }) => id >= history && clusterId === parseHistoryId(history)?.clusterId)
      .flatMap(({ periods }) => periods.at(-1)?.to ?? []);
  } finally {
    archive.close();
  }
}
