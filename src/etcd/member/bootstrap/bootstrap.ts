/**
 * Builds the WAL and the in-memory storage of a Raft node from a data directory (etcd server/etcdserver/bootstrap.go).
 *
 * - Without a WAL: a member of a new cluster starts from --initial-cluster. A joining member gets the member list and
 *   the cluster ID from its peers.
 * - With a WAL: its metadata holds the member ID and the cluster ID, and the member list comes from the database. The
 *   snapshot to start from was chosen by the survey of the data directory.
 */

import { idHex, utf8 } from "../../../base/bytes.ts";
import { urlTexts } from "../../../base/go/go-url.ts";
import { closeAfterFailure, withClosing } from "../../../base/io/closing.ts";
import { Metadata } from "../../../base/proto/generated/etcdserver.ts";
import { BootstrapError } from "../../disk/bootstrap-error.ts";
import type { WalSnapshot } from "../../disk/wal/format/record-data.ts";
import type { AppliedEntry } from "../../disk/wal/opened-log.ts";
import { readEntries, type WalOutline } from "../../disk/wal/outlined-entries.ts";
import { repairWal } from "../../disk/wal/repair.ts";
import { Wal } from "../../disk/wal/wal.ts";
import type { IntactLog } from "../../disk/wal/wal-check.ts";
import type { WalOptions } from "../../disk/wal/wal-options.ts";
import { lockOf, problemText, WalDamagedError } from "../../disk/wal/wal-problem.ts";
import type { WalContents } from "../../disk/wal/wal-reader.ts";
import { MemoryStorage } from "../../raft/memory-storage.ts";
import { type Entry, type HardState, NONE, type Peer } from "../../raft/types.ts";
import type { LogPosition, WalMark } from "../../state/apply/log-outline.ts";
import { loggedTerm } from "../../state/apply/log-outline.ts";
import { learnersRefusal, staticMembers } from "../../state/membership/bootstrap-members.ts";
import { confStateOf } from "../../state/membership/conf-state-json.ts";
import type { Member } from "../../state/membership/member.ts";
import { memberText } from "../../state/membership/member.ts";
import { loadMembers, loadRemovedIds } from "../../state/membership/membership-store.ts";
import type { MemberConfig } from "../config/member-config.ts";
import { initialClusterProblem } from "../config/member-place.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { OpenDatabase } from "../member-state.ts";
import { correctMembers } from "./correct-members.ts";
import { forcedChanges, forceRefusal } from "./force-new-cluster.ts";
import { memoryStart } from "./long-log.ts";

/** The existing data from which a member restarts. A first start has none. */
export interface StoredData {
  readonly log: Pick<IntactLog, "start" | "tail" | "contents">;
  /** The last entry that the database had applied when the data directory was scanned. */
  readonly applied: LogPosition;
  /** The path of the database that came with the WAL's snapshot, if it has not yet replaced the member's database. */
  readonly receivedPath: string | undefined;
  /**
   * An index that the WAL must contain: when the data directory was scanned, both the WAL and the database had this
   * entry.
   */
  readonly requiredIndex: number;
  readonly mark: WalMark;
  /**
   * Set if the data may differ from that of the other members: it was restored or copied, or the database file was
   * replaced. Every start sets it again until `settle()` has recorded that the data is the same.
   */
  readonly proof?: { readonly cause: "restored" | "copied" | "replaced"; settle(): Promise<void> } | undefined;
}

type RestartData = Pick<StoredData, "requiredIndex" | "mark"> & { readonly log: Pick<IntactLog, "start" | "tail"> };

export interface BootstrappedRaft {
  readonly wal: Wal;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly storage: MemoryStorage;
  /** True if `storage` starts later than the newest snapshot on disk, because older applied entries were not loaded. */
  readonly hasSkippedEntries: boolean;
  readonly hardState: HardState;
  /** The members with which Raft bootstraps the log of a new cluster. Empty on a restart and for a joining member. */
  readonly peers: readonly Peer[];
  /** The members that are known before any log entry is applied. Undefined on a restart, when the database has them. */
  readonly seed: readonly Member[] | undefined;
}

