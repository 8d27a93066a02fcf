/** What a log is opened or made with. */
import type { Clock } from "../../io/clock.ts";
import type { FileSystem } from "../../io/file-system.ts";
import type { Logger } from "../../io/logger.ts";

/** etcd's segment size. */
export const SEGMENT_BYTES = 64_000_000;

export interface WalOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly log: Logger;
  /** `<data>/member/wal` or `--wal-dir`. */
  readonly directory: string;
  /** {@link SEGMENT_BYTES} unless a test wants rotation sooner. */
  readonly segmentBytes?: number;
  /**
   * How long after opening the next segment is prepared, unless the present one is half full: a start has the disk for
   * itself. Default 0.
   */
  readonly nextSegmentAfterMs?: number;
  /** `--unsafe-no-fsync`: writes are not made durable. */
  readonly noSync?: boolean;
  /** A write that finds the disk full fails, where a member's waits for room: for tools. */
  readonly failsWhenFull?: boolean;
  /** Told how long each durable write took (etcd_disk_wal_fsync_duration_seconds). */
  readonly observeSync?: (seconds: number) => void;
}
