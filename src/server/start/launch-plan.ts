/**
 * Turns the decision to run the member into the arguments of `runMember()`, and into the background jobs that complete
 * the start.
 *
 * Marker files are small files that etcd-ts keeps in the data directory (`markers.ts`). One is the WAL mark, which
 * records how far the WAL has reached, so that a start can detect lost entries. The survey is the read-only examination
 * of the data directory on which the decision was based. With --join or --initial-cluster-state=auto, an empty member
 * first searches for its cluster (`cluster-search.ts`): it adds itself to a running cluster, or agrees with the other
 * initial members on a new one.
 */

import { assert } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import type { BootstrapProposal } from "../../core/membership/bootstrap-step.ts";
import type { DoubtOptions } from "../../core/raft/doubt.ts";
import type { Repair } from "../../core/repair/repair-plan.ts";
import { isFaulty, type Markers } from "../../core/start/facts.ts";
import { type FollowRecord, type MarkerValues, NO_SOURCE } from "../../core/start/markers.ts";
import type { Launch } from "../../core/start/start-table.ts";
import { ignoreFileError } from "../../io/discard.ts";
import { DISPLACED_SUFFIX } from "../../io/file-system.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { makeDurableDirectory } from "../../storage/data-dir.ts";
import { markerPath, readMarker, removeMarker, writeMarker } from "../../storage/marker-file.ts";
import { Follower } from "../cluster/follow/follower.ts";
import { markSnapshotUsed } from "../cluster/join/first-state.ts";
import { formerAlarmsJob } from "../cluster/join/former-alarms.ts";
import { mayReplace } from "../cluster/join/join-environment.ts";
import { incarnationJob } from "../cluster/join/readmission.ts";
import { successorWatch } from "../cluster/join/rejoin.ts";
import { rejoinCheck } from "../cluster/join/rejoin-check.ts";
import { requireNoRival } from "../cluster/join/rival-check.ts";
import { SelfPromotion } from "../cluster/join/self-promotion.ts";
import type { RepairEnvironment } from "../cluster/repair/repair-environment.ts";
import type { MemberConfig } from "../config/member-config.ts";
import type { StoredData } from "../member/bootstrap/bootstrap.ts";
import type { MemberNetwork } from "../member/member-parts.ts";
import type { MaintenanceAction } from "../member/metrics/maintenance-metrics.ts";
import type { Inquiry, Round } from "./inquiry.ts";
import type { RunningMember } from "./running-member.ts";
import { hasOwnUrl } from "./running-quorum.ts";
import { searchesForCluster } from "./start-flags.ts";

/** The number of election timeouts for which a member with a copied data directory waits to hear from all voters. */
const COPY_WAIT_ELECTION_TIMEOUTS = 5;

export interface LaunchPlan {
  /** The configuration, with the initial cluster state and cluster token that this start has determined. */
  readonly config: MemberConfig & { readonly givenClusterToken?: string };
  /**
   * Wraps the requests with which an empty member finds its cluster, so that a cluster that this start has already
   * joined is not queried again.
   */
  network(usual: MemberNetwork): MemberNetwork;
  readonly stored: StoredData | undefined;
  readonly repairs: readonly Repair[];
  /**
   * Adds the background jobs to the member and updates the marker files. Must resolve before the member starts. Clients
   * are served once `ready` resolves.
   */
  attach(running: Pick<RunningMember, "member" | "corruption">): Promise<{ readonly ready: Promise<void> }>;
}

/** `hasForceFlag`: --force-new-cluster is set, even if this start ignores it. */
export async function planLaunch(launch: Launch, inquiry: Inquiry, hasForceFlag: boolean): Promise<LaunchPlan> {
  const { environment, survey, found, memory } = inquiry.round;
  const { config, logger } = environment;
  const { markers } = survey;
  const { search } = inquiry;
  const stored = launch === "found" || launch === "join" ? undefined : await storedData(launch, inquiry.round);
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
  const follow = await prepareFollowing(inquiry.round, stored === undefined);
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
          throw new BootstrapError(`member ${idHex(erasedId)} has already been bootstrapped, and has lost its data`);
        if (hasMark) await removeMarker(environment, "walMark");
        return cluster;
      },
    }),
    stored,
    repairs: markers.repairs.value?.repairs ?? [],
    attach: createAttach(environment, { markers, proposal, actions, follow, hasForceFlag }),
  };
}

