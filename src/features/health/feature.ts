/**
 * Finds sick members, and keeps them from slowing the cluster down (ADR 0032, ADR 0069). `HealthMonitor` samples the
 * member at every heartbeat interval, and exchanges reports in the link heartbeats of the Raft streams. Three rules
 * read them: `sickness.ts` says who is sick, `leader-choice.ts` who should lead, and `shed-rule.ts` whether this member
 * sends its clients away.
 */

import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import { clientSheddingJob } from "./client-shedding.ts";
import { HealthMonitor } from "./health-monitor.ts";
import { optimizerPauseJob } from "./optimizer-pause.ts";
import { sickLeaderJob } from "./sick-leader.ts";
import { SickMembers } from "./sick-members.ts";

interface Parts extends Pick<Platform, "pauseOptimizer"> {
  readonly services: Pick<MemberServices, "shedder">;
}

export function healthFeature(member: Member, { services, pauseOptimizer }: Parts): Feature {
  const health = new HealthMonitor(member);
  const sickMembers = new SickMembers(member, health);
  return {
    ...jobGroup(
      health,
      sickLeaderJob(member, health),
      pauseOptimizer && optimizerPauseJob({ clock: member.clock, health }, pauseOptimizer),
      sickMembers,
      clientSheddingJob(member, health, services.shedder),
    ),
    health,
    metrics: (families) => sickMembers.families(families),
  };
}
