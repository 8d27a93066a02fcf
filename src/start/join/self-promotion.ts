/**
 * Makes a learner request its own promotion once it has kept up with the leader for a while. The request goes through a
 * client URL, so it also works if the leader is etcd. etcd's own readiness test, 90% of the leader's Raft log, would
 * allow almost any lag in an old cluster.
 */
import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { Pauses } from "../../base/io/pauses.ts";
import type { MaintenanceMetrics } from "../../etcd/member/metrics/maintenance-metrics.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import { waitLog } from "../../etcd/member/wait-log.ts";
import type { HashStanding } from "../../etcd/state/corruption/voter-hashes.ts";
import type { RaftCluster } from "../../etcd/state/membership/cluster.ts";
import { type JoinEnvironment, voterEndpoints } from "./join-environment.ts";

const CHECK_MS = 500;
const STABLE_MS = 10_000;
const LAG_ENTRIES_MAX = 1000;
/**
 * After this many incomplete hash comparisons, the promotion proceeds. A voter may lag, be down, or time out while
 * hashing, and a missing hash is no evidence of damage.
 */
const INCOMPLETE_COMPARISONS_MAX = 3;
/** The delay before hashes are compared again after a mismatch. Each comparison reads every voter's database. */
const DISPUTE_RETRY_MS = 30_000;

export interface Learner {
  readonly memberId: bigint;
  readonly ready: Promise<void>;
  readonly appliedIndex: number;
  readonly state: { readonly cluster: RaftCluster };
  readonly metrics: { readonly maintenance: MaintenanceMetrics };
  readonly damage: { readonly current: Error | undefined };
  linearizableRead(): Promise<void>;
}

export class SelfPromotion implements Job {
  readonly #environment: JoinEnvironment;
  readonly #member: Learner;
  readonly #pauses: Pauses;
  readonly #voting: PromiseWithResolvers<void> = Promise.withResolvers<void>();
  readonly #compareHashes: () => Promise<HashStanding>;
  #isCleared = false;
  #disputedMs: number | undefined;
  #incompleteComparisons = 0;
  #requests = 0;
  #isStopped = false;

  constructor(environment: JoinEnvironment, member: Learner, compareHashes: () => Promise<HashStanding>) {
    this.#environment = environment;
    this.#member = member;
    this.#pauses = new Pauses(environment.clock);
    this.#compareHashes = compareHashes;
  }

  /** Resolves once the member has published its attributes and is a voter. */
  get voting(): Promise<void> {
    return this.#voting.promise;
  }

  start(): void {
    // Wait until the member has published its name. A voter without a name looks unstarted, and after a wipe this
    // member would reuse that voter's ID.
    void this.#member.ready.then(() => this.#run());
  }

  stop(): void {
    this.#isStopped = true;
    this.#pauses.end();
  }

  async #run(): Promise<void> {
    const { clock, logger, activity } = this.#environment;
    const member = this.#member;
    const logWait = waitLog(this.#environment, "this learner is not promoted yet");
    let stableSinceMs = clock.now();
    while (member.state.cluster.isLocalMemberLearner) {
      activity?.begin("joining", "it is a learner, and becomes a voter once it keeps up with the leader");
      const lag = await this.#lag();
      if (lag !== undefined) stableSinceMs = clock.now();
      const obstacle =
        clock.now() - stableSinceMs >= STABLE_MS ? ((await this.#dataProblem()) ?? (await this.#request())) : lag;
      if (this.#isStopped) return;
      if (obstacle === undefined) activity?.block(undefined);
      else logWait(obstacle);
      await this.#pauses.wait(CHECK_MS);
      if (this.#isStopped) return;
    }
    if (this.#requests > 0) {
      member.metrics.maintenance.count("promote");
      const reason = `it has kept up with the leader for ${STABLE_MS / 1000}s`;
      logger.info("promoted this member to a voter", { reason, "local-member-id": idHex(member.memberId) });
    }
    this.#voting.resolve();
  }

  /**
   * Returns a description of the lag, or undefined if the learner keeps up. A linearizable read completes when the
   * leader's commit index is applied locally, so the entries applied during the read are the lag.
   */
  async #lag(): Promise<string | undefined> {
    const { clock, config } = this.#environment;
    const { appliedIndex } = this.#member;
    const startMs = clock.now();
    try {
      await this.#member.linearizableRead();
    } catch (error) {
      return `it cannot catch up with a leader: ${reasonOf(error)}`;
    }
    const entries = this.#member.appliedIndex - appliedIndex;
    // A fast read also counts as keeping up: in a busy cluster, every follower has more than `LAG_ENTRIES_MAX` entries
    // in flight.
    const isPrompt = clock.now() - startMs <= 2 * config.heartbeatIntervalMs;
    return entries <= LAG_ENTRIES_MAX || isPrompt ? undefined : `it lags by ${entries} entries`;
  }

  /**
   * Returns the reason why the learner's data cannot be trusted yet, or undefined. The learner has received its data
   * from the leader. If the leader's data is corrupt, promoting the learner could give the corrupt version a majority.
   */
  async #dataProblem(): Promise<string | undefined> {
    const { clock } = this.#environment;
    if (this.#member.damage.current !== undefined) return "its disk is damaged";
    if (this.#isCleared) return undefined;
    if (this.#disputedMs === undefined || clock.now() - this.#disputedMs >= DISPUTE_RETRY_MS) {
      const standing = await this.#compareHashes().catch((): HashStanding => "unknown");
      // After a mismatch, only a confirmed match clears the learner, even if the disagreeing voter stops responding.
      if (standing === "confirmed") this.#isCleared = true;
      else if (standing === "disputed" || standing === "outvoted" || this.#disputedMs !== undefined)
        this.#disputedMs = clock.now();
      else this.#isCleared = ++this.#incompleteComparisons >= INCOMPLETE_COMPARISONS_MAX;
    }
    if (this.#isCleared) return undefined;
    if (this.#disputedMs === undefined) return "too few voters have given their hash";
    return "its hash differs from a voter's: compare them with `etcdctl endpoint hashkv --cluster`, and replace the wrong one";
  }

  async #request(): Promise<string | undefined> {
    if (this.#isStopped) return undefined;
    const { admin, config } = this.#environment;
    const { memberId, state } = this.#member;
    const endpoints = [...config.join, ...voterEndpoints(state.cluster.members(), config.name)].filter(
      (endpoint) => !config.advertiseClientUrls.some(({ text }) => text === endpoint),
    );
    const endpoint = endpoints[this.#requests++ % endpoints.length];
    if (endpoint === undefined) return "no voter advertises a client URL that differs from this member's";
    try {
      await admin.promote(endpoint, memberId);
      return undefined;
    } catch (error) {
      return `${endpoint}: ${reasonOf(error)}`;
    }
  }
}
