/**
 * Reads the data directory of a stopped member, etcd's or ours, without changing it.
 *
 *   WAL:  ... | applied to the database | committed | perhaps committed |
 *                                       ^ applied   ^ commitIndex       ^ last
 *
 * The commit index reaches the disk only with the next write, so the last part usually holds acknowledged writes.
 */
import { goQuote } from "../../base/go/go-quote.ts";
import { databaseFileName } from "../../codec/snap/snapshot-file.ts";
import { loadAlarms } from "../../core/alarm/alarm-store.ts";
import { type ConsistentIndex, loadConsistentIndex } from "../../core/apply/consistent-index.ts";
import { parseConfChangeContext } from "../../core/membership/conf-change-context.ts";
import type { Member } from "../../core/membership/member.ts";
import { loadMembers } from "../../core/membership/membership-store.ts";
import { closeAfterFailure, withClosing } from "../../io/closing.ts";
import type { FileSystem } from "../../io/file-system.ts";
import { Metadata } from "../../proto/generated/etcdserver.ts";
import { ConfChange, type Entry, EntryType } from "../../proto/generated/raft.ts";
import { AlarmType } from "../../proto/generated/rpc.ts";
import { OfflineBolt } from "../../storage/bolt/offline.ts";
import { type DataDir, dataDir } from "../../storage/data-dir.ts";
import { newestSnapshotEntry } from "../../storage/wal/newest-snapshot.ts";
import { problemText } from "../../storage/wal/wal-problem.ts";
import { readWal, type WalContents, type WalStart } from "../../storage/wal/wal-reader.ts";
import { historyOfOrigin, loadOrigin } from "../lineage/origin.ts";
import { joinPath, storageFailure, type ToolEnvironment, ToolError } from "../tool-environment.ts";

export interface StoppedMemberOptions {
  /** The member's `--wal-dir`, if it had one. */
  readonly walDir?: string | undefined;
}

export interface MemberFiles {
  readonly dataDir: string;
  /** `member/snap/db`, or a newer database that was received from the leader and not yet installed. */
  readonly databasePath: string;
  /** From the WAL; undefined if that is unreadable. */
  readonly identity: { readonly memberId: bigint; readonly clusterId: bigint } | undefined;
  /** The members in the database, and those that `entries` add. */
  readonly members: readonly Member[];
  /** The members for which the database records a CORRUPT alarm. */
  readonly corruptIds: readonly bigint[];
  readonly applied: ConsistentIndex;
  readonly commitIndex: number;
  /** The last of `entries`, or `applied` if there are none. */
  readonly last: ConsistentIndex;
  /** Consecutive, from `applied.index + 1`. */
  readonly entries: readonly Entry[];
  /** Why the WAL cannot be used. The database alone may lack the last writes. */
  readonly logProblem: string | undefined;
  /** The backup history that the member last shipped to, or was restored from. */
  readonly history?: string | undefined;
}

export interface StoppedMember extends MemberFiles {
  /** Releases the shared lock that keeps a member from starting in the directory. */
  close(): Promise<void>;
}

type Environment = Pick<ToolEnvironment, "fileSystem" | "clock">;
type Database = Pick<MemberFiles, "databasePath" | "applied" | "members" | "corruptIds">;
type Log = WalContents & { readonly start: WalStart };

const LOG_START: WalStart = { index: 0, term: 0 };

/** Throws ToolError if the directory is in use, or its database is missing or damaged. */
export async function openStoppedMember(
  environment: Environment,
  directory: string,
  options: StoppedMemberOptions = {},
): Promise<StoppedMember> {
  const { fileSystem } = environment;
  const dirs = dataDir(joinPath(directory), options.walDir ?? "");
  if ((await fileSystem.stat(dirs.root))?.isDirectory !== true || (await fileSystem.stat(dirs.db)) === undefined)
    throw new ToolError(`${goQuote(directory)} is not a data directory: it has no member/snap/db`);
  const file = await fileSystem.open(dirs.db, "read");
  try {
    if (!(await file.lock({ shared: true })))
      throw new ToolError(`data directory ${goQuote(directory)} is in use: stop its member first`);
    const history = historyOfOrigin(await loadOrigin(fileSystem, dirs.root));
    return { ...(await readFiles(environment, dirs)), history, close: () => file.close() };
  } catch (error) {
    await closeAfterFailure(file);
    const failure = storageFailure(error);
    throw failure === undefined ? error : new ToolError(`cannot read ${goQuote(directory)}: ${failure.message}`);
  }
}

