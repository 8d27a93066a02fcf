/**
 * Applies retention to the snapshots that `etcdctl backup run` uploads: by age, by count, or both. A snapshot is kept
 * if either rule keeps it.
 */
import type { Archive } from "../archive/archive.ts";
import { sharesNoRevision } from "../lineage/samples.ts";
import type { ArchiveWriter } from "./archive-writer.ts";
import type { Expiry } from "./retention.ts";

/**
 * If a snapshot shares no revision with the next one, it may be the last from before the cluster lost its data.
 * Snapshots are then kept for this long despite --keep.
 */
const UNPROVEN_RETENTION_MS = 7 * 24 * 3_600_000;

export interface SnapshotPolicy {
  /** The number of snapshots to keep. 0 means that only the age limit applies. */
  readonly keep: number;
  /** How long to keep snapshots. 0 keeps all of them. Undefined means that only the count applies. */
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
  // Expiry keeps one intact snapshot at or before the cutoff. So the cutoff must precede the newest `keep - 1`
  // snapshots, even if the clock has jumped.
  const newest = keep > 1 ? bases.slice(1 - keep) : [];
  const cutoffMs = newest.reduce((least, { timeMs }) => Math.min(least, timeMs - 1), nowMs - windowMs);
  const expiry = await writer.expire(history, cutoffMs, { retentionMs: windowMs });
  if (unproven === undefined) return expiry;
  const problem =
    `the cluster holds nothing of its snapshot at revision ${unproven.revision}, and may have lost its data; ` +
    "keeping 7 days of snapshots despite --keep, unless --retention gives another time";
  return { ...expiry, problems: [...expiry.problems, problem] };
}
