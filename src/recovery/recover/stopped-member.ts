/**
 * Reads a stopped member's data directory, written by etcd or by this server, without changing it.
 *
 *   WAL:  ... | applied to the database | committed | perhaps committed |
 *                                       ^ applied   ^ commitIndex       ^ last
 *
 * The commit index reaches the disk only with the next write, so the last part usually holds acknowledged writes.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { betweenRestarts } from "../../base/io/between-restarts.ts";
import { closeAfterFailure, runAllSteps } from "../../base/io/closing.ts";
import { joinPath } from "../../base/io/join-path.ts";
import type { Entry } from "../../base/proto/generated/raft.ts";
import { BoltDamagedError } from "../../etcd/disk/bolt/errors.ts";
import { type DataDir, dataDir } from "../../etcd/disk/data-dir.ts";
import { storageFailure, type ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import type { IntactLog } from "../../etcd/disk/wal/wal-check.ts";
import { selectSegments } from "../../etcd/disk/wal/wal-reader.ts";
import type { ConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import { loggedTerm } from "../../etcd/state/apply/log-outline.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import { historyOfOrigin, parseOrigin } from "../backup/lineage/origin.ts";
import { LogRuns } from "../offline/salvage/log-runs.ts";
import type { LossReport } from "../offline/salvage/loss-report.ts";
import { type Rebuilt, rebuildDatabase } from "../offline/salvage/rebuilt-database.ts";
import type { Scratch } from "../offline/salvage/scratch.ts";
import { SegmentFiles } from "../offline/salvage/stored-entries.ts";
import type { DatabaseFacts } from "../rules/facts.ts";
import { assess } from "../rules/findings.ts";
import { LOST } from "../rules/markers.ts";
import { DEFAULT_MODE } from "../rules/mode.ts";
import type { EntryCheck } from "../survey/damaged-database.ts";
import { surveyDatabase } from "../survey/database-survey.ts";
import { ownerOf } from "../survey/log-survey.ts";
import { type Survey, surveyDataDir } from "../survey/survey.ts";
import { requireOwnLog } from "./foreign-log.ts";
import { withAddedMembers } from "./log-members.ts";

export interface StoppedMemberOptions {
  /** True to wait a few seconds for the lock, which a member may hold while it fails to start. */
  readonly waitsForLock?: boolean;
  /** The member's `--wal-dir`, if it had one. */
  readonly walDir?: string | undefined;
  /** Supplies a temporary path if the database has to be rebuilt. */
  readonly scratch: Scratch;
  readonly entryCheck?: EntryCheck | undefined;
  /** If true, the result's `log` covers the whole WAL even if nothing is damaged. */
  readonly keepsLog?: boolean;
}

export interface MemberFiles {
  readonly dataDir: string;
  /** `member/snap/db`, a newer database that was received from the leader and not yet installed, or a rebuilt one. */
  readonly databasePath: string;
  /** The IDs from the WAL's metadata, or undefined if that is unreadable. */
  readonly identity: { readonly memberId: bigint; readonly clusterId: bigint } | undefined;
  /** The members in the database, and those that `entries` add. */
  readonly members: readonly Member[];
  /** The members for which the database records a CORRUPT alarm. */
  readonly corruptIds: readonly bigint[];
  readonly applied: ConsistentIndex;
  /**
   * The consistent index and term exactly as stored in the database. `applied` instead has the WAL's term at that
   * index, if that is higher.
   */
  readonly storedApplied?: ConsistentIndex;
  readonly commitIndex: number;
  /** The index and term of the last of `entries`, or `applied` if there are none. */
  readonly last: ConsistentIndex;
  /** The consecutive entries from `applied.index + 1` on. Their data is read from the WAL files on each access. */
  readonly entries: readonly Entry[];
  /** The reason why the WAL cannot be used up to its end, if any. The last writes may then be missing. */
  readonly logProblem: string | undefined;
  /**
   * The ID of the backup history (series of backups in an archive) that the member last uploaded to, or was restored
   * from.
   */
  readonly history?: string | undefined;
  /** Set if the member's backup goes to that history. Earlier releases did not record the archive's URL. */
  readonly backup?: { readonly url?: string | undefined } | undefined;
  readonly log?: LogRuns;
  /** The highest index that the files prove the member to have had. If it is after `last`, entries are lost. */
  readonly knownIndex?: number;
  /** A description of the damage to the member's own database, if any. */
  readonly damage?: string | undefined;
  /** A description of how a damaged database was replaced. */
  readonly repair?: string | undefined;
  /** The lost data, if the database is incomplete. */
  readonly loss?: LossReport | undefined;
  /** True if the database was salvaged from a file without checksums. */
  readonly isUnverified?: boolean | undefined;
}

