/**
 * Reports whether a member's quota guard is off, and whether the member may compact history to clear a quota alarm. The
 * guard (--quota-guard) rejects only the resources that filled the quota, instead of raising NOSPACE.
 */

import type { GuardOffReason } from "../../base/text/quota-guard-off.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import type { QuotaGuard } from "./rules/quota-guard.ts";
import { isCompactedByKubernetes } from "./space-usage.ts";

type Parts = Pick<MemberHost, "config" | "state">;

/** Returns why the quota guard is off, or undefined if it is on or there is no quota. */
export function guardOffReason(config: MemberConfig, guard: QuotaGuard | undefined): GuardOffReason | undefined {
  if (config.quotaBackendBytes < 0 || (guard !== undefined && guard.reserveBytes > 0)) return undefined;
  if (guard === undefined) return config.quotaGuard === "never" ? "never" : "no-maintenance";
  if (!guard.applies) return "no-kubernetes";
  return guard.conditions.hasForeignMember ? "etcd-member" : "disk";
}

export function mayRescueByCompaction({ config, state }: Parts): boolean {
  const { autoMaintenance, rescueCompaction: mode } = config;
  return autoMaintenance && (mode === "always" || (mode === "kubernetes" && isCompactedByKubernetes(state)));
}
