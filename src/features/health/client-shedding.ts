/**
 * Turns the sending away of clients on and off, as `features/health/rules/shed-rule.ts` decides from each health
 * sample.
 */

import { unreachable } from "../../base/assert.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import type { ClientShedder } from "../../wire/server/client-shedder.ts";
import type { HealthMonitor } from "./health-monitor.ts";
import { ShedRule } from "./rules/shed-rule.ts";

export function clientSheddingJob(
  member: Pick<Member, "clock" | "leader" | "logger">,
  health: HealthMonitor,
  shedder: Pick<ClientShedder, "awaitsRetries" | "hurry" | "readmit" | "refusedCalls" | "start" | "stop">,
): Job {
  const { clock, logger } = member;
  const rule = new ShedRule();
  let refusedBefore = 0;
  // DIVERGES: an etcd member keeps its clients, however slowly it serves them (ADR 0069).
  const onSample = (): void => {
    const [nowMs, { cluster }] = [clock.now(), health];
    const step = rule.next({ nowMs, cluster, leader: member.leader });
    shedder.hurry(rule.hurries(nowMs, cluster, shedder.awaitsRetries));
    switch (step.action) {
      case "none":
        return;
      case "start":
        logger.warn("this member cannot keep up; sending clients that have other endpoints there", {
          cause: step.cause,
        });
        refusedBefore = shedder.refusedCalls;
        shedder.start();
        return;
      case "readmit":
        shedder.readmit();
        return;
      case "stop":
        logger.info("serving all clients again", {
          reason: step.reason === "recovered" ? "this member keeps up" : "too few other members are known to be well",
          "refused-calls": shedder.refusedCalls - refusedBefore,
        });
        shedder.stop();
        return;
      default:
        unreachable(step);
    }
  };
  return {
    start: () => void health.onSample.add(onSample),
    stop() {
      health.onSample.delete(onSample);
      shedder.stop();
    },
  };
}