export interface StoppedMember extends MemberFiles {
  /**
   * Releases the shared lock that keeps a member from starting in the directory. The entries' data cannot be read after
   * that.
   */
  close(): Promise<void>;
}

type Environment = Pick<ToolEnvironment, "fileSystem" | "clock" | "logger">;
type Database = Pick<MemberFiles, "databasePath" | "applied" | "members" | "corruptIds">;

const NOTHING_LEFT = "nothing in it can be salvaged: leave it out. If its member had a --wal-dir, give that too.";

/**
 * Locks and reads a data directory. A damaged database is rebuilt or, failing that, salvaged, so the caller must check
 * `loss`. Throws ToolError if the directory is in use, or if nothing in it can be read.
 */
export async function openStoppedMember(
  environment: Environment,
  directory: string,
  options: StoppedMemberOptions,
): Promise<StoppedMember> {
  const { fileSystem } = environment;
  const dirs = dataDir(joinPath(directory), options.walDir ?? "");
  const isDirectory = (await fileSystem.stat(dirs.root))?.isDirectory === true;
  const hasDatabase = isDirectory && (await fileSystem.stat(dirs.db)) !== undefined;
  const segments = isDirectory && !hasDatabase ? await selectSegments(fileSystem, dirs.wal, undefined) : undefined;
  const lockPath = hasDatabase ? dirs.db : segments?.ok ? segments.paths.at(-1) : undefined;
  if (lockPath === undefined)
    throw new ToolError(`${goQuote(directory)} is not a data directory: it has no member/snap/db`);
  const file = await fileSystem.open(lockPath, "read");
  const segmentFiles = new SegmentFiles(fileSystem);
  const close = (): Promise<void> => runAllSteps([() => segmentFiles.close(), () => file.close()]);
  try {
    const lock = (): Promise<boolean> => file.lock({ shared: true });
    if (!(await (options.waitsForLock === true ? betweenRestarts(environment.clock, lock, Boolean) : lock())))
      throw new ToolError(`data directory ${goQuote(directory)} is in use: stop its member first`);
    const survey = await surveyDataDir({ ...environment, dirs }, { ...options, isThorough: true });
    const origin = parseOrigin(survey.markers.origin.value);
    const backup = origin?.kind === "history" && origin.isEnded !== true ? origin : undefined;
    return {
      ...(await readFiles(environment, survey, segmentFiles, options)),
      history: historyOfOrigin(origin),
      backup,
      close,
    };
  } catch (error) {
    await closeAfterFailure({ close });
    const failure = storageFailure(error);
    if (failure === undefined) throw error;
    const refusal = new ToolError(`cannot read ${goQuote(directory)}: ${failure.message}`);
    throw failure instanceof BoltDamagedError ? refusal.withHint(NOTHING_LEFT) : refusal;
  }
}

