/** Splits a live member's database file into live data, history and free pages, for `du` and the console. */
import { EtcdError } from "../client/errors.ts";
import type { EtcdClient } from "../client/etcd-client.ts";
import { type ResourceSpace, resourceSpaces } from "./resource-metrics.ts";
import { type ProbeOptions, scrapeMetrics } from "./socket-probes.ts";

export interface FileSpace {
  readonly endpoint: string;
  /** The sum of the four parts that follow. */
  readonly sizeBytes: number;
  readonly liveBytes: number;
  /** Undefined for etcd, which does not tell it. It is then part of the overhead. */
  readonly historyBytes: number | undefined;
  /** The unused ends of pages, the tree, leases and users. */
  readonly overheadBytes: number;
  readonly freeBytes: number;
  /** Undefined if there is none, or the member does not tell it. */
  readonly quotaBytes: number | undefined;
  /** Empty for etcd. */
  readonly resources: readonly ResourceSpace[];
}

export interface FileSpaceOptions extends Pick<ProbeOptions, "tls" | "machine"> {
  readonly dialTimeoutMs?: number | undefined;
  /** The bytes of all live keys and values, for members without metrics of their own. */
  readonly scannedBytes: number;
}

/** Of the first endpoint that tells its status. Undefined if none does, as when the user may not ask. */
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
    // The newest writes may not be in the file yet.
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
