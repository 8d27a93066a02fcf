/**
 * Keeps a starting member from serving until it has shown that it holds the same state as its cluster (ADR 0067).
 * `features/integrity/rules/state-proof.ts` decides. This file has the requests, the retries and the reports.
 *
 * DIVERGES: etcd compares nothing by default, so members that were restored from different snapshots form one cluster
 * and serve different data.
 */

import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { Pauses } from "../../base/io/pauses.ts";
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import type { CorruptionChecker } from "../../etcd/api/services/corruption-checker.ts";
import { stateSummary } from "../../etcd/api/services/state-summaries.ts";
import type { StoredData } from "../../etcd/member/bootstrap/bootstrap.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import { publish } from "../../etcd/member/publication.ts";
import type { DataProof } from "../../etcd/member/roles.ts";
import type { StateSample } from "../../etcd/member/state-samples.ts";
import { WHOLE_CLUSTER } from "../../etcd/state/corruption/compact-hash-check.ts";
import type { SnapshotRefusal } from "../../etcd/state/corruption/state-summary.ts";
import { differingParts, type SummaryRequest, summaryText } from "../../etcd/state/corruption/state-summary.ts";
import type { Member as Peer } from "../../etcd/state/membership/member.ts";
import { HashOnlyPeers } from "./hash-only-peers.ts";
import { type Obstacle, obstacleOf } from "./proof-obstacle.ts";
import { checkRemainingPeers } from "./remaining-peers.ts";
import {
  type Comparison,
  doHashOnlyPeersDiffer,
  judgeProof,
  type ProofVerdict,
  snapshotRefusal,
} from "./rules/state-proof.ts";
import { TransferHold } from "./transfer-hold.ts";

const RETRY_MS = 250;
/** The pause between rounds once a difference is known, or the member serves. */
const SLOW_RETRY_MS = 1000;
/**
 * A start without suspicion makes this many rounds if no voter could be compared, but one asked for another try. No
 * transfer waits for more, because its receiver may be the only voter that can be compared.
 */
const QUICK_ROUNDS_MAX = 3;
/** How long a member may lack responses before it warns. Shorter waits are normal when members start together. */
const FIRST_WARNING_MS = 4000;
const REPEAT_WARNING_MS = 60_000;

export interface ProofParts {
  readonly requests: PeerRequests;
  readonly corruption: Pick<CorruptionChecker, "raiseAlarm">;
  /** Set if the data was restored, copied or replaced, which calls for a full proof. */
  readonly suspicion: StoredData["proof"];
  /** Called after each round that leaves the member unable to serve. */
  readonly onObstacle: (obstacle: Obstacle) => void;
}

export class StateProof implements DataProof {
  readonly #member: Member;
  readonly #parts: ProofParts;
  readonly #pauses: Pauses;
  readonly #transfers: TransferHold;
  readonly #proven: PromiseWithResolvers<boolean> = Promise.withResolvers();
  /** The results for `#sample`, by member ID. */
  readonly #comparisons = new Map<bigint, Comparison>();
  #sample: StateSample | undefined;
  #isProven = false;
  #warned: { readonly reason: string; readonly atMs: number } | undefined;

  constructor(member: Member, parts: ProofParts) {
    this.#member = member;
    this.#parts = parts;
    this.#pauses = new Pauses(member.clock);
    this.#transfers = new TransferHold(member, parts.requests);
  }

  get isUnproven(): boolean {
    const { suspicion } = this.#parts;
    // A copy is the result of the cluster's own log, and the newest copy must be able to update the older ones.
    return !this.#isProven && suspicion !== undefined && suspicion.cause !== "copied";
  }

  async untilCompared(receiver?: bigint): Promise<SnapshotRefusal | undefined> {
    await this.#transfers.wait(receiver);
    return receiver === undefined ? undefined : await this.#snapshotRefusal(receiver);
  }

  /** Resolves to true once the member has shown that it holds its cluster's state, or to false if it stops first. */
  prove(): Promise<boolean> {
    this.#run().catch((error: unknown) => this.#member.fail(error));
    return this.#proven.promise;
  }

  stop(): void {
    this.#pauses.end();
    this.#proven.resolve(false);
  }

