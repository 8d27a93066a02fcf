/** The intervals and limits of continuous backup. docs/internals/backup-format.md describes the archive. */
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";

export interface BackupTuning {
  /**
   * The basic time unit. The delays for polling the archive, and for taking over from another shipper, are multiples of
   * it.
   */
  readonly intervalMs: number;
  /** The time between segments while entries are being applied. */
  readonly shipMs: number;
  /** The time between empty segments (heartbeats) while no entries are applied. */
  readonly heartbeatMs: number;
  /**
   * The basic time unit of the slower checks: searching for other backup histories (sequences of bases and segments),
   * and confirming that the newest base still exists.
   */
  readonly surveyMs: number;
  /** The time between retention runs, and between searches for lost segments. */
  readonly retentionCheckMs: number;
  /** How long a stopping member tries to upload its last entries. */
  readonly stopMs: number;
  readonly segmentBytes: number;
  readonly queueBytes: number;
  /** The maximum number of segments that are combined into one merged segment. */
  readonly mergeSegments: number;
  /** The maximum number of bytes that are combined into one merged segment. */
  readonly mergeBytes: number;
  /** A new base is due when the age, entry count or log size since the last base reaches one of these three limits. */
  readonly baseMs: number;
  readonly baseEntries: number;
  readonly baseLogBytes: number;
}

const BACKUP_TUNING: BackupTuning = {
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

/** Derives the tuning from the member's configuration. Only tests pass `changes`. */
export function tuningOf(config: MemberConfig, changes: Partial<BackupTuning> = {}): BackupTuning {
  const shipMs = changes.intervalMs ?? config.backupIntervalMs;
  // Scale the in-memory queue of entries to upload with the page cache, whose size is derived from the container's
  // memory limit.
  const queueBytes = Math.min(BACKUP_TUNING.queueBytes, config.backendCacheBytes / 4);
  // A merged segment expires as a whole, so limit it to about a hundredth of a short retention period.
  const fitting = Math.max(10, Math.floor((config.backupRetentionMs || Number.POSITIVE_INFINITY) / 100 / shipMs));
  const mergeSegments = Math.min(BACKUP_TUNING.mergeSegments, fitting);
  const mergeBytes = Math.min(BACKUP_TUNING.mergeBytes, queueBytes / 2);
  return { ...BACKUP_TUNING, shipMs, queueBytes, mergeSegments, mergeBytes, ...changes };
}
