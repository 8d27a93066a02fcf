/**
 * Answers the questions of `start/rules/start-table.ts` by asking peers and the backup archive. An `Inquiry` lasts for
 * one round of a start, and keeps the details that the chosen action needs. A round surveys the data directory (reads
 * it without changing it), decides and acts.
 */

import { sleep } from "../base/io/clock.ts";
import { remedyText, type Step, withLead } from "../base/remedy/problem.ts";
import { recoverCluster } from "../base/remedy/procedures.ts";
import { firstStartTimeoutMs } from "../etcd/member/config/member-config.ts";
import { backupPlace, memberPlace } from "../etcd/member/config/member-place.ts";
import type { MaintenanceAction } from "../etcd/member/metrics/maintenance-metrics.ts";
import type { FetchedCluster } from "../etcd/member/peer/peer-requests.ts";
import type { LogPosition } from "../etcd/state/apply/log-outline.ts";
import { staticMembers } from "../etcd/state/membership/bootstrap-members.ts";
import type { BackupLead } from "../recovery/backup/repair/backup-lead.ts";
import type { Assessment, Observed } from "../recovery/rules/findings.ts";
import type { Mode } from "../recovery/rules/mode.ts";
import { newlyListed } from "../recovery/rules/site.ts";
import type { Survey } from "../recovery/survey/survey.ts";
import { findBackupLead, findRestoreSteps, leadText } from "./backup-evidence.ts";
import { searchCluster } from "./join/cluster-search.ts";
import { otherPeerUrls } from "./join/join-environment.ts";
import { findOldCluster } from "./join/lone-founder.ts";
import { awaitMembershipVerdict, placeOf } from "./join/rejoin.ts";
import type { ClusterSighting } from "./join/rules/cluster-recognition.ts";
import { newcomerVerdict } from "./join/rules/newcomer.ts";
import { findOwnEntry } from "./join/rules/rejoin-safety.ts";
import { classifyFounders } from "./join/rules/rival-cluster.ts";
import type { FormerIdentity } from "./join/set-aside.ts";
import { vouchOrRecover } from "./next-step.ts";
import { awaitOwnAddress } from "./own-address.ts";
import { findReplacement, type Replacement } from "./repair/database-repair.ts";
import { memberLists, PEER_RETRY_MS, PEER_WAIT_MS_MAX, probeAll, whileListening } from "./repair/peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair/repair-environment.ts";
import { awaitRestoredPeers } from "./restored-start.ts";
import type { Answers, Question } from "./rules/start-table.ts";
import {
  forcedRivalError,
  hasQuorumWithout,
  isDialedBy,
  isDialedByQuorum,
  isRunningElsewhere,
  OLD_ADDRESS_TIMEOUT_MS,
} from "./running-quorum.ts";

/**
 * Members dial a missing peer every 100 ms. So peers that this member's files do not list will have dialed it within
 * this time.
 */
const UNLISTED_PEERS_WAIT_MS = 2000;

/**
 * The ports of a starting member. While the ports are reserved (bound, but not served yet), they accept connections and
 * keep them waiting.
 */
export interface StartPorts {
  /** Waits briefly, and returns true if a connection has arrived at a peer port. */
  isDialed(): Promise<boolean>;
  /**
   * Closes the ports. A search for the cluster opens its own listeners and may take long. Clients whose connections are
   * refused meanwhile fail over to other members.
   */
  release(): void;
  /**
   * Reserves the ports again. Surveying a large database takes long, and the ports serve the status page `GET
   * /etcd-ts/activity` meanwhile.
   */
  hold?(): Promise<void>;
}

/** What earlier rounds of the start loop in this process have learned. */
export interface StartMemory extends Observed {
  /** The error that stopped the previous run of the member, or prevented it from starting. */
  readonly failure?: Error;
  /** The member's identity in its previous run. */
  readonly ran?: FormerIdentity | undefined;
  /** The replacement for its damaged database that the member prepared during its previous run. */
  readonly prepared?: Replacement | undefined;
  /** The maintenance actions taken so far. They are added to the member's metrics once the member exists. */
  readonly actions?: readonly MaintenanceAction[];
}

/** The inputs of one round of a start. */
export interface Round {
  readonly environment: RepairEnvironment;
  readonly ports: StartPorts;
  readonly survey: Survey;
  readonly mode: Mode;
  readonly found: Assessment;
  readonly memory: StartMemory;
  /** When the round began, by `Clock.now()`. */
  readonly beganMs: number;
  /** What the member tells probing peers if it is a damaged copy (`damagedCopyEnd()`). */
  readonly logEnd: LogPosition | undefined;
}

