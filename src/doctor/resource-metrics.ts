/** What an etcd-ts member's metrics say about the space of each resource. etcd has no such metrics. */
import { type Metrics, metricValue } from "./metrics.ts";

export interface ResourceSpace {
  /** A key prefix, `(no prefix)` or `(other)`. */
  readonly name: string;
  readonly keys: number;
  readonly liveBytes: number;
  readonly historyBytes: number;
  readonly growthBytesPerSecond: number;
  /** By the quota guard. */
  readonly isRefused: boolean;
}

/** Largest first, history included. Undefined for etcd. */
export function resourceSpaces(metrics: Metrics): ResourceSpace[] | undefined {
  return metrics
    .get("etcd_ts_resource_live_bytes")
    ?.map(({ labels, value: liveBytes }): ResourceSpace => {
      const read = (family: string): number => metricValue(metrics, family, labels) ?? 0;
      return {
        name: labels.resource ?? "",
        keys: read("etcd_ts_resource_keys"),
        liveBytes,
        historyBytes: read("etcd_ts_resource_history_bytes"),
        growthBytesPerSecond: read("etcd_ts_resource_growth_bytes_per_second"),
        isRefused: read("etcd_ts_quota_refused_resource") > 0,
      };
    })
    .filter((resource) => storedBytes(resource) > 0)
    .sort((a, b) => storedBytes(b) - storedBytes(a));
}

export function storedBytes({ liveBytes, historyBytes }: ResourceSpace): number {
  return liveBytes + historyBytes;
}

/** The resource's prefix as a command's argument. None for `(other)`, and for a name in which bytes are escaped. */
export function prefixArgument(name: string): string[] {
  return /^[(-]|\\/.test(name) ? [] : [name];
}
