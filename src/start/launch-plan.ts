/**
 * Turns the decision to run the member into the arguments of `runMember()`, and into the background jobs that complete
 * the start.
 *
 * With --join or --initial-cluster-state=auto, an empty member first searches for its cluster (`cluster-search.ts`): it
 * adds itself to a running cluster, or agrees with the other initial members on a new one.
 */

import { assert } from "../base/assert.ts";
import { idHex } from "../base/bytes.ts";
import { ignoreFileError } from "../base/io/discard.ts";
import { BootstrapError } from "../etcd/disk/bootstrap-error.ts";
import { makeDurableDirectory } from "../etcd/disk/data-dir.ts";
import type { StoredData } from "../etcd/member/bootstrap/bootstrap.ts";
import type { MemberConfig } from "../etcd/member/config/member-config.ts";
import { emptyMemberProblem } from "../etcd/member/config/member-place.ts";
import type { MemberNetwork } from "../etcd/member/member-parts.ts";
import type { MaintenanceAction } from "../etcd/member/metrics/maintenance-metrics.ts";
import { RESTORE_TERM } from "../etcd/state/apply/log-outline.ts";
import type { StandbySetup } from "../features/standby/feature.ts";
import { readMarker, removeMarker, writeMarker } from "../recovery/markers/marker-file.ts";
import { updateRecord } from "../recovery/markers/member-record.ts";
import { isFaulty } from "../recovery/rules/facts.ts";
import type { BootstrapProposal } from "../recovery/rules/markers.ts";
import { type FollowRecord, type NewcomerRecord, NO_SOURCE } from "../recovery/rules/markers.ts";
import type { Repair } from "../recovery/rules/repair-plan.ts";
import { absenceWatch, isWitnessedMove } from "./absence-watch.ts";
import type { Inquiry, Round } from "./inquiry.ts";
import { markSnapshotUsed } from "./join/first-state.ts";
import { formerAlarmsJob } from "./join/former-alarms.ts";
import { mayReplace, voterEndpoints } from "./join/join-environment.ts";
import { incarnationJob } from "./join/readmission.ts";
import { successorWatch } from "./join/rejoin.ts";
import { rejoinCheck } from "./join/rejoin-check.ts";
import { requireNoRival } from "./join/rival-check.ts";
import { hasRun } from "./join/rules/newcomer.ts";
import { SelfPromotion } from "./join/self-promotion.ts";
import { proofCause } from "./rules/start-doubt.ts";
import type { Launch } from "./rules/start-table.ts";
import type { RunningMember } from "./running-member.ts";
import { forcedRivalError } from "./running-quorum.ts";
import { searchesForCluster } from "./start-mode.ts";
import { doubtJob } from "./vote-doubt.ts";

export interface LaunchPlan {
  /** The configuration, with the initial cluster state and cluster token that this start has determined. */
  readonly config: MemberConfig & { readonly givenClusterToken?: string };
  /**
   * Wraps the requests with which an empty member finds its cluster, so that a cluster that this start has already
   * joined is not queried again.
   */
  network(usual: MemberNetwork): MemberNetwork;
  readonly stored: StoredData | undefined;
  readonly standby: StandbySetup | undefined;
  readonly repairs: readonly Repair[];
  /**
   * Adds the background jobs to the member and updates the markers. Must be called in the turn in which the member was
   * created, and resolve before it starts. Clients are served once `ready` resolves.
   */
  attach(
    running: Pick<RunningMember, "member" | "corruption" | "absences">,
  ): Promise<{ readonly ready: Promise<void> }>;
}

