/**
 * Derives a member's state from its Status response or its metrics, and the member list from the endpoints' responses.
 */
import { idHex } from "../../base/bytes.ts";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import type { ActivityReport } from "../../base/member-activity.ts";
import type { StatusResponse } from "../../base/proto/generated/rpc.ts";
import { activeLabels, type Metrics, metricValue } from "./metrics.ts";
import { type EndpointSurvey, failure, type ListedMember, type MemberState, type Probe } from "./survey.ts";

/**
 * Matches an alarm in the error texts of a Status response. The Alarm RPC is avoided because it writes a Raft entry and
 * so needs a quorum.
 */
const ALARM = /^(?:memberID:(\d{1,20}) +)?alarm:(\w+) *$/;
const QUOTA = "etcd_server_quota_backend_bytes";

export function stateFromStatus(status: StatusResponse, metrics: Metrics = new Map()): MemberState {
  const { memberId = 0n, clusterId = 0n, revision = 0 } = status.header ?? {};
  const alarms = status.errors.map((text) => ALARM.exec(text)).filter((match) => match !== null);
  return {
    id: idHex(memberId),
    clusterId: idHex(clusterId),
    version: status.version,
    hasLeader: status.leader !== 0n,
    leaderId: status.leader === 0n ? undefined : idHex(status.leader),
    isLeader: status.leader === memberId,
    isLearner: status.isLearner,
    committedIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    revision,
    sizeBytes: status.dbSize,
    sizeInUseBytes: status.dbSizeInUse,
    // The Status response has no quota field before etcd 3.6.
    quotaBytes: status.dbSizeQuota || metricValue(metrics, QUOTA),
    alarms: alarms.map(([, id, type]) => ({ memberId: idHex(BigInt(id ?? 0)), type: type! })),
    errors: status.errors.filter((text) => !ALARM.test(text) && text !== ETCD_ERRORS.NoLeader.message),
  };
}

/** Derives the state from metrics. Returns undefined if they are not the metrics of an etcd member. */
export function stateFromMetrics(metrics: Metrics): MemberState | undefined {
  const id = activeLabels(metrics, "etcd_server_id")[0]?.server_id;
  if (id === undefined) return undefined;
  const value = (name: string): number => metricValue(metrics, name) ?? 0;
  return {
    id,
    clusterId: undefined,
    version: activeLabels(metrics, "etcd_server_version")[0]?.server_version ?? "",
    hasLeader: value("etcd_server_has_leader") > 0,
    isLeader: value("etcd_server_is_leader") > 0,
    isLearner: value("etcd_server_is_learner") > 0,
    committedIndex: value("etcd_server_proposals_committed_total"),
    appliedIndex: value("etcd_server_proposals_applied_total"),
    revision: value("etcd_debugging_mvcc_current_revision"),
    sizeBytes: value("etcd_mvcc_db_total_size_in_bytes"),
    sizeInUseBytes: value("etcd_mvcc_db_total_size_in_use_in_bytes"),
    quotaBytes: metricValue(metrics, QUOTA),
    alarms: activeLabels(metrics, "etcd_debugging_server_alarms").map((labels) => ({
      memberId: labels.server_id ?? "0",
      type: labels.alarm_type ?? "",
    })),
    errors: [],
  };
}

/** Rejects the metrics of another member than the one that responded to Status, as behind a load balancer. */
export function ownMetrics(metrics: Probe<Metrics>, { header }: StatusResponse): Probe<Metrics> {
  const ids = metrics.ok ? activeLabels(metrics.value, "etcd_server_id").map((labels) => labels.server_id) : [];
  const isOwn = ids.length === 0 || ids.includes(idHex(header?.memberId ?? 0n));
  return isOwn ? metrics : failure("other", `/metrics came from member ${ids[0]}`);
}

/** Drops the activity reports if they came from another member than the one that responded to Status. */
export function ownActivities(
  reports: readonly ActivityReport[],
  id: string | undefined,
  members: readonly ListedMember[],
): readonly ActivityReport[] {
  const authors = members.filter(({ name }) => name === reports[0]?.name);
  return id === undefined || authors.length === 0 || authors.some((member) => member.id === id) ? reports : [];
}

export interface Membership {
  readonly clusterId: string | undefined;
  readonly hasMemberList: boolean;
  /** The members, each with the endpoint at which it responded. */
  readonly members: readonly (ListedMember & { readonly endpoint: EndpointSurvey | undefined })[];
}

/**
 * Picks the cluster that most endpoints belong to, and takes the member list from its member with the highest applied
 * index.
 */
export function membershipOf(endpoints: readonly EndpointSurvey[]): Membership {
  const ids = endpoints.flatMap(({ state }) => state?.clusterId ?? []);
  const votes = (id: string): number => ids.filter((each) => each === id).length;
  const [clusterId] = ids.toSorted((a, b) => votes(b) - votes(a));
  const own = endpoints.filter(({ state }) => state !== undefined && (state.clusterId ?? clusterId) === clusterId);
  const newestFirst = own.toSorted((a, b) => b.state!.appliedIndex - a.state!.appliedIndex);
  const list = newestFirst.map((endpoint) => endpoint.list).find((probe) => probe.ok)?.value;
  const listed = list ?? [...new Map(own.map((endpoint) => [endpoint.state!.id, unlisted(endpoint)])).values()];
  const members = listed.map((member) => {
    const leading = own.filter(({ state }) => state!.id === member.id);
    // Later requests to a load balancer may go to another member, so the URLs that others advertise come last.
    const isShared = ({ url }: EndpointSurvey): number =>
      Number(listed.some((other) => other !== member && other.clientUrls.includes(url)));
    leading.sort((a, b) => isShared(a) - isShared(b));
    return { ...member, endpoint: leading.find(({ metrics }) => metrics.ok) ?? leading[0] };
  });
  members.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  return { clusterId, hasMemberList: list !== undefined, members };
}

function unlisted({ state, url }: EndpointSurvey): ListedMember {
  return { id: state!.id, name: "", isLearner: state!.isLearner, peerUrls: [], clientUrls: [url] };
}
