/**
 * The one-step restore: `restore --member` (ADR 0062), from any source. The new database is built and verified next to
 * the old data, which is moved aside only afterwards. So a rejected restore, or a damaged source, leaves the member
 * unchanged.
 *
 *   <data>/restore.lock      excludes concurrent restores
 *   <data>/restore.next.db   the new database, until it becomes <data>/member/snap/db
 */
import { rmdir } from "node:fs/promises";
import { resolve, sep } from "node:path";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { parentOf } from "../../base/text/parent-path.ts";
import type { PrintedCommand } from "../../base/text/printed-command.ts";
import { loadConsistentIndex } from "../../core/apply/consistent-index.ts";
import type { Member } from "../../core/membership/member.ts";
import { loadMembers, loadRemovedIds } from "../../core/membership/membership-store.ts";
import { SET_ASIDE_FOLDER } from "../../core/start/markers.ts";
import { withClosing } from "../../io/closing.ts";
import type { File, FileSystem } from "../../io/file-system.ts";
import { joinPath } from "../../io/join-path.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import { type LeaseCount, ReplayedDatabase } from "../../offline/replay/replayed-database.ts";
import { stateDigest } from "../../offline/replay/state-digest.ts";
import { requireCorrectDirectoryLevel } from "../../offline/snapshot/restore-place.ts";
import { firstMissing, handOverMember, rewriteDatabase, writeLog } from "../../offline/snapshot/snapshot-restore.ts";
import type { ToolEnvironment } from "../../offline/tool-environment.ts";
import type { EntryVisitor } from "../../storage/bolt/bolt-open.ts";
import { databasePath, makeDurableDirectory, RESTORE_MARK } from "../../storage/data-dir.ts";
import { type Origin, saveOrigin } from "../lineage/origin.ts";
import { requireNoMemberLeftOut } from "./left-out-members.ts";
import {
  type Evidence,
  interruptedMove,
  logDir,
  type MemberDirs,
  type OldData,
  readCopies,
  readOldData,
  setOldDataAside,
  withOldDataLocked,
} from "./old-data.ts";
import { type RestoredCluster, requireSeat, restoredCluster, type Seat, seatsOf } from "./restored-cluster.ts";

export interface OneStepOptions extends MemberDirs {
  readonly name: string;
  /** The members from --initial-cluster, which replace the source's members. */
  readonly seats: readonly Seat[] | undefined;
  readonly token: string;
  readonly revisionBump: number;
  readonly dropsLeases: boolean;
  /** The digest from --expect-state. The restore fails if its state has a different digest. */
  readonly expectedState: string | undefined;
  /** Builds the command for a new attempt with this value of --initial-cluster. */
  readonly commandWith: (initialCluster: string) => PrintedCommand;
}

export interface OneStepSource {
  /** Writes the source's database, without a checksum, to `path`. */
  readonly fill: (path: string) => Promise<void>;
  /** Returns the contents of `member/backup-origin`, which records where the data came from. Called after `fill`. */
  readonly origin?: () => Origin;
  /** The source's cluster ID in hexadecimal. Undefined for a snapshot file, which does not record it. */
  readonly clusterId?: string | undefined;
  readonly checkEntry?: EntryVisitor | undefined;
}

export interface Restored extends RestoredCluster {
  /** The source's revision, before the restore raises it. */
  readonly revision: number;
  readonly newRevision: number;
  /** The highest revision in the old data and in its copies in `set-aside`. */
  readonly seenRevision: number;
  readonly leases: LeaseCount;
  readonly neverStarted: readonly Member[];
  readonly old: (OldData & { readonly isSourceCluster: boolean }) | undefined;
  readonly aside: MemberDirs | undefined;
}

type Prepared = Omit<Restored, "aside">;

