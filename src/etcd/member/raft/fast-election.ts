/**
 * Starts an election as soon as the leader's port refuses connections, as it does once the leader's process has exited.
 * A leader that is merely silent gets the whole election timeout.
 *
 * The follower forgets the leader, so that it may vote, and starts pre-votes. Voters take turns in the order of their
 * IDs, which avoids split votes, and repeat them, because the others may notice the refusal a little later.
 *
 * A refusal is no proof: a firewall or a proxy can refuse in front of a leader that still renews leases. Two rules keep
 * those leases from ending early. A member that saw the refusal also extends leases by the timeout that it skipped. And
 * until that timeout ends, it votes only for members that saw the refusal too.
 *
 * DIVERGES: etcd always waits for the election timeout (ADR 0070).
 */
import { idHex, utf8 } from "../../../base/bytes.ts";
import type { Timer } from "../../../base/io/clock.ts";
import { type Message, MessageType, NONE } from "../../raft/types.ts";
import type { MemberHost } from "../member-host.ts";
import type { RaftDriver } from "./raft-driver.ts";

export type FastElectionHost = Pick<MemberHost, "clock" | "config" | "logger" | "memberId" | "peers">;

/**
 * The context of a vote request whose sender saw the refusal. etcd ignores it. The only other context is that of a
 * leadership transfer.
 */
const SAW_REFUSAL = utf8("LeaderRefused");

const isVoteRequest = ({ type }: Message): boolean => type === MessageType.MsgPreVote || type === MessageType.MsgVote;

export class FastElection {
  readonly #member: FastElectionHost;
  readonly #driver: RaftDriver;
  readonly #electionMs: number;
  /** When the election timeout ends that this member last skipped. */
  #timeoutEndMs = Number.NEGATIVE_INFINITY;
  #nextTurn: Timer | undefined;
  /** True if this member has given up its current pre-vote for a voter with a lower ID. */
  #hasYielded = false;

  constructor(member: FastElectionHost, driver: RaftDriver) {
    this.#member = member;
    this.#driver = driver;
    this.#electionMs = member.config.electionTicks * member.config.heartbeatIntervalMs;
  }

  /**
   * The time that this member must add to all leases if it begins to lead now. A leader without a quorum steps down
   * within two election timeouts. In a usual election, one of them has passed.
   */
  get leaseExtensionMs(): number {
    return this.#savedMs > -this.#electionMs ? 2 * this.#electionMs : this.#electionMs;
  }

  /** What is left of the skipped election timeout. Negative once it has ended. */
  get #savedMs(): number {
    return this.#timeoutEndMs - this.#member.clock.now();
  }

  /** Call at every tick, and when a peer has become unreachable. */
  check(): void {
    const { clock, config, logger, memberId, peers } = this.#member;
    const { node } = this.#driver;
    const { leader } = node;
    // Without pre-votes, one follower's broken link would depose a leader that the others can reach.
    if (leader === NONE || !config.preVote || !peers.isRefusing(leader)) return;
    const { config: members, hardState } = node.status();
    const candidates = members.confState().voters.filter((id) => id !== leader);
    if (!candidates.includes(memberId)) return;
    logger.info("the leader's port refuses connections; starting an election at once", {
      "local-member-id": idHex(memberId),
      "leader-member-id": idHex(leader),
    });
    this.#timeoutEndMs = clock.now() + this.#electionMs;
    node.forgetLeader();
    this.#driver.schedule();

    // A turn is long enough for a pre-vote and the vote request that follows it.
    const turnMs = Math.max(config.heartbeatIntervalMs / 5, 2 * (peers.roundTripMsMax?.() ?? 0));
    const takeTurn = (): void => {
      const hasBegun = node.leader !== NONE || node.basicStatus().hardState.term !== hardState.term;
      if (hasBegun || this.#savedMs < this.#electionMs / 2) return;
      this.#driver.campaign();
      this.#nextTurn = clock.setTimer(candidates.length * turnMs, takeTurn);
    };
    this.stop();
    this.#nextTurn = clock.setTimer(candidates.filter((id) => id < memberId).length * turnMs, takeTurn);
  }

  /** Marks this member's vote requests. Call for each outgoing message. */
  sending(message: Message): void {
    if (!isVoteRequest(message)) return;
    this.#hasYielded = false;
    if (this.#savedMs > 0 && message.context.length === 0) message.context = SAW_REFUSAL;
  }

  /** Call for each incoming message. Returns false if Raft must not see it. */
  admits(message: Message): boolean {
    const { type, context, from, index } = message;
    if (type === MessageType.MsgPreVoteResp) return !this.#hasYielded;
    if (!isVoteRequest(message)) return true;
    const { config, memberId } = this.#member;
    // The last heartbeat, from which Raft would have counted the timeout, may be one interval older than the refusal.
    if (context.length === 0) return this.#savedMs <= config.heartbeatIntervalMs;
    // If two requests cross, both members would win their pre-votes and then split the vote.
    const isRival = type === MessageType.MsgPreVote && index === this.#driver.node.lastIndex;
    if (isRival && from < memberId) this.#hasYielded = true;
    return true;
  }

  stop(): void {
    this.#nextTurn?.cancel();
  }
}
