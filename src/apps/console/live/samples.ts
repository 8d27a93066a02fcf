/** Turns the counters of two consecutive surveys into one point of each chart. */
import { type Buckets, histogram, type Metrics, metricValue } from "../../doctor/metrics.ts";
import type { MemberSurvey, Survey } from "../../doctor/survey.ts";
import type { Readings, Sample } from "../protocol.ts";

type Pair<T> = { readonly before: T; readonly after: T };

/** Pages ask for a survey every 2 seconds. After a longer pause than this, none was open. */
const PAUSE_MS_MAX = 10_000;
/** A survey that took longer than this was suspended, as when a laptop sleeps. */
const SURVEY_MS_MAX = 30_000;

/**
 * Returns the samples for a survey that began at `startMs`. Time in which nothing was measured gets a sample without
 * readings, which breaks the charts' lines, and no rate is averaged over it.
 */
export function samplesOf({ before, after }: Pair<Survey>, startMs: number): Sample[] {
  if (startMs - before.atMs <= PAUSE_MS_MAX && after.atMs - startMs <= SURVEY_MS_MAX)
    return [sampleOf({ before, after })];
  return [{ timeMs: Math.round((before.atMs + after.atMs) / 2), members: {} }, sampleOf({ before: after, after })];
}

function sampleOf({ before, after }: Pair<Survey>): Sample {
  const seconds = (after.atMs - before.atMs) / 1000;
  const members = after.members.map((member): [string, Readings] => {
    const metrics = { before: metricsOf(before.members.find(({ id }) => id === member.id)), after: metricsOf(member) };
    const p99Ms = (name: string): number | null =>
      percentileMs({ before: histogram(metrics.before, name), after: histogram(metrics.after, name) }, 0.99);
    const readings = {
      requestsPerSecond: rate(metrics, "grpc_server_started_total", seconds),
      latencyMs: p99Ms("etcd_server_request_duration_seconds"),
      applyMs: p99Ms("etcd_server_apply_duration_seconds"),
      syncMs: p99Ms("etcd_disk_wal_fsync_duration_seconds"),
      sizeBytes: member.state?.sizeBytes ?? null,
    };
    return [member.id, readings];
  });
  return { timeMs: after.atMs, members: Object.fromEntries(members) };
}

function metricsOf(member: MemberSurvey | undefined): Metrics {
  const probe = member?.endpoint?.metrics;
  return probe?.ok ? probe.value : new Map();
}

function rate({ before, after }: Pair<Metrics>, name: string, seconds: number): number | null {
  const increase = (metricValue(after, name) ?? Number.NaN) - (metricValue(before, name) ?? Number.NaN);
  return increase >= 0 && seconds > 0 ? rounded(increase / seconds) : null;
}

/**
 * Returns a percentile of the observations between two histogram scrapes, interpolated within a bucket. Null if there
 * are no observations, or if the member restarted.
 */
export function percentileMs({ before, after }: Pair<Buckets>, fraction: number): number | null {
  if (before.length !== after.length) return null;
  const buckets = after.map(({ bound, count }, i) => ({ bound, count: count - before[i]!.count }));
  const rank = fraction * (buckets.at(-1)?.count ?? 0);
  if (rank === 0 || buckets.some(({ count }) => count < 0)) return null;
  const index = buckets.findIndex(({ count }) => count >= rank);
  const low = buckets[index - 1] ?? { bound: 0, count: 0 };
  const high = buckets[index]!;
  const width = Number.isFinite(high.bound) ? high.bound - low.bound : 0;
  return rounded(1000 * (low.bound + (width * (rank - low.count)) / (high.count - low.count)));
}

function rounded(value: number): number {
  return Number(value.toPrecision(4));
}
