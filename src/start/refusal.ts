/** Builds the error for a refused start. It carries the remedy, or for unusable files the facts that choose one. */

import { resolve } from "node:path";
import { idHex } from "../base/bytes.ts";
import { DamageError } from "../base/errors/damage-error.ts";
import { urlTexts } from "../base/go/go-url.ts";
import { sleep } from "../base/io/clock.ts";
import { remedyText, type Step, withLead } from "../base/remedy/problem.ts";
import { checkVolume, finishRestore, replaceMember } from "../base/remedy/procedures.ts";
import { changing } from "../base/text/printed-command.ts";
import { shellCommand } from "../base/text/shell-quote.ts";
import { BootstrapError, StartRefusal } from "../etcd/disk/bootstrap-error.ts";
import { RESTORE_MARK } from "../etcd/disk/data-dir.ts";
import { backupPlace, emptyMemberProblem, joinFacts, memberPlace } from "../etcd/member/config/member-place.ts";
import { quorumOf } from "../etcd/state/membership/reconfig-check.ts";
import { parseOrigin } from "../recovery/backup/lineage/origin.ts";
import { markerPath } from "../recovery/markers/marker-file.ts";
import { asidePath } from "../recovery/markers/set-aside.ts";
import { type Facts, isFaulty, type Owner } from "../recovery/rules/facts.ts";
import { findSwappedMembers, foreignText, knownVoters } from "../recovery/rules/findings.ts";
import { newlyListed } from "../recovery/rules/site.ts";
import { EMPTY_START } from "./backup-evidence.ts";
import type { Inquiry, Round } from "./inquiry.ts";
import { mayReplace, otherPeerUrls, voterEndpoints } from "./join/join-environment.ts";
import { recordRemoval } from "./join/readmission.ts";
import { placeOf } from "./join/rejoin.ts";
import { findOwnEntry } from "./join/rules/rejoin-safety.ts";
import type { FormerIdentity } from "./join/set-aside.ts";
import { ListenError } from "./listeners/listeners.ts";
import { type ClusterCase, type PeerReport, rebuildWithBackup, removalRemedy } from "./next-step.ts";
import { memberLists, PEER_RETRY_MS, probeMembers, whileListening } from "./repair/peer-search.ts";
import type { RepairEnvironment } from "./repair/repair-environment.ts";
import type { RefusingRow, Situation } from "./rules/start-table.ts";
import { hasQuorumWithout, isRunningElsewhere, OLD_ADDRESS_TIMEOUT_MS } from "./running-quorum.ts";
import { searchesForCluster } from "./start-mode.ts";

/** How long to collect the URLs of the peers that dial this member. Members dial a missing peer every 100 ms. */
const DIALER_URLS_WAIT_MS = 300;
/** How long a damaged copy waits for the other voters to start, and then for their probes, two each second. */
const LISTENERS_WAIT_MS_MAX = 10_000;
const LISTENING_MS = 2500;

/** The member's own database records that the cluster has removed the member. */
export class RecordedRemovalError extends BootstrapError {}

/**
 * The member's files cannot be used. The advice to the operator depends on the state of the other members
 * (`clusterCase`).
 */
export class UnusableFilesError extends BootstrapError implements PeerReport {
  readonly clusterCase: ClusterCase;
  readonly clientUrls: readonly string[];

  constructor(message: string, { clusterCase, clientUrls = [] }: PeerReport, options?: ErrorOptions) {
    super(message, options);
    this.clusterCase = clusterCase;
    this.clientUrls = clientUrls;
  }
}

/**
 * The database belongs to another cluster, as when a snapshot file was copied over it. An automatic repair must not
 * undo what the operator may have intended.
 */
export class ForeignDatabaseError extends UnusableFilesError {}