async function storedData(launch: Launch, { environment, survey, found }: Round): Promise<StoredData> {
  const { readLog, database, log, dirs } = survey;
  assert(readLog !== undefined && found.mark !== undefined, "a member restarts on an intact log");
  assert(found.mark.doubtIndex > 0 === (launch === "catch-up"), "a member whose log is in doubt has no vote");
  // With --force-new-cluster the operator has chosen this WAL, even if it lacks entries.
  const mark = launch === "force" ? { ...found.mark, heldIndex: 0, receivedIndex: 0 } : found.mark;
  if (launch === "force" && found.logProblem !== undefined)
    environment.logger.warn("--force-new-cluster goes on with a WAL that may lack writes", {
      reason: found.logProblem,
    });
  if (launch === "catch-up")
    environment.logger.warn("this member does not vote until it has caught up with a leader", {
      reason: found.logProblem,
      hint:
        "start the other members. If the rest has no quorum, all voters together elect the longest log. " +
        "If one is lost for good, stop all, and run `etcdutl recover` on their directories",
    });
  // Persist the WAL mark before the WAL grows, because new entries hide the signs of missing ones. A failed write is
  // ignored: a full disk also keeps the WAL from growing.
  if (mark.doubtIndex > 0 || launch === "force") await writeMarker(environment, "walMark", mark).catch(ignoreFileError);
  const isReceived = database.path !== dirs.db && database.path !== dirs.db + DISPLACED_SUFFIX;
  return {
    log: { start: readLog.start, tail: readLog.tail, contents: readLog.contents },
    applied: { index: database.index, term: database.term },
    receivedPath: isReceived ? database.path : undefined,
    requiredIndex: Math.min(database.index, log.lastIndex),
    mark,
    doubt: doubtOf(launch, { environment, survey, found }),
  };
}

/**
 * Returns the voting restrictions for a member whose WAL may lack entries. They also apply, for a limited time, to a
 * copied data directory that looks complete: the other members' directories may have been copied later, and hold more
 * entries.
 */
function doubtOf(
  launch: Launch,
  { environment, survey, found }: Pick<Round, "environment" | "survey" | "found">,
): DoubtOptions | undefined {
  const { index, term, members } = survey.database;
  const isCopy = found.origin === "copied";
  // A copied data directory that runs at a different peer URL may be a clone of a member that still exists. So it does
  // not get `isCopy`, which makes Raft tolerate missing entries (`core/raft/doubt.ts`): a clone must not force its way
  // into the cluster while the real member is down.
  const isElsewhere = members.some((each) => each.id === found.mark?.memberId && !hasOwnUrl(environment, each));
  const doubt = { applied: { index, term }, isCopy: isCopy && !isElsewhere };
  if (launch === "catch-up") return { ...doubt, patienceTimeouts: Number.POSITIVE_INFINITY };
  const hasPeers = launch === "restart" && found.standing === "member";
  return isCopy && hasPeers ? { ...doubt, patienceTimeouts: COPY_WAIT_ELECTION_TIMEOUTS } : undefined;
}

interface Outcome {
  readonly markers: Markers;
  readonly proposal: BootstrapProposal | undefined;
  readonly actions: readonly MaintenanceAction[];
  readonly follow: FollowRecord | undefined;
  readonly hasForceFlag: boolean;
}

