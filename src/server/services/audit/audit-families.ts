/** Metrics of the audit log. They have no samples while it is off. */
import type { MetricFamilies } from "../../../api/http/metric-families.ts";
import type { AuditLog } from "./audit-log.ts";

export function auditFamilies(families: MetricFamilies, audit: AuditLog | undefined): void {
  families.counter(
    "etcd_ts_audit_lines_total",
    "Audit log lines produced, including dropped ones.",
    () => audit?.lines ?? [],
  );
  families.counter(
    "etcd_ts_audit_dropped_lines_total",
    "Audit log lines lost because the disk was too slow or failed.",
    () => audit?.dropped ?? [],
  );
}
