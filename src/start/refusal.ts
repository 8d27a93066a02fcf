/** Builds the error for a refused start. The error's class determines the advice that is printed for the operator. */
import { resolve } from "node:path";
import { idHex } from "../base/bytes.ts";
import { DamageError } from "../base/errors/damage-error.ts";
import { urlTexts } from "../base/go/go-url.ts";
import { sleep } from "../base/io/clock.ts";
import { changing } from "../base/text/printed-command.ts";
import { shellCommand } from "../base/text/shell-quote.ts";
import { BootstrapError } from "../etcd/disk/bootstrap-error.ts";
import { RESTORE_MARK } from "../etcd/disk/data-dir.ts";
import { quorumOf } from "../etcd/state/membership/reconfig-check.ts";
import { parseOrigin } from "../recovery/backup/lineage/origin.ts";
import { markerPath } from "../recovery/markers/marker-file.ts";
import { asidePath } from "../recovery/markers/set-aside.ts";
import { type Facts, isFaulty, type Owner } from "../recovery/rules/facts.ts";
import { findSwappedMembers, foreignText, knownVoters } from "../recovery/rules/findings.ts";
import { newlyListed } from "../recovery/rules/site.ts";
import type { Inquiry, Round } from "./inquiry.ts";
import { mayReplace, otherPeerUrls } from "./join/join-environment.ts";
import { mayBeReadmitted, recordRemoval } from "./join/readmission.ts";
import type { FormerIdentity } from "./join/set-aside.ts";
import { ListenError } from "./listeners/listeners.ts";
import { type ClusterCase, choiceCommand, recoveryStep } from "./next-step.ts";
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
export class UnusableFilesError extends BootstrapError {
  readonly clusterCase: ClusterCase;

