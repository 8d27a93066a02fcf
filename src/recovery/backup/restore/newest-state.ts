/**
 * The guard of `recover`, and of a `backup restore` without a target: the newest state wins, or the command fails
 * (ADR 0062). The first machine has read only its own sources, so every machine compares the state with the member's
 * old data and with the archives that it can find.
 */
import { resolve } from "node:path";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { changing, type PrintedCommand } from "../../../base/text/printed-command.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { absoluteArchiveUrl, parseArchiveUrl } from "../../../etcd/member/config/archive-url.ts";
import { lastUnshippedWrite } from "../../rules/unshipped-writes.ts";
import { surveyDatabase } from "../../survey/database-survey.ts";
import type { Archive } from "../archive/archive.ts";
import { listEnds } from "../archive/catalog.ts";
import { historyStartMs, type Point, parseHistoryId } from "../archive/object-names.ts";
import { historiesInLineage } from "../lineage/lineage.ts";
import { loadOrigin } from "../lineage/origin.ts";
import { pointText } from "../moment.ts";
import { openArchive } from "../open-archive.ts";
import { unwrittenHistories } from "../repair/backup-lead.ts";
import { readLaterEntries } from "./backup-source.ts";
import { isOfCluster, readOldData, revisionOf } from "./old-data.ts";
import type { BackupPlace, NamedBySource, NewestCheck } from "./restore-options.ts";
import { initialClusterOf } from "./restored-cluster.ts";

const GIVE_UP = "To give up those writes instead, add --expect-newest=false to the command that stopped.";
/** An archive that is further ahead than this is not searched for a write. */
const SEARCHED_ENTRIES_MAX = 1000;

/** Only a directory can be a machine's own archive. A bucket is shared, and the first machine has read it. */
export function isLocalArchive(url: string): boolean {
  const parsed = parseArchiveUrl(url);
  return parsed.ok && parsed.location.kind === "file";
}

/** Returns the flags that make the other machines' commands run this guard. `read` is the first machine's archive. */
export function newestFlags(read: BackupPlace | undefined): string[] {
  const isOwn = read !== undefined && isLocalArchive(read.url);
  return ["--expect-newest", ...(isOwn ? [`--usual-backup=${read.history}@${absoluteArchiveUrl(read.url)}`] : [])];
}

/**
 * Throws ToolError if this machine has writes that the database at `path` lacks. `clusterId` is that of the source, if
 * it records one.
 */
export async function requireNewest(
  environment: ToolEnvironment,
  options: NamedBySource,
  check: NewestCheck,
  { path, clusterId }: { readonly path: string; readonly clusterId: string | undefined },
): Promise<void> {
  const state = await surveyDatabase(environment, path, { isThorough: false });
  const old = await readOldData(environment, options, state);
  // The indexes of another cluster are not comparable.
  const isOwn = old !== undefined && isOfCluster(old, { clusterId, members: state.members });
  const isForeign = !isOwn && (old?.members.length ?? 0) > 0;
  const named = isForeign ? undefined : await namedBackup(environment, options.dataDir);
  const refusal = (problem: string, command: PrintedCommand): ToolError =>
    new ToolError(`${problem}. To keep them, leave all members stopped, and begin again on this machine:
  ${shellCommand(command)}`).withHint(
      `then run the commands that it prints on all other machines, also on those that are done. ${GIVE_UP}`,
    );
  const flags = memberFlags(options);
  const recovery = (url: string | undefined): PrintedCommand => {
    const backup = url === undefined ? [] : [`--backup-url=${url}`, ...check.keyFlags];
    return changing`etcdutl recover ${[...check.directories, resolve(options.dataDir)]} ${flags} ${backup}`;
  };
  const isRequired = check.ownBackup === "required";
  const isWanted = named !== undefined && (isRequired || (isLocalArchive(named.url) && named.url !== check.readUrl));
  const places = [...(isWanted && check.ownBackup !== "skipped" ? [named] : []), ...check.archives];
  for (const place of places) {
    const { url } = place;
    const open = { identityFiles: check.identityFiles, mayBeMissing: place !== named || !isRequired };
    const end = await laterEnd(place, open, state.index).catch((error: unknown) => {
      throw new ToolError(
        `cannot read this member's backup at ${url}, which may have later writes: ${reasonOf(error)}`,
      ).withHint(`make it readable here. ${GIVE_UP}`);
    });
    if (end === undefined) continue;
    throw refusal(
      `this member's backup at ${url} has later writes, up to ${pointText(end)}`,
      isOwn && old.revision !== undefined
        ? recovery(url)
        : changing`etcdutl backup restore ${url} ${flags} ${check.keyFlags}`,
    );
  }
  if (!isOwn || !old.hasRun || old.laterWriteIndex === undefined) return;
  // A restore with etcd's flags keeps the IDs and begins a new log. An entry raises the revision by one at most, so old
  // data that cannot have reached the state's revision is from before such a restore.
  if (old.revision === undefined || old.revision + old.laterWriteIndex >= (await revisionOf(environment, path)))
    throw refusal(`this member's data in ${goQuote(options.dataDir)} has later writes`, recovery(check.readUrl));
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

/** Returns the archive's last restorable point, if it has writes that the cluster had not made at the entry `index`. */
async function laterEnd(
  { url, history }: BackupPlace,
  options: { readonly mayBeMissing: boolean; readonly identityFiles: readonly string[] },
  index: number,
): Promise<Point | undefined> {
  const archive = await openArchive(url, options);
  try {
    const { histories, lineage } = await listEnds(archive);
    const isOfSource = (id: string): boolean => parseHistoryId(id)?.clusterId === parseHistoryId(history)?.clusterId;
    const ends = histories.flatMap(({ id, periods }) => periods.slice(-1).map(({ to }) => ({ id, end: to })));
    // The first machine may have been left out of a restore. If it has read this archive, it knew of that restore.
    const isSuccessor = (id: string): boolean =>
      !histories.some((each) => each.id === history) &&
      lineage.heads.includes(id) &&
      !unwrittenHistories(lineage).includes(id) &&
      historiesInLineage(lineage, id).some(isOfSource);
    for (const { id, end } of ends.toReversed()) {
      // A backup history that had ended before may be from an earlier cluster with the same ID.
      if (id < history && end.timeMs < historyStartMs(history)) continue;
      if (isOfSource(id) ? await hasWrite(archive, { id, end }, index) : isSuccessor(id)) return end;
    }
    return undefined;
  } finally {
    archive.close();
  }
}

/**
 * True if an entry after `index` is a write, or cannot be read. Members that are stopped one by one log an election,
 * which is no reason to begin again.
 */
async function hasWrite(archive: Archive, history: { id: string; end: Point }, index: number): Promise<boolean> {
  if (history.end.index - index > SEARCHED_ENTRIES_MAX) return true;
  const entries = (await Array.fromAsync(readLaterEntries(archive, history, index))).flat();
  return lastUnshippedWrite({ appliedIndex: history.end.index, entries }, index) !== undefined;
}