/** The error for each row of `start-table.ts` that refuses. */
const REFUSALS: { readonly [Row in RefusingRow]: (inquiry: Inquiry) => Error | Promise<Error> } = {
  // DIVERGES: etcd would start an empty cluster, and its clients would conclude that all their keys were deleted.
  unfinishedRestore: ({ round }) =>
    new BootstrapError(
      `${round.survey.dirs.root}${round.survey.isRestoring ? `/${RESTORE_MARK}` : ""}: a restore has failed here, or still runs: repeat it, or move the directory's contents elsewhere`,
    ),
  standbyWithoutFollow: ({ round: { survey } }) =>
    new BootstrapError(
      `${survey.dirs.root} is a standby's copy of another cluster, and takes no writes: start it with --follow again. ` +
        "To make it writable, then run `etcdctl follow promote`, which also works if the source is gone" +
        (isFaulty(survey.markers.follow)
          ? `. Its record is damaged, so if it is no standby, run: ${shellCommand(changing`rm -f ${resolve(survey.faultyMarkerPaths[0]!)}`)}`
          : ""),
    ),
  followWithoutStandby: ({ round }) =>
    new BootstrapError(
      `--follow: ${round.survey.dirs.root} has the data of a cluster, and is no standby's copy. Remove the flag to run that cluster, ` +
        "or give the standby an empty --data-dir",
    ),
  // DIVERGES: etcd runs as the member that owns the data, so two processes may vote under one ID.
  swappedData: ({ round }) => new BootstrapError(swapText(round)),
  misplacedWal: ({ round }) => new BootstrapError(round.found.logProblem!),
  unsupportedDatabase: ({ round }) => new BootstrapError(round.found.databaseProblem!),

  damagedWithoutWal: missingWalError,
  restoredPeersDial: rivalClusterError,
  erasedData: (inquiry) =>
    inquiry.round.survey.nearbyData === undefined
      ? missingWalError(inquiry)
      : new BootstrapError(inquiry.round.found.logProblem!),
  backupGone: ({ round: { survey } }) =>
    new StartRefusal(
      `this member has moved its data to ${asidePath(survey.dirs.root, survey.markers.aside.value!.folder)} to restore its backup, but finds none to restore`,
      [
        ...checkVolume("--backup-url"),
        { text: "The restore also needs --initial-cluster-from-backup." },
        {
          text: "To begin an empty cluster instead, run:",
          command: changing`rm -f ${resolve(markerPath(survey, "aside"))}`,
        },
      ],
    ),
  emptyBesideBackup: emptyBesideBackupError,
  foundedAlready: async (inquiry) =>
    inquiry.answers.founders === "known"
      ? new BootstrapError(`${nameOf(inquiry.identity)} has already been bootstrapped`, {
          problem: emptyMemberProblem(inquiry.round.environment.config, await otherClientUrls(inquiry)),
        })
      : rivalClusterError(inquiry),

  forcedOutgrown: (inquiry) =>
    new BootstrapError(
      `--force-new-cluster would split the cluster: ${inquiry.obstacle}. Start without that flag to go on with them, ` +
        "or stop them first to give up their data",
    ),
  // DIVERGES: etcd serves the old data as a cluster of one.
  earlyCopy: ({ round: { survey, mode } }) =>
    new BootstrapError(
      `${survey.dirs.root} is a copy from when this member was the only voter, but --initial-cluster now also lists ` +
        `${newlyListed(survey, mode.self!).join(", ")}. Those members may have later writes: start them, and then this ` +
        "member again. To give up their data and go on alone, start once with --force-new-cluster",
    ),

  // DIVERGES: etcd forces the new cluster, and the other members exit as removed when they next reach this member.
  forceAgainstQuorum: ({ round, identity }) =>
    new BootstrapError(
      `--force-new-cluster: the other members of the cluster of ${nameOf(identity)} are running and have a quorum. ` +
        (round.found.origin === "copied"
          ? "If this copy is to be a separate cluster, give it other --initial-advertise-peer-urls. "
          : "") +
        "Start without that flag to go on with them, or stop them first to give up their data",
    ),
  // DIVERGES: in etcd each forced member becomes a cluster of its own, with the same cluster ID.
  forcedElsewhere: ({ splitRefusal }) => splitRefusal!,
  forceBehindBackup: behindBackupError,
  forceOnDamage: unusableFilesError,

  foreignDatabase: foreignDatabaseError,
  overwrittenDatabase: foreignDatabaseError,
  removed: removedError,
  runningClone: runningCloneError,

  // DIVERGES: etcd has no backup to compare with, and serves the old data.
  olderThanBackup: behindBackupError,
  lostWal: unusableFilesError,

  outdatedDatabase: unusableFilesError,
  restoredWithoutPeers: async (inquiry) =>
    new StartRefusal(
      `${inquiry.round.survey.dirs.root} was restored, but the other members still run with the data from before, and know ${nameOf(inquiry.identity)}`,
      [
        ...withLead("To restore the cluster,", finishRestore()),
        ...withLead("To keep their data instead,", await replacement(inquiry)),
      ],
    ),
  // DIVERGES: etcd runs a second cluster at an address that the clients of the first cluster still use.
  restoredAgainstQuorum: async (inquiry) =>
    new StartRefusal(
      `${inquiry.round.survey.dirs.root} was restored as a cluster of one, but the other members of its old cluster are running and have a quorum`,
      [{ text: "To give up their data, stop them first." }, ...withLead("To keep it,", await replacement(inquiry))],
    ),
  damagedDatabase: unusableFilesError,
  standIn: runningCloneError,
};