  async #snapshotRefusal(receiver: bigint): Promise<SnapshotRefusal | undefined> {
    const { damage, state } = this.#member;
    if (this.#isProven) return undefined;
    // A member that has never started has no data to lose.
    const isDoubtful = this.isUnproven && state.cluster.member(receiver)?.clientURLs.length !== 0;
    const hasWitnesses = (): boolean =>
      this.#sample !== undefined && this.#transfers.hasWitnessesAt(this.#sample.index);
    // Spare the receiver a scan of its database if the result cannot matter.
    if (damage.isOutvoted ? !damage.isOnlyDisputed : isDoubtful && hasWitnesses()) return "unconfirmed";
    const { evidence, revision } = await this.#transfers.evidenceOf(receiver, isDoubtful || damage.isOutvoted);
    const differing = [...this.#comparisons].filter(([, { kind }]) => kind === "different" && evidence === "confirms");
    const found = await Promise.all(differing.map(([id]) => this.#transfers.survivorsAt(id, revision)));
    if (this.#isProven) return undefined;
    const opponents = damage.isOutvoted ? found : undefined;
    return snapshotRefusal({ isDoubtful, hasWitnesses: hasWitnesses(), evidence, opponents });
  }

  async #run(): Promise<void> {
    const member = this.#member;
    const isFull = this.#parts.suspicion !== undefined;
    const hashOnly = new HashOnlyPeers(member, this.#parts.requests);
    const startMs = member.clock.now();
    this.#admitIfProven();
    for (let round = 1; !this.#isProven; round++) {
      if (round <= QUICK_ROUNDS_MAX) this.#transfers.comparison = "running";
      const outcome = await this.#round(hashOnly).catch((error: unknown) => this.#failed(error));
      if (member.isStopping) return;
      const verdict = this.#admitIfProven();
      if (this.#isProven) break;
      const isQuickDone = outcome === "done" || round >= QUICK_ROUNDS_MAX || this.#comparisons.size > 0;
      if (!isFull && verdict === "incomplete" && isQuickDone && !member.damage.isOutvoted) return this.#admit();
      this.#object(verdict, member.clock.now() - startMs);
      // A CORRUPT alarm holds the repair back. The member then opens its port, as etcd does, so that operators can list
      // and disarm the alarm there. It still refuses all requests for its data.
      if (!isFull && verdict === "outvoted" && member.state.alarms.isRaised(AlarmType.CORRUPT))
        this.#proven.resolve(true);
      this.#transfers.comparison = round < QUICK_ROUNDS_MAX && verdict === "incomplete" ? "due" : "over";
      await this.#pauses.wait(member.damage.isOutvoted ? SLOW_RETRY_MS : RETRY_MS);
      if (outcome === "stale" && !member.isStopping) await publish(member);
      if (member.isStopping) return;
    }
    if (!isFull) return;
    await checkRemainingPeers(member, {
      comparisons: this.#comparisons,
      offersSummary: async (peer) => {
        const response = await this.#summaryOf(peer, { index: 1, hashesKeys: false });
        return response === undefined ? undefined : response !== "unsupported";
      },
      compareHashes: (peers) => this.#compareHashes(hashOnly, peers).catch((error: unknown) => this.#failed(error)),
      raiseAlarm: (id) => this.#raiseAlarm(id),
      pause: () => this.#pauses.wait(SLOW_RETRY_MS),
    });
  }

  /**
   * Compares the newest sample with each connected voter that has no result for it yet. `stale` means that the sample
   * cannot be compared any more, and `lagging` that a voter has not reached it.
   */
  async #round(hashOnly: HashOnlyPeers): Promise<"done" | "lagging" | "stale"> {
    const member = this.#member;
    const sample = member.state.samples.newest;
    // Any member's start makes a new sample, and that member's data may have changed.
    if (sample !== this.#sample) this.#comparisons.clear();
    this.#sample = sample;
    if (sample === undefined) return "stale";
    const voters = this.#otherVoters().filter((peer) => !this.#comparisons.has(peer.id) && this.#isConnected(peer));
    const request = { index: sample.index, hashesKeys: this.#parts.suspicion !== undefined };
    const compare = async (peer: Peer) => {
      const [own, response] = await Promise.all([stateSummary(member, request), this.#summaryOf(peer, request)]);
      if (typeof own === "string") return "gone";
      if (typeof response !== "object") return response;
      const parts = differingParts([own, response]);
      const state = summaryText(response);
      this.#record(
        peer,
        parts.length === 0
          ? { kind: "same", isHashOnly: false }
          : { kind: "different", isHashOnly: false, parts, state },
      );
      return undefined;
    };
    const outcomes = await Promise.all(voters.map(compare));
    const unsupported = voters.filter((_, i) => outcomes[i] === "unsupported");
    if (request.hashesKeys && unsupported.length > 0 && !this.#isProven)
      await this.#compareHashes(hashOnly, unsupported);
    return outcomes.includes("gone") ? "stale" : outcomes.includes("behind") ? "lagging" : "done";
  }

  async #compareHashes(hashOnly: HashOnlyPeers, peers: readonly Peer[]): Promise<void> {
    const results = await hashOnly.compare(peers, (peer) => this.#record(peer, { kind: "same", isHashOnly: true }));
    const found = peers.filter((_, i) => results[i] === "different");
    if (found.length === 0 || this.#isProven) {
      for (const { id } of found) this.#comparisons.set(id, differentKeys(idHex(id)));
      return;
    }
    // Find out which of the peers with other keys agree with each other. A hash is all that they have in common.
    const known = this.#otherVoters().filter(({ id }) => {
      const comparison = this.#comparisons.get(id);
      return comparison?.kind === "different" && comparison.parts.includes("keys");
    });
    const differing = [...found, ...known];
    const states = await hashOnly.statesOf(differing);
    for (const [i, state] of states?.entries() ?? []) {
      const { id } = differing[i]!;
      this.#comparisons.set(id, { ...differentKeys(state), isHashOnly: this.#comparisons.get(id)?.isHashOnly ?? true });
    }
  }

  #summaryOf({ id: memberId, peerURLs }: Peer, request: SummaryRequest) {
    const { clusterId } = this.#member;
    return this.#parts.requests.stateSummary(peerURLs, { clusterId, memberId }, request).catch(() => undefined);
  }

  /** Records a result. A majority lets the member serve at once, without waiting for a slow voter. */
  #record({ id }: Peer, comparison: Comparison): void {
    this.#comparisons.set(id, comparison);
    this.#admitIfProven();
  }

  #admitIfProven(): ProofVerdict {
    const { state } = this.#member;
    const verdict = judgeProof(!state.cluster.isLocalMemberLearner, this.#voterComparisons());
    // The results do not count for a database that a snapshot has installed meanwhile.
    if (this.#sample !== undefined && state.samples.at(this.#sample.index) !== this.#sample) return "incomplete";
    if (verdict === "proven") this.#admit();
    return verdict;
  }

  #admit(): void {
    const { damage, isStopping, logger } = this.#member;
    const { suspicion } = this.#parts;
    if (this.#isProven || isStopping) return;
    this.#isProven = true;
    this.#transfers.comparison = "over";
    damage.endDispute();
    if (this.#otherVoters().length > 0 && (suspicion !== undefined || this.#warned !== undefined))
      logger.info("this member holds the same data as a majority of the voters", { cause: suspicion?.cause });
    if (suspicion === undefined) this.#proven.resolve(true);
    else
      suspicion.settle().then(
        () => this.#proven.resolve(true),
        (error: unknown) => this.#member.fail(error),
      );
  }

  /** Acts on a round that has not proved the state. */
  #object(verdict: ProofVerdict, waitedMs: number): void {
    const { clock, config, damage, logger } = this.#member;
    // Keep reporting a known difference while a new sample is being compared.
    if (verdict === "incomplete" && damage.isOutvoted) return;
    const comparisons = this.#voterComparisons();
    const voters = this.#otherVoters().map((peer, i) => ({
      name: peer.name || idHex(peer.id),
      comparison: comparisons[i],
    }));
    const obstacle = obstacleOf(verdict, voters, config);
    const { reason, nextStep } = obstacle;
    if (verdict !== "incomplete") damage.dispute(reason, { hasMajority: verdict === "outvoted" });
    this.#parts.onObstacle(obstacle);
    const isRepeated = this.#warned?.reason === reason && clock.now() - this.#warned.atMs < REPEAT_WARNING_MS;
    if (isRepeated || (verdict === "incomplete" && waitedMs < FIRST_WARNING_MS)) return;
    this.#warned = { reason, atMs: clock.now() };
    const fields = { reason, cause: this.#parts.suspicion?.cause, "next-step": nextStep };
    logger[verdict === "incomplete" ? "warn" : "error"](
      "this member serves no data until a majority holds the same",
      fields,
    );
    if (verdict === "disputed" && doHashOnlyPeersDiffer(comparisons) && !comparisons.includes(undefined))
      this.#raiseAlarm(WHOLE_CLUSTER);
  }

  #raiseAlarm(memberId: bigint): void {
    this.#member.logger.error("a member that does not check its own data has other keys; raising the CORRUPT alarm", {
      "member-id": idHex(memberId),
      "next-step": "`etcdctl doctor` prints how to replace it",
    });
    this.#parts.corruption.raiseAlarm(memberId);
  }

  #failed(error: unknown): "lagging" {
    const { isStopping, logger } = this.#member;
    if (!isStopping) logger.warn("failed to compare this member's data with its peers'", { error: reasonOf(error) });
    return "lagging";
  }

  #otherVoters(): Peer[] {
    const { memberId, state } = this.#member;
    return state.cluster.votingMembers().filter(({ id }) => id !== memberId);
  }

  #voterComparisons(): (Comparison | undefined)[] {
    return this.#otherVoters().map(({ id }) => this.#comparisons.get(id));
  }

  #isConnected({ id }: Peer): boolean {
    return this.#member.peers.activeSinceMs(id) !== undefined;
  }
}

function differentKeys(state: string): Comparison {
  return { kind: "different", isHashOnly: true, parts: ["keys"], state };
}
