/**
 * Proposes copied writes to a standby's own Raft log. It proposes one batch at a time, and only when all earlier
 * entries are applied. Each batch is therefore applied to the state for which it was planned, and an alarm cannot
 * reject one revision and then let the next one through.
 */

import { etcdError } from "../../base/errors/etcd-error.ts";
import { sleep } from "../../base/io/clock.ts";
import { Semaphore } from "../../base/io/semaphore.ts";
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { LogRequest } from "../../etcd/state/apply/raft-request.ts";

/** The parts of the standby that are needed to propose writes and to wait until they are applied. */
type ProposingMember = Pick<
  Member,
  | "memberId"
  | "clock"
  | "state"
  | "node"
  | "proposer"
  | "appliedIndex"
  | "isLeader"
  | "isStopping"
  | "outOfSpace"
  | "misplacement"
  | "damage"
>;

const IDLE_POLL_MS = 2;
const LEADER_POLL_MS = 20;

export class CopyLog {
  readonly #member: ProposingMember;
  readonly #turns: Semaphore = new Semaphore({ activeMax: 1 });

  constructor(member: ProposingMember) {
    this.#member = member;
  }

  /** The reason why the standby cannot write now, such as a full disk or an alarm. Undefined if it can. */
  get obstacle(): string | undefined {
    const { state, outOfSpace, misplacement, damage } = this.#member;
    if (outOfSpace) return "this member's disk is full";
    if (state.alarms.isRaised(AlarmType.NOSPACE))
      return "this member has a NOSPACE alarm: raise its --quota-backend-bytes, or let it keep less history";
    if (state.alarms.isRaised(AlarmType.CORRUPT)) return "this member has a CORRUPT alarm";
    return misplacement?.message ?? damage.current?.message;
  }

  /**
   * Waits until this member is the leader and has applied all proposals, and calls `then` in the same turn. Rejects if
   * the member stops.
   */
  async whenIdle<T>(then: () => T | Promise<T>): Promise<T> {
    const member = this.#member;
    for (;;) {
      if (member.isStopping) throw etcdError("Stopped");
      const isApplied = member.appliedIndex === member.node.lastIndex && member.proposer.pending === 0;
      if (member.isLeader && member.node.leader === member.memberId && isApplied) return await then();
      await sleep(member.clock, member.isLeader ? IDLE_POLL_MS : LEADER_POLL_MS);
    }
  }

  /**
   * Proposes the requests that `plan` returns. No other batch is proposed between the call of `plan` and the
   * application of its requests. Rejects if a request fails.
   */
  write(plan: () => readonly LogRequest[] | Promise<readonly LogRequest[]>): Promise<void> {
    return this.#turns.run(async () => {
      // Wait before planning, because an earlier batch that timed out may still be applied.
      const requests = await this.whenIdle(plan);
      if (requests.length === 0) return;
      await this.whenIdle(() => {
        const { obstacle } = this;
        if (obstacle !== undefined) throw new Error(obstacle);
        const { proposer, state } = this.#member;
        return proposer.requestAll(requests, state.auth.rootInfo());
      });
    });
  }
}
