/** The result of `etcdutl backup verify`, which is also its JSON output, and its text. */

import type { Comparison } from "../../apps/inspect/verify/comparison.ts";
import type { Restored } from "../../apps/inspect/verify/trial-restore.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { conflictLines, firstLines } from "./backup-output.ts";

export interface ObjectReport {
  readonly objects: number;
  /** How thoroughly the objects were checked: checksums only, decoding, or a full replay. */
  readonly level: keyof typeof LEVELS;
  readonly gaps: number;
  readonly problems: readonly string[];
  readonly foreign: readonly string[];
  /**
   * IDs of the backup histories that no other one continues or replaces. More than one means that the newest state is
   * ambiguous.
   */
  readonly heads: readonly string[];
  /** IDs of the backup histories that have both encrypted and plaintext objects. */
  readonly partlyPlaintext: readonly string[];
}

/** A part is absent if it was not asked for, or if a problem says why. */
export interface Evidence {
  readonly restored?: Restored;
  /** The newest restorable state. `ageMs` is 0 if the cluster has nothing newer than a continuous backup. */
  readonly newest?: { readonly time: string; readonly revision: number; readonly ageMs: number };
  readonly cluster?: {
    readonly clusterId: string;
    readonly revision: number;
    /** Whether equal data proves that the backup has the writes up to `revision`. Absent for scheduled snapshots. */
    readonly isArchived: boolean | undefined;
  };
  readonly comparison?: Comparison;
  /** The comparison of the newest state, if `comparison` is of an older one. */
  readonly newestComparison?: Comparison;
}

export interface Report extends ObjectReport, Evidence {
  readonly ok: boolean;
  readonly checkedAt: string;
}

const LEVELS = {
  checksums: "are complete and match their checksums; give --identity to check that they decrypt",
  contents: "are complete, match their checksums and can be decoded",
  replay: "are complete, match their checksums and replay to the recorded states",
} as const;

const KINDS_MAX = 100;

export function reportLines(report: Report, url: string): string[] {
  const { restored, newest, cluster, comparison, newestComparison } = report;
  const lines = restored === undefined ? [] : restoredLines(restored);
  if (newest !== undefined) lines.push(row("newest", `${pointOf(newest)}, ${ageText(newest.ageMs)} old`));
  if (cluster !== undefined) lines.push(row("cluster", clusterText(cluster)));
  if (restored !== undefined) lines.push(row("compared", comparisonText(comparison, restored)));
  if (newestComparison !== undefined) lines.push(row("", comparisonText(newestComparison, newestComparison)));
  const warnings = restored?.warnings.filter((warning) => !report.problems.includes(warning)) ?? [];
  lines.push(...firstLines("warning", warnings), ...firstLines("problem", report.problems));
  lines.push(...firstLines("ignored foreign object", report.foreign));
  if (report.gaps > 0) lines.push(`gaps: ${report.gaps}; 'etcdutl backup list' shows them`);
  lines.push(...report.partlyPlaintext.map((id) => `warning: history ${id} is partly in plaintext`));
  lines.push(...conflictLines(report, url));
  const equal = comparison === undefined ? "" : `; revision ${comparison.revision} equals the cluster's`;
  if (report.ok) lines.push(`OK: ${report.objects} objects ${LEVELS[report.level]}${equal}`);
  return lines;
}

export function ageText(ageMs: number): string {
  const seconds = Math.round(ageMs / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
}

function row(label: string, text: string): string {
  return `${label.padEnd(10)}${text}`;
}

function pointOf({ time, revision }: { readonly time: string; readonly revision: number }): string {
  return `${time} (revision ${revision})`;
}

function restoredLines(restored: Restored): string[] {
  const { history, hash, compactRevision, keys, kinds, leases, users, roles, durationMs } = restored;
  const width = String(keys).length;
  return [
    row("restored", `${pointOf(restored)} in ${(durationMs / 1000).toFixed(1)} s`),
    row("history", history),
    row("hash", compactRevision > 0 ? `${hash} (compacted at revision ${compactRevision})` : String(hash)),
    row("contents", `keys: ${keys}, leases: ${leases}, users: ${users}, roles: ${roles}`),
    ...kinds
      .slice(0, KINDS_MAX)
      .map((kind) => row("", `${String(kind.keys).padStart(width)} ${terminalText(kind.name)}`)),
    ...(kinds.length > KINDS_MAX ? [row("", `... and ${kinds.length - KINDS_MAX} more; -w json lists them`)] : []),
  ];
}

function clusterText({ clusterId, revision, isArchived }: NonNullable<Evidence["cluster"]>): string {
  const state =
    isArchived === undefined
      ? "writes after the last snapshot are in no backup"
      : `the backup ${isArchived ? "has all its writes up to there" : "is not proven to have its writes"}`;
  return `${clusterId} at revision ${revision}; ${state}`;
}

function comparisonText(comparison: Comparison | undefined, restored: Pick<Restored, "revision">): string {
  if (comparison === undefined) return "not with a cluster";
  const { revision, isEqual, hashes, detail } = comparison;
  const onward =
    revision === restored.revision ? "" : `the cluster has compacted revision ${restored.revision}; replayed on, `;
  if (!isEqual) return `${onward}revision ${revision} differs from the cluster's`;
  if (hashes === undefined) return `${onward}all keys and values at revision ${revision} are equal (${detail})`;
  const since = hashes.compactRevision > 0 ? ` (compacted at revision ${hashes.compactRevision})` : "";
  return `${onward}both have hash ${hashes.cluster} at revision ${revision}${since}`;
}