/** Restores one member. Rejects with ToolError or FileError. */
export async function restoreInOneStep(
  platform: ToolEnvironment,
  options: OneStepOptions,
  source: OneStepSource,
): Promise<Restored> {
  // Log only warnings. The info messages of `snapshot restore` would bury the report.
  const environment = { ...platform, logger: { ...SILENT_LOGGER, warn: platform.logger.warn.bind(platform.logger) } };
  const { fileSystem } = environment;
  const { dataDir, walDir, name, seats } = options;
  if (seats !== undefined) requireSeat(seats, { name, listName: "--initial-cluster" });
  await requireDirectories(fileSystem, options);
  await requireCorrectDirectoryLevel(fileSystem, dataDir);
  const isNew = (await fileSystem.stat(dataDir)) === undefined;
  const dataRoot = await firstMissing(environment, dataDir);
  const logRoots = walDir === "" ? [] : [await firstMissing(environment, walDir)];
  await makeDurableDirectory(fileSystem, dataDir, true);
  const [lockPath, path] = [joinPath(dataDir, "restore.lock"), joinPath(dataDir, "restore.next.db")];
  const build = async (): Promise<Restored> => {
    const prepared = await withOldDataLocked(fileSystem, options, async () => {
      await source.fill(path);
      const result = await prepare(environment, path, options, source);
      const obstacles = await rewriteDatabase(environment, path, result, { ...source, revisionBump: 0 });
      return { result, obstacles };
    });
    const aside = await install(environment, path, options, prepared.result, source.origin?.());
    for (const obstacle of prepared.obstacles) environment.logger.warn(obstacle);
    const added = aside === undefined ? [] : [joinPath(dataDir, SET_ASIDE_FOLDER)];
    await handOverMember(environment, { dataDir, dataRoot, logRoots, added });
    return { ...prepared.result, aside };
  };
  // Ignore cleanup errors: the next attempt overwrites leftovers, and the restore's own error matters more.
  const clean = async (): Promise<void> => {
    for (const each of [path, lockPath]) await fileSystem.remove(each).catch(() => undefined);
  };
  try {
    return await withLock(fileSystem, lockPath, () => build().finally(clean));
  } catch (error) {
    if (isNew) await rmdir(dataDir).catch(() => undefined);
    throw error;
  }
}

async function requireDirectories(fileSystem: FileSystem, { dataDir, walDir }: MemberDirs): Promise<void> {
  for (const path of walDir === "" ? [dataDir] : [dataDir, walDir])
    if ((await fileSystem.stat(path))?.isDirectory === false) throw new ToolError(`${goQuote(path)} is no directory`);
  const holds = (path: string): boolean => `${resolve(path)}${sep}`.startsWith(`${resolve(walDir)}${sep}`);
  if (walDir !== "" && holds(parentOf(databasePath(dataDir))))
    throw new ToolError(`--wal-dir needs a directory of its own, but ${goQuote(walDir)} would hold the database`);
}

async function withLock<T>(fileSystem: FileSystem, path: string, use: (file: File) => Promise<T>): Promise<T> {
  const file = await fileSystem.open(path, "write");
  return await withClosing(file, async () => {
    if (!(await file.lock({ flockOnly: true, mayHoldLoop: true })) || !(await file.isAtPath()))
      throw new ToolError(`data-dir ${goQuote(parentOf(path))} is being restored by another process`);
    return await use(file);
  });
}

/**
 * Reads the source's state and runs all safety checks. Then edits the new database: drops leases if requested, clears
 * NOSPACE alarms, and bumps the revision.
 */
