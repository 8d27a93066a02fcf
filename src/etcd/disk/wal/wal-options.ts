/** The options for opening or creating a WAL. */
import type { Clock } from "../../../base/io/clock.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";

/** etcd's segment size. */
export const SEGMENT_BYTES = 64_000_000;

export interface WalOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly log: Logger;
  /** `<data>/member/wal` or `--wal-dir`. */
  readonly directory: string;
  /** Default {@link SEGMENT_BYTES}. Tests use a smaller size to rotate segments sooner. */
  readonly segmentBytes?: number;
  /**
   * The delay between opening the WAL and preallocating the next segment, so that this I/O does not slow down startup.
   * The delay is cut short once the current segment is half full. Default 0.
   */
  readonly nextSegmentAfterMs?: number;
  /** `--unsafe-no-fsync`: writes are not made durable. */
  readonly noSync?: boolean;
  /** If true, a write fails when the disk is full. Offline tools set this; a member waits for free space instead. */
  readonly failsWhenFull?: boolean;
  /** Called with the duration of each durable write (etcd_disk_wal_fsync_duration_seconds). */
  readonly observeSync?: (seconds: number) => void;
}
