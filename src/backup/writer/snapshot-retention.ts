/** Keeps scheduled snapshots by age, by count, or both. A snapshot stays if either rule keeps it. */
import type { Archive } from "../archive/archive.ts";
import { sharesNoRevision } from "../lineage/samples.ts";
import type { ArchiveWriter } from "./archive-writer.ts";
import type { Expiry } from "./retention.ts";

/** The count alone removes nothing while a snapshot may be the last one before an empty restart. */
const UNPROVEN_RETENTION_MS = 7 * 24 * 3_600_000;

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
  const bases = keep > 0 ? (await archive.bases(history)).bases : [];
  const unproven =
    retentionMs === undefined ? bases.findLast((base, i) => sharesNoRevision(base, bases[i + 1]?.samples)) : undefined;
  const windowMs = unproven === undefined ? (retentionMs ?? 0) : UNPROVEN_RETENTION_MS;
  // Expiry keeps one intact snapshot at or before the cutoff. The others must be after it, whatever the clock did.
  const newest = keep > 1 ? bases.slice(1 - keep) : [];
  const cutoffMs = newest.reduce((least, { timeMs }) => Math.min(least, timeMs - 1), nowMs - windowMs);
  const expiry = await writer.expire(history, cutoffMs, { retentionMs: windowMs });
  if (unproven === undefined) return expiry;
  const problem =
    `the cluster holds nothing of its snapshot at revision ${unproven.revision}, and may have lost its data; ` +
    "keeping 7 days of snapshots despite --keep, unless --retention gives another time";
  return { ...expiry, problems: [...expiry.problems, problem] };
}
