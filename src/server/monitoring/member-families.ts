/** Where each metric family of a member gets its value: names, help texts and types are etcd 3.7.1's. */

import type { HealthCounters } from "../../api/http/health.ts";
import { MetricFamilies, type Sample } from "../../api/http/metric-families.ts";
import type { ScrapeCounters } from "../../api/http/metrics.ts";
import type { PeerMetrics } from "../../net/peer/peer-metrics.ts";
import type { TransportMetrics } from "../../net/transport/server/transport-metrics.ts";
import type { WithSecondOpinionPolicy } from "../../tls/second-opinion-policy.ts";
import { followFamilies } from "../cluster/follow/follow-families.ts";
import type { FeatureName } from "../config/config.ts";
import type { MemberConfig } from "../config/member-config.ts";
import { backupFamilies } from "../jobs/backup/backup-families.ts";
import type { ContinuousBackup } from "../jobs/backup/continuous-backup.ts";
import { adviceFamilies, maintenanceFamilies } from "../member/metrics/maintenance-metrics.ts";
import { auditFamilies } from "../services/audit/audit-families.ts";
import type { AuditLog } from "../services/audit/audit-log.ts";
import type { ServingMember } from "../services/member-services.ts";
import { catchUpFamilies } from "./catch-up-families.ts";
import { damageFamilies } from "./disk-metrics.ts";
import { memoryFamilies } from "./memory-families.ts";
import { grpcFamilies, peerFamilies, tlsFamilies } from "./network-families.ts";
import { processFamilies } from "./process-metrics.ts";
import { resourceFamilies } from "./resource-families.ts";
import { raftFamilies, requestFamilies, stateFamilies, versionFamilies } from "./server-families.ts";
import { diskFamilies, storeFamilies } from "./store-families.ts";

export interface MetricSources {
  readonly transport: TransportMetrics;
  readonly health: HealthCounters;
  readonly scrapes: ScrapeCounters;
  readonly peers: PeerMetrics;
}

interface MonitoredMember extends ServingMember, WithSecondOpinionPolicy {
  readonly audit: AuditLog | undefined;
  readonly backup: ContinuousBackup | undefined;
}

export function memberMetricFamilies(running: MonitoredMember, sources: MetricSources): MetricFamilies {
  const families = new MetricFamilies();
  raftFamilies(families, running);
  requestFamilies(families, running);
  stateFamilies(families, running);
  versionFamilies(families, running);
  storeFamilies(families, running);
  diskFamilies(families, running);
  featureFamilies(families, running.member.config);
  watchFamilies(families, running);
  memoryFamilies(families, running.member);
  catchUpFamilies(families, running.member.metrics.catchUp);
  maintenanceFamilies(families, running.member.metrics.maintenance);
  adviceFamilies(families, running.member.metrics.maintenance, running.member.config.settingsForm);
  damageFamilies(families, running.member);
  resourceFamilies(families, running.member);
  auditFamilies(families, running.audit);
  backupFamilies(families, running.backup);
  followFamilies(families, running.member);
  v2Families(families);
  grpcFamilies(families, sources.transport);
  peerFamilies(families, running.member, sources.peers);
  tlsFamilies(families, running);
  healthFamilies(families, sources.health);
  scrapeFamilies(families, sources.scrapes);
  running.member.slowness.families(families);
  processFamilies(families);
  return families;
}

/**
 * Gates of each stage, as etcd's registry names them. AllAlpha and AllBeta are on when every gate of theirs was turned
 * on together.
 */
const FEATURE_STAGES: Readonly<Record<FeatureName, "ALPHA" | "BETA">> = {
  CompactHashCheck: "ALPHA",
  FastLeaseKeepAlive: "BETA",
  InitialCorruptCheck: "ALPHA",
  LeaseCheckpoint: "ALPHA",
  LeaseCheckpointPersist: "ALPHA",
  PriorityRequest: "ALPHA",
  SetMemberLocalAddr: "ALPHA",
  StopGRPCServiceOnDefrag: "ALPHA",
  TxnModeWriteWithSharedBuffer: "BETA",
};

