/** The intervals and limits of continuous backup. */
import type { MemberConfig } from "../../config/member-config.ts";

export interface BackupTuning {
  /** Polls and takeovers wait for multiples of it. */
  readonly intervalMs: number;
  /** Between segments while entries arrive. */
  readonly shipMs: number;
  /** Between segments while no entries arrive. */
  readonly heartbeatMs: number;
  /** Searches for other histories, and checks that the newest base still exists, wait for multiples of it. */
  readonly surveyMs: number;
  /** Also between searches for lost segments. */
  readonly retentionCheckMs: number;
  /** How long a stopping member tries to ship its last entries. */
  readonly stopMs: number;
  readonly segmentBytes: number;
  readonly queueBytes: number;
  /** The limits of a merged segment. */
  readonly mergeSegments: number;
  readonly mergeBytes: number;
  /** A base is due when any of these three is reached. */
  readonly baseMs: number;
  readonly baseEntries: number;
  readonly baseLogBytes: number;
}

export const BACKUP_TUNING: BackupTuning = {
  intervalMs: 1000,
  shipMs: 1000,
  heartbeatMs: 60_000,
  surveyMs: 30_000,
  retentionCheckMs: 600_000,
  stopMs: 5000,
  segmentBytes: 4 << 20,
  queueBytes: 32 << 20,
  mergeSegments: 300,
  mergeBytes: 16 << 20,
  baseMs: 6 * 3_600_000,
  baseEntries: 1_000_000,
  baseLogBytes: 2 ** 30,
};

/** Only tests pass `changes`. */
export function tuningOf(config: MemberConfig, changes: Partial<BackupTuning> = {}): BackupTuning {
  const shipMs = changes.intervalMs ?? config.backupIntervalMs;
  // The cache size follows the container's memory limit.
  const queueBytes = Math.min(BACKUP_TUNING.queueBytes, config.backendCacheBytes / 4);
  // A merged segment expires as a whole, so it spans about a hundredth of a short retention.
  const fitting = Math.max(10, Math.floor((config.backupRetentionMs || Number.POSITIVE_INFINITY) / 100 / shipMs));
  const mergeSegments = Math.min(BACKUP_TUNING.mergeSegments, fitting);
  const mergeBytes = Math.min(BACKUP_TUNING.mergeBytes, queueBytes / 2);
  return { ...BACKUP_TUNING, shipMs, queueBytes, mergeSegments, mergeBytes, ...changes };
}
