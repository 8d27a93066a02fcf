/**
 * Makes a leader transfer its leadership when its disk is full or stalled. Such a leader can neither persist nor apply
 * its proposals, so its clients would wait. A leader with a damaged disk also transfers, but not to a voter that is
 * damaged too.
 * DIVERGES: etcd's leader stays, since heartbeats need no disk (ADR 0032).
 *
 * The database may be on a different disk than the WAL, and gets a longer timeout: its commits are much larger, and no
 * request waits for them until the backlog of unapplied entries is full.
 *
 * These rules keep the leadership from circulating among members that have the same problem, such as a shared full
 * disk:
 * - Each voter is tried once. The list of tried voters is reset when the disk recovers, when this member has been a
 *   follower for a minute, and when a stall first reaches the request timeout.
 * - A database that is too slow for the write load counts as recovered after keeping up for a minute, not after each
 *   commit.
 * - During a WAL stall, a voter is tried only if it has written more than the leader, and has either written all it was
 *   sent or made progress since the last tick. If all disks are stalled, an election gains nothing, and needs disk
 *   writes itself.
 * - Until a WAL stall reaches the request timeout, no voter is tried that was itself slow within that time. If all
 *   disks are slow, a transfer gains nothing, and every new leader extends all leases.
 *
 * A follower with a stalled disk has nothing to transfer. It logs the same stall warning, to explain why its requests
 * fail.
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

/**
 * The list of tried voters is reset once this member has been a follower for this long, or its slow database has kept
 * up with the writes for this long.
 */
const FORGET_TRIED_MS = 60_000;

export class UnwritableLeader {
  readonly #member: UnwritableLeaderHost;
  readonly #tried: Set<bigint>;
  /** During a WAL stall: each member's match index at the last tick. */
  #written: Map<bigint, number>;
  readonly #late: LateFollowers;
  readonly #loggedStalls: Set<string>;
  /** The time since this member last led, counted in ticks. */
  #followedMs: number;
  /** The time since a slow database commit last delayed proposals, counted in ticks. */
  #keptUpMs: number;

  constructor(member: UnwritableLeaderHost) {
    this.#member = member;
    this.#tried = new Set();
    this.#written = new Map();
    this.#late = new LateFollowers((member.config.electionTicks * member.config.heartbeatIntervalMs) / 2);
    this.#loggedStalls = new Set();
    this.#followedMs = 0;
    this.#keptUpMs = Number.POSITIVE_INFINITY;
  }

  /** Call at every Raft tick. `writeStallMs` is how long the oldest unfinished WAL write has been waiting. */
  tick(writeStallMs: number, isBacklogFull: boolean): void {
    const member = this.#member;
    const commitStallMs = member.state.backend.stallMs();
    this.#checkStall("log", writeStallMs);
    this.#checkStall("database", commitStallMs);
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
    // Try a voter again after it reconnects: a damaged member may have had to lead only because that voter was down.
    if (isDamaged)
      for (const id of this.#tried) if (member.peers.activeSinceMs(id) === undefined) this.#tried.delete(id);
    // Raft aborts a transfer after an election timeout. Starting another transfer before that would only reset the
    // timer.
    if (!member.isLeader || member.node.basicStatus().leadTransferee !== NONE) return;
    const isOnlyDamaged = !(isLogStalled || isDatabaseStalled || isUnwritable);
    const excluded = isLogStalled && !refusesWrites ? this.#excludedVoters(writeStallMs) : this.#tried;
    const unfit = isOnlyDamaged ? member.voterDisks.unfitSuccessors() : [];
    const transferee = successorOf(member, new Set([...excluded, ...unfit]));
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
   * Logs one warning when a stall reaches the request timeout, and resets the list of tried voters. The duration of the
   * write is logged elsewhere, when the write finishes.
   */
  #checkStall(what: "log" | "database", stallMs: number): void {
    const { config, logger } = this.#member;
    if (stallMs < requestTimeoutMs(config)) this.#loggedStalls.delete(what);
    else if (!this.#loggedStalls.has(what)) {
      this.#loggedStalls.add(what);
      this.#tried.clear();
      logger.warn(`a write of the ${what} has not ended: the disk stands still, and requests to this member may fail`, {
        "write-stall": goDurationTextMs(Math.round(stallMs)),
      });
    }
  }

  #excludedVoters(writeStallMs: number): ReadonlySet<bigint> {
    const { config, memberId, node } = this.#member;
    const timeoutMs = requestTimeoutMs(config);
    const before = this.#written;
    this.#written = new Map();
    node.withProgress(({ id, match }) => this.#written.set(id, match));
    const own = this.#written.get(memberId) ?? 0;
    const { commit } = node.basicStatus().hardState;
    const excluded = new Set(this.#tried);
    node.withProgress(({ id, match, next, state }) => {
      // Require the follower's last entry to be committed. If it is not, the disks of other members are stalled too.
      const hasWrittenAll = state === ProgressState.StateReplicate && match === next - 1 && match === commit;
      const isWriting = match > (before.get(id) ?? match);
      const isSlowToo = writeStallMs < timeoutMs && this.#late.wasLate(id, timeoutMs);
      if (match <= own || isSlowToo || !(hasWrittenAll || isWriting)) excluded.add(id);
    });
    return excluded;
  }
}

interface Follower {
  /** The index of the entry whose acknowledgement is being timed. */
  index: number;
  /** The time of the first tick at which that entry had been sent. */
  sentMs: number;
  lateMs: number;
}

/**
 * Tracks which followers were recently slow to acknowledge entries, sampled at each tick of the leader. If all disks
 * are slow, some follower has always just finished a write while the leader's write is stalled. That does not make the
 * follower a better leader.
 */
export class LateFollowers {
  /** A follower counts as late once it has left an entry unacknowledged for this long. */
  readonly #waitMsMax: number;
  readonly #followers: Map<bigint, Follower>;
  /** The time, counted in ticks, so that a pause of the leader's process does not make followers look late. */
  #nowMs: number;

  constructor(waitMsMax: number) {
    this.#waitMsMax = waitMsMax;
    this.#followers = new Map();
    this.#nowMs = 0;
  }

  /** Call at every tick, even while another member leads. */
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
