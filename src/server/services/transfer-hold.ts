/**
 * Delays the snapshots and repair databases that a starting member sends, until it has compared its data with the
 * other voters' (ADR 0067). The receiver would agree with the sender afterwards, and give wrong data a majority.
 * If that comparison cannot be had, a snapshot is compared with what its receiver holds.
 */
import { awaitsComparison, contradictsReceiver } from "../../core/corruption/state-proof.ts";
import { sleep } from "../../io/clock.ts";
import type { Member } from "../member/member.ts";
import type { PeerRequests } from "../member/peer-transport.ts";
import { hashOf } from "./corruption-checker.ts";
import { runHash } from "./maintenance-server.ts";

const POLL_MS = 50;
/** The timeout for the receiver's hash, to which the time to hash the database at the assumed speed is added. */
const HASH_TIMEOUT_MS = 60_000;
const HASH_BYTES_PER_MS = 5000;

type Host = Pick<
  Member,
  "appliedIndex" | "clock" | "clusterId" | "isStopping" | "memberId" | "node" | "peers" | "state"
>;

export class TransferHold {
  /** `running` while the voters are being asked, and `over` once their responses are known or given up. */
  comparison: "due" | "running" | "over" = "due";
  readonly #member: Host;
  readonly #requests: Pick<PeerRequests, "hashKv">;
  /** The members that wait for a snapshot. They can neither commit an entry nor be compared. */
  readonly #receivers: Set<bigint> = new Set();

  constructor(member: Host, requests: Pick<PeerRequests, "hashKv">) {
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

  /**
   * Whether the receiver's keys show that this member's do not continue them. The two have no Raft index in common, but
   * the receiver's revision is part of this member's history. A receiver that cannot hash its keys has none to defend.
   */
  async isContradictedBy(receiver: bigint): Promise<boolean> {
    const member = this.#member;
    const urls = member.state.cluster.member(receiver)?.peerURLs ?? [];
    const timeoutMs = HASH_TIMEOUT_MS + Math.ceil(member.state.backend.sizeInUseBytes / HASH_BYTES_PER_MS);
    const found = await this.#requests.hashKv(urls, member.clusterId, 0, timeoutMs).catch(() => undefined);
    if (found === undefined || member.isStopping) return false;
    // Older versions of etcd do not report the hashed revision.
    const theirs = { ...hashOf(found), revision: found.hashRevision || found.revision };
    const { store } = member.state;
    const revisionMax = store.revision + member.node.lastIndex - member.appliedIndex;
    const isComparable = theirs.revision <= store.revision && theirs.compactRevision === store.compactRevision;
    const own = isComparable ? await runHash(member, store.startHash(theirs.revision)) : undefined;
    return contradictsReceiver({ own, revisionMax }, theirs);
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