/** `hasForceFlag`: --force-new-cluster is set, even if this start ignores it. */
export async function planLaunch(launch: Launch, inquiry: Inquiry, hasForceFlag: boolean): Promise<LaunchPlan> {
  const { environment, survey, found, memory } = inquiry.round;
  const { config, logger } = environment;
  const { markers } = survey;
  const { search } = inquiry;
  const isFirstStart = launch === "found" || launch === "join";
  // This is the first change of the member's record, since any change replaces a damaged record.
  const follow = await prepareFollowing(inquiry.round, isFirstStart);
  const stored = isFirstStart ? undefined : await storedData(launch, inquiry.round);
  const proposal =
    stored === undefined ? (search?.kind === "start" ? search.proposal : undefined) : markers.bootstrap.value?.proposal;
  const actions = [...(memory.actions ?? []), ...(search?.actions ?? [])];
  if (search?.kind === "start") {
    logger.info("starting a new cluster", { reason: "every initial member has confirmed that it is empty" });
    actions.push("bootstrap");
  }
  if (stored !== undefined && environment.snapshot !== undefined && searchesForCluster(config) && actions.length === 0)
    logger.warn("ignoring --initial-cluster-from-snapshot", { reason: "this member has data" });
  const erasedId = found.log === "erased" ? markers.walMark.value?.memberId : undefined;
  // An old WAL mark would count as evidence that the new WAL has lost entries.
  if (launch === "found" && markers.walMark.state !== "absent") await removeMarker(environment, "walMark");
  if (isFirstStart) await updateRecord(environment, { claim: undefined, copy: undefined, unproven: undefined });
  const state =
    proposal === undefined
      ? ({ initialClusterState: "existing" } as const)
      : ({
          initialClusterState: "new",
          initialClusterToken: proposal.token,
          givenClusterToken: config.initialClusterToken,
        } as const);
  const joined = search?.kind === "joined" ? search.cluster : undefined;
  const hasMark = markers.walMark.state !== "absent";
  const isConfirmed = launch === "restart" && (survey.isVouched || (await confirmMove(inquiry.round)));
  const newcomer = newcomerOf(launch, inquiry);
  const outcome: Outcome = { proposal, actions, hasForceFlag, isConfirmed, newcomer };
  const identity = follow && { initialClusterToken: follow.token };
  return {
    config: searchesForCluster(config) ? { ...config, ...state } : { ...config, ...identity },
    network: (usual) => ({
      ...usual,
      // Skip the usual check of the initial cluster settings: this member has searched for its cluster instead.
      ...(searchesForCluster(config) ? { verifyFirstStart: async () => config.initialCluster } : {}),
      async joinExisting(planned) {
        const cluster = joined ?? (await usual.joinExisting(planned));
        if (cluster.localId === erasedId)
          throw new BootstrapError(`member ${idHex(erasedId)} has already been bootstrapped, and has lost its data`, {
            problem: emptyMemberProblem(config, voterEndpoints(cluster.members, config.name)),
          });
        // DIVERGES: etcd lets a member that has lost its data vote under its old ID at once.
        const voters = cluster.members.filter(({ id, isLearner }) => id !== cluster.localId && !isLearner);
        if (hasRun(cluster.localId, cluster.members)) outcome.newcomer = { formerVoters: voters.map(({ id }) => id) };
        await updateRecord(environment, { newcomer: outcome.newcomer });
        if (hasMark) await removeMarker(environment, "walMark");
        return cluster;
      },
    }),
    stored,
    standby: follow && { record: follow, environment },
    repairs: markers.repairs.value?.repairs ?? [],
    attach: createAttach(inquiry, outcome),
  };
}

async function storedData(launch: Launch, { environment, survey, found }: Round): Promise<StoredData> {
  const { readLog, database, log, dirs } = survey;
  assert(readLog !== undefined && found.mark !== undefined, "a member restarts on an intact log");
  // With --force-new-cluster the operator has chosen this WAL, even if it lacks entries.
  const mark = launch === "force" ? { ...found.mark, heldIndex: 0, receivedIndex: 0 } : found.mark;
  if (launch === "force" && found.logProblem !== undefined)
    environment.logger.warn("--force-new-cluster goes on with a WAL that may lack writes", {
      reason: found.logProblem,
    });
  if (launch === "restart" && found.log === "doubtful")
    environment.logger.warn("this member does not vote until it has caught up with a leader", {
      reason: found.logProblem,
    });
  // Persist the WAL mark before the WAL grows, because new entries hide the signs of missing ones. A failed write is
  // ignored: a full disk also keeps the WAL from growing.
  if (mark.doubtIndex > 0 || launch === "force") await writeMarker(environment, "walMark", mark).catch(ignoreFileError);
  const cause = proofCause(survey, found);
  const settle = (): Promise<void> => removeMarker(environment, "unproven").catch(ignoreFileError);
  if (cause !== undefined) await writeMarker(environment, "unproven", cause).catch(ignoreFileError);
  return {
    log: { start: readLog.start, tail: readLog.tail, contents: readLog.contents },
    applied: { index: database.index, term: database.term },
    receivedPath: database.path === dirs.db ? undefined : database.path,
    requiredIndex: Math.min(database.index, log.lastIndex),
    mark,
    proof: cause && { cause, settle },
  };
}

/** The confirmation is recorded, because a peer forgets what it has seen as soon as the member runs. */
async function confirmMove(round: Round): Promise<boolean> {
  const { environment, survey, found } = round;
  if (survey.markers.copy.value === "moved") return found.log === "whole";
  if (!(await isWitnessedMove(round))) return false;
  environment.logger.info(
    "the data directory was moved; a peer confirms that this member has not run since it stopped",
  );
  await writeMarker(environment, "copy", "moved").catch(ignoreFileError);
  return true;
}

/** A member is a newcomer from a start without a log of its cluster until it has caught up (`newcomer.ts`). */
function newcomerOf(launch: Launch, { round, isNew, search }: Inquiry): NewcomerRecord | undefined {
  const {
    survey: { markers, readLog, log },
    found,
  } = round;
  // Members that have agreed on a new cluster have new IDs.
  if (launch === "found") return isNew || search !== undefined ? undefined : { formerVoters: [] };
  if (launch !== "restart" || found.standing !== "member") return undefined;
  // The log of a restored member, or of an interrupted first start, has only the entries that add the members.
  const isUnused = log.lastIndex > 0 && (readLog?.contents.hardState?.term ?? 0) <= RESTORE_TERM;
  return markers.newcomer.value ?? (isUnused ? { formerVoters: [] } : undefined);
}