/** The cluster that a member without data creates or joins. */
export interface InitialCluster {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
  readonly localId: bigint;
}

/**
 * The delay before the next WAL segment is preallocated: late enough not to slow down startup, and long before the
 * first segment is full.
 */
const NEXT_SEGMENT_AFTER_MS = 300;
const NO_HARD_STATE: HardState = { term: 0, vote: 0n, commit: 0 };

function walOptions(environment: MemberEnvironment): WalOptions {
  const { fileSystem, clock, logger, dirs, config, metrics } = environment;
  return {
    fileSystem,
    clock,
    log: logger,
    directory: dirs.wal,
    nextSegmentAfterMs: NEXT_SEGMENT_AFTER_MS,
    noSync: config.unsafeNoFsync,
    observeSync(seconds) {
      metrics.walSyncSeconds.observe(seconds);
      metrics.waits.synced(seconds * 1000);
      metrics.pace.synced(seconds * 1000, clock.now());
    },
    ...(config.walSegmentBytes === undefined ? {} : { segmentBytes: config.walSegmentBytes }),
  };
}

export async function bootstrapNew(
  environment: MemberEnvironment,
  network: { joinExisting(config: MemberConfig): Promise<InitialCluster> },
): Promise<BootstrappedRaft> {
  const { config, logger } = environment;
  const isNewCluster = config.initialClusterState === "new";
  const cluster = isNewCluster ? plannedCluster(config) : await network.joinExisting(config);
  const { localId, clusterId } = cluster;
  logger.info("starting local member", { "local-member-id": idHex(localId), "cluster-id": idHex(clusterId) });
  const metadata = Metadata.encode({ nodeID: localId, clusterID: clusterId });
  return firstStart(await Wal.create(walOptions(environment), metadata), cluster, isNewCluster);
}

/**
 * Builds the result for an empty WAL. For a new cluster, Raft writes the initial members into the log. A joining member
 * receives them with the leader's entries.
 */
function firstStart(
  wal: Wal,
  { members, clusterId, localId }: InitialCluster,
  isNewCluster: boolean,
): BootstrappedRaft {
  return {
    wal,
    memberId: localId,
    clusterId,
    storage: new MemoryStorage(),
    hasSkippedEntries: false,
    hardState: NO_HARD_STATE,
    peers: isNewCluster ? members.map((member) => ({ id: member.id, context: utf8(memberText(member)) })) : [],
    seed: members,
  };
}

function plannedCluster(config: MemberConfig): InitialCluster {
  const planned = staticMembers(config.initialCluster, config.initialClusterToken);
  if (!planned.ok) throw new BootstrapError(planned.reason);
  const local = planned.members.find((member) => member.name === config.name);
  if (local === undefined)
    throw new BootstrapError(`couldn't find local name "${config.name}" in the initial cluster configuration`, {
      problem: initialClusterProblem(config),
    });
  return { members: planned.members, clusterId: planned.clusterId, localId: local.id };
}

export async function bootstrapRestart(
  environment: MemberEnvironment,
  stored: RestartData,
  database: OpenDatabase,
): Promise<BootstrappedRaft> {
  // The startup scan read the WAL without holding its lock, so check that the WAL still has the required entry.
  const applied = { index: stored.requiredIndex, isRequired: () => true };
  const log = await openWal(walOptions(environment), stored.log, applied);
  try {
    return await restartFromLog(environment, stored, log, database);
  } catch (error) {
    await closeAfterFailure(log.wal);
    throw error;
  }
}

