/**
 * Compares the hash of this member's key space with its peers' hashes, and raises the CORRUPT alarm on a mismatch (etcd
 * server/etcdserver/corrupt.go). `etcd/state/corruption` decides which member is corrupt. This file has the peer
 * requests, the scheduling and the logging.
 *
 * DIVERGES: a mismatch at a revision without keys proves nothing ({@link KeyValueHash.isAmbiguous}). etcd treats it as
 * corruption.
 */
import { idHex } from "../../../base/bytes.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import { sleep, type Timer } from "../../../base/io/clock.ts";
import { AlarmAction, AlarmRequest, AlarmType } from "../../../base/proto/generated/rpc.ts";
import { withLead } from "../../../base/remedy/problem.ts";
import { replaceMember } from "../../../base/remedy/procedures.ts";
import { reading } from "../../../base/text/printed-command.ts";
import { BootstrapError } from "../../disk/bootstrap-error.ts";
import { requestTimeoutMs } from "../../member/config/member-config.ts";
import { joinFacts, memberPlace } from "../../member/config/member-place.ts";
import type { Member } from "../../member/member.ts";
import type { HashKv } from "../../member/peer/peer-server.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import {
  type CompactHashJudgement,
  type CompactHashVerdict,
  judgeCompactHash,
  uncheckedHashes,
  WHOLE_CLUSTER,
} from "../../state/corruption/compact-hash-check.ts";
import { judgeInitialHash } from "../../state/corruption/initial-check.ts";
import type { PeerHashResponse } from "../../state/corruption/peer-hash.ts";
import { judgePeriodicHashes, type LeaderHashes } from "../../state/corruption/periodic-check.ts";
import { type HashStanding, hashStanding } from "../../state/corruption/voter-hashes.ts";
import type { KeyValueHash } from "../../state/mvcc/hash.ts";
import { findingLogEntry, initialCheckWarning, initialFields, type QueriedPeer } from "./corruption-log.ts";

/**
 * The number of retries, and the delay between them, if hashes differ and a missing response could show which member is
 * wrong.
 */
const MORE_ATTEMPTS = 8;
const RETRY_MS = 500;

type CorruptionHost = Pick<
  Member,
  | "clock"
  | "clusterId"
  | "config"
  | "damage"
  | "isLeader"
  | "linearizableRead"
  | "logger"
  | "memberId"
  | "proposer"
  | "state"
>;

export class CorruptionChecker {
  readonly #member: CorruptionHost;
  readonly #requests: PeerRequests;
  /** Computes the local hash at a revision, or at the current one for 0. Rejects with EtcdError. */
  readonly #localHash: (revision: number) => Promise<HashKv>;
  readonly #timers: Timer[] = [];
  /** The newest compaction revision at which all members had the same hash. */
  #checkedRevision = 0;
  #isStopped = false;

  constructor(member: CorruptionHost, requests: PeerRequests, localHash: (revision: number) => Promise<HashKv>) {
    this.#member = member;
    this.#requests = requests;
    this.#localHash = localHash;
  }

