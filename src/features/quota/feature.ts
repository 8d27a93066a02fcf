/**
 * Keeps a cluster writable when its database fills up (ADR 0058).
 *
 * - A *resource* is a key prefix by which space is counted, such as that of all Pods.
 * - At the quota, the *quota guard* rejects writes to the resources that filled it.
 * - Other writes use the *reserve*, which is space above the quota.
 * - A *prefix quota* limits the live bytes under a prefix that the operator names.
 */
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import { GUARD_OFF } from "../../base/text/quota-guard-off.ts";
import type { MemberServices } from "../../etcd/api/services/member-services.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { SpacePolicy } from "../../etcd/member/roles.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import type { MaintenanceParts } from "./auto-maintenance.ts";
import { autoMaintenance } from "./auto-maintenance.ts";
import { guardOffReason } from "./guard-status.ts";
import { Limits } from "./limits.ts";
import { resourceFamilies, resourceMetricsMethod } from "./resource-families.ts";
import { RootFinder } from "./root-finder.ts";
import { WriteAdmission } from "./write-admission.ts";

interface Parts extends MaintenanceParts {
  readonly services: Pick<MemberServices, "gate">;
}

export interface QuotaPolicy extends SpacePolicy {
  readonly limits: Limits;
}

export async function quotaFeature(member: Member, parts: Parts): Promise<Feature> {
  const limits = new Limits(member);
  const writes = new WriteAdmission(member, limits);
  const maintenance = member.config.autoMaintenance ? await autoMaintenance(member, limits, parts) : undefined;
  const space: QuotaPolicy = {
    limits,
    get reserveBytes() {
      return limits.guard?.reserveBytes ?? 0;
    },
    hasSpace: (costBytes) => limits.guard?.hasSpace(costBytes) === true,
    willRefuse: (txn) => writes.willRefuse(txn),
    pausesCompaction: () => maintenance?.pausesCompaction() === true,
    beforeAlarm() {
      const reason = guardOffReason(member.config, limits.guard);
      if (reason !== undefined && !member.state.alarms.isRaised(AlarmType.NOSPACE))
        member.logger.warn("the quota guard is off, so all writes are refused", { reason: GUARD_OFF[reason] });
      return maintenance?.claimAlarm();
    },
  };
  return {
    ...jobGroup(new RootFinder(member, limits), maintenance),
    space,
    onSnapshot: () => limits.reset(),
    refuseWrite: (field, request, caller) => writes.refusal(field, request, caller),
    methods: (methods) => new Map([...methods, resourceMetricsMethod(parts.services.gate, member, limits)]),
    metrics: (families, urls) => resourceFamilies(families, member, limits, urls),
  };
}