export async function refusalOf(row: RefusingRow, inquiry: Inquiry): Promise<Error> {
  return REFUSALS[row](inquiry);
}

/**
 * Reports the most serious damage that the survey of the data directory found. Also the error for a repair that failed.
 */
export async function unusableFilesError(inquiry: Inquiry): Promise<Error> {
  const { environment, survey, found } = inquiry.round;
  const { database, log, dirs } = survey;
  // etcd logs this message in the same situation, and operators search for it.
  if (environment.config.forceNewCluster && log.state === "intact" && database.index > log.lastIndex)
    environment.logger.error("adjusted commit index is ahead of the last WAL entry", {
      "adjusted-commit-index": database.index,
      "last-wal-entry-index": log.lastIndex,
    });
  const { part, text } = found.problem!;
  const place = { part, path: part === "wal" ? dirs.wal : dirs.db, offset: -1, reason: text };
  return new UnusableFilesError(text, await askPeers(inquiry), { cause: new DamageError(text, place) });
}

/**
 * Without --force-new-cluster, another cluster's database, or the member's removal from its cluster, is reported in
 * preference to the missing WAL.
 */
function missingWalError(inquiry: Inquiry): Promise<Error> {
  const { environment, found } = inquiry.round;
  if (environment.config.forceNewCluster) return unusableFilesError(inquiry);
  if (found.origin === "foreign") return foreignDatabaseError(inquiry);
  return found.standing === "removed" ? removedError(inquiry) : unusableFilesError(inquiry);
}

/** DIVERGES: etcd founds a second cluster, which accepts writes. */
function rivalClusterError({ round }: Inquiry): Error {
  return new StartRefusal(
    `${round.survey.dirs.root} has no data, but other members were restored, or run another cluster, so it founds none`,
    [
      ...withLead("After a restore,", finishRestore()),
      ...withLead(
        "To join them without one,",
        replaceMember(memberPlace(round.environment.config), joinFacts(round.environment.config)),
      ),
      {
        text: "If they have lost their majority, `etcdctl doctor` prints how to recover them. To begin an empty cluster, stop them first.",
      },
    ],
  );
}

async function emptyBesideBackupError(inquiry: Inquiry): Promise<Error> {
  const { config } = inquiry.round.environment;
  const clientUrls = await otherClientUrls(inquiry);
  const restore = withLead("If no member has data left,", inquiry.restoreSteps!);
  const replace = withLead(
    "If its cluster has other members, and they have a quorum,",
    replaceMember(memberPlace(config), joinFacts(config, clientUrls)),
  );
  return new StartRefusal(`${config.dataDir} has no data, but --backup-url holds a backup`, [
    ...(config.initialCluster.size > 1 ? [...replace, ...restore] : [...restore, ...replace]),
    ...withLead("Do neither if its data may still be there.", checkVolume("--data-dir")),
    EMPTY_START,
  ]);
}

