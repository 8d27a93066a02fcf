/**
 * Splits a live member's database file into live data, history and free pages, for `du` and the console.
 * `etcd/state/usage/resource-prefix.ts` defines resources.
 */
import { EtcdError } from "../../client/errors.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { type ResourceSpace, resourceSpaces } from "./resource-metrics.ts";
import { type ProbeOptions, scrapeMetrics } from "./socket-probes.ts";

export interface FileSpace {
  readonly endpoint: string;
  /** The file size: the sum of the live, history, overhead and free bytes. */
  readonly sizeBytes: number;
  readonly liveBytes: number;
  /**
   * The size of past revisions. Undefined for stock etcd, which does not report it; history then counts as overhead.
   */
  readonly historyBytes: number | undefined;
  /** The space taken by unused page tails, the B+ tree structure, leases and users. */
  readonly overheadBytes: number;
  readonly freeBytes: number;
  /** The backend quota. Undefined if there is none or the member does not report it. */
  readonly quotaBytes: number | undefined;
  /** The space used by each resource. Empty for stock etcd. */
  readonly resources: readonly ResourceSpace[];
}

export interface FileSpaceOptions extends Pick<ProbeOptions, "tls" | "machine"> {
  readonly dialTimeoutMs?: number | undefined;
  /** The size of all live keys and values, from a scan. Used for members that have no per-resource metrics. */
  readonly scannedBytes: number;
}

/**
 * Returns the breakdown for the first endpoint that responds to Status. Undefined if none does, for example because the
 * user lacks permission.
 */
export async function fileSpace(client: EtcdClient, options: FileSpaceOptions): Promise<FileSpace | undefined> {
  const { dialTimeoutMs = 2000, scannedBytes } = options;
  for (const endpoint of client.endpoints) {
    const status = await client.maintenance.status({ endpoint, timeoutMs: dialTimeoutMs }).catch((error: unknown) => {
      if (error instanceof EtcdError) return undefined;
      throw error;
    });
    if (status === undefined) continue;
    const metrics = await scrapeMetrics(endpoint, { ...options, dialTimeoutMs });
    const resources = metrics.ok ? resourceSpaces(metrics.value) : undefined;
    const sum = (field: "liveBytes" | "historyBytes"): number | undefined =>
      resources?.reduce((all, resource) => all + resource[field], 0);
    const { dbSize: sizeBytes, dbSizeInUse: inUseBytes, dbSizeQuota } = status;
    // Cap the live bytes at the size in use, because the newest writes may not be in the file yet.
    const liveBytes = Math.min(inUseBytes, sum("liveBytes") ?? scannedBytes);
    const historyBytes = resources && Math.min(inUseBytes - liveBytes, sum("historyBytes")!);
    return {
      endpoint,
      sizeBytes,
      liveBytes,
      historyBytes,
      overheadBytes: inUseBytes - liveBytes - (historyBytes ?? 0),
      freeBytes: sizeBytes - inUseBytes,
      quotaBytes: dbSizeQuota > 0 ? dbSizeQuota : undefined,
      resources: resources ?? [],
    };
  }
  return undefined;
}
