/** Options of a backend: its environment, limits and observers. */
import type { Clock } from "../../io/clock.ts";
import type { FileSystem } from "../../io/file-system.ts";
import type { Logger } from "../../io/logger.ts";
import type { BoltDamagedError } from "./errors.ts";

/** Durations in seconds, as etcd's histograms take them. */
export interface BackendObserver {
  commit?(seconds: number): void;
  /** Merging trees, which holds both rebalance and spill of bbolt. */
  spill?(seconds: number): void;
  write?(seconds: number): void;
  defragment?(seconds: number): void;
  snapshot?(seconds: number): void;
}

export interface BackendOptions {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Of the file, `<data-dir>/member/snap/db`; its folder exists. */
  readonly path: string;
  /** Longest time that a write waits for its commit to begin. Default 100. */
  readonly batchIntervalMs?: number;
  /** The same while few writes keep arriving (`commit/commit-delay.ts`). Default: `batchIntervalMs`. */
  readonly batchIntervalMaxMs?: number;
  /** Writes after which a commit begins at once. Default 10000. */
  readonly batchLimit?: number;
  /** The same for bytes of writes; when as much gathers behind a slow commit, the backend is behind. Default 16 MiB. */
  readonly batchBytes?: number;
  /** It is behind as well when so many writes gather there, however short. No bound by default. */
  readonly waitingWritesMax?: number;
  /** No sync at all (etcd --unsafe-no-fsync). */
  readonly unsafeNoFsync?: boolean;
  /** Memory for pages; default {@link CACHE_BYTES_MAX}. Reserved in two steps, used as needed. */
  readonly cacheBytes?: number;
  /** Nobody is served yet. */
  readonly isStart?: boolean;
  /** Page size of a new file; default 4096. Existing files keep theirs. */
  readonly pageSize?: number;
  /** The disk failed: nothing is written any more. */
  readonly onFatal?: (error: Error) => void;
  /** The file in use is damaged. Called in the middle of the read that found it, which then throws. */
  readonly onDamage?: (error: BoltDamagedError) => void;
  /** The disk is full (true), or has space again (false). */
  readonly onOutOfSpace?: (outOfSpace: boolean) => void;
  readonly observer?: BackendObserver;
}

export const CACHE_BYTES_MAX: number = 256 << 20;