export class Inquiry {
  readonly answers: Partial<Answers> = {};
  /** The member and cluster that the data belongs to. An unknown ID is 0. */
  identity: FormerIdentity;
  /** Text for the operator that explains why the most recent answer prevents a start or a repair. */
  obstacle: string | undefined;
  /** Set if another member was forced to become the cluster. */
  splitRefusal: Error | undefined;
  /** How to restore the backup that an empty member has found. */
  restoreSteps: readonly Step[] | undefined;
  cluster: FetchedCluster | undefined;
  search: Awaited<ReturnType<typeof searchCluster>> | undefined;
  replacement: Replacement | undefined;
  backupLead: BackupLead | undefined;
  /** True if the other initial members have confirmed that this one has never run. */
  isNew = false;
  readonly round: Round;

  constructor(round: Round) {
    const { environment, survey, memory } = round;
    const { config } = environment;
    const { members } = survey.database;
    const holder = findOwnEntry(placeOf(config), members);
    const memberId = survey.markers.walMark.value?.memberId ?? holder?.id ?? 0n;
    const clusterId = survey.markers.rejoin.value?.clusterId ?? 0n;
    this.identity = memory.ran ?? { clusterId, memberId, ...survey.log.owner, members };
    this.obstacle = this.cluster = this.search = this.replacement = this.backupLead = undefined;
    this.round = round;
  }

  /**
   * Finds the answer to `question` and stores it in `answers`. Rejects with BootstrapError, or with an error from the
   * disk or the backup archive.
   */
  async ask(question: Question): Promise<void> {
    const finders: { readonly [Name in Question]: () => Promise<Answers[Name]> } = {
      dialed: () => this.#isDialed(),
      search: () => this.#search(),
      archived: () => this.#isArchived(),
      founders: () => this.#founders(),
      quorum: () => this.#hasQuorum(),
      split: () => this.#wouldSplit(),
      cloned: () => this.#isCloned(),
      reached: () => this.#isReached(),
      outgrown: () => this.#outgrown(),
      place: () => this.#place(),
      outrun: () => this.#isOutrun(),
      covered: () => this.#isCovered(),
      copy: () => this.#hasCopy(),
      siblings: () => this.#siblings(),
    };
    Object.assign(this.answers, { [question]: await finders[question]() });
  }

