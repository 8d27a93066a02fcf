/**
 * Answers the questions of `core/start/start-table.ts` by asking peers and the backup archive. An `Inquiry` lasts for
 * one round of a start, and keeps the details that the chosen action needs. A round surveys the data directory (reads
 * it without changing it), decides and acts.
 */

import { resolve } from "node:path";
import { parseOrigin } from "../../backup/lineage/origin.ts";
import type { FirstStartRequest } from "../../backup/restore/first-start.ts";
import { callWorker } from "../../backup/writer/worker-writer.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { staticMembers } from "../../core/membership/bootstrap-members.ts";
import { findOwnEntry } from "../../core/membership/rejoin-safety.ts";
import { classifyFounders } from "../../core/membership/rival-cluster.ts";
import type { Assessment, Observed } from "../../core/start/findings.ts";
import type { Answers, Question } from "../../core/start/start-table.ts";
import { sleep } from "../../io/clock.ts";
import type { FetchedCluster } from "../../net/peer/peer-requests.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import type { Survey } from "../../storage/survey/survey.ts";
import { searchCluster } from "../cluster/join/cluster-search.ts";
import { type JoinEnvironment, otherPeerUrls } from "../cluster/join/join-environment.ts";
import { findOldCluster } from "../cluster/join/lone-founder.ts";
import { awaitMembershipVerdict, placeOf } from "../cluster/join/rejoin.ts";
import type { FormerIdentity } from "../cluster/join/set-aside.ts";
import { warnOfMissingDirectory } from "../cluster/join/worker-archive.ts";
import { findReplacement, type Replacement } from "../cluster/repair/database-repair.ts";
import {
  memberLists,
  PEER_RETRY_MS,
  PEER_WAIT_MS_MAX,
  probeAll,
  whileListening,
} from "../cluster/repair/peer-search.ts";
import { type RepairEnvironment, RepairRefusal } from "../cluster/repair/repair-environment.ts";
import { firstStartTimeoutMs, type MemberConfig } from "../config/member-config.ts";
import type { MaintenanceAction } from "../member/metrics/maintenance-metrics.ts";
import { awaitRestoredPeers } from "./restored-start.ts";
import { hasQuorumWithout, isDialedBy, isDialedByQuorum, isRunningElsewhere } from "./running-quorum.ts";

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
  readonly found: Assessment;
  readonly memory: StartMemory;
}

export class Inquiry {
  readonly answers: Partial<Answers>;
  /** The member and cluster that the data belongs to. An unknown ID is 0. */
  identity: FormerIdentity;
  /** Text for the operator that explains why the most recent answer prevents a start or a repair. */
  obstacle: string | undefined;
  cluster: FetchedCluster | undefined;
  search: Awaited<ReturnType<typeof searchCluster>> | undefined;
  replacement: Replacement | undefined;
  readonly round: Round;

  constructor(round: Round) {
    const { environment, survey, memory } = round;
    const { config } = environment;
    const { members } = survey.database;
    const holder = findOwnEntry(placeOf(config), members);
    const memberId = survey.markers.walMark.value?.memberId ?? holder?.id ?? 0n;
    const clusterId = survey.markers.rejoin.value?.clusterId ?? 0n;
    this.answers = {};
    this.identity = memory.ran ?? { clusterId, memberId, ...survey.log.owner, members };
    this.obstacle = this.cluster = this.search = this.replacement = undefined;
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
      archived: async () => this.#recordObstacle(await emptyStartRefusal(this.round.environment)),
      founders: () => this.#founders(),
      quorum: () => this.#hasQuorum(),
      cloned: () => this.#isCloned(),
      outgrown: () => this.#isOutgrown(),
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

  async #isOutgrown(): Promise<boolean> {
    const { environment, ports, survey } = this.round;
    if (!(await ports.isDialed())) return false;
    ports.release();
    const { clusterId, memberId } = this.identity;
    const isOutgrown = await isDialedBy(environment, UNLISTED_PEERS_WAIT_MS, (peer) => {
      const hasOtherVoter = peer.members.some(({ id, isLearner }) => id !== memberId && !isLearner);
      return peer.clusterId === clusterId && hasOtherVoter;
    });
    const text = `wal: ${survey.dirs.wal}: this copy is from before the cluster grew, and the members that joined it are running`;
    return this.#recordObstacle(isOutgrown ? text : undefined);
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
      const hint = "if the quorum is lost for good, stop all members, and run `etcdutl recover` on their directories";
      const waiting = found.standing === "removed" ? logger : logger.with({ damage: found.logProblem, hint });
      this.cluster = await awaitMembershipVerdict({ ...environment, logger: waiting }, listed, instance);
      if (this.cluster === undefined) return "none";
      this.identity = { ...this.identity, clusterId: this.cluster.clusterId };
      return "held";
    });
  }

  /**
   * Checks whether the backup has later entries than the WAL. A member that continues alone has no leader that could
   * reveal missing entries.
   */
  async #isOutrun(): Promise<boolean> {
    const { environment, survey } = this.round;
    const { log, dirs, markers } = survey;
    const origin = parseOrigin(markers.origin.value);
    // A learner uploads entries to the backup too, and may legitimately be ahead of this member.
    if (origin?.kind !== "history" || (log.roles.size > 1 && !environment.config.forceNewCluster)) return false;
    const end = await environment.backup?.endOf(origin.history).catch((error: unknown) => {
      environment.logger.warn("cannot compare the WAL with the backup", { error: String(error) });
      return undefined;
    });
    const text = `wal: ${dirs.wal}: the log ends with entry ${log.lastIndex}, but its backup has entry ${end}`;
    return this.#recordObstacle(end !== undefined && log.lastIndex < end ? text : undefined);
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

/**
 * Implements --backup-refuse-empty-start: a member without data must not found a new cluster if a backup exists.
 * Returns the error text, or undefined if the cluster may be founded. Creates no files, so that the suggested restore
 * command finds the data directory empty.
 */
async function emptyStartRefusal(environment: JoinEnvironment): Promise<string | undefined> {
  const { config } = environment;
  const advice = await restoreAdvice(config);
  if (advice === undefined) {
    await warnOfMissingDirectory(config, environment);
    return undefined;
  }
  return (
    `${config.dataDir} has no data, but --backup-url holds a backup, and --backup-refuse-empty-start is set. ` +
    "Check that the volume is mounted. To start an empty cluster, use another --backup-url or switch that flag off. " +
    "If its cluster has other members, restoring this one alone splits it: while they have a quorum, start it with " +
    "--join=THEIR_CLIENT_URLS and --join-replace instead. " +
    advice
  );
}

async function restoreAdvice(config: MemberConfig): Promise<string | undefined> {
  const { name, walDir, backupUrl, backupIdentityFile } = config;
  const flags = [
    `--member=${name}`,
    `--data-dir=${resolve(config.dataDir)}`,
    ...(walDir === "" ? [] : [`--wal-dir=${resolve(walDir)}`]),
  ];
  const request: FirstStartRequest = { kind: "advice", flags, identityFile: backupIdentityFile };
  return await callWorker<string | undefined>(backupUrl, "firstStart", request).catch((cause: unknown) => {
    const reason = `--backup-url cannot be checked for a backup: ${reasonOf(cause)}`;
    throw new BootstrapError(`--backup-refuse-empty-start is set, and ${reason}`, { cause });
  });
}