async function replacement(inquiry: Inquiry): Promise<Step[]> {
  const { config } = inquiry.round.environment;
  return replaceMember(memberPlace(config), joinFacts(config, await otherClientUrls(inquiry)));
}

/** Asks the members in --initial-cluster for the client URLs of the other voters in this member's cluster. */
async function otherClientUrls({ round: { environment } }: Inquiry): Promise<string[]> {
  const { config } = environment;
  const lists = await memberLists(environment, []);
  const own = lists.find(({ members }) => findOwnEntry(placeOf(config), members) !== undefined);
  return voterEndpoints(own?.members ?? [], config.name);
}

function behindBackupError(inquiry: Inquiry): Error {
  const { environment, survey } = inquiry.round;
  const { dirs } = survey;
  const { answers, identity } = inquiry;
  if (answers.cloned === true)
    return new BootstrapError(
      `${dirs.root} is a copy of ${nameOf(identity)}, which still runs and writes to this --backup-url: give the copy another one, or none`,
    );
  const archivedIndex = inquiry.backupLead!.index;
  const [cause, flag] = inquiry.round.mode.force ? ["--force-new-cluster", " without that flag"] : ["this start", ""];
  const rebuild = rebuildWithBackup(environment.config, { archivedIndex, isAlone: true });
  const start = { text: `Then start the member again${flag}.` };
  const origin = parseOrigin(survey.markers.origin.value);
  // After a restore, each side may have writes that the other lacks, and only the operator knows which ones count.
  if (!Number.isFinite(archivedIndex) && origin?.kind === "history")
    return new StartRefusal(inquiry.obstacle!, [
      { text: "Each side may have writes that the other lacks, so choose one." },
      {
        text: "To go on with this directory, and leave the restored cluster's writes in the backup, run:",
        command: changing`etcdutl backup choose ${backupPlace(environment.config)!.url} --history=${origin.history}`,
      },
      ...withLead("To go on with the restored cluster's data, and set this directory's aside,", rebuild),
      start,
    ]);
  return new StartRefusal(`${cause} would leave acknowledged writes behind: ${inquiry.obstacle}`, [
    ...withLead("To keep them,", rebuild),
    start,
    { text: "To give them up, use another --backup-url." },
  ]);
}

async function foreignDatabaseError(inquiry: Inquiry): Promise<Error> {
  return new ForeignDatabaseError(foreignText(inquiry.round.survey), await askPeers(inquiry));
}

async function removedError({ round, identity }: Inquiry): Promise<Error> {
  const { environment, survey, memory } = round;
  await recordAndLogRemoval(environment, identity);
  const text = `${nameOf(identity)} has been permanently removed from the cluster; its data directory (${survey.dirs.root}) must be removed`;
  return memory.isRemoved === true ? memory.failure! : new RecordedRemovalError(text);
}

/** DIVERGES: in etcd, both processes act as the same member, and take over each other's peer connections. */
function runningCloneError(inquiry: Inquiry): Error | Promise<Error> {
  const { round, identity } = inquiry;
  const { found, survey } = round;
  const { dirs } = survey;
  if (found.log === "lost" || found.database === "damaged") return unusableFilesError(inquiry);
  return new BootstrapError(
    `${dirs.root} is a copy of ${nameOf(identity)}, which still runs. To run the copy as a cluster of its own, start it once ` +
      "with --force-new-cluster. To move the member here, stop the original first, and copy it again",
  );
}

function nameOf({ memberId }: Owner): string {
  return `member ${idHex(memberId)}`;
}

function swapText({ survey: facts, mode, environment: { config } }: Round): string {
  const { owner, described } = findSwappedMembers(facts, mode)!;
  const [ownerName, name] = [owner.name || idHex(owner.id), described.name].map((text) => JSON.stringify(text));
  const folders = config.walDir === "" ? facts.dirs.member : `${facts.dirs.member} and the files in ${facts.dirs.wal}`;
  return (
    `${facts.dirs.root} holds the data of member ${ownerName}, but this member's name and peer URLs are those of member ${name}. ` +
    `After a restore with the wrong name, move ${folders} elsewhere, and run the line with ` +
    `${shellCommand([`--member=${described.name}`])} that the restore has printed. Otherwise give ${name} its own data ` +
    `directory. If ${ownerName} has moved here and runs nowhere else, start it under its own name`
  );
}

