/** The metrics of Raft, requests, replicated state and versions: etcd's `etcd_server_*` and related families. */

import { idHex } from "../../../base/bytes.ts";
import type { MetricFamilies } from "../../../base/metric-families.ts";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import { RELEASE } from "../../../base/release.ts";
import { minorVersionText } from "../../../base/text/semver.ts";
import { reportedAlarms } from "../../member/apply/no-space-alarm.ts";
import type { Member } from "../../member/member.ts";
import { REQUEST_TYPE_NAMES } from "../../member/metrics/request-types.ts";
import { SERVER_VERSION_TEXT } from "../../state/version/server-version.ts";
import type { CallAdmission } from "../grpc/call-gate.ts";

interface ServerMetricsSource {
  readonly member: Pick<
    Member,
    "appliedIndex" | "committedIndex" | "memberId" | "metrics" | "outOfSpace" | "proposer" | "reads" | "state"
  >;
  readonly gate: { readonly admission: CallAdmission };
  readonly shedder: { readonly isOn: boolean; readonly refusedCalls: number };
}

/** The metrics of leadership, proposals, read indexes and learner promotions. */
export function raftFamilies(f: MetricFamilies, { member }: ServerMetricsSource): void {
  const { metrics } = member;
  f.gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", () =>
    Number(metrics.hasLeader),
  );
  f.gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.", () =>
    Number(metrics.isLeader),
  );
  f.gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", () =>
    Number(member.state.cluster.isLocalMemberLearner),
  );
  f.counter(
    "etcd_server_leader_changes_seen_total",
    "The number of leader changes seen.",
    () => metrics.leaderChangesSeen,
  );
  f.counter(
    "etcd_server_heartbeat_send_failures_total",
    "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
    () => metrics.heartbeatSendFailures,
  );
  f.gauge(
    "etcd_server_proposals_committed_total",
    "The total number of consensus proposals committed.",
    () => member.committedIndex,
  );
  f.gauge(
    "etcd_server_proposals_applied_total",
    "The total number of consensus proposals applied.",
    () => member.appliedIndex,
  );
  f.gauge(
    "etcd_server_proposals_pending",
    "The current number of pending proposals to commit.",
    () => member.proposer.pending,
  );
  f.counter(
    "etcd_server_proposals_failed_total",
    "The total number of failed proposals seen.",
    () => member.proposer.failed,
  );
  f.counter(
    "etcd_server_slow_read_indexes_total",
    "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
    () => member.reads.counters.slowReadIndexes,
  );
  f.counter(
    "etcd_server_read_indexes_failed_total",
    "The total number of failed read indexes seen.",
    () => member.reads.counters.readIndexesFailed,
  );
  f.gauge(
    "etcd_server_snapshot_apply_in_progress_total",
    "1 if the server is applying the incoming snapshot. 0 if none.",
    () => metrics.snapshotApplyInProgress,
  );
  f.counter(
    "etcd_server_learner_promote_successes",
    "The total number of successful learner promotions while this member is leader.",
    () => metrics.learnerPromotions,
  );
  f.counter(
    "etcd_server_learner_promote_failures",
    "The total number of failed learner promotions (likely learner not ready) while this member is leader.",
    () => [...metrics.learnerPromotionFailures].map(([Reason, value]) => ({ labels: { Reason }, value })),
  );
}

