/**
 * The metrics of space usage per resource, of the quota guard (`features/quota/rules/quota-guard.ts`) and of prefix
 * quotas. etcd has none of them.
 */

import { utf8 } from "../../base/bytes.ts";
import { type GoUrl, isLocal, isSecure } from "../../base/go/go-url.ts";
import { MetricFamilies, type Sample } from "../../base/metric-families.ts";
import { SnapshotResponse } from "../../base/proto/generated/rpc.ts";
import { RESOURCE_METRICS } from "../../base/proto/resource-metrics-method.ts";
import type { CallGate } from "../../etcd/api/grpc/call-gate.ts";
import { unaryMethod } from "../../etcd/api/grpc/unary-method.ts";
import type { Member } from "../../etcd/member/member.ts";
import { resourcePrefixLength } from "../../etcd/state/usage/resource-prefix.ts";
import { OTHER_RESOURCES, type Resource } from "../../etcd/state/usage/resource-usage.ts";
import type { GrpcMethod } from "../../wire/grpc/server-call.ts";
import { clientUrlsOf, requiresClientCertificates } from "../../wire/tls/unused-protection.ts";
import { guardOffReason, mayRescueByCompaction } from "./guard-status.ts";
import type { Limits } from "./limits.ts";
import type { PrefixQuota } from "./rules/prefix-quota.ts";
import type { QuotaGuard } from "./rules/quota-guard.ts";
import { countedUsage } from "./space-usage.ts";

/**
 * The `resource` label names at most this many of the largest, fastest-growing and rejected resources. The rest are
 * summed as `(other)`.
 */
const LARGEST_NAMED = 20;
const GROWING_NAMED = 5;
const REFUSED_NAMED = 5;
/** The default storage prefixes of Kubernetes and OpenShift. Any other may name a tenant. */
const STANDARD_ROOT = /^\/(registry|kubernetes\.io|openshift\.io)\//;

type MeasuredMember = Pick<Member, "clock" | "config" | "state" | "features">;
/** Who reads the metrics: an administrator, or whoever is admitted at these URLs. */
type Readers = "root" | readonly GoUrl[];
type ResourceMetricsHost = MeasuredMember & { readonly limits: Limits; readonly readers: Readers };

export function resourceFamilies(f: MetricFamilies, measured: MeasuredMember, limits: Limits, readers: Readers): void {
  const member = {
    clock: measured.clock,
    config: measured.config,
    limits,
    readers,
    features: measured.features,
    // A snapshot replaces it.
    get state() {
      return measured.state;
    },
  };
  usageFamilies(f, member);
  guardFamilies(f, member);
  prefixQuotaFamilies(f, member);
}

/** Returns the RPC through which an administrator reads these metrics with no resource names hidden. */
export function resourceMetricsMethod(
  gate: CallGate,
  member: MeasuredMember,
  limits: Limits,
): [path: string, method: GrpcMethod] {
  return unaryMethod(gate, { ...RESOURCE_METRICS, learnerMay: true }, (_request, identity) => {
    gate.requireAdmin(identity);
    return SnapshotResponse.create({ blob: utf8(resourceMetricsForRoot(member, limits)) });
  });
}

/** Renders the resource metrics in Prometheus text format, with no resource names hidden. */
function resourceMetricsForRoot(member: MeasuredMember, limits: Limits): string {
  const families = new MetricFamilies();
  resourceFamilies(families, member, limits, "root");
  return families.text();
}

