/** Options of a backend: its environment, limits and observers. */
import type { Clock } from "../../../base/io/clock.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { BoltDamagedError } from "./errors.ts";

/** Receives durations in seconds, the unit of etcd's histograms. */
export interface BackendObserver {
  commit?(seconds: number): void;
  /** The time spent merging changes into the B+ trees. It covers both of bbolt's phases, rebalance and spill. */
  spill?(seconds: number): void;
  write?(seconds: number): void;
  defragment?(seconds: number): void;
  snapshot?(seconds: number): void;
}

/** Makes commits wait for the WAL, so that the file is never ahead of it (ADR 0068). */
export interface CommitGate {
  /**
   * Resolves when the WAL has the entries of all writes so far, and rejects if it has failed. Undefined if it has them
   * already.
   */
  readonly pending: Promise<unknown> | undefined;
  /** True while the WAL waits for free space. */
  readonly isOutOfSpace: boolean;
  /** The memory that buffered writes may use beyond their usual limits while the WAL is behind. */
  readonly spareBytes: number;
}

export interface BackendOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The database file, `<data-dir>/member/snap/db`. Its directory must exist. */
  readonly path: string;
  /** The longest time that a write waits for its commit to start. Default 100. */
  readonly batchIntervalMs?: number;
  /**
   * Replaces `batchIntervalMs` during a light, steady stream of writes (`commit-delay.ts`). Default: `batchIntervalMs`.
   */
  readonly batchIntervalMaxMs?: number;
  /** A commit starts immediately once this many writes are buffered. Default 10000. */
  readonly batchLimit?: number;
  /**
   * A commit starts immediately once this many bytes are buffered. If as many accumulate during a slow commit, the
   * backend reports back-pressure (`isBehind`). Default 16 MiB.
   */
  readonly batchBytes?: number;
  /**
   * The backend also reports back-pressure if this many writes, of any size, accumulate during a slow commit. Unlimited
   * by default.
   */
  readonly waitingWritesMax?: number;
  /** Disables all fsync calls (etcd --unsafe-no-fsync). */
  readonly unsafeNoFsync?: boolean;
  /**
   * The page cache's memory budget; default {@link CACHE_BYTES_MAX}. The memory becomes resident only as it is used
   * (`frame-memory.ts`).
   */
  readonly cacheBytes?: number;
  /** Page size of a new file; default 4096. Existing files keep theirs. */
  readonly pageSize?: number;
  /** Called when the disk has failed. The backend writes nothing after that. */
  readonly onFatal?: (error: Error) => void;
  /**
   * Called when the current database file is found to be damaged, from within the read that detected it. That read then
   * throws.
   */
  readonly onDamage?: (error: BoltDamagedError) => void;
  /** Called with true when the disk is full, and with false when it has space again. */
  readonly onOutOfSpace?: (outOfSpace: boolean) => void;
  readonly observer?: BackendObserver;
}

export const CACHE_BYTES_MAX: number = 256 << 20;

/** The heap overhead of a buffered write's key and value, while they wait for a commit. */
export const WRITE_OVERHEAD_BYTES = 256;