async function restartFromLog(
  environment: MemberEnvironment,
  { log: { start }, mark }: RestartData,
  { wal, contents }: OpenLog,
  database: OpenDatabase,
): Promise<BootstrappedRaft> {
  const { config, fileSystem, logger } = environment;
  const { log } = contents;
  const { nodeID: memberId, clusterID: clusterId } = Metadata.decode(contents.metadata);
  let hardState: HardState = knownCommitted(contents.hardState, log.changes);
  const stored = { members: loadMembers(database.backend), removedIds: loadRemovedIds(database.backend) };
  const refusal = config.forceNewCluster
    ? forceRefusal({ ...stored, memberId, entries: committedEntries(log.changes, hardState, database) })
    : undefined;
  if (refusal !== undefined) throw new BootstrapError(refusal);
  correctMembers(database, { snapshot: start, log, commit: hardState.commit }, memberId);
  const tooMany = learnersRefusal([...loadMembers(database.backend).values()], config.maxLearners);
  if (tooMany !== undefined) throw new BootstrapError(tooMany);
  // etcd applies the first entry of a new cluster while still writing it, so a crash may leave index 1 in the database
  // and an empty WAL.
  const isFirstMember = database.consistent.index === 1 && stored.members.has(memberId);
  const hasApplied = database.consistent.index > 0 && !isFirstMember;
  const hasStarted = contents.hardState !== undefined || hasApplied || start.index > 0;
  if (!hasStarted && config.initialClusterState === "new" && !config.forceNewCluster) {
    // The first start was interrupted before the WAL had its first entries and their hard state, so repeat the first
    // start. (In this case etcd never elects a leader.)
    if (config.initialCluster.size === 0)
      throw new BootstrapError(
        `the first start was cut short, and the members that discovery had found are not known: remove ${environment.dirs.root} and start again`,
      );
    const planned = plannedCluster(config);
    if (planned.localId === memberId && planned.clusterId === clusterId) return firstStart(wal, planned, true);
  }
  if (!hasStarted && isFirstMember && log.lastIndex === start.index)
    throw new BootstrapError("the first start was cut short, and the other members are not known: repeat its flags");
  const first = memoryStart({ start, log }, Math.min(database.consistent.index, hardState.commit), config);
  let entries = await readEntries(fileSystem, log, { afterIndex: first.index });
  if (config.forceNewCluster) {
    const forced = await forceNewCluster(environment, wal, { hardState, log, memberId, database });
    hardState = forced.hardState;
    entries = [...entries.filter(({ index }) => index <= forced.keptIndex), ...forced.entries];
  }
  // Persist the higher commit index. The next start ignores a snapshot of these entries unless the WAL's commit index
  // covers it.
  if (hardState.commit > (contents.hardState?.commit ?? 0)) await wal.save(hardState, []);
  logger.info(config.forceNewCluster ? "forcing restart member" : "restarting local member", {
    "cluster-id": idHex(clusterId),
    "local-member-id": idHex(memberId),
    "commit-index": hardState.commit,
  });
  // The WAL may have lost a vote in the last term that this member is known to have seen. Record a vote for itself, so
  // that it cannot vote twice in that term.
  if (mark.doubtIndex > 0 && (hardState.vote === NONE || database.consistent.term > hardState.term))
    hardState = { ...hardState, term: Math.max(hardState.term, database.consistent.term), vote: memberId };
  const storage = new MemoryStorage();
  // Raft starts with the database's configuration. Changes that the database already has are not applied to Raft again.
  const confState = confStateOf([...loadMembers(database.backend).values()]);
  storage.applySnapshot({ data: new Uint8Array(0), metadata: { confState, index: first.index, term: first.term } });
  storage.setHardState(hardState);
  if (entries.length > 0) storage.append(entries);
  const hasSkippedEntries = first.index > start.index;
  return { wal, memberId, clusterId, storage, hasSkippedEntries, hardState, peers: [], seed: undefined };
}

/** Makes the log start after `snapshot`, which is ahead of the log, as if a leader had sent that snapshot. */
export async function skipLogTo(
  options: WalOptions,
  { start, tail }: StoredData["log"],
  snapshot: WalSnapshot,
): Promise<void> {
  const { wal, contents } = await openWal(options, { start, tail }, undefined);
  const { term, vote } = contents.hardState ?? NO_HARD_STATE;
  await withClosing(wal, async () => {
    await wal.saveSnapshot(snapshot);
    const commit = snapshot.index;
    await wal.save(snapshot.term > term ? { term: snapshot.term, vote: NONE, commit } : { term, vote, commit }, []);
    await wal.sync();
  });
}

