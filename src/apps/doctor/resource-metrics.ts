/**
 * Reads the space used by each resource (key prefix) from an etcd-ts member's metrics. Stock etcd has no such metrics.
 */
import { type Metrics, metricValue } from "./metrics.ts";

export interface ResourceSpace {
  /** The resource's name: a key prefix, `(no prefix)` or `(other)`. */
  readonly name: string;
  readonly keys: number;
  readonly liveBytes: number;
  readonly historyBytes: number;
  readonly growthBytesPerSecond: number;
  /** True if the member rejects writes to this resource because it filled the database (quota-guard.ts). */
  readonly isRefused: boolean;
}

/** Returns the resources, largest first by live bytes plus history. Returns undefined for stock etcd. */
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

/**
 * Returns the resource's prefix as a command argument. Returns no argument for placeholder names such as `(other)`, and
 * for names that contain escaped bytes or start with a dash.
 */
export function prefixArgument(name: string): string[] {
  return /^[(-]|\\/.test(name) ? [] : [name];
}
