/**
 * `snapshot restore --expect-newest`, which `recover` prints for the other machines. It has read only the backup on its
 * own machine, and another member's may hold later writes, even if that member has lost its data directory.
 */
import { resolve } from "node:path";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import type { ToolEnvironment } from "../../offline/tool-environment.ts";
import { surveyDatabase } from "../../storage/survey/database-survey.ts";
import { listEnds } from "../archive/catalog.ts";
import { historyStartMs, type Point, parseHistoryId } from "../archive/object-names.ts";
import { loadOrigin } from "../lineage/origin.ts";
import { pointText } from "../moment.ts";
import { openArchive } from "../open-archive.ts";
import { readOldData } from "./old-data.ts";
import type { NamedBySource } from "./restore-options.ts";
import { initialClusterOf } from "./restored-cluster.ts";

const WITHOUT_BACKUP =
  "To go on without the backup, and lose the writes that only it holds, leave out --expect-newest.";

/** An archive, and a backup history of the cluster in it or in another machine's archive at the same URL. */
export interface BackupPlace {
  readonly url: string;
  readonly history: string;
}

/**
 * Throws ToolError if this machine's backup goes further than the database at `path`. That is the backup that the
 * member's directory names, or else `usual`, which a new machine may lack.
 */
export async function requireNewest(
  environment: ToolEnvironment,
  options: NamedBySource,
  path: string,
  usual: BackupPlace | undefined,
): Promise<void> {
  const { index, members } = await surveyDatabase(environment, path, { isThorough: false });
  const oldMembers = (await readOldData(environment, options, index))?.members ?? [];
  // The indexes of another cluster are not comparable.
  const isForeign = oldMembers.length > 0 && !oldMembers.some(({ id }) => members.some((each) => each.id === id));
  const named = isForeign ? undefined : await namedBackup(environment, options.dataDir);
  const place = named ?? usual;
  if (place === undefined) return;
  const { url } = place;
  const ends = await endsSince(place, { mayBeMissing: named === undefined }).catch((error: unknown) => {
    throw new ToolError(`cannot compare the snapshot with this member's backup at ${url}: ${reasonOf(error)}`).withHint(
      `make it readable here. ${WITHOUT_BACKUP}`,
    );
  });
  const later = ends.findLast(({ end }) => end.index > index);
  if (later === undefined) return;
  const flags = memberFlags(options);
  const command =
    named === undefined
      ? changing`etcdutl backup restore ${url} --history=${later.history} ${flags}`
      : changing`etcdutl recover ${resolve(options.dataDir)} ${flags}`;
  throw new ToolError(
    `this member's backup at ${url} is newer than the snapshot, which ends at entry ${index}: it reaches ` +
      `${pointText(later.end)}. Keep all members stopped, and start from this machine instead:\n  ${shellCommand(command)}`,
  ).withHint(`then restore all other members with its lines, also those that are done. ${WITHOUT_BACKUP}`);
}

async function namedBackup({ fileSystem }: ToolEnvironment, dataDir: string): Promise<BackupPlace | undefined> {
  const origin = await loadOrigin(fileSystem, dataDir);
  if (origin?.kind !== "history" || origin.isEnded === true || origin.url === undefined) return undefined;
  return { url: origin.url, history: origin.history };
}

function memberFlags({ name, dataDir, walDir, seats, dropsLeases }: NamedBySource): string[] {
  return [
    `--member=${name}`,
    `--data-dir=${resolve(dataDir)}`,
    ...(walDir === "" ? [] : [`--wal-dir=${resolve(walDir)}`]),
    ...(seats === undefined ? [] : [`--initial-cluster=${initialClusterOf(seats)}`]),
    ...(dropsLeases ? ["--drop-leases"] : []),
  ];
}

/**
 * Returns the last restorable point of each backup history of the cluster that had not ended when `history` began. One
 * that had may be from an earlier cluster with the same ID.
 */
async function endsSince(
  { url, history }: BackupPlace,
  options: { readonly mayBeMissing: boolean },
): Promise<{ readonly history: string; readonly end: Point }[]> {
  const archive = await openArchive(url, options);
  try {
    return (await listEnds(archive)).histories
      .filter(({ clusterId }) => clusterId === parseHistoryId(history)?.clusterId)
      .flatMap(({ id, periods }) => periods.slice(-1).map(({ to }) => ({ history: id, end: to })))
      .filter((each) => each.history >= history || each.end.timeMs >= historyStartMs(history));
  } finally {
    archive.close();
  }
}