  constructor(message: string, clusterCase: ClusterCase, options?: ErrorOptions) {
    super(message, options);
    this.clusterCase = clusterCase;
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
  misplacedWal: ({ round }) => new BootstrapError(round.found.logProblem),
  unsupportedDatabase: ({ round }) => new BootstrapError(round.found.databaseProblem),

  damagedWithoutWal: missingWalError,
  restoredPeersDial: rivalClusterError,
  erasedData: (inquiry) =>
    inquiry.round.survey.nearbyData === undefined
      ? missingWalError(inquiry)
      : new BootstrapError(inquiry.round.found.logProblem),
  backupGone: ({ round: { survey } }) =>
    new BootstrapError(
      `this member has moved its data to ${asidePath(survey.dirs.root, survey.markers.aside.value!.folder)} to restore its backup, ` +
        "but finds none to restore. Check --backup-url, its volume and --initial-cluster-from-backup. To begin an empty " +
        `cluster, run: ${shellCommand(changing`rm -f ${resolve(markerPath(survey, "aside"))}`)}`,
    ),
  emptyBesideBackup: ({ obstacle }) => new BootstrapError(obstacle),
  foundedAlready: (inquiry) =>
    inquiry.answers.founders === "known"
      ? new BootstrapError(`${nameOf(inquiry.identity)} has already been bootstrapped`)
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
  forcedElsewhere: ({ obstacle }) => new BootstrapError(obstacle),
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
  restoredWithoutPeers: ({ round, identity }) =>
    new BootstrapError(
      `${round.survey.dirs.root} was restored, but the other members still run with the data from before, and know ${nameOf(identity)}. ` +
        "To restore the cluster, stop them and restore them too. To keep their data, give this member " +
        "--join=CLIENT_URL_OF_ANOTHER_MEMBER and --join-replace, and then an empty directory",
    ),
  // DIVERGES: etcd runs a second cluster at an address that the clients of the first cluster still use.
  restoredAgainstQuorum: ({ round }) =>
    new BootstrapError(
      `${round.survey.dirs.root} was restored as a cluster of one, but the other members of its old cluster are running and have a quorum. ` +
        "To give up their data, stop them first. To keep it, give this member " +
        "--join=CLIENT_URL_OF_ANOTHER_MEMBER and --join-replace, and then an empty directory",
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
  return new UnusableFilesError(text, await findClusterCase(inquiry), { cause: new DamageError(text, place) });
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
  const { dirs } = round.survey;
  return new BootstrapError(
    `${dirs.root} has no data, but other members were restored, or run another cluster, so it founds none. ` +
      "After a restore, run the line that it has printed for this member. To join them without one, add " +
      "--join=CLIENT_URL_OF_ANOTHER_MEMBER. If they have lost their majority, use `etcdutl recover` there. " +
      "To begin an empty cluster, stop them first",
  );
}

function behindBackupError(inquiry: Inquiry): Error {
  const { environment, survey } = inquiry.round;
  const { dirs } = survey;
  const { answers, identity } = inquiry;
  if (answers.cloned === true)
    return new BootstrapError(
      `${dirs.root} is a copy of ${nameOf(identity)}, which still runs and writes to this --backup-url: give the copy another one, or none`,
    );
  const step = recoveryStep(environment.config, inquiry.backupLead!.index);
  const [cause, flag] = inquiry.round.mode.force ? ["--force-new-cluster", " without that flag"] : ["this start", ""];
  const origin = parseOrigin(survey.markers.origin.value);
  // After a restore, each side may have writes that the other lacks, and only the operator knows which ones count.
  if (!Number.isFinite(inquiry.backupLead!.index) && origin?.kind === "history")
    return new BootstrapError(
      `${inquiry.obstacle}. To go on with this directory, and leave the restored cluster's writes in the backup, run ` +
        `${choiceCommand(environment.config, origin.history)}, and start the member again. To go on with the restored ` +
        `cluster's data, and set this directory's aside, ${step}${flag}`,
    );
  return new BootstrapError(
    `${cause} would leave acknowledged writes behind: ${inquiry.obstacle}. ` +
      `To keep them, ${step}${flag}. To give them up, use another --backup-url`,
  );
}

async function foreignDatabaseError(inquiry: Inquiry): Promise<Error> {
  return new ForeignDatabaseError(foreignText(inquiry.round.survey), await findClusterCase(inquiry));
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
  const move = (root: string, pattern: string): string => {
    const target = resolve(root, `removed-${idHex(identity.memberId)}`);
    // The glob pattern stays unquoted, so that the shell expands it.
    const source = `${shellCommand(changing`mv ${resolve(root)}`)}/${pattern}`;
    return `${shellCommand(changing`mkdir ${target}`)} && ${source} ${shellCommand([target])}`;
  };
  const moves = [...(config.walDir === "" ? [] : [move(config.walDir, "*.wal")]), move(config.dataDir, "member")];
  // If its flags list no other member, the emptied member would found a second cluster, and immediately if a supervisor
  // restarts it. So the hint then asks for --join first.
  const isListed = config.join.length > 0 || config.initialCluster.size > 1;
  logger.warn("this member was removed from its cluster, and stays out", {
    reason: mayReplace(config)
      ? "no peer shows a successor with its name and peer URLs"
      : "only --join-replace lets it rejoin by itself",
    hint: mayBeReadmitted(config)
      ? "to make it a member again, delete its pod, or start it with another --join-incarnation"
      : `to make it a member again, ${isListed ? "" : "first add --join=CLIENT_URL_OF_ANOTHER_MEMBER to its flags, then "}start it after: ${moves.join(" && ")}`,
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

/** Probes the peers to find out which advice fits a member with unusable files. `next-step.ts` has the texts. */
async function findClusterCase({ round, identity }: Inquiry): Promise<ClusterCase> {
  const { environment, ports, survey, found } = round;
  const { clock, config } = environment;
  const isForeign = found.origin === "foreign";
  const own = isForeign ? { ...identity, members: [] } : identity;
  const ownUrls = urlTexts(config.advertisePeerUrls);
  const ask = async (dialers: ReadonlySet<string>): Promise<ClusterCase | undefined> => {
    if (await isRunningElsewhere(environment, own)) return "clone";
    await (round.logEnd === undefined ? sleep(clock, DIALER_URLS_WAIT_MS) : awaitListeners(environment, own));
    const lists = await memberLists(environment, [...otherPeerUrls(own.members, config), ...dialers]);
    for (const list of lists) {
      const holder = list.members.find(({ peerURLs }) => peerURLs.some((url) => ownUrls.includes(url)));
      if (holder === undefined || (own.clusterId !== 0n && list.clusterId !== own.clusterId)) continue;
      return (await hasQuorumWithout(environment, { ...list, memberId: holder.id })) ? "quorum" : "no-quorum";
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
  if (voters !== "unknown") return voters === "one" ? "alone" : "no-quorum";
  return config.initialCluster.size > 1 || config.join.length > 0 ? "no-quorum" : "unknown";
}
