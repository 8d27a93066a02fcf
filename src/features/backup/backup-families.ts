/** The metrics of continuous backup. They have samples only on members that have or had --backup-url. */
import type { MetricFamilies } from "../../base/metric-families.ts";
import type { ContinuousBackup } from "./continuous-backup.ts";

export function backupFamilies(
  families: MetricFamilies,
  backup: ContinuousBackup | undefined,
  hasEnded: () => boolean,
): void {
  families.gauge("etcd_ts_backup_ended", "1 if this member has backed up before, but now has no --backup-url.", () =>
    backup === undefined && !hasEnded() ? [] : Number(hasEnded()),
  );
  families.gauge(
    "etcd_ts_backup_restorable_timestamp_seconds",
    "The newest moment that the backup can restore, as this member last saw it; 0 if it has seen none.",
    // An ended backup reports 0, so that an alert on the backup's age fires.
    () => (backup !== undefined ? backup.restorableMs / 1000 : hasEnded() ? 0 : []),
  );
  families.gauge("etcd_ts_backup_is_shipping", "Whether this member ships the backup (1) or stands by (0).", () =>
    backup === undefined ? [] : Number(backup.isShipping),
  );
  families.gauge(
    "etcd_ts_backup_lacks_recipient",
    "Whether this member has no --backup-recipient although its history was encrypted (1).",
    () => (backup === undefined ? [] : Number(backup.lacksRecipient)),
  );
  families.counter(
    "etcd_ts_backup_failures_total",
    "Failed or overdue operations on the backup store.",
    () => backup?.failuresTotal ?? [],
  );
  families.gauge(
    "etcd_ts_backup_failing_seconds",
    "For how long this member has failed in every attempt to ship the log or to upload a base; 0 after a success.",
    () => (backup === undefined ? [] : backup.failingMs / 1000),
  );
  families.gauge(
    "etcd_ts_backup_rival_histories",
    "Histories in the archive that this member's history does not continue. Above 0, its cluster may have lost data.",
    () => {
      const { history, rivals = [] } = backup?.lineage ?? {};
      if (backup === undefined || history === undefined) return [];
      return [{ labels: { history, url: backup.url }, value: rivals.length }];
    },
  );
  families.counter(
    "etcd_ts_backup_clock_jumps_total",
    "Jumps of the wall clock by more than five seconds.",
    () => backup?.clockJumpsTotal ?? [],
  );
}
