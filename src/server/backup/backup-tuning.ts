/** The intervals and limits of continuous backup. Only tests change them. */

export interface BackupTuning {
  /** Between segments while entries arrive. Polls and takeovers wait for multiples of it. */
  readonly intervalMs: number;
  /** Between segments while no entries arrive. */
  readonly heartbeatMs: number;
  /** Between searches for other histories and checks that the newest base still exists. */
  readonly surveyMs: number;
  readonly retentionCheckMs: number;
  /** How long a stopping member tries to ship its last entries. */
  readonly stopMs: number;
  readonly segmentBytes: number;
  readonly queueBytes: number;
  /** A base is due when any of these three is reached. */
  readonly baseMs: number;
  readonly baseEntries: number;
  readonly baseLogBytes: number;
}

export const BACKUP_TUNING: BackupTuning = {
  intervalMs: 1000,
  heartbeatMs: 60_000,
  surveyMs: 30_000,
  retentionCheckMs: 600_000,
  stopMs: 5000,
  segmentBytes: 4 << 20,
  queueBytes: 32 << 20,
  baseMs: 6 * 3_600_000,
  baseEntries: 1_000_000,
  baseLogBytes: 2 ** 30,
};
