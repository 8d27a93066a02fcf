/**
 * Stores the databases that leaders send with their snapshots. Until it is installed, a received database needs disk
 * space in addition to the member's own database.
 *
 * DIVERGES: etcd stores whatever arrives. Here the WAL has priority for disk space, and unneeded files are deleted to
 * free space, so a follower with a nearly full disk recovers by itself. A received database is also verified before
 * Raft sees the snapshot. Otherwise a leader with a bad disk would replace its followers' good databases.
 */

import type { Clock } from "../../../base/io/clock.ts";
import { type FileSystem, isOutOfSpace } from "../../../base/io/file-system.ts";
import { BoltDamagedError } from "../../disk/bolt/errors.ts";
import { OfflineBolt } from "../../disk/bolt/offline.ts";
import type { Snapshotter } from "../../disk/snap/snapshotter.ts";
import type { Wal } from "../../disk/wal/wal.ts";
import type { DatabaseTransfer } from "../../state/catch-up/catch-up-tracker.ts";
import { entryCheck } from "../entry-check.ts";
import { CountedTransfer } from "../metrics/catch-up-metrics.ts";

export interface ReceivedDatabasesParts {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly snapshotter: Snapshotter;
  readonly wal: Wal;
  /** Returns Raft's commit index, which is at least the index of every snapshot that Raft has accepted. */
  commitIndex(): number;
  /** Frees disk space by deleting old WAL segments. Resolves to true if any were deleted. See `SnapshotFiles`. */
  freeDiskSpace(): Promise<boolean>;
}

export class ReceivedDatabases {
  readonly #parts: ReceivedDatabasesParts;
  /** The transfers in progress, each keyed by a promise that resolves when the transfer finishes or fails. */
  readonly #transfers = new Map<Promise<void>, DatabaseTransfer>();

  constructor(parts: ReceivedDatabasesParts) {
    this.#parts = parts;
  }

  /** Resolves when the transfers in progress have finished or failed. */
  get idle(): Promise<unknown> {
    return Promise.all(this.#transfers.keys());
  }

  /** The newest transfer in progress. */
  get transfer(): DatabaseTransfer | undefined {
    return [...this.#transfers.values()].at(-1);
  }

  /**
   * Stores the database of the snapshot at `index`, like {@link Snapshotter.saveDatabase}. Pass the snapshot to Raft in
   * the turn in which this resolves, or the file may be deleted as unused. `check` replaces the default verification,
   * and may modify the file. `totalBytes` is the size that the sender has announced.
   */
  receive(
    index: number,
    chunks: AsyncIterable<Uint8Array>,
    check?: (path: string) => Promise<void>,
    totalBytes?: number,
  ): Promise<number> {
    const transfer = new CountedTransfer(this.#parts.clock.now(), totalBytes);
    const saved = this.#save(index, transfer.count(chunks), check ?? ((path) => this.#check(path)));
    const ended = (): void => void this.#transfers.delete(settled);
    const settled = saved.then(ended, ended);
    this.#transfers.set(settled, transfer);
    return saved;
  }

  /** Removes the database of the snapshot at `index`, if it exists. Rejects with FileError. */
  remove(index: number): Promise<void> {
    return this.#parts.snapshotter.releaseDatabases((found) => found === index);
  }

  /**
   * Removes the databases whose snapshots Raft has not accepted, unless a transfer is in progress. Rejects with
   * FileError.
   */
  removeUnused(): Promise<void> {
    const { snapshotter, commitIndex } = this.#parts;
    return snapshotter.releaseDatabases((found) => found > commitIndex() && this.#transfers.size === 0);
  }

  async #save(
    index: number,
    chunks: AsyncIterable<Uint8Array>,
    check: (path: string) => Promise<void>,
  ): Promise<number> {
    const { snapshotter, wal, commitIndex, freeDiskSpace } = this.#parts;
    // First remove unused databases, such as one from a leader that was deposed during the transfer.
    await snapshotter.releaseDatabases((found) => found > commitIndex() && this.#transfers.size === 1);
    try {
      return await snapshotter.saveDatabase(index, this.#yieldingToLog(chunks), check);
    } catch (error) {
      // Free disk space for the leader's next attempt.
      if (isOutOfSpace(error) || wal.isWaitingForSpace) await freeDiskSpace();
      throw error;
    }
  }

  /** Verifies a received database. Rejects if a member could not start from that file. */
  async #check(path: string): Promise<void> {
    const { fileSystem, clock } = this.#parts;
    const visit = entryCheck(path);
    try {
      await (await OfflineBolt.open({ fileSystem, clock, path, lock: false, cacheBytes: 0, visit })).close();
    } catch (cause) {
      if (!(cause instanceof BoltDamagedError)) throw cause;
      throw new Error(`the leader's database is damaged: ${cause.message}`, { cause });
    }
    this.#yieldToLog();
  }

  async *#yieldingToLog(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of chunks) {
      this.#yieldToLog();
      yield chunk;
    }
  }

  /**
   * Aborts the transfer if the WAL is waiting for disk space. A database is installed only after the pending WAL
   * writes, so taking the space that they need would cause a deadlock.
   */
  #yieldToLog(): void {
    if (this.#parts.wal.isWaitingForSpace) throw new Error("the disk is full: the log waits for room");
  }
}
