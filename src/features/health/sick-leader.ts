/** Starts the leadership transfers that `features/health/rules/leader-choice.ts` decides on. */
import { idHex } from "../../base/bytes.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import { earlyTimeoutNow } from "../../etcd/member/raft/early-timeout-now.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import type { HealthMonitor } from "./health-monitor.ts";
import { afterHandover, chooseSuccessor, type Handovers, isResting, NO_HANDOVERS } from "./rules/leader-choice.ts";

type Host = Pick<MemberHost, "clock" | "logger" | "memberId" | "node" | "peers" | "transferLeader">;

export function sickLeaderJob(member: Host, health: HealthMonitor): Job {
  const { clock, logger } = member;
  let past: Handovers = NO_HANDOVERS;
  const check = (): void => {
    const nowMs = clock.now();
    health.isResting = isResting(past, nowMs);
    // Raft aborts a transfer after an election timeout. Starting another one before that would only reset the timer.
    if (health.sickness === undefined || member.node.leader !== member.memberId || member.node.isTransferring) return;
    const handover = chooseSuccessor(health.own, health.cluster, { past, nowMs });
    if (handover === undefined) return;
    past = afterHandover(past, handover, nowMs);
    member.transferLeader(handover.to);
    if (handover.cause === "cpu-starved") member.peers.send(earlyTimeoutNow(member.node, handover.to));
    logger.warn("the leader is sick; handing the leadership over", {
      "local-member-id": idHex(member.memberId),
      "transferee-member-id": idHex(handover.to),
      cause: handover.cause,
    });
  };
  return { start: () => void health.onSample.add(check), stop: () => void health.onSample.delete(check) };
}
