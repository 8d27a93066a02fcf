/** The quota guard, the prefix quotas and the growth of each resource. A snapshot replaces all three. */

import { inflateBounded } from "../../base/io/node/inflate.ts";
import { prefixLimits } from "../../etcd/member/config/prefix-limits.ts";
import type { Member } from "../../etcd/member/member.ts";
import { Admission } from "./rules/admission.ts";
import { PrefixQuota } from "./rules/prefix-quota.ts";
import { QuotaGuard } from "./rules/quota-guard.ts";
import { UsageTrend } from "./rules/usage-trend.ts";

type Host = Pick<Member, "config" | "state">;

export class Limits {
  readonly #member: Host;
  #trend!: UsageTrend;
  #admission: Admission | undefined;

  constructor(member: Host) {
    this.#member = member;
    this.reset();
  }

  get trend(): UsageTrend {
    return this.#trend;
  }

  /** The check of writes against the guard and the prefix quotas. Undefined if neither is configured. */
  get admission(): Admission | undefined {
    return this.#admission;
  }

  get guard(): QuotaGuard | undefined {
    return this.#admission?.guard;
  }

  /** Starts over on the member's current store, which tracks the usage of the prefixes from {@link prefixLimits}. */
  reset(): void {
    const { config, state } = this.#member;
    const { store } = state;
    const { quotaGuard: mode, quotaBackendBytes: quotaBytes } = config;
    this.#trend = new UsageTrend(store.usage);
    const reserveBytes = Math.floor((quotaBytes * config.quotaReservePercent) / 100);
    const isGuarded = config.autoMaintenance && mode !== "never" && quotaBytes > 0;
    const guard = isGuarded ? new QuotaGuard(store, this.#trend, { mode, quotaBytes, reserveBytes }) : undefined;
    const { watched } = store.usage;
    const prefixQuotas = prefixLimits(config).map(({ limitBytes }, i) => new PrefixQuota(watched[i]!, limitBytes));
    const enforcesPrefixQuotas = config.prefixQuotaMode === "enforce";
    this.#admission =
      guard === undefined && prefixQuotas.length === 0
        ? undefined
        : new Admission({ store, guard, prefixQuotas, enforcesPrefixQuotas, inflate: inflateBounded });
  }
}
