/**
 * Databases that leaders send with their snapshots. One needs room beside the member's own database, until it takes
 * that one's place.
 *
 * DIVERGES: etcd takes whatever comes. Here the log goes first, and files that nothing needs make room: a follower on a
 * tight disk comes back by itself. And a database is read through before raft hears of it: else one leader's bad disk
 * would cost its followers their good databases.
 */
import type { DatabaseTransfer } from "../../../core/catch-up/catch-up-tracker.ts";
import type { Clock } from "../../../io/clock.ts";
import { type FileSystem, isOutOfSpace } from "../../../io/file-system.ts";
import { BoltDamagedError } from "../../../storage/bolt/errors.ts";
import { OfflineBolt } from "../../../storage/bolt/offline.ts";
import type { Snapshotter } from "../../../storage/snap/snapshotter.ts";
import type { Wal } from "../../../storage/wal/wal.ts";
import { entryCheck } from "../entry-check.ts";
import { CountedTransfer } from "../metrics/catch-up-metrics.ts";

export interface ReceivedDatabasesParts {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly snapshotter: Snapshotter;
  readonly wal: Wal;
  /** Raft's, which is at least the index of every snapshot that it has taken. */
  commitIndex(): number;
  /** As `SnapshotFiles.makeRoom`. */
  makeRoom(): Promise<boolean>;
}

export class ReceivedDatabases {
  readonly #parts: ReceivedDatabasesParts;
  /** Those under way; they never reject. */
  readonly #receipts: Map<Promise<void>, DatabaseTransfer>;

  constructor(parts: ReceivedDatabasesParts) {
    this.#parts = parts;
    this.#receipts = new Map();
  }

  /** Resolves when those that are under way have ended. */
  get idle(): Promise<unknown> {
    return Promise.all(this.#receipts.keys());
  }

  /** The newest one that is under way. */
  get transfer(): DatabaseTransfer | undefined {
    return [...this.#receipts.values()].at(-1);
  }

  /**
   * Keeps the database of the snapshot with this index, as {@link Snapshotter.saveDatabase}. Raft must be given the
   * snapshot in the turn in which this resolves: later the file counts as one that raft did not want. `check` takes the
   * place of the usual one, and may change the file. `totalBytes` is what the sender has announced.
   */
  receive(
    index: number,
    chunks: AsyncIterable<Uint8Array>,
    check?: (path: string) => Promise<void>,
    totalBytes?: number,
  ): Promise<number> {
    const transfer = new CountedTransfer(this.#parts.clock.now(), totalBytes);
    const receipt = this.#save(index, transfer.count(chunks), check ?? ((path) => this.#check(path)));
    const ended = (): void => void this.#receipts.delete(settled);
    const settled = receipt.then(ended, ended);
    this.#receipts.set(settled, transfer);
    return receipt;
  }

  /** That of the snapshot with this index, if it is there. Rejects with FileError. */
  remove(index: number): Promise<void> {
    return this.#parts.snapshotter.releaseDatabases((found) => found === index);
  }

  /** Those that raft has not taken, unless one is under way. Rejects with FileError. */
  removeUnused(): Promise<void> {
    const { snapshotter, commitIndex } = this.#parts;
    return snapshotter.releaseDatabases((found) => found > commitIndex() && this.#receipts.size === 0);
  }

  async #save(
    index: number,
    chunks: AsyncIterable<Uint8Array>,
    check: (path: string) => Promise<void>,
  ): Promise<number> {
    const { snapshotter, wal, commitIndex, makeRoom } = this.#parts;
    // Such as that of a leader that was deposed while it sent it.
    await snapshotter.releaseDatabases((found) => found > commitIndex() && this.#receipts.size === 1);
    try {
      return await snapshotter.saveDatabase(index, this.#behindTheLog(chunks), check);
    } catch (error) {
      // For the leader's next attempt.
      if (isOutOfSpace(error) || wal.waitsForRoom) await makeRoom();
      throw error;
    }
  }

  /** Rejects where a start on that file would. */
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

  async *#behindTheLog(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of chunks) {
      this.#yieldToLog();
      yield chunk;
    }
  }

  /**
   * A database is installed behind what the log has yet to write. If it took the room that this waits for, both would
   * wait for ever.
   */
  #yieldToLog(): void {
    if (this.#parts.wal.waitsForRoom) throw new Error("the disk is full: the log waits for room");
  }
}
