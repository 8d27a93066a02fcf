/**
 * Registers all metric families of a member. Those that etcd also has use the names, help texts and types of etcd
 * 3.7.1.
 */

import { idHex } from "../../../base/bytes.ts";
import type { CatchUp } from "../../../base/catch-up.ts";
import { MetricFamilies, type Sample } from "../../../base/metric-families.ts";
import type { TransportMetrics } from "../../../wire/server/transport-metrics.ts";
import type { WithSecondOpinionPolicy } from "../../../wire/tls/second-opinion-policy.ts";
import { clientUrlsOf } from "../../../wire/tls/unused-protection.ts";
import type { FeatureName } from "../../member/config/config.ts";
import type { MemberConfig } from "../../member/config/member-config.ts";
import type { MemberHost } from "../../member/member-host.ts";
import type { CatchUpMetrics } from "../../member/metrics/catch-up-metrics.ts";
import { adviceFamilies, maintenanceFamilies } from "../../member/metrics/maintenance-metrics.ts";
import type { PeerMetrics } from "../../member/peer/peer-metrics.ts";
import type { HealthCounters } from "../http/health.ts";
import type { ScrapeCounters } from "../http/metrics.ts";
import type { ServingMember } from "../services/member-services.ts";
import { grpcFamilies, peerFamilies, tlsFamilies } from "./network-families.ts";
import { processFamilies } from "./process-metrics.ts";
import { raftFamilies, requestFamilies, stateFamilies, versionFamilies } from "./server-families.ts";
import { diskFamilies, storeFamilies } from "./store-families.ts";

export interface MetricSources {
  readonly transport: TransportMetrics;
  readonly health: HealthCounters;
  readonly scrapes: ScrapeCounters;
  readonly peers: PeerMetrics;
}

type MonitoredMember = ServingMember & WithSecondOpinionPolicy;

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
  adviceFamilies(families, running.member.config.configFile);
  damageFamilies(families, running.member);
  v2Families(families);
  grpcFamilies(families, sources.transport);
  peerFamilies(families, running.member, sources.peers);
  tlsFamilies(families, running);
  healthFamilies(families, sources.health);
  scrapeFamilies(families, sources.scrapes);
  running.member.slowness.families(families);
  processFamilies(families);
  running.member.features.metrics(families, clientUrlsOf(running.member.config));
  return families;
}

/** The labels that quote settings or name a user. Only `etcdctl doctor` needs them, which reads the client port. */
const SETTINGS_LABELS = ["url", "urls", "path", "exceptions", "new_user"];

/** Derives the metrics of --listen-metrics-urls, whose readers may have none of the clients' credentials. */
export function metricsPortFamilies(ofClientPort: MetricFamilies, { member }: MonitoredMember): MetricFamilies {
  const families = ofClientPort.withoutLabels([]);
  member.features.metrics(families, member.config.listenMetricsUrls);
  return families.withoutLabels(SETTINGS_LABELS);
}

/**
 * The stage of each feature gate, as in etcd's registry. The groups AllAlpha and AllBeta are reported as enabled only
 * if --feature-gates enables the group itself.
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

function watchFamilies(f: MetricFamilies, { watches }: Pick<ServingMember, "watches">): void {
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

/** The metrics of the v2 store and the gRPC proxy. They are always 0, as in an etcd 3.7 server. */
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

type DamageMetricsHost = Pick<MemberHost, "damage" | "metrics" | "outOfSpace" | "state">;

/** The metrics of checksums, of disk damage and of the WAL that is kept for peers. etcd has none of these families. */
function damageFamilies(families: MetricFamilies, member: DamageMetricsHost): void {
  const { damage, metrics } = member;
  families.gauge("etcd_ts_disk_damaged", "1 if this member has found damage in its database or its WAL.", () =>
    (["database", "wal"] as const).map((part) => ({ labels: { part }, value: Number(damage[part] !== undefined) })),
  );
  families.gauge("etcd_ts_disk_full", "1 while this member refuses writes because its disk is full.", () =>
    Number(member.outOfSpace),
  );
  families.gauge("etcd_ts_disk_database_checksummed", "1 if every page of the database has a checksum.", () =>
    Number(member.state.backend.hasChecksums),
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

/** The metrics of a member's `MemoryGauge`. etcd has none of these families. */
function memoryFamilies(families: MetricFamilies, member: Pick<MemberHost, "clientMemory" | "config" | "state">): void {
  families.gauge(
    "etcd_ts_memory_limit_bytes",
    "The memory of the container or machine, as read at the start.",
    () => member.config.memoryBytes,
  );
  families.gauge(
    "etcd_ts_memory_needed_bytes",
    "Estimated memory for the data, a full page cache, connections and watches, and a deletion of all keys.",
    () => member.state.memory.neededBytes,
  );
  families.gauge(
    "etcd_ts_memory_data_bytes",
    "Estimated memory of the key index and the leases.",
    () => member.state.memory.dataBytes,
  );
  families.gauge(
    "etcd_ts_memory_clients_bytes",
    "Estimated memory of client connections, open streams and watches.",
    () => member.clientMemory.lastingBytes,
  );
  families.gauge(
    "etcd_ts_memory_clients_limit_bytes",
    "What the data leaves for those. Near it, new ones must wait.",
    () => member.clientMemory.lastingBytesMax,
  );
  families.gauge(
    "etcd_ts_memory_response_limit_bytes",
    "The most memory for the response of one write, or for the watch events of one revision.",
    () => member.state.memory.responseBytesMax,
  );
}

type Figure = Exclude<keyof CatchUp, "phase" | "problem">;

const FIGURES: readonly (readonly [name: string, figure: Figure, help: string])[] = [
  ["entries_behind", "entriesBehind", "Committed entries that a member which is catching up still lacks."],
  ["entries_per_second", "entriesPerSecond", "Entries that it has taken per second, over the last 10 seconds."],
  ["received_bytes", "receivedBytes", "Bytes of the leader's database that it has received."],
  ["database_bytes", "totalBytes", "Size of the database that it is receiving, if the leader announces it."],
  ["bytes_per_second", "bytesPerSecond", "Bytes of the database received per second, over the last 10 seconds."],
  ["remaining_seconds", "secondsLeft", "Estimated time until its phase ends. Absent while it does not gain."],
];

/** The metrics of members that are catching up. They have samples only during a catch-up, and etcd has none of them. */
export function catchUpFamilies(families: MetricFamilies, { members }: CatchUpMetrics): void {
  families.gauge(
    "etcd_ts_catch_up_phase",
    "1 for a member that is catching up, as reported by itself and by the leader: database, installing or entries.",
    () => [...members].map(([id, { phase }]) => ({ labels: { member: idHex(id), phase }, value: 1 })),
  );
  families.gauge(
    "etcd_ts_catch_up_not_gaining",
    "1 for a member that is catching up and does not gain, by cause: stalled, slow or snapshots.",
    () =>
      [...members].flatMap(([id, { problem }]) =>
        problem === undefined ? [] : { labels: { member: idHex(id), cause: problem }, value: 1 },
      ),
  );
  for (const [name, figure, help] of FIGURES)
    families.gauge(`etcd_ts_catch_up_${name}`, help, () =>
      [...members].flatMap(([id, { [figure]: value }]) =>
        value === undefined ? [] : { labels: { member: idHex(id) }, value },
      ),
    );
}