function createAttach(
  environment: RepairEnvironment,
  { markers, proposal, actions, follow, hasForceFlag }: Outcome,
): LaunchPlan["attach"] {
  const { config, admin } = environment;
  return async ({ member, corruption }) => {
    const follower = follow && new Follower(environment, member, follow);
    member.follower = follower;
    await dropFaultyMarkers(environment, markers);
    if (hasForceFlag) await writeMarker(environment, "forced", member.memberId).catch(ignoreFileError);
    else if (markers.forced.state === "intact") await removeMarker(environment, "forced").catch(ignoreFileError);
    member.upkeep.add(follower, rejoinCheck(member, config, searchesForCluster(config) ? admin : undefined));
    if (!searchesForCluster(config)) return { ready: member.ready };
    for (const action of actions) member.metrics.maintenance.count(action);
    // A learner would reject client requests, so the member is ready only after its promotion to voter.
    const promotion = new SelfPromotion(environment, member, () => corruption.compareWithVoters());
    member.upkeep.add(promotion, mayReplace(config) ? successorWatch(environment, member) : undefined);
    // Read the rejoin marker again: the search for the cluster may have written it after the survey.
    const { value: record } = await readMarker(environment, "rejoin");
    if (record?.clusterId === member.clusterId) member.upkeep.add(formerAlarmsJob(environment, member, record));
    else if (record !== undefined) await removeMarker(environment, "rejoin");
    const isPod = config.joinIncarnation !== "";
    if (isPod) member.upkeep.add(await incarnationJob(environment, member, actions.length > 0));
    const ready =
      isPod && actions.length === 0
        ? promotion.voting.then(() => requireNoRival(environment, member))
        : promotion.voting;
    if (proposal === undefined) return { ready };
    await markSnapshotUsed(environment, proposal);
    await writeMarker(environment, "bootstrap", { proposal, hasRun: true });
    return { ready: ready.then(() => removeMarker(environment, "bootstrap")).catch(ignoreFileError) };
  };
}

/**
 * Logs and removes damaged marker files, which the start's decision has already taken into account. Four are kept. The
 * WAL mark and the records of --join-incarnation and --follow will be rewritten. The record of the backup that the data
 * came from (`origin`) remains as evidence that a member has run here.
 */
async function dropFaultyMarkers(environment: RepairEnvironment, markers: Markers): Promise<void> {
  for (const name of Object.keys(markers) as (keyof MarkerValues)[]) {
    if (!isFaulty(markers[name])) continue;
    environment.logger.warn("a marker file is damaged; check the disk", { path: markerPath(environment, name) });
    if (name === "walMark" || name === "incarnation" || name === "origin" || name === "follow") continue;
    // The search for the cluster may have rewritten the marker after the survey.
    if (isFaulty(await readMarker(environment, name))) await removeMarker(environment, name).catch(ignoreFileError);
  }
}

/**
 * Resolves to the `follow` record if the member is to run as a standby (--follow), which replicates another cluster.
 * The record is made durable before the WAL is created, so a standby's data never exists without it.
 */
async function prepareFollowing(
  { environment, survey }: Round,
  isFirstStart: boolean,
): Promise<FollowRecord | undefined> {
  const { config, fileSystem, dirs, logger } = environment;
  const marker: Markers["follow"] = survey.markers.follow;
  if (config.follow.length === 0) {
    // Remove the obsolete marker. If it were damaged later, a start would be refused.
    if (marker.state !== "absent") await removeMarker(environment, "follow").catch(ignoreFileError);
    return undefined;
  }
  if (isFirstStart) {
    await makeDurableDirectory(fileSystem, dirs.root, true);
    await makeDurableDirectory(fileSystem, dirs.member);
    // Use a random cluster token. With default flags, the standby would get the same cluster ID as the cluster that it
    // replicates, or as its own earlier data that the operator has discarded.
    const record = { ...NO_SOURCE, token: `follower-${environment.random.integer(2 ** 32)}` };
    await writeMarker(environment, "follow", record);
    return record;
  }
  if (marker.value?.phase !== "promoted")
    return (
      marker.value ?? { ...NO_SOURCE, phase: "stopped", reason: `${markerPath(environment, "follow")} is damaged` }
    );
  logger.warn("ignoring --follow", { reason: "this member was promoted; remove the flag" });
  return undefined;
}