  #recordObstacle(obstacle: string | undefined): boolean {
    this.obstacle = obstacle;
    return obstacle !== undefined;
  }

  async #isDialed(): Promise<Answers["dialed"]> {
    const { environment, ports } = this.round;
    if (!(await ports.isDialed())) return false;
    ports.release();
    const found = await findOldCluster(environment);
    if (found === "restored") return found;
    this.cluster = found;
    return found !== undefined;
  }

  async #search(): Promise<Answers["search"]> {
    const { environment, ports, survey, found } = this.round;
    ports.release();
    this.search = await searchCluster(environment, survey.markers, found.logProblem);
    if (this.search.kind === "joined") return "joined";
    return this.search.proposal.restorePoint === "" ? "empty" : "backup";
  }

  async #founders(): Promise<Answers["founders"]> {
    const { environment } = this.round;
    const { config } = environment;
    const planned = staticMembers(config.initialCluster, config.initialClusterToken);
    const own = planned.ok ? planned.members.find(({ name }) => name === config.name) : undefined;
    // Invalid --initial-cluster flags are reported later, when the member is launched.
    if (!planned.ok || own === undefined) return "none";
    this.identity = { ...planned, memberId: own.id };
    const urls = planned.members.flatMap((member) => (member === own ? [] : member.peerURLs));
    const responses = await probeAll(environment, urls, firstStartTimeoutMs(config));
    const others = planned.members.flatMap((member) => (member === own ? [] : responses.get(member.peerURLs[0]!)!));
    this.isNew = newcomerVerdict(this.identity, others) === "new";
    return classifyFounders({ clusterId: planned.clusterId, own, token: config.initialClusterToken }, responses);
  }

  async #hasQuorum(): Promise<boolean> {
    const { environment, ports, found } = this.round;
    if (found.standing !== "alone") return await hasQuorumWithout(environment, this.identity);
    // After a restore as a one-member cluster, the files list no peers to probe. But the former peers still dial this
    // member.
    if (!(await ports.isDialed())) return false;
    ports.release();
    return await isDialedByQuorum(environment, UNLISTED_PEERS_WAIT_MS);
  }

  #isCloned(): Promise<boolean> {
    const { environment, ports } = this.round;
    ports.release();
    // Listen while probing: a probe may reach this very process, and must then get an immediate response.
    return whileListening(environment, () => isRunningElsewhere(environment, this.identity));
  }

  #isReached(): Promise<boolean> {
    const { environment, ports, survey } = this.round;
    ports.release();
    return awaitOwnAddress(environment, { ...this.identity, isAuthEnabled: survey.database.isAuthEnabled });
  }

  async #outgrown(): Promise<Answers["outgrown"]> {
    const { environment, ports, survey, mode } = this.round;
    const { log, database, dirs } = survey;
    const isKnown = (id: bigint): boolean => log.roles.get(id) === false || database.removedIds.has(id);
    const hasNewVoter = ({ clusterId, members }: ClusterSighting): boolean =>
      clusterId === this.identity.clusterId &&
      members.some(({ id, isLearner }) => id !== this.identity.memberId && !isLearner && !isKnown(id));
    const listed = newlyListed(survey, mode.self!);
    const states = await probeAll(environment, listed, OLD_ADDRESS_TIMEOUT_MS);
    let isRunning = [...states.values()].some((state) => state.kind === "member" && hasNewVoter(state));
    if (!isRunning && (await ports.isDialed())) {
      ports.release();
      isRunning = await isDialedBy(environment, UNLISTED_PEERS_WAIT_MS, hasNewVoter);
    }
    if (!isRunning) return listed.length > 0 ? "listed" : "no";
    this.obstacle = `wal: ${dirs.wal}: this copy is from before the cluster grew, and the members that joined it are running`;
    return "running";
  }

  async #siblings(): Promise<Answers["siblings"]> {
    const { environment, ports } = this.round;
    ports.release();
    const step = await awaitRestoredPeers(environment, this.identity);
    if (step.kind !== "adopt") return step.kind === "known" ? "known" : "agreed";
    this.identity = { ...this.identity, clusterId: step.clusterId };
    return "other";
  }

  async #place(): Promise<Answers["place"]> {
    const { environment, ports, found } = this.round;
    const { clock, config, logger } = environment;
    const { clusterId, memberId, members } = this.identity;
    // Without a WAL the cluster ID is unknown, so recognize the cluster by this member's ID.
    const isOwn = (list: FetchedCluster): boolean =>
      clusterId === 0n ? list.members.some(({ id }) => id === memberId) : list.clusterId === clusterId;
    const patienceMs = { removed: 0, readmitted: 0, alone: UNLISTED_PEERS_WAIT_MS, member: PEER_WAIT_MS_MAX }[
      found.standing
    ];
    const kind = environment.activity?.kind === "repairing" ? "repairing" : "joining";
    environment.activity?.begin(kind, "it asks whether it may set its data aside and rejoin");
    environment.activity?.noteData("unusable");
    ports.release();
    return await whileListening(environment, async (dialers, instance) => {
      const listed = async (): Promise<FetchedCluster[]> =>
        (await memberLists(environment, [...otherPeerUrls(members, config), ...dialers])).filter(isOwn);
      const endMs = clock.now() + patienceMs;
      while ((await listed()).length === 0) {
        if (clock.now() >= endMs) return "silent";
        await sleep(clock, PEER_RETRY_MS);
      }
      // The wait for a quorum has no timeout, so its log messages include what the operator can do.
      const recovery = recoverCluster({ member: memberPlace(config), backup: backupPlace(config) });
      const hint = remedyText([
        { text: "Start the other members." },
        ...(found.log === "short" && found.database === "intact"
          ? vouchOrRecover(config)
          : withLead("If the quorum is lost for good,", recovery)),
      ]);
      const waiting = found.standing === "removed" ? logger : logger.with({ damage: found.logProblem, hint });
      this.cluster = await awaitMembershipVerdict({ ...environment, logger: waiting }, listed, instance);
      if (this.cluster === undefined) return "none";
      this.identity = { ...this.identity, clusterId: this.cluster.clusterId };
      return "held";
    });
  }

  async #isArchived(): Promise<boolean> {
    this.restoreSteps = await findRestoreSteps(this.round.environment);
    return this.restoreSteps !== undefined;
  }

  async #wouldSplit(): Promise<boolean> {
    this.splitRefusal = await forcedRivalError(this.round.environment, this.identity);
    return this.splitRefusal !== undefined;
  }

  async #isOutrun(): Promise<boolean> {
    const { environment, survey } = this.round;
    this.backupLead = await findBackupLead(environment, survey);
    return this.#recordObstacle(this.backupLead && leadText(survey, this.backupLead));
  }

  async #isCovered(): Promise<boolean> {
    const { archive, backup, dirs } = this.round.environment;
    if (archive === undefined || backup === undefined) return !this.#recordObstacle("--backup-url is not set");
    // `newestPoint()` rejects unless the archive has exactly one newest state.
    return !this.#recordObstacle(await backup.restoreLoss(dirs, await archive.newestPoint()));
  }

  async #hasCopy(): Promise<boolean> {
    const { environment, ports, survey, found, memory } = this.round;
    ports.release();
    environment.activity?.begin("repairing", "it is making a replacement for its database");
    environment.activity?.noteData("damaged-database");
    try {
      this.replacement = await findReplacement(environment, survey, {
        hasPeers: found.standing !== "alone",
        requiredIndex: found.mark?.doubtIndex ?? 0,
        prepared: memory.prepared,
      });
      return true;
    } catch (error) {
      if (!(error instanceof RepairRefusal)) throw error;
      return !this.#recordObstacle(error.message);
    }
  }
}
