/** Builds a member's admission step from its settings. */
import { assert } from "../../base/assert.ts";
import type { Store } from "../../core/mvcc/store.ts";
import { Admission } from "../../core/space/admission.ts";
import { type PrefixLimit, PrefixQuota, parsePrefixLimits } from "../../core/space/prefix-quota.ts";
import { QuotaGuard } from "../../core/space/quota-guard.ts";
import type { UsageTrend } from "../../core/space/usage-trend.ts";
import { inflateBounded } from "../../io/node/inflate.ts";
import type { MemberConfig } from "../config/member-config.ts";

export function prefixLimits({ prefixQuota }: MemberConfig): readonly PrefixLimit[] {
  const parsed = parsePrefixLimits(prefixQuota);
  assert(parsed.ok, "--prefix-quota was checked before the start");
  return parsed.limits;
}

/** Undefined if no setting could refuse a write. The store must watch the prefixes of {@link prefixLimits}. */
export function createAdmission(config: MemberConfig, store: Store, trend: UsageTrend): Admission | undefined {
  const { quotaGuard: mode, quotaBackendBytes: quotaBytes } = config;
  const reserveBytes = Math.floor((quotaBytes * config.quotaReservePercent) / 100);
  const isGuarded = config.autoMaintenance && mode !== "never" && quotaBytes > 0;
  const guard = isGuarded ? new QuotaGuard(store, trend, { mode, quotaBytes, reserveBytes }) : undefined;
  const { watched } = store.usage;
  const prefixQuotas = prefixLimits(config).map(({ limitBytes }, i) => new PrefixQuota(watched[i]!, limitBytes));
  if (guard === undefined && prefixQuotas.length === 0) return undefined;
  const enforcesPrefixQuotas = config.prefixQuotaMode === "enforce";
  return new Admission({ store, guard, prefixQuotas, enforcesPrefixQuotas, inflate: inflateBounded });
}