async function prepare(
  environment: ToolEnvironment,
  path: string,
  options: OneStepOptions,
  source: OneStepSource,
): Promise<Prepared> {
  const { name, token, revisionBump, dropsLeases, expectedState } = options;
  const database = await ReplayedDatabase.open(environment, path);
  return await withClosing(database, async () => {
    const { revision, backend } = database;
    const members = [...loadMembers(backend).values()];
    const seats = options.seats ?? seatsOf(members);
    requireSeat(seats, { name, listName: "the source" });
    const contents = [loadConsistentIndex(backend), stateDigest(database.store), revisionBump, dropsLeases];
    const cluster = restoredCluster(seats, { name, token, contents });
    if (expectedState !== undefined && expectedState !== cluster.state)
      throw new ToolError(`this restore gives the state ${cluster.state}, not ${goQuote(expectedState)}`).withHint(
        "use the same source and flags as on the first machine: a copy of its file or archive, and the line that it " +
          "printed.",
      );
    const interrupted = await interruptedMove(environment, options);
    const old = await readOldData(
      environment,
      interrupted?.moved === "all" ? interrupted.aside : options,
      database.index,
    );
    if (old !== undefined) requireOwnData(old, cluster, options);
    const known = [...(old === undefined ? [] : [old]), ...(await readCopies(environment, options))];
    requireFirstUse(known, cluster, options, interrupted === undefined ? old : undefined);
    const latest = known.find((each) => each.members.length > 0);
    if (options.seats === undefined && latest !== undefined)
      requireNoMemberLeftOut(
        latest,
        { members, removedIds: loadRemovedIds(backend), clusterId: source.clusterId },
        options,
      );
    const seenRevision = Math.max(0, ...known.map((each) => each.revision ?? 0));
    const isSourceCluster =
      old?.owner !== undefined && source.clusterId !== undefined
        ? old.owner.clusterId.toString(16) === source.clusterId
        : members.some(({ id }) => id === old?.owner?.memberId || old?.members.some((each) => each.id === id));
    const leases = database.countLeases();
    if (dropsLeases) database.dropLeases();
    database.clearSpaceAlarms();
    const newRevision = database.revision + revisionBump;
    if (revisionBump > 0) database.bumpRevision(revisionBump);
    const neverStarted = options.seats === undefined ? members.filter((member) => member.name === "") : [];
    return {
      ...cluster,
      revision,
      newRevision,
      seenRevision,
      leases,
      neverStarted,
      old: old && { ...old, isSourceCluster },
    };
  });
}

function requireOwnData(old: OldData, { members }: RestoredCluster, { name, dataDir, walDir }: OneStepOptions): void {
  // Search the new members too: a --wal-dir may hold the WAL that this same restore wrote for another member.
  const holder = [...old.members, ...members].find(({ id }) => id === old.owner?.memberId)?.name;
  if (holder === undefined || holder === name || !members.some((each) => each.name === holder)) return;
  const place = walDir === "" ? `${goQuote(dataDir)} holds the data` : `${goQuote(walDir)} holds the WAL`;
  throw new ToolError(`${place} of member ${goQuote(holder)}`).withHint(
    `give the --data-dir and --wal-dir of ${goQuote(name)}. If these are right, move that data elsewhere.`,
  );
}

/**
 * Throws ToolError if the member has already run after an identical restore. Restoring again would make it forget its
 * votes and entries without its cluster noticing. `inPlace` is the data that a start would use now.
 */
function requireFirstUse(
  known: readonly Evidence[],
  { clusterId }: RestoredCluster,
  { dataDir }: OneStepOptions,
  inPlace: OldData | undefined,
): void {
  const used = known.find(({ owner, hasRun }) => hasRun && owner?.clusterId === clusterId);
  if (used === undefined) return;
  const advice =
    used === inPlace && used.revision !== undefined ? "start it as it is" : "a printed line is for one use";
  throw new ToolError(`the member in ${goQuote(dataDir)} has already run after this same restore`).withHint(
    `${advice}. To restore again, leave out --initial-cluster-token, and restore all members.`,
  );
}

async function install(
  environment: ToolEnvironment,
  path: string,
  dirs: MemberDirs,
  cluster: RestoredCluster,
  origin: Origin | undefined,
): Promise<MemberDirs | undefined> {
  const { fileSystem } = environment;
  const { dataDir } = dirs;
  // Check the lock again: if the directory was empty, nothing was locked, and a member may have started meanwhile.
  await withOldDataLocked(fileSystem, dirs, async () => undefined);
  return await withLock(fileSystem, joinPath(dataDir, RESTORE_MARK), async (mark) => {
    await fileSystem.syncDirectory(dataDir);
    const aside = await setOldDataAside(environment, dirs, mark);
    const snapDir = parentOf(databasePath(dataDir));
    await makeDurableDirectory(fileSystem, snapDir);
    await fileSystem.rename(path, databasePath(dataDir));
    await fileSystem.syncDirectory(snapDir);
    await writeLog(environment, { walDir: logDir(dirs), snapDir }, cluster);
    if (origin !== undefined) await saveOrigin(fileSystem, dataDir, origin);
    await fileSystem.remove(mark.path);
    await fileSystem.syncDirectory(dataDir);
    return aside;
  });
}