function usageFamilies(f: MetricFamilies, member: ResourceMetricsHost): void {
  const sums = (read: (resource: Resource) => number) => (): Sample[] => {
    const named = namedResources(member);
    const rest = member.state.store.usage.resources().filter((resource) => !named.has(resource));
    const other = { labels: { resource: OTHER_RESOURCES }, value: rest.reduce((sum, each) => sum + read(each), 0) };
    return [...samplesOf(named, read), other];
  };
  f.gauge(
    "etcd_ts_resource_keys",
    "Live keys of a resource. At most 30 resources are named; the rest is (other).",
    sums(({ liveKeys }) => liveKeys),
  );
  f.gauge(
    "etcd_ts_resource_live_bytes",
    "Stored bytes of the live keys of a resource.",
    sums(({ liveBytes }) => liveBytes),
  );
  f.gauge(
    "etcd_ts_resource_history_bytes",
    "Stored bytes of the older revisions and deletions of a resource, until a compaction drops them.",
    sums(({ historyBytes }) => historyBytes),
  );
  f.gauge(
    "etcd_ts_resource_growth_bytes_per_second",
    "Growth of a resource's live and history bytes over the last ten minutes. Needs --auto-maintenance.",
    sums((resource) => member.limits.trend.bytesPerSecond(resource, member.clock.now())),
  );
  f.gauge(
    "etcd_ts_resource_names_hidden",
    "1 if key prefixes are not named, because a reader of the metrics may lack the right to read keys.",
    () =>
      Number(
        member.state.store.usage.resources().some(({ prefix }) => prefix && !mayName(member, { prefix })) ||
          (member.limits.admission?.prefixQuotas ?? []).some((quota) => !mayNameQuota(member, quota)),
      ),
  );
  f.gauge(
    "etcd_ts_kubernetes_prefixes",
    "Storage prefixes of Kubernetes API servers that the member has found in its keys.",
    () => member.state.store.usage.layout.roots.size,
  );
  // This counter omits `(other)`, whose sum would decrease whenever a resource gets its own label.
  f.counter("etcd_ts_resource_written_bytes_total", "Bytes that puts have written to a resource.", () =>
    samplesOf(namedResources(member), ({ writtenBytes }) => writtenBytes),
  );
}

function guardFamilies(f: MetricFamilies, member: ResourceMetricsHost): void {
  f.gauge(
    "etcd_ts_quota_forecast_seconds",
    "Time until the data in use reaches the quota, by the resource that grows fastest. Absent without growth.",
    () => {
      const forecast = member.limits.trend.forecast(
        countedUsage(member.state, member.limits.guard),
        member.clock.now(),
      );
      if (forecast === undefined) return [];
      const resource = mayName(member, forecast.resource) ? forecast.resource.name : OTHER_RESOURCES;
      return [{ labels: { resource }, value: Math.round(forecast.seconds) }];
    },
  );
  f.gauge(
    "etcd_ts_quota_reserve_bytes",
    "How far the database may grow beyond its quota; 0 while the quota guard is off.",
    () => member.limits.guard?.reserveBytes ?? 0,
  );
  f.gauge("etcd_ts_quota_guard_off", "1, with the reason, while the quota guard is off. Absent otherwise.", () => {
    const reason = guardOffReason(member.config, member.limits.guard);
    return reason === undefined ? [] : [{ labels: { reason }, value: 1 }];
  });
  f.gauge(
    "etcd_ts_quota_rescue_compaction",
    "1 if --rescue-compaction lets the member drop history at the quota.",
    () => Number(mayRescueByCompaction(member)),
  );
  f.gauge(
    "etcd_ts_quota_restricted",
    "1 while the quota guard refuses events and the resources that filled the quota.",
    () => Number(refusingGuard(member)?.isRestricting === true),
  );
  f.gauge(
    "etcd_ts_quota_refused_resource",
    "1 for each resource that the quota guard refuses for filling the quota.",
    () => samplesOf(refusedResources(member), () => 1),
  );
  f.gauge(
    "etcd_ts_quota_blamed_by_size",
    "1 for each refused resource that is blamed for its size alone, not for growth that the member has seen.",
    () =>
      samplesOf(
        refusedResources(member).filter((each) => member.limits.guard!.blamesBySize(each)),
        () => 1,
      ),
  );
  f.counter(
    "etcd_ts_quota_refused_writes_total",
    "Writes that the quota guard has refused.",
    () => member.limits.guard?.refusedWrites ?? 0,
  );
}

