/**
 * Delays the snapshots and repair databases that a starting member sends, until it has compared its data with the
 * other voters' (ADR 0067). The receiver would agree with the sender afterwards, and give wrong data a majority.
 * If that comparison cannot be had, a snapshot is compared with what its receiver holds.
 */

import { sleep } from "../../base/io/clock.ts";
import { hashOf } from "../../etcd/api/services/corruption-checker.ts";
import { runHash } from "../../etcd/api/services/maintenance-server.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import { quorumOf } from "../../etcd/state/membership/reconfig-check.ts";
import { awaitsComparison, type ReceiverEvidence, receiverEvidence } from "./rules/state-proof.ts";
import { compareSurvivors } from "./surviving-records.ts";

const POLL_MS = 50;
/** The timeout for the receiver's hash, to which the time to hash the database at the assumed speed is added. */
const HASH_TIMEOUT_MS = 60_000;
const HASH_BYTES_PER_MS = 5000;

type Host = Pick<
  Member,
  "appliedIndex" | "clock" | "clusterId" | "features" | "isStopping" | "memberId" | "node" | "peers" | "state"
>;

type Requests = Pick<PeerRequests, "hashKv" | "holdsRecords">;

export class TransferHold {
  /** `running` while the voters are being asked, and `over` once their responses are known or given up. */
  comparison: "due" | "running" | "over" = "due";
  readonly #member: Host;
  readonly #requests: Requests;
  /** The members that wait for a snapshot. They can neither commit an entry nor be compared. */
  readonly #receivers: Set<bigint> = new Set();

  constructor(member: Host, requests: Requests) {
    this.#member = member;
    this.#requests = requests;
  }

  /** Resolves when the transfer need not wait any more. The caller must then check for a difference. */
  async wait(receiver: bigint | undefined): Promise<void> {
    const { clock } = this.#member;
    if (receiver !== undefined) this.#receivers.add(receiver);
    for (const startMs = clock.now(); this.#holds(clock.now() - startMs);) await sleep(clock, POLL_MS);
    if (receiver !== undefined) this.#receivers.delete(receiver);
  }

  /** Whether this leader and the connected voters that have the entry at `index` are a majority. */
  hasWitnessesAt(index: number): boolean {
    const { memberId, node, peers, state } = this.#member;
    const voters = state.cluster.votingMembers().map(({ id }) => id);
    let count = 1;
    node.withProgress(({ id, match }) => {
      if (id !== memberId && voters.includes(id) && match >= index && peers.activeSinceMs(id) !== undefined) count++;
    });
    return count >= quorumOf(voters.length);
  }

  /**
   * Compares the receiver's keys with this member's. The two have no Raft index in common, but the receiver's revision
   * is part of this member's history. With `isThorough`, single records are compared if the hashes cannot be.
   * `revision` is the receiver's.
   */
  async evidenceOf(receiver: bigint, isThorough: boolean): Promise<{ evidence: ReceiverEvidence; revision: number }> {
    const member = this.#member;
    const urls = member.state.cluster.member(receiver)?.peerURLs ?? [];
    const timeoutMs = HASH_TIMEOUT_MS + Math.ceil(member.state.backend.sizeInUseBytes / HASH_BYTES_PER_MS);
    const found = await this.#requests.hashKv(urls, member.clusterId, 0, timeoutMs).catch(() => undefined);
    if (found === undefined || member.isStopping) return { evidence: this.#afterFailure(receiver), revision: 0 };
    // Older versions of etcd do not report the hashed revision.
    const revision = found.hashRevision || found.revision;
    const theirs = { ...hashOf(found), revision };
    const { store } = member.state;
    const revisionMax = store.revision + member.node.lastIndex - member.appliedIndex;
    const isComparable = revision <= store.revision && theirs.compactRevision === store.compactRevision;
    const own = isComparable ? await runHash(member, store.startHash(revision)) : undefined;
    const evidence = receiverEvidence({ own, revisionMax }, theirs);
    if (evidence !== "none" || !isThorough) return { evidence, revision };
    return {
      evidence: revision > store.revision ? "unavailable" : await this.survivorsAt(receiver, revision),
      revision,
    };
  }

  /** Compares the keys that this member has not changed since `revision` with those of a peer that has reached it. */
  survivorsAt(peer: bigint, revision: number): Promise<ReceiverEvidence> {
    const member = this.#member;
    const urls = member.state.cluster.member(peer)?.peerURLs ?? [];
    return compareSurvivors(member, revision, (request) =>
      this.#requests.holdsRecords(urls, member.clusterId, request),
    ).catch(() => this.#afterFailure(peer));
  }

  /** A peer that cannot read its keys has none to defend. */
  #afterFailure(peer: bigint): ReceiverEvidence {
    return this.#member.features.health.diskOf(peer) === "damaged" ? "none" : "unavailable";
  }

  #holds(waitedMs: number): boolean {
    const { isStopping, memberId, peers, state } = this.#member;
    if (isStopping) return false;
    const voters = state.cluster.votingMembers();
    const witnesses = voters.filter(
      ({ id }) => id !== memberId && !this.#receivers.has(id) && peers.activeSinceMs(id) !== undefined,
    );
    return awaitsComparison({
      comparison: this.comparison,
      voters: voters.length,
      witnesses: witnesses.length,
      waitedMs,
    });
  }
}
