/**
 * Checks for members whose data, connections and watches approach the memory limit. Stock etcd does not report these
 * figures.
 */

import { humanBytes } from "../../../base/text/human-bytes.ts";
import { isStandby, metricsOf, nameOf, responding } from "../cluster-facts.ts";
import type { Results } from "../finding.ts";
import { type Metrics, metricValue } from "../metrics.ts";
import type { Survey } from "../survey.ts";
import { missingMetrics } from "./latency.ts";

/** Warn above this fraction of the memory limit. The member's own log warning uses the same threshold. */
const LOW_SHARE = 0.9;
/** The recommended memory limit is chosen so that this fraction of it would be in use. */
const ADVISED_SHARE = 0.6;
const MIB = 2 ** 20;

/** True if the memory used by connections and watches is close to their limit. */
export function hasManyClients(metrics: Metrics): boolean {
  const limit = metricValue(metrics, "etcd_ts_memory_clients_limit_bytes") ?? Number.POSITIVE_INFINITY;
  return (metricValue(metrics, "etcd_ts_memory_clients_bytes") ?? 0) > LOW_SHARE * limit;
}

export function* checkMemory(survey: Survey): Results {
  yield* missingMetrics(survey);
  for (const member of responding(survey)) {
    const metrics = metricsOf(member);
    if (metrics === undefined) continue;
    const limit = metricValue(metrics, "etcd_ts_memory_limit_bytes");
    const needed = metricValue(metrics, "etcd_ts_memory_needed_bytes");
    if (limit === undefined || needed === undefined) continue;
    const clients = metricValue(metrics, "etcd_ts_memory_clients_bytes") ?? 0;
    const clientsLimit = metricValue(metrics, "etcd_ts_memory_clients_limit_bytes") ?? Number.POSITIVE_INFINITY;
    const isNearClientLimit = hasManyClients(metrics);
    if (needed <= LOW_SHARE * limit && !isNearClientLimit) continue;
    const data = metricValue(metrics, "etcd_ts_memory_data_bytes") ?? 0;
    const advised = Math.max(needed, isNearClientLimit ? limit : 0) / ADVISED_SHARE;
    yield {
      code: "memory-low",
      severity: needed > limit ? "critical" : "warning",
      memberId: member.id,
      summary: isNearClientLimit
        ? `member ${nameOf(member)} has little memory left for new watches and connections`
        : `member ${nameOf(member)} needs ${Math.round((100 * needed) / limit)}% of its memory limit`,
      evidence: [
        `it needs ${humanBytes(needed)} of ${humanBytes(limit)} to hold its data and to survive a deletion of all keys`,
        `its key index and leases take ${humanBytes(data)}`,
        ...(clients > 0 ? [`connections and watches take ${humanBytes(clients)} of ${humanBytes(clientsLimit)}`] : []),
      ],
      remedy: [
        {
          text: `Raise its memory limit to ${Math.ceil(advised / MIB)} MiB, and restart it. Do so for one member at a time.`,
        },
        {
          text: isNearClientLimit
            ? "Look for a client that leaks watches or connections. If Node's heap is the bound, raise --max-old-space-size in NODE_OPTIONS."
            : isStandby(member)
              ? "A standby holds all keys of its source. It needs less only if it keeps less history (--auto-compaction-retention)."
              : "To need less, delete keys in small ranges, and compact after each: a deletion takes memory until it is compacted.",
        },
      ],
    };
  }
}
