/** Options that keep one resource or tenant from filling the database. */
import { parsePrefixLimits } from "../prefix-limits.ts";

/** What `--quota-backend-bytes=0` stands for. */
const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;

export const QUOTA_OPTIONS = {
  quotaGuard: {
    name: "quota-guard",
    kind: "enum",
    values: ["kubernetes", "always", "never"],
    default: "kubernetes",
    help: "Whether --auto-maintenance refuses only the resources that filled the quota, instead of raising NOSPACE:\n'always', 'never', or 'kubernetes' (only if the keys of a Kubernetes API server exist).",
    check: (mode: string, settings: { readonly autoMaintenance: boolean }): string | undefined =>
      mode === "always" && !settings.autoMaintenance ? "set to 'always' requires --auto-maintenance" : undefined,
  },
  quotaReservePercent: {
    name: "quota-reserve-percent",
    kind: "uint",
    default: "25",
    help: "How far the database may grow beyond --quota-backend-bytes for the resources that --quota-guard admits.",
    check: (percent: number): string | undefined =>
      percent >= 1 && percent <= 100
        ? undefined
        : "must be between 1 and 100; --quota-guard=never disables the reserve",
  },
  prefixQuota: {
    name: "prefix-quota",
    kind: "strings",
    repeatable: true,
    default: "",
    help: "Limit on the live bytes under a key prefix, as PREFIX=SIZE. Repeat the flag, or separate several with commas.",
    check: (items: readonly string[], settings: { readonly quotaBackendBytes: number }): string | undefined => {
      const quotaBytes = settings.quotaBackendBytes || DEFAULT_QUOTA_BYTES;
      const parsed = parsePrefixLimits(items, quotaBytes < 0 ? undefined : quotaBytes);
      return parsed.ok ? undefined : parsed.reason;
    },
  },
  prefixQuotaMode: {
    name: "prefix-quota-mode",
    kind: "enum",
    values: ["enforce", "report"],
    default: "enforce",
    needs: "prefix-quota",
    help: "What happens to a write beyond a --prefix-quota: 'enforce' refuses it, 'report' only logs and counts it.",
  },
} as const;