function prefixQuotaFamilies(f: MetricFamilies, member: ResourceMetricsHost): void {
  const each = (read: (quota: PrefixQuota) => number) => (): Sample[] =>
    (member.limits.admission?.prefixQuotas ?? []).map((quota, i) => ({
      labels: { prefix: mayNameQuota(member, quota) ? quota.name : `(quota ${i + 1})` },
      value: read(quota),
    }));
  f.gauge(
    "etcd_ts_prefix_quota_bytes",
    "The limit of a --prefix-quota.",
    each(({ limitBytes }) => limitBytes),
  );
  f.gauge(
    "etcd_ts_prefix_quota_used_bytes",
    "Stored bytes of the live keys under the prefix of a --prefix-quota.",
    each(({ liveBytes }) => liveBytes),
  );
  f.counter(
    "etcd_ts_prefix_quota_exceeded_writes_total",
    "Writes beyond a --prefix-quota: refused, or only counted with --prefix-quota-mode=report.",
    each(({ exceededWrites }) => exceededWrites),
  );
}

function samplesOf(resources: Iterable<Resource>, read: (resource: Resource) => number): Sample[] {
  return Array.from(resources, (resource) => ({ labels: { resource: resource.name }, value: read(resource) }));
}

function namedResources(member: ResourceMetricsHost): Set<Resource> {
  const { store } = member.state;
  const { trend } = member.limits;
  const all = store.usage.resources().filter((resource) => mayName(member, resource));
  const top = (count: number, read: (resource: Resource) => number): Resource[] =>
    all
      .map((resource) => ({ resource, value: read(resource) }))
      .filter(({ value }) => value > 0)
      .sort((a, b) => b.value - a.value)
      .slice(0, count)
      .map(({ resource }) => resource);
  const nowMs = member.clock.now();
  return new Set([
    ...top(LARGEST_NAMED, ({ storedBytes }) => storedBytes),
    ...top(GROWING_NAMED, (resource) => trend.bytesPerSecond(resource, nowMs)),
    ...refusedResources(member),
  ]);
}

/**
 * Returns the quota guard if it can reject writes. The guard of a standby cannot: a standby copies every resource, and
 * uses its guard only for the reserve above the quota.
 */
function refusingGuard({ features, limits }: ResourceMetricsHost): QuotaGuard | undefined {
  return features.source === undefined ? limits.guard : undefined;
}

function refusedResources(member: ResourceMetricsHost): Resource[] {
  const culprits = refusingGuard(member)?.culprits ?? [];
  return culprits.filter((resource) => mayName(member, resource)).slice(0, REFUSED_NAMED);
}

/**
 * Returns true if the resource's name may appear in a label. /metrics needs no login. So unless its readers can read
 * the keys too, it names only Kubernetes types, and those only to readers who are local or have a certificate.
 */
function mayName(member: ResourceMetricsHost, { prefix }: Pick<Resource, "prefix">): boolean {
  if (prefix === undefined) return false;
  if (member.readers === "root" || areKeysOpen(member)) return true;
  const asksForCertificate = member.config.clientTls.trustedCaFile !== "";
  if (!member.readers.every((url) => isLocal(url) || (asksForCertificate && isSecure(url)))) return false;
  return member.state.store.usage.layout.roots.size > 0 && isResourceType(member, prefix);
}

function isResourceType({ state }: ResourceMetricsHost, prefix: string): boolean {
  return STANDARD_ROOT.test(prefix) && !state.store.usage.layout.deepRoots.some((root) => prefix.startsWith(root));
}

/** A quota's prefix may be longer than a resource's, and name a namespace or an object. */
function mayNameQuota(member: ResourceMetricsHost, { name }: PrefixQuota): boolean {
  return mayName(member, { prefix: resourcePrefixLength(name) === name.length ? name : "" });
}

function areKeysOpen({ config, state, features }: ResourceMetricsHost): boolean {
  if (state.auth.enabled || features.source?.exposure !== undefined || requiresClientCertificates(config)) return false;
  return config.listenMetricsUrls.every(isLocal) || !clientUrlsOf(config).every(isLocal);
}