export function repairHint({ repairs }: Situation, facts: Facts): string | undefined {
  if (repairs !== "spent") return undefined;
  const { repairs: record } = facts.markers;
  const past = isFaulty(record)
    ? "the record of its repairs is damaged"
    : `it was repaired ${record.value?.repairs.length} times within 24 hours`;
  return `${past}: replace the disk, or allow more with ${shellCommand(changing`rm ${resolve(markerPath(facts, "repairs"))}`)}`;
}

async function recordAndLogRemoval(environment: RepairEnvironment, identity: Owner): Promise<void> {
  const { config, logger } = environment;
  if (!searchesForCluster(config)) return;
  await recordRemoval(environment, identity);
  logger.warn("this member was removed from its cluster, and stays out", {
    reason: mayReplace(config)
      ? "no peer shows a successor with its name and peer URLs"
      : "only --join-replace lets it rejoin by itself",
    hint: remedyText(await removalRemedy(config, environment)),
  });
}

/** Keeps a damaged copy's port open until the other voters have had time to ask where its log ends. */
async function awaitListeners(environment: RepairEnvironment, { memberId, members }: FormerIdentity): Promise<void> {
  const { clock } = environment;
  const others = members.filter(({ id, isLearner }) => id !== memberId && !isLearner);
  for (const endMs = clock.now() + LISTENERS_WAIT_MS_MAX; clock.now() < endMs; await sleep(clock, PEER_RETRY_MS)) {
    const states = [...(await probeMembers(environment, others, OLD_ADDRESS_TIMEOUT_MS)).values()];
    if (states.filter(({ kind }) => kind === "member").length >= quorumOf(others.length + 1))
      return await sleep(clock, LISTENING_MS);
  }
}

/** Probes the peers to find out which advice fits a member with unusable files. `next-step.ts` chooses the steps. */
async function askPeers({ round, identity }: Inquiry): Promise<PeerReport> {
  const { environment, ports, survey, found } = round;
  const { clock, config } = environment;
  const isForeign = found.origin === "foreign";
  const own = isForeign ? { ...identity, members: [] } : identity;
  const ownUrls = urlTexts(config.advertisePeerUrls);
  const ask = async (dialers: ReadonlySet<string>): Promise<PeerReport | undefined> => {
    if (await isRunningElsewhere(environment, own)) return { clusterCase: "clone" };
    await (round.logEnd === undefined ? sleep(clock, DIALER_URLS_WAIT_MS) : awaitListeners(environment, own));
    const lists = await memberLists(environment, [...otherPeerUrls(own.members, config), ...dialers]);
    for (const list of lists) {
      const holder = list.members.find(({ peerURLs }) => peerURLs.some((url) => ownUrls.includes(url)));
      if (holder === undefined || (own.clusterId !== 0n && list.clusterId !== own.clusterId)) continue;
      const hasQuorum = await hasQuorumWithout(environment, { ...list, memberId: holder.id });
      return { clusterCase: hasQuorum ? "quorum" : "no-quorum", clientUrls: voterEndpoints(list.members, holder.name) };
    }
    return undefined;
  };
  ports.release();
  // If another process has taken the peer port meanwhile, ignore that error: reporting the refusal matters more.
  const seen = await whileListening(environment, ask).catch((error: unknown) =>
    error instanceof ListenError ? undefined : Promise.reject(error),
  );
  if (seen !== undefined) return seen;
  const voters = knownVoters(survey, found);
  if (voters !== "unknown") return { clusterCase: voters === "one" ? "alone" : "no-quorum" };
  return { clusterCase: config.initialCluster.size > 1 || config.join.length > 0 ? "no-quorum" : "unknown" };
}