interface Outcome {
  readonly proposal: BootstrapProposal | undefined;
  readonly actions: readonly MaintenanceAction[];
  readonly hasForceFlag: boolean;
  readonly isConfirmed: boolean;
  /** A joining member sets this once it has the member list. */
  newcomer: NewcomerRecord | undefined;
}

/** The result must not refer to the round, whose survey holds the WAL's entries in memory. */
function createAttach({ round, backupLead, identity }: Inquiry, outcome: Outcome): LaunchPlan["attach"] {
  const { environment, found } = round;
  const { config, admin, logger } = environment;
  const { database, markers, faultyMarkerPaths } = round.survey;
  const { proposal, actions, hasForceFlag, isConfirmed } = outcome;
  const doubts = { facts: { database }, found, archivedIndex: backupLead?.index ?? 0, isConfirmed };
  return async ({ member, corruption, absences }) => {
    const isAlone = member.state.cluster.members().length === 1;
    const newcomer = isAlone && outcome.newcomer?.formerVoters.length === 0 ? undefined : outcome.newcomer;
    if (!config.forceNewCluster) member.features.add(doubtJob(environment, member, { ...doubts, newcomer }));
    member.features.add(absenceWatch(environment, member, absences));
    // The decision has taken the damage into account. The WAL mark and the record are written again.
    for (const path of faultyMarkerPaths) logger.warn("a marker file is damaged; check the disk", { path });
    if (isFaulty(markers.repairs)) await removeMarker(environment, "repairs").catch(ignoreFileError);
    const forced = hasForceFlag ? member.memberId : undefined;
    await updateRecord(environment, { newcomer, forced }).catch(ignoreFileError);
    member.features.add(rejoinCheck(member, config, searchesForCluster(config) ? admin : undefined));
    // Members that are forced at the same time have not seen each other so far. Once they run, their peer ports
    // respond.
    const requireNoSplit = async (): Promise<void> => {
      const refusal = config.forceNewCluster ? await forcedRivalError(environment, identity) : undefined;
      if (refusal !== undefined) throw refusal;
    };
    if (!searchesForCluster(config)) return { ready: member.ready.then(requireNoSplit) };
    for (const action of actions) member.metrics.maintenance.count(action);
    // A learner would reject client requests, so the member is ready only after its promotion to voter.
    const promotion = new SelfPromotion(environment, member, () => corruption.compareWithVoters());
    member.features.add(promotion, mayReplace(config) ? successorWatch(environment, member) : undefined);
    // Read the rejoin marker again: the search for the cluster may have written it after the survey.
    const { value: record } = await readMarker(environment, "rejoin");
    if (record?.clusterId === member.clusterId) member.features.add(formerAlarmsJob(environment, member, record));
    else if (record !== undefined) await removeMarker(environment, "rejoin");
    const isPod = config.joinIncarnation !== "";
    if (isPod) member.features.add(await incarnationJob(environment, member, actions.length > 0));
    const ready =
      isPod && actions.length === 0
        ? promotion.voting.then(() => requireNoRival(environment, member))
        : promotion.voting.then(requireNoSplit);
    if (proposal === undefined) return { ready };
    await markSnapshotUsed(environment, proposal);
    await writeMarker(environment, "bootstrap", { proposal, hasRun: true });
    return { ready: ready.then(() => removeMarker(environment, "bootstrap")).catch(ignoreFileError) };
  };
}

/**
 * Resolves to the `follow` record if the member is to run as a standby. The record is made durable before the WAL is
 * created, so a standby's data never exists without it.
 */
async function prepareFollowing(
  { environment, survey }: Round,
  isFirstStart: boolean,
): Promise<FollowRecord | undefined> {
  const { config, fileSystem, dirs, logger } = environment;
  const marker = survey.markers.follow;
  if (config.follow.length === 0) {
    if (marker.state !== "absent") await removeMarker(environment, "follow").catch(ignoreFileError);
    return undefined;
  }
  if (marker.value?.phase === "promoted" && !isFirstStart) {
    logger.warn("ignoring --follow", { reason: "this member was promoted; remove the flag" });
    return undefined;
  }
  if (marker.value !== undefined && !isFirstStart) return marker.value;
  await makeDurableDirectory(fileSystem, dirs.root, true);
  await makeDurableDirectory(fileSystem, dirs.member);
  // Use a random cluster token. With default flags, the standby would get the same cluster ID as the cluster that it
  // replicates, or as its own earlier data that the operator has discarded.
  const record: FollowRecord = isFirstStart
    ? { ...NO_SOURCE, hasUsers: false, accessLevel: 0, token: `standby-${environment.random.integer(2 ** 32)}` }
    : { ...NO_SOURCE, phase: "stopped", reason: `${survey.faultyMarkerPaths[0]} is damaged` };
  await writeMarker(environment, "follow", record);
  return record;
}
