/**
 * Describes the members whose quota guard (`features/quota/rules/quota-guard.ts`) is off. This is not a fault in
 * itself, so it produces no finding.
 */
import { GUARD_OFF, type GuardOffReason } from "../../../base/text/quota-guard-off.ts";
import { isStandby, metricsOf, namesOf, responding } from "../cluster-facts.ts";
import { metricValue } from "../metrics.ts";
import type { RespondingMember, Survey } from "../survey.ts";

export function hasKubernetes(survey: Survey): boolean {
  return responding(survey).some((member) => gauge(member, "etcd_ts_kubernetes_prefixes") > 0);
}

/** Returns one message for each reason why the guard is off, naming the affected members. */
export function guardOffTexts(survey: Survey): string[] {
  return (Object.keys(GUARD_OFF) as GuardOffReason[]).flatMap((reason) => {
    const members = responding(survey).filter(
      (member) => !isStandby(member) && gauge(member, "etcd_ts_quota_guard_off", { reason }) > 0,
    );
    return members.length === 0 ? [] : `the quota guard is off on ${namesOf(members)}: ${GUARD_OFF[reason]}`;
  });
}

function gauge(member: RespondingMember, name: string, labels: Record<string, string> = {}): number {
  return metricValue(metricsOf(member) ?? new Map(), name, labels) ?? 0;
}