async function readFiles(environment: Environment, dirs: DataDir): Promise<MemberFiles> {
  let database = await readDatabase(environment, dirs.db);
  const log = await readLog(environment.fileSystem, dirs.wal);
  if (typeof log === "string") return withoutLog(dirs, database, log);
  const received = `${dirs.snap}/${databaseFileName(log.start.index)}`;
  if (database.applied.index < log.start.index && (await environment.fileSystem.stat(received)) !== undefined)
    database = await readDatabase(environment, received);
  const { nodeID: memberId, clusterID: clusterId } = Metadata.decode(log.metadata);
  const identity = { memberId, clusterId };
  if (database.applied.index < log.start.index) {
    const gap = `the database ends at entry ${database.applied.index}, and the WAL resumes after ${log.start.index}`;
    return { ...withoutLog(dirs, database, gap), identity };
  }
  const { applied, tail: entries } = splitLog(log, database.applied);
  const commitIndex = Math.max(applied.index, log.hardState?.commit ?? 0);
  const { index, term } = entries.at(-1) ?? applied;
  return {
    ...database,
    dataDir: dirs.root,
    identity,
    members: withAddedMembers(database.members, entries),
    applied,
    commitIndex,
    last: { index, term },
    entries,
    logProblem: undefined,
  };
}

function withoutLog(dirs: DataDir, database: Database, logProblem: string): MemberFiles {
  const last = database.applied;
  return {
    ...database,
    dataDir: dirs.root,
    identity: undefined,
    commitIndex: last.index,
    last,
    entries: [],
    logProblem,
  };
}

function splitLog(log: Log, stored: ConsistentIndex): { applied: ConsistentIndex; tail: Entry[] } {
  const count = stored.index - log.start.index;
  const loggedTerm = count === 0 ? log.start.term : (log.entries[count - 1]?.term ?? 0);
  // etcd before 3.5 stores no term in the database.
  const applied = { index: stored.index, term: Math.max(stored.term, loggedTerm) };
  // A follower can apply entries before its WAL has them. A deposed leader's entries may then still be in their place.
  return { applied, tail: loggedTerm < stored.term ? [] : log.entries.slice(count) };
}

export async function readDatabase({ fileSystem, clock }: Environment, path: string): Promise<Database> {
  const database = await OfflineBolt.open({ fileSystem, clock, path, lock: false });
  return await withClosing(database, async () => ({
    databasePath: path,
    applied: loadConsistentIndex(database.reader),
    members: [...loadMembers(database.reader).values()],
    corruptIds: loadAlarms(database.reader).flatMap(({ alarm, memberID }) =>
      alarm === AlarmType.CORRUPT ? memberID : [],
    ),
  }));
}

/** The WAL after its newest snapshot record, or the reason why it is unreadable. A torn last write is ignored. */
async function readLog(fileSystem: FileSystem, directory: string): Promise<Log | string> {
  const newest = await newestSnapshotEntry(fileSystem, directory, LOG_START);
  if (!newest.ok) return problemText(newest.problem);
  const start = newest.snapshot ?? LOG_START;
  if (newest.tail !== undefined) return { ...newest.tail.collector.contents(), start };
  const read = await readWal(fileSystem, directory, start);
  return read.ok ? { ...read.contents, start } : problemText(read.problem);
}

function withAddedMembers(stored: readonly Member[], entries: readonly Entry[]): Member[] {
  const members = [...stored];
  for (const { type, data } of entries) {
    if (type !== EntryType.EntryConfChange) continue;
    const added = parseConfChangeContext(ConfChange.decode(data).context)?.member;
    if (added !== undefined && !members.some(({ id }) => id === added.id)) members.push(added);
  }
  return members;
}
