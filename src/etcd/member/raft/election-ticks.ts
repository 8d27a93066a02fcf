/**
 * Shortens the first election timeout of a starting member, whose cluster may have no leader. Once the member is
 * connected to more than one peer, its election timer is advanced by all but two ticks. The two ticks leave time for a
 * heartbeat of an existing leader to arrive.
 * Source of behaviour: etcd server/etcdserver/server.go (adjustTicks); flag --initial-election-tick-advance.
 */
import { idHex } from "../../../base/bytes.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { MemberHost } from "../member-host.ts";
import type { RaftDriver } from "./raft-driver.ts";

export type ElectionTicksHost = Pick<MemberHost, "clock" | "config" | "logger" | "memberId" | "peers" | "state">;

const POLL_INTERVAL_MS = 50;
/** How long to wait for peer connections. This is etcd's timeout for a connection between peers. */
const POLL_TIMEOUT_MS = 5000;
/** The number of ticks that remain until the election timeout after the advance. */
const TICKS_LEFT = 2;

export interface ElectionTicksMember {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memberId: bigint;
  readonly electionTicks: number;
  /** The value of --initial-election-tick-advance. */
  readonly isEnabled: boolean;
  memberCount(): number;
  /** The number of connected peers. */
  activePeers(): number;
  tick(): void;
}

export class ElectionTickAdvance {
  readonly #member: ElectionTicksMember;
  #timer: Timer | undefined;
  #polls = 0;

  constructor(member: ElectionTicksMember) {
    this.#member = member;
  }

  /**
   * Call when the member starts. Does nothing in a single-member cluster, whose member campaigns at once (ADR 0003).
   */
  start(): void {
    const { clock, logger, isEnabled } = this.#member;
    if (this.#member.memberCount() === 1) return;
    if (!isEnabled) {
      logger.info("skipping initial election tick advance", this.#fields());
      return;
    }
    logger.info("starting initial election tick advance", this.#fields());
    this.#timer = clock.setRepeating(POLL_INTERVAL_MS, () => this.#poll());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #poll(): void {
    const { logger, electionTicks } = this.#member;
    const activePeers = this.#member.activePeers();
    if (activePeers > 1) {
      this.stop();
      const ticks = electionTicks - TICKS_LEFT;
      logger.info("initialized peer connections; fast-forwarding election ticks", {
        ...this.#fields(),
        "forward-ticks": ticks,
        "active-remote-members": activePeers,
      });
      for (let i = 0; i < ticks; i++) this.#member.tick();
    } else if (++this.#polls >= POLL_TIMEOUT_MS / POLL_INTERVAL_MS) this.stop();
  }

  #fields(): { "local-member-id": string; "election-ticks": number } {
    return { "local-member-id": idHex(this.#member.memberId), "election-ticks": this.#member.electionTicks };
  }
}

export function electionTicksOf(member: ElectionTicksHost, driver: RaftDriver): ElectionTickAdvance {
  const { clock, config, logger, memberId } = member;
  return new ElectionTickAdvance({
    clock,
    logger,
    memberId,
    electionTicks: config.electionTicks,
    isEnabled: config.initialElectionTickAdvance,
    // A new cluster learns its members from the first entries that it applies.
    memberCount: () => member.state.cluster.members().length || config.initialCluster.size,
    activePeers: () =>
      member.state.cluster.members().filter(({ id }) => member.peers.activeSinceMs(id) !== undefined).length,
    tick: () => driver.fastForwardTick(),
  });
}
