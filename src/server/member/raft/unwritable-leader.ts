/**
 * A leader whose disk takes no writes hands its leadership over: it can neither make durable nor apply what it
 * proposes, and its clients wait. So does one whose disk is damaged, but not to a voter that is damaged too.
 * DIVERGES: etcd's leader stays, as heartbeats need no disk (ADR 0032).
 *
 * The database may be on another disk than the log. It is given more time: a commit writes much more, and nobody waits
 * for it until the backlog is full.
 *
 * Each voter is asked once until the disk is well again, or others have led for a minute, so that members on one full
 * disk do not pass the leadership round. A database that is too slow for the writes is well when it has kept up for a
 * minute, not after each commit. One that then stands still asks all anew. While a write of the log stands still only
 * those are asked that have written more, either all that they were sent or something since the last tick: members
 * whose disks stand still together gain nothing by an election, which has to be written too. Nor do those whose disks
 * are all slow, and each new leader prolongs all leases: until a write has lasted for the request timeout, nobody is
 * asked who was late within that time.
 *
 * A follower whose disk stands still has nothing to hand over, but says so as the leader does: its own requests fail
 * for no other reason.
 */
import { idHex } from "../../../base/bytes.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { RawNode } from "../../../core/raft/raw-node.ts";
import { ProgressState } from "../../../core/raft/tracker/progress.ts";
import { NONE } from "../../../core/raft/types.ts";
import { requestTimeoutMs } from "../../config/member-config.ts";
import type { MemberHost } from "../member-host.ts";
import { type SuccessorHost, successorOf } from "./leadership-transfer.ts";

export type UnwritableLeaderHost = SuccessorHost &
  Pick<
    MemberHost,
    "config" | "damage" | "isLeader" | "logger" | "misplacement" | "outOfSpace" | "transferLeader" | "voterDisks"
  >;

/** After so long as a follower, or with a database that keeps up, a member asks all voters anew. */
const FORGET_TRIED_MS = 60_000;

export class UnwritableLeader {
  readonly #member: UnwritableLeaderHost;
  readonly #tried: Set<bigint>;
  /** While a write stands still: what each member had written at the last tick. */
  #written: Map<bigint, number>;
  readonly #late: LateFollowers;
  readonly #toldStalls: Set<string>;
  /** Since it last led, as counted by ticks. */
  #followedMs: number;
  /** Since its database last held up proposals, likewise. */
  #keptUpMs: number;

  constructor(member: UnwritableLeaderHost) {
    this.#member = member;
    this.#tried = new Set();
    this.#written = new Map();
    this.#late = new LateFollowers((member.config.electionTicks * member.config.heartbeatIntervalMs) / 2);
    this.#toldStalls = new Set();
    this.#followedMs = 0;
    this.#keptUpMs = Number.POSITIVE_INFINITY;
  }

