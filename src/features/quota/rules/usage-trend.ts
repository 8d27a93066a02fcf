/**
 * How fast each resource (`resource-prefix.ts`) grows, from periodic samples of its stored bytes (live data and
 * history).
 */
import type { Resource, ResourceUsage } from "../../../etcd/state/usage/resource-usage.ts";
import type { SpaceUsage } from "./space-policy.ts";

/** The window for growth rates: two of kube-apiserver's compaction intervals, so that steady churn shows no growth. */
const WINDOW_MS = 600_000;
const SAMPLE_MS = 20_000;
/** The time constant of the moving average against which {@link UsageTrend.recentBytes} is measured. */
const SETTLE_MS = 3_600_000;

interface Sample {
  readonly atMs: number;
  readonly storedBytes: number;
  readonly byResource: ReadonlyMap<Resource, number>;
}

export interface Forecast {
  /** The estimated time until the data in use reaches the quota. */
  readonly seconds: number;
  /** The resource that grows fastest. */
  readonly resource: Resource;
}

export class UsageTrend {
  readonly #usage: ResourceUsage;
  /** The samples within the window, oldest first. */
  readonly #samples: Sample[] = [];
  #settled: ReadonlyMap<Resource, number>;

  constructor(usage: ResourceUsage) {
    this.#usage = usage;
    this.#settled = this.#byResource(({ storedBytes }) => storedBytes);
  }

  /** Takes a sample if one is due. Call it every few seconds. */
  sample(nowMs: number): void {
    const samples = this.#samples;
    const sinceMs = nowMs - (samples.at(-1)?.atMs ?? nowMs);
    if (samples.length > 0 && sinceMs < SAMPLE_MS) return;
    const kept = Math.exp(-sinceMs / SETTLE_MS);
    this.#settled = this.#byResource((resource) => resource.storedBytes - kept * this.recentBytes(resource));
    const byResource = this.#byResource(({ storedBytes }) => storedBytes);
    samples.push({ atMs: nowMs, storedBytes: this.#usage.storedBytes, byResource });
    while (samples.length > 1 && nowMs - samples[1]!.atMs >= WINDOW_MS) samples.shift();
  }

  /**
   * Returns how many bytes the resource has grown in roughly the last hour, counting only the time since the store was
   * opened.
   */
  recentBytes(resource: Resource): number {
    return Math.max(0, resource.storedBytes - (this.#settled.get(resource) ?? 0));
  }

  /**
   * Returns the resource's growth rate over the last ten minutes. Negative if it shrank, and 0 in the first seconds.
   */
  bytesPerSecond(resource: Resource, nowMs: number): number {
    return this.#rate(resource.storedBytes - (this.#samples[0]?.byResource.get(resource) ?? 0), nowMs);
  }

  /**
   * Predicts when the quota will be reached. Undefined if there is no growth or no quota. With less than ten minutes of
   * samples, it predicts only if half the quota is in use.
   */
  forecast({ inUseBytes, quotaBytes }: SpaceUsage, nowMs: number): Forecast | undefined {
    const [oldest] = this.#samples;
    if (oldest === undefined || (nowMs - oldest.atMs < WINDOW_MS && inUseBytes < quotaBytes / 2)) return undefined;
    const rate = this.#rate(this.#usage.storedBytes - oldest.storedBytes, nowMs);
    if (rate <= 0 || !Number.isFinite(quotaBytes)) return undefined;
    const resource = this.#usage
      .resources()
      .reduce((a, b) => (this.bytesPerSecond(b, nowMs) > this.bytesPerSecond(a, nowMs) ? b : a));
    // The rate counts KeyValue bytes, but the quota counts pages, so scale the rate by the page overhead. In a small
    // database most overhead is fixed, so the factor is capped at 2.
    const overhead = Math.min(2, Math.max(1, inUseBytes / this.#usage.storedBytes));
    return { seconds: Math.max(0, quotaBytes - inUseBytes) / (rate * overhead), resource };
  }

  #rate(bytes: number, nowMs: number): number {
    const spanMs = nowMs - (this.#samples[0]?.atMs ?? nowMs);
    return spanMs < SAMPLE_MS / 2 ? 0 : (1000 * bytes) / spanMs;
  }

  #byResource(read: (resource: Resource) => number): Map<Resource, number> {
    return new Map(this.#usage.resources().map((resource) => [resource, read(resource)]));
  }
}
