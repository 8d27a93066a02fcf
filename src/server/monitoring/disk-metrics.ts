/** The metrics of checksums, scrubbing and damage. etcd has none of these families. */
import type { MetricFamilies } from "../../api/http/metric-families.ts";
import { recentRepairs } from "../../core/repair/repair-plan.ts";
import type { MemberHost } from "../member/member-host.ts";

export function damageFamilies(families: MetricFamilies, member: MemberHost): void {
  const { damage, metrics } = member;
  families.gauge("etcd_ts_disk_damaged", "1 if this member has found damage in its database or its WAL.", () =>
    (["database", "wal"] as const).map((part) => ({ labels: { part }, value: Number(damage[part] !== undefined) })),
  );
  families.gauge("etcd_ts_disk_full", "1 while this member refuses writes because its disk is full.", () =>
    Number(member.outOfSpace),
  );
  families.gauge("etcd_ts_disk_recent_repairs", "Repairs of this member's files within the last 24 hours.", () => {
    const methods = recentRepairs(damage.repairs, member.clock.wallNow()).map(({ method }) => method);
    const count = (method: string): number => methods.filter((each) => each === method).length;
    return [...new Set(["peer", ...methods])].map((method) => ({ labels: { method }, value: count(method) }));
  });
  families.gauge("etcd_ts_disk_database_checksummed", "1 if every page of the database has a checksum.", () =>
    Number(member.state.backend.hasChecksums),
  );
  families.counter(
    "etcd_ts_disk_scrubs_total",
    "Passes of the scrubber over the database and the WAL.",
    () => metrics.disk.scrubs,
  );
  families.counter(
    "etcd_ts_disk_scrubbed_bytes_total",
    "Bytes that the scrubber has read.",
    () => metrics.disk.scrubbedBytes,
  );
  families.counter(
    "etcd_ts_wal_served_bytes_total",
    "Bytes of entries that this member, as the leader, has read from its WAL for lagging members.",
    () => metrics.disk.walServedBytes,
  );
  families.gauge(
    "etcd_ts_wal_kept_bytes",
    "Bytes of WAL segments beyond --max-wals that are kept for lagging members.",
    () => metrics.disk.walKeptBytes,
  );
}