/** Fsyncs the readable part of the WAL, as every start does before it acknowledges anything. */
export async function syncLog(environment: MemberEnvironment, log: StoredData["log"]): Promise<void> {
  const { wal } = await openWal(walOptions(environment), log, undefined);
  await wal.close();
}

interface OpenLog {
  readonly wal: Wal;
  readonly contents: WalContents;
}

async function openWal(
  options: WalOptions,
  { start, tail }: Pick<IntactLog, "start" | "tail">,
  applied: AppliedEntry | undefined,
): Promise<OpenLog> {
  let opened = await Wal.open(options, start, applied, tail);
  if (!opened.ok && opened.problem.kind === "torn") {
    const repaired = await repairWal(options.fileSystem, options.directory, options.log);
    if (!repaired.ok)
      throw new BootstrapError(`failed to repair the WAL: ${problemText(repaired.problem)}`, lockOf(repaired.problem));
    options.log.info("repaired WAL", {
      path: repaired.path,
      "truncated-at": repaired.truncatedAt,
      error: "unexpected EOF",
    });
    opened = await Wal.open(options, start, applied);
  }
  if (opened.ok) return { wal: opened.wal, contents: opened.contents };
  throw new BootstrapError(
    problemText(opened.problem),
    lockOf(opened.problem) ?? { cause: new WalDamagedError(opened.problem) },
  );
}

/**
 * Raises the commit index to the second-newest configuration change. A leader accepts a change only after applying the
 * previous one, so all but the newest are committed, even if a torn write kept the entries and lost the hard state
 * after them.
 * DIVERGES: in etcd such a member may become leader with a majority of the old configuration, while another member
 * leads with a majority of the newest.
 */
function knownCommitted(hardState: HardState | undefined, changes: readonly Entry[]): HardState {
  if (hardState === undefined) return NO_HARD_STATE;
  const last = changes.at(-2);
  return { ...hardState, commit: Math.max(hardState.commit, last?.index ?? 0) };
}

/** Returns the committed entries that the database has not applied. */
function committedEntries(entries: readonly Entry[], { commit }: HardState, { consistent }: OpenDatabase): Entry[] {
  return entries.filter((entry) => entry.index > consistent.index && entry.index <= commit);
}

/**
 * Implements --force-new-cluster: appends and commits entries that remove every other member, and that add this member
 * if it is missing.
 *
 * DIVERGES: etcd drops all entries above the WAL's commit index. That can lose acknowledged writes, because a commit
 * index only reaches the disk with the next write. Here those entries are kept, as they would be if this member were
 * elected. Only an uncommitted membership change, and everything after it, is dropped.
 */
async function forceNewCluster(
  environment: MemberEnvironment,
  wal: Wal,
  input: { hardState: HardState; log: WalOutline; memberId: bigint; database: OpenDatabase },
): Promise<{ hardState: HardState; keptIndex: number; entries: readonly Entry[] }> {
  const { log } = input;
  // A change of only the commit index is not fsynced, so the database's consistent index may be higher.
  const known = Math.max(input.hardState.commit, input.database.consistent.index);
  const keptIndex = (log.changes.find(({ index }) => index > known)?.index ?? log.lastIndex + 1) - 1;
  const commit = Math.max(known, keptIndex);
  if (keptIndex < log.lastIndex) {
    environment.logger.info("discarding uncommitted WAL entries", {
      "commit-index-from-wal": commit,
      "number-of-discarded-entries": log.lastIndex - keptIndex,
    });
  }
  // A torn write may have left the first entries of a term without that term's hard state. Terms must not decrease
  // within a log.
  const term = Math.max(input.hardState.term, loggedTerm(log, log.lastIndex) ?? 0);
  const vote = term === input.hardState.term ? input.hardState.vote : NONE;
  const forced = forcedChanges({
    members: loadMembers(input.database.backend),
    entries: log.changes.filter(({ index }) => index > input.database.consistent.index && index <= keptIndex),
    memberId: input.memberId,
    term,
    commit,
    peerUrls: urlTexts(environment.config.advertisePeerUrls),
  });
  await wal.save(undefined, forced);
  return { hardState: { term, vote, commit: forced.at(-1)?.index ?? commit }, keptIndex, entries: forced };
}
