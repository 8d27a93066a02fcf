/** Asks a live cluster where it backs up to. Members of etcd-ts report that in their metrics; stock etcd does not. */
import { type ProbeOptions, scrapeMetrics } from "./socket-probes.ts";

export interface OwnBackup {
  readonly url: string;
  /** The ID of the backup history that the cluster writes to. */
  readonly history: string;
}

export interface OwnBackupOptions extends Pick<ProbeOptions, "tls" | "machine"> {
  readonly endpoints: readonly string[];
  readonly dialTimeoutMs?: number | undefined;
}

/** Returns the report of the first endpoint that has one. Never rejects. */
export async function findOwnBackup(options: OwnBackupOptions): Promise<OwnBackup | undefined> {
  const { endpoints, dialTimeoutMs = 2000 } = options;
  for (const endpoint of endpoints) {
    const metrics = await scrapeMetrics(endpoint, { ...options, dialTimeoutMs });
    const { url, history } = (metrics.ok && metrics.value.get("etcd_ts_backup_rival_histories")?.[0]?.labels) || {};
    if (url && history) return { url, history };
  }
  return undefined;
}