  /** To be called at every tick of raft. `writeStallMs`: for how long the disk has not ended a write of the log. */
  tick(writeStallMs: number, isBacklogFull: boolean): void {
    const member = this.#member;
    const commitStallMs = member.state.backend.stallMs();
    this.#noteStandstill("log", writeStallMs);
    this.#noteStandstill("database", commitStallMs);
    const { heartbeatIntervalMs, electionTicks } = member.config;
    this.#followedMs = member.isLeader ? 0 : this.#followedMs + heartbeatIntervalMs;
    this.#late.tick(member.node, member.isLeader, heartbeatIntervalMs);
    const electionTimeoutMs = electionTicks * heartbeatIntervalMs;
    const isLogStalled = writeStallMs >= electionTimeoutMs;
    const isDamaged = member.damage.current !== undefined;
    const isUnwritable = member.outOfSpace || member.misplacement !== undefined;
    const refusesWrites = isDamaged || isUnwritable;
    const isDatabaseStalled = commitStallMs >= (isBacklogFull ? electionTimeoutMs : requestTimeoutMs(member.config));
    this.#keptUpMs = isDatabaseStalled && isBacklogFull ? 0 : this.#keptUpMs + heartbeatIntervalMs;
    const hasFollowedLong = this.#followedMs > FORGET_TRIED_MS;
    if (!(isLogStalled || isDatabaseStalled || refusesWrites) || hasFollowedLong) {
      if (hasFollowedLong || this.#keptUpMs > FORGET_TRIED_MS) this.#tried.clear();
      this.#written.clear();
      return;
    }
    // A voter that comes back is asked anew: damaged members may have had to lead without it.
    if (isDamaged)
      for (const id of this.#tried) if (member.peers.activeSinceMs(id) === undefined) this.#tried.delete(id);
    // Raft gives a transfer up after an election timeout; until then another one would only begin it anew.
    if (!member.isLeader || member.node.basicStatus().leadTransferee !== NONE) return;
    const isOnlyDamaged = !(isLogStalled || isDatabaseStalled || isUnwritable);
    const leftOut = isLogStalled && !refusesWrites ? this.#leftOut(writeStallMs) : this.#tried;
    const unfit = isOnlyDamaged ? member.voterDisks.unfitSuccessors() : [];
    const transferee = successorOf(member, new Set([...leftOut, ...unfit]));
    if (transferee === NONE) return;
    this.#tried.add(transferee);
    member.logger.warn(
      `the leader's disk ${isDamaged ? "is damaged" : "takes no writes"}; handing the leadership over`,
      {
        "local-member-id": idHex(member.memberId),
        "transferee-member-id": idHex(transferee),
        "write-stall": goDurationTextMs(Math.round(Math.max(writeStallMs, commitStallMs))),
        "out-of-space": member.outOfSpace,
      },
    );
    member.transferLeader(transferee);
  }

  /**
   * Once, when requests begin to run out of time, and all voters may be asked anew; how long the write took is logged
   * at its end.
   */
  #noteStandstill(what: "log" | "database", stallMs: number): void {
    const { config, logger } = this.#member;
    if (stallMs < requestTimeoutMs(config)) this.#toldStalls.delete(what);
    else if (!this.#toldStalls.has(what)) {
      this.#toldStalls.add(what);
      this.#tried.clear();
      logger.warn(`a write of the ${what} has not ended: the disk stands still, and requests to this member may fail`, {
        "write-stall": goDurationTextMs(Math.round(stallMs)),
      });
    }
  }

  #leftOut(writeStallMs: number): ReadonlySet<bigint> {
    const { config, memberId, node } = this.#member;
    const patienceMs = requestTimeoutMs(config);
    const before = this.#written;
    this.#written = new Map();
    node.withProgress(({ id, match }) => this.#written.set(id, match));
    const own = this.#written.get(memberId) ?? 0;
    const { commit } = node.basicStatus().hardState;
    const leftOut = new Set(this.#tried);
    node.withProgress(({ id, match, next, state }) => {
      // If that is not committed, others stand still as well.
      const hasWrittenAll = state === ProgressState.StateReplicate && match === next - 1 && match === commit;
      const isWriting = match > (before.get(id) ?? match);
      const isSlowToo = writeStallMs < patienceMs && this.#late.wasLate(id, patienceMs);
      if (match <= own || isSlowToo || !(hasWrittenAll || isWriting)) leftOut.add(id);
    });
    return leftOut;
  }
}

interface Follower {
  /** The entry that it is timed by, and when that was first seen to be sent. */
  index: number;
  sentMs: number;
  lateMs: number;
}

/**
 * Which followers have lately kept their leader waiting, as it sees from tick to tick. Where all disks are slow, one of
 * them has just ended a write whenever the leader's takes long; that does not make it the better leader.
 */
export class LateFollowers {
  /** A follower is late once it has left an entry unanswered for so long. */
  readonly #waitMsMax: number;
  readonly #followers: Map<bigint, Follower>;
  /** As counted by ticks: a pause of the leader is nobody else's fault. */
  #nowMs: number;

  constructor(waitMsMax: number) {
    this.#waitMsMax = waitMsMax;
    this.#followers = new Map();
    this.#nowMs = 0;
  }

  /** To be called at every tick, also while another member leads. */
  tick(node: RawNode, isLeader: boolean, tickMs: number): void {
    this.#nowMs += tickMs;
    if (!isLeader) {
      this.#followers.clear();
      return;
    }
    node.withProgress(({ id, match, next }) => {
      const follower = this.#followers.get(id) ?? { index: 0, sentMs: 0, lateMs: Number.NEGATIVE_INFINITY };
      this.#followers.set(id, follower);
      if (match >= follower.index) {
        follower.index = next - 1;
        follower.sentMs = this.#nowMs;
      } else if (this.#nowMs - follower.sentMs >= this.#waitMsMax) follower.lateMs = this.#nowMs;
    });
  }

  wasLate(id: bigint, withinMs: number): boolean {
    const follower = this.#followers.get(id);
    return follower !== undefined && this.#nowMs - follower.lateMs < withinMs;
  }
}