  /** Starts the periodic checks that are enabled in the configuration. */
  start(): void {
    const { config, logger, memberId } = this.#member;
    if (config.corruptCheckTimeMs > 0) {
      logger.info("enabled corruption checking", {
        "local-member-id": idHex(memberId),
        interval: goDurationTextMs(config.corruptCheckTimeMs),
      });
      this.#repeat(config.corruptCheckTimeMs, "failed to check hash KV", () => this.periodicCheck());
    }
    if (config.features.CompactHashCheck) {
      this.#repeat(config.compactHashCheckTimeMs, "failed to check compaction hashes", () => this.compactHashCheck());
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
  }

  /** Runs before a restarted member serves clients. Rejects with BootstrapError if a peer's hash differs. */
  async initialCheck(): Promise<void> {
    const { config, logger, memberId } = this.#member;
    const localId = idHex(memberId);
    logger.info("starting initial corruption check", {
      "local-member-id": localId,
      timeout: goDurationTextMs(requestTimeoutMs(config)),
    });
    let local: KeyValueHash;
    try {
      local = hashOf(await this.#localHash(0));
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      throw new BootstrapError(`${localId} failed to fetch hash (${error.message})`, { cause: error });
    }
    let mismatches = 0;
    for (const peer of await this.#peerHashes(local.revision)) {
      const verdict = judgeInitialHash(local, peer);
      if (verdict === "different hash") mismatches++;
      const warning = initialCheckWarning(verdict);
      if (warning !== undefined) logger.warn(warning, initialFields(localId, local, peer));
    }
    if (mismatches > 0) {
      const reason = `${localId} found data inconsistency with peers`;
      logger.error("checkInitialHashKV failed", { error: reason });
      const replace = replaceMember(memberPlace(config), joinFacts(config));
      const remedy = [
        { text: "Check that the others agree and have a quorum:", command: reading`etcdctl doctor` },
        ...withLead("If they do, keep its data directory, and", replace),
      ];
      throw new BootstrapError(reason, { problem: { summary: "the member's data differs from its peers'", remedy } });
    }
    logger.info("initial corruption checking passed; no corruption", { "local-member-id": localId });
  }

  /**
   * Compares a learner's hash with the voters' before it requests promotion. If a majority of the voters disagrees, the
   * learner is marked as damaged. Rejects if the local hash cannot be computed.
   */
  async compareWithVoters(): Promise<HashStanding> {
    const { clusterId, config, damage, memberId, state } = this.#member;
    const own = hashOf(await this.#localHash(0));
    const voters = state.cluster.votingMembers().filter(({ id }) => id !== memberId);
    const hashes = await Promise.all(
      voters.map(({ peerURLs }) => this.#requests.hashKv(peerURLs, clusterId, own.revision).catch(() => undefined)),
    );
    const standing = hashStanding(own, false, hashes);
    if (standing === "outvoted" && config.autoMaintenance && this.#member.state === state) damage.outvote(own.revision);
    return standing;
  }

  /**
   * The leader's periodic check. It hashes the local store before and after a linearizable read, and rejects if either
   * hash or the read fails.
   */
  async periodicCheck(): Promise<void> {
    const { logger, memberId } = this.#member;
    const compare = async () => {
      const first = hashOf(await this.#localHash(0));
      const peers = await this.#peerHashes(first.revision);
      await this.#member.linearizableRead();
      const again = await this.#localHash(0);
      const leader: LeaderHashes = { memberId, first, second: hashOf(again), storeRevision: again.revision };
      return { leader, ...judgePeriodicHashes(leader, peers) };
    };
    const { leader, findings, checkedCount, corrupt } = await this.#untilDecided(
      compare,
      (verdict) => verdict.corrupt !== WHOLE_CLUSTER,
    );
    for (const finding of findings) logger.warn(...findingLogEntry(finding, leader));
    if (corrupt !== undefined) this.raiseAlarm(corrupt);
    logger.info("finished peer corruption check", { "number-of-peers-checked": checkedCount });
  }

  /** The leader's compaction hash check. It compares the newest compaction hash that all members have. */
  async compactHashCheck(): Promise<void> {
    const { config, logger, memberId, state } = this.#member;
    logger.info("starting compact hash check", {
      "local-member-id": idHex(memberId),
      timeout: goDurationTextMs(requestTimeoutMs(config)),
    });
    let checked = 0;
    for (const hash of uncheckedHashes(state.store.hashes.list(), this.#checkedRevision)) {
      const compare = async () => {
        const peers = await this.#peerHashes(hash.revision);
        return { peerCount: peers.length, ...judgeCompactHash(memberId, hash, peers) };
      };
      const { peerCount, ...judgement } = await this.#untilDecided(
        compare,
        ({ skipped, verdict }) => verdict.kind !== "mismatch" || verdict.hasQuorum || skipped.length === 0,
      );
      checked++;
      if (peerCount > 0 && this.#settle(hash, peerCount, judgement)) break;
    }
    logger.info("finished compaction hash check", { "number-of-hashes-checked": checked });
  }

  /**
   * Repeats a comparison while hashes differ and a member that has not responded, or not compacted yet, could show
   * which side is wrong. etcd instead raises the alarm for the whole cluster immediately.
   */
  async #untilDecided<Result>(compare: () => Promise<Result>, isDecided: (result: Result) => boolean): Promise<Result> {
    for (let attempts = MORE_ATTEMPTS; ; attempts--) {
      const result = await compare();
      if (attempts === 0 || this.#isStopped || isDecided(result)) return result;
      await sleep(this.#member.clock, RETRY_MS);
    }
  }

  /** Logs a comparison's result and raises alarms. Returns true if older hashes need not be checked. */
  #settle(own: KeyValueHash, peerCount: number, { skipped, verdict }: CompactHashJudgement): boolean {
    const { logger, memberId } = this.#member;
    for (const { memberId: peerId, reason } of skipped) {
      logger.warn("Skipped peer's hash", {
        "number-of-peers": peerCount,
        "leader-id": idHex(memberId),
        "peer-id": idHex(peerId),
        reason,
      });
    }
    if (verdict.kind === "mismatch") {
      this.#reportMismatch(own, verdict);
      for (const id of verdict.corrupt) this.raiseAlarm(id);
      return true;
    }
    const fields = {
      "number-of-peers-checked": verdict.checkedCount,
      revision: own.revision,
      compactRevision: own.compactRevision,
    };
    if (verdict.kind === "consistent") {
      logger.info("successfully checked hash on whole cluster", fields);
      this.#checkedRevision = Math.max(this.#checkedRevision, own.revision);
      return true;
    }
    logger.warn("skipped revision in compaction hash check; was not able to check all peers", {
      ...fields,
      "number-of-peers": peerCount,
    });
    return false;
  }

  #reportMismatch(own: KeyValueHash, verdict: CompactHashVerdict & { kind: "mismatch" }): void {
    const { logger, memberId } = this.#member;
    const fields = {
      "leader-id": idHex(memberId),
      "leader-revision": own.revision,
      "leader-compact-revision": own.compactRevision,
      "leader-hash": own.hash,
    };
    if (!verdict.hasQuorum) {
      logger.error(
        "Detected compaction hash mismatch but cannot identify the corrupted members, so intentionally set the memberID as 0",
        fields,
      );
    }
    for (const { hash, memberIds } of verdict.dissenting) {
      logger.error("Detected compaction hash mismatch", {
        ...fields,
        "peer-hash": hash,
        "peer-ids": memberIds.map(idHex).join(","),
        "quorum-exist": verdict.hasQuorum,
      });
    }
  }

  /** Proposes the CORRUPT alarm for a member, or for the whole cluster with ID 0. */
  raiseAlarm(memberId: bigint): void {
    const { logger, proposer } = this.#member;
    const request = AlarmRequest.encode({ action: AlarmAction.ACTIVATE, memberID: memberId, alarm: AlarmType.CORRUPT });
    proposer.propose(RequestField.Alarm, request, this.#member.state.auth.rootInfo(), {
      settle: (_applied, error) => {
        if (error !== undefined && !this.#isStopped)
          logger.warn("failed to raise the CORRUPT alarm", { "member-id": idHex(memberId), error: error.message });
      },
    });
  }

  /** Fetches all peers' hashes at a revision, in order of member ID. */
  #peerHashes(revision: number): Promise<QueriedPeer[]> {
    const { memberId, state } = this.#member;
    const others = state.cluster.members().filter(({ id, peerURLs }) => id !== memberId && peerURLs.length > 0);
    return Promise.all(others.map(({ id, peerURLs }) => this.#queryPeer(id, peerURLs, revision)));
  }

  async #queryPeer(memberId: bigint, endpoints: readonly string[], revision: number): Promise<QueriedPeer> {
    const { clusterId, logger, memberId: localId } = this.#member;
    try {
      const found = await this.#requests.hashKv(endpoints, clusterId, revision);
      const answer: PeerHashResponse = { kind: "hash", hash: hashOf(found), storeRevision: found.revision };
      return { memberId, endpoints, response: answer, error: undefined };
    } catch (failure) {
      const error = reasonOf(failure);
      logger.warn("failed hash kv request", {
        "local-member-id": idHex(localId),
        "requested-revision": revision,
        "remote-peer-endpoint": endpoints.join(","),
        error,
      });
      return { memberId, endpoints, response: { kind: refusalKind(failure) }, error };
    }
  }

  /** Runs `check` periodically while this member is the leader. Runs never overlap. */
  #repeat(periodMs: number, warning: string, check: () => Promise<void>): void {
    const { clock, logger } = this.#member;
    let isRunning = false;
    const timer = clock.setRepeating(periodMs, () => {
      if (isRunning || this.#isStopped || !this.#member.isLeader) return;
      isRunning = true;
      check()
        .catch((error: unknown) => {
          if (!this.#isStopped) logger.warn(warning, { error: reasonOf(error) });
        })
        .finally(() => {
          isRunning = false;
        });
    });
    this.#timers.push(timer);
  }
}

export function hashOf({ hash, compactRevision, hashRevision, isAmbiguous = false }: HashKv): KeyValueHash {
  return { hash, compactRevision, revision: hashRevision, isAmbiguous };
}

export function refusalKind(error: unknown): Exclude<PeerHashResponse["kind"], "hash"> {
  if (!(error instanceof EtcdError)) return "no answer";
  if (error.kind === "FutureRev") return "future revision";
  if (error.kind === "Compacted") return "compacted";
  return error.kind === "ClusterIDMismatch" ? "cluster ID mismatch" : "no answer";
}