async function readFiles(
  environment: Environment,
  survey: Survey,
  segmentFiles: SegmentFiles,
  options: StoppedMemberOptions,
): Promise<MemberFiles> {
  const { dirs, readLog, log, database: facts, markers } = survey;
  const logProblem = log.state === "absent" ? `wal: ${dirs.wal}: no segment file` : log.problem;
  const missing = facts.state === "absent" ? `${dirs.db}: the file is missing` : undefined;
  const damage = facts.problem ?? missing;
  // Run the startup checks, which can find that even an intact WAL has lost entries.
  const found = assess(survey, DEFAULT_MODE);
  await requireOwnLog(survey, found, segmentFiles);
  const isOwnMark = log.owner === undefined || log.owner.memberId === markers.walMark.value?.memberId;
  const mark = isOwnMark && found.log !== "whole" ? markers.walMark.value : undefined;
  const markedIndex = mark === undefined ? 0 : Math.max(mark.heldIndex === LOST ? 0 : mark.heldIndex, mark.doubtIndex);
  // A short WAL is no concern if the database already contains the missing entries.
  const isExplained = facts.index > log.lastIndex && mark?.heldIndex !== LOST;
  const doubt = readLog === undefined || isExplained || found.log === "misplaced" ? undefined : found.logProblem;
  let database: Database = databaseOf(facts);
  if (readLog !== undefined && damage === undefined && facts.index >= log.snapshot.index) {
    const { applied, tail } = await splitLog(segmentFiles, readLog, database.applied);
    const files = filesOf(dirs, { ...database, applied }, { entries: tail, commitIndex: log.commit });
    const runs = await LogRuns.read(segmentFiles, dirs.wal, {
      fromIndex: options.keepsLog ? 0 : files.last.index,
    });
    // Accept the WAL unless a hard state or the `walMark` marker file shows that it once had a later index. In that
    // case it only seemed to end here, because zeros in its middle look like a torn write.
    if (Math.max(runs.commitIndex, markedIndex) <= files.last.index)
      return { ...files, storedApplied: database.applied, identity: log.owner, log: runs, logProblem: doubt };
  }
  const runs = await LogRuns.read(segmentFiles, dirs.wal);
  const logEnd = readLog === undefined ? runs.lastIndex : log.lastIndex;
  if (readLog !== undefined) runs.endAt(logEnd);
  let rebuilt: Rebuilt | undefined;
  if (damage !== undefined) {
    const path = await options.scratch();
    const damaged = { ...options, path: facts.problem === undefined ? undefined : facts.path };
    rebuilt = await rebuildDatabase({ environment, log: runs, path }, damaged);
    if (rebuilt === undefined)
      throw new ToolError(`cannot read ${goQuote(dirs.root)}: ${damage}`).withHint(NOTHING_LEFT);
    database = await readDatabase(environment, path);
  }
  const tail = runs.tailAfter(database.applied);
  const entries = rebuilt?.entries ?? tail?.entries ?? [];
  const files = filesOf(dirs, database, { entries, commitIndex: tail?.commitIndex ?? 0 });
  const knownIndex = Math.max(logEnd, runs.commitIndex, rebuilt?.appliedIndex ?? 0, markedIndex);
  const gap = `the data ends at entry ${files.last.index}, but the member had reached entry ${knownIndex}`;
  const isShort = files.last.index < knownIndex;
  return {
    ...files,
    identity: runs.metadata && ownerOf(runs.metadata),
    log: runs,
    knownIndex,
    logProblem: isShort ? (logProblem ?? gap) : tail?.endsLog ? doubt : (logProblem ?? doubt),
    damage,
    repair: rebuilt && `its database is damaged (${damage}), and was ${rebuilt.method}`,
    loss: rebuilt?.loss,
    isUnverified: rebuilt?.isUnverified,
  };
}

function filesOf(
  dirs: DataDir,
  database: Database,
  { entries, commitIndex }: Pick<MemberFiles, "entries" | "commitIndex">,
): MemberFiles {
  const { index, term } = entries.at(-1) ?? database.applied;
  return {
    ...database,
    dataDir: dirs.root,
    identity: undefined,
    members: withAddedMembers(database.members, entries),
    commitIndex: Math.max(database.applied.index, commitIndex),
    last: { index, term },
    entries,
    logProblem: undefined,
  };
}

async function splitLog(
  files: SegmentFiles,
  { start, contents: { log } }: IntactLog,
  stored: ConsistentIndex,
): Promise<{ applied: ConsistentIndex; tail: Entry[] }> {
  const term = stored.index === start.index ? start.term : (loggedTerm(log, stored.index) ?? 0);
  // etcd before 3.5 stores no term in the database.
  const applied = { index: stored.index, term: Math.max(stored.term, term) };
  // A follower can apply entries before its WAL has them. The WAL may then still hold a deposed leader's entries at
  // those indexes, and must not be replayed.
  return { applied, tail: term < stored.term ? [] : await files.entriesAfter(log, stored.index) };
}

/** Verifies a database and reads its consistent index and members. Throws BoltDamagedError. */
export async function readDatabase(environment: Environment, path: string): Promise<Database> {
  const facts = await surveyDatabase(environment, path, { isThorough: true });
  if (facts.state !== "intact") throw new BoltDamagedError(path, -1, -1, facts.problem ?? "the file is empty");
  return databaseOf(facts);
}

function databaseOf({ path, index, term, members, corruptIds }: DatabaseFacts): Database {
  return { databasePath: path, applied: { index, term }, members, corruptIds };
}