/** The metrics of client request counts and latencies. */
export function requestFamilies(f: MetricFamilies, { member, gate, shedder }: ServerMetricsSource): void {
  const { metrics } = member;
  f.gauge("etcd_ts_shedding_clients", "1 while this member cannot keep up, and sends its clients to others.", () =>
    Number(shedder.isOn),
  );
  f.counter(
    "etcd_ts_shed_calls_total",
    "Calls that were refused before they began, so that the client repeats them at another member.",
    () => shedder.refusedCalls,
  );
  f.counter("etcd_server_client_requests_total", "The total number of client requests per client version.", () =>
    [...gate.admission.clientVersions].map(({ version, type, calls }) => ({
      labels: { client_api_version: version, type },
      value: calls,
    })),
  );
  f.histogram("etcd_server_request_duration_seconds", "Response latency distribution in seconds for each type.", () =>
    [...metrics.requestSeconds].map(({ kind, success, histogram }) => ({
      labels: { type: kind, success: String(success) },
      histogram,
    })),
  );
  f.histogram("etcd_server_apply_duration_seconds", "The latency distributions of v2 apply called by backend.", () =>
    [...metrics.applySeconds].map(({ kind, success, histogram }) => ({
      labels: { op: REQUEST_TYPE_NAMES.get(kind) ?? "unknown", success: String(success), version: "v3" },
      histogram,
    })),
  );
  f.histogram("etcd_server_range_duration_seconds", "The latency distributions of txn.Range", () =>
    [
      { labels: { success: "false" }, histogram: metrics.failedRangeSeconds },
      { labels: { success: "true" }, histogram: metrics.rangeSeconds },
    ].filter(({ histogram }) => histogram.count > 0),
  );
  f.counter(
    "etcd_server_slow_apply_total",
    "The total number of slow apply requests (likely overloaded from slow disk).",
    () => metrics.slowApplies,
  );
}

const ALARM_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(AlarmType).map(([name, value]) => [value, name]),
);

/** The metrics of the quota, alarms, the auth revision and leases. */
export function stateFamilies(f: MetricFamilies, { member }: ServerMetricsSource): void {
  const { metrics } = member;
  f.gauge(
    "etcd_server_quota_backend_bytes",
    "Current backend storage quota size in bytes.",
    () => member.state.quota.bytesMax,
  );
  f.gauge(
    "etcd_debugging_server_alarms",
    "Alarms for every member in cluster. 1 for 'server_id' label with current ID. 2 for 'alarm_type' label with type of this alarm",
    () =>
      reportedAlarms(member, AlarmType.NONE).map(({ memberID, alarm }) => ({
        labels: { alarm_type: ALARM_NAMES.get(alarm) ?? String(alarm), server_id: idHex(memberID) },
        value: 1,
      })),
  );
  f.gauge("etcd_debugging_auth_revision", "The current revision of auth store.", () => member.state.auth.revision);
  f.histogram(
    "etcd_debugging_lease_ttl_total",
    "Bucketed histogram of lease TTLs.",
    () => member.state.lessor.ttlSeconds,
  );
  f.counter(
    "etcd_debugging_server_lease_expired_total",
    "The total number of expired leases.",
    () => metrics.leasesExpired,
  );
  f.counter(
    "etcd_debugging_lease_granted_total",
    "The total number of granted leases.",
    () => member.state.lessor.grantedTotal,
  );
  f.counter(
    "etcd_debugging_lease_revoked_total",
    "The total number of revoked leases.",
    () => member.state.lessor.revokedTotal,
  );
  f.counter(
    "etcd_debugging_lease_renewed_total",
    "The number of renewed leases seen by the leader.",
    () => member.state.lessor.renewedTotal,
  );
}

/** The metrics that identify the member and its versions. */
export function versionFamilies(f: MetricFamilies, { member }: ServerMetricsSource): void {
  f.gauge(
    "etcd_server_id",
    "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
    () => [{ labels: { server_id: idHex(member.memberId) }, value: 1 }],
  );
  f.gauge("etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.", () => [
    { labels: { server_version: SERVER_VERSION_TEXT }, value: 1 },
  ]);
  f.gauge("etcd_ts_build_info", "1, with the release of etcd-ts in the label 'version'.", () => [
    { labels: { version: RELEASE }, value: 1 },
  ]);
  f.gauge(
    "etcd_cluster_version",
    "Which version is running. 1 for 'cluster_version' label with current cluster version",
    () => {
      const version = member.state.cluster.version;
      return version === undefined ? [] : [{ labels: { cluster_version: minorVersionText(version) }, value: 1 }];
    },
  );
  f.gauge(
    "etcd_server_go_version",
    "Which Go version server is running with. 1 for 'server_go_version' label with current version.",
    () => [{ labels: { server_go_version: `nodejs-${process.version}` }, value: 1 }],
  );
}
