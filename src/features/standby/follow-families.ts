/** The Prometheus metrics of a standby. They have samples only while the member follows a source cluster. */

import type { MetricFamilies } from "../../base/metric-families.ts";
import type { FollowStatus } from "../../base/proto/follow-methods.ts";
import type { Standby } from "./standby.ts";

const STATES: readonly FollowStatus["state"][] = ["copying", "following", "connecting", "stopped"];

export function followFamilies(families: MetricFamilies, current: () => Standby | undefined): void {
  const of =
    <T>(read: (status: FollowStatus) => T) =>
    (): T | [] => {
      const standby = current();
      return standby === undefined ? [] : read(standby.status());
    };
  families.gauge(
    "etcd_ts_follow_state",
    "1 for the state of this standby: copying, following, connecting, or stopped until an operator decides.",
    of((status) => STATES.map((state) => ({ labels: { state }, value: Number(state === status.state) }))),
  );
  families.gauge(
    "etcd_ts_follow_lag_seconds",
    "The copy has all that the source had so long ago. It grows while the source is unreachable.",
    of(({ lagSeconds }) => lagSeconds),
  );
  families.gauge(
    "etcd_ts_follow_source_revision",
    "The revision of the source, as last seen.",
    of(({ sourceRevision }) => sourceRevision),
  );
  families.counter(
    "etcd_ts_follow_revisions_copied_total",
    "Revisions of the source that this member has repeated.",
    of(({ revisionsCopied }) => revisionsCopied),
  );
  families.counter(
    "etcd_ts_follow_snapshots_copied_total",
    "Snapshots of the source that replaced the copy. Each but the very first leaves a gap in its history.",
    of(({ snapshotsCopied }) => snapshotsCopied),
  );
  families.gauge(
    "etcd_ts_follow_last_equal_timestamp_seconds",
    "When the copy was last found equal to the source; 0 if it has not been since the start.",
    of(({ lastEqual }) => (lastEqual?.timeMs ?? 0) / 1000),
  );
  families.gauge(
    "etcd_ts_follow_last_equal_revision",
    "The revision of that comparison.",
    of(({ lastEqual }) => lastEqual?.revision ?? 0),
  );
}
