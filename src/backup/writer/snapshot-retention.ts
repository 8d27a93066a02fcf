/** Keeps scheduled snapshots by age, by count, or both. A snapshot stays if either rule keeps it. */
import type { Archive } from "../archive/archive.ts";
import type { ArchiveWriter } from "./archive-writer.ts";
import type { Expiry } from "./retention.ts";

export interface SnapshotPolicy {
  /** 0: only the age counts. */
  readonly keep: number;
  /** 0 keeps all. Undefined: only the count does. */
  readonly retentionMs: number | undefined;
}

export async function expireSnapshots(
  { archive, writer, history }: { readonly archive: Archive; readonly writer: ArchiveWriter; readonly history: string },
  { keep, retentionMs }: SnapshotPolicy,
  nowMs: number,
): Promise<Expiry> {
  if (retentionMs === 0) return { removedObjects: 0, problems: [] };
  // Expiry keeps one intact snapshot at or before the cutoff. The others must be after it, whatever the clock did.
  const newest = keep > 1 ? (await archive.bases(history)).bases.slice(1 - keep) : [];
  const cutoffMs = newest.reduce((least, { timeMs }) => Math.min(least, timeMs - 1), nowMs - (retentionMs ?? 0));
  return await writer.expire(history, cutoffMs, { retentionMs: retentionMs ?? 0 });
}