function featureFamilies(f: MetricFamilies, config: MemberConfig): void {
  const groups = new Map(
    config.featuresText.split(",").map((part) => {
      const [name = "", value = ""] = part.split("=");
      return [name.trim(), value.trim() === "true"] as const;
    }),
  );
  const sample = (name: string, stage: string, isOn: boolean): Sample => ({
    labels: { name, stage },
    value: Number(isOn),
  });
  const samples = [
    sample("AllAlpha", "ALPHA", groups.get("AllAlpha") === true),
    sample("AllBeta", "BETA", groups.get("AllBeta") === true),
    ...Object.entries(FEATURE_STAGES).map(([name, stage]) => sample(name, stage, config.features[name as FeatureName])),
  ];
  f.gauge("etcd_server_feature_enabled", "Whether or not a feature is enabled. 1 is enabled, 0 is not.", () => samples);
}

function watchFamilies(f: MetricFamilies, { watches }: ServingMember): void {
  const { sendSeconds } = watches;
  f.histogram(
    "etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
    "The total duration in seconds of running through the send loop watch stream response all events.",
    () => sendSeconds.events,
  );
  f.histogram(
    "etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
    "The average duration in seconds of running through the send loop watch stream response, per event.",
    () => sendSeconds.perEvent,
  );
  f.histogram(
    "etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
    "The total duration in seconds of running through the send loop control stream response.",
    () => sendSeconds.control,
  );
  f.histogram(
    "etcd_debugging_server_watch_send_loop_progress_duration_seconds",
    "The total duration in seconds of running through the progress loop control stream response.",
    () => sendSeconds.progress,
  );
}

/** The old store of API 2 and the proxy's counters: always 0 in a server of etcd 3.7 too. */
function v2Families(f: MetricFamilies): void {
  const zero = (): number => 0;
  f.counter("etcd_debugging_store_expires_total", "Total number of expired keys.", zero);
  f.counter(
    "etcd_debugging_store_watch_requests_total",
    "Total number of incoming watch requests (new or reestablished).",
    zero,
  );
  f.gauge("etcd_debugging_store_watchers", "Count of currently active watchers.", zero);
  f.gauge("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits", zero);
  f.gauge("etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached", zero);
  f.gauge("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses", zero);
  f.counter("etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing", zero);
  f.gauge("etcd_grpc_proxy_watchers_coalescing_total", "Total number of current watchers coalescing", zero);
}

function scrapeFamilies(f: MetricFamilies, scrapes: ScrapeCounters): void {
  f.gauge(
    "promhttp_metric_handler_requests_in_flight",
    "Current number of scrapes being served.",
    () => scrapes.inFlight,
  );
  f.counter("promhttp_metric_handler_requests_total", "Total number of scrapes by HTTP status code.", () =>
    Object.entries(scrapes.total).map(([code, value]) => ({ labels: { code }, value })),
  );
}

function healthFamilies(f: MetricFamilies, health: HealthCounters): void {
  f.counter("etcd_server_health_success", "The total number of successful health checks", () => health.success);
  f.counter("etcd_server_health_failures", "The total number of failed health checks", () => health.failures);
  f.gauge("etcd_server_healthcheck", "The result of each kind of healthcheck.", () =>
    [...health.checks.values()].map((check) => ({ labels: { name: check.name, type: check.type }, value: check.last })),
  );
  f.counter("etcd_server_healthchecks_total", "The total number of each kind of healthcheck.", () =>
    [...health.checks.values()].flatMap((check) =>
      [
        { labels: { name: check.name, status: "error", type: check.type }, value: check.error },
        { labels: { name: check.name, status: "success", type: check.type }, value: check.success },
      ].filter(({ value }) => value > 0),
    ),
  );
}
