/**
 * A member's Raft log. Writes go to the WAL first, and then to the in-memory storage from which Raft reads. The commit
 * index is updated as soon as Raft reports it, before the entries are applied.
 */

import type { Wal } from "../../disk/wal/wal.ts";
import type { MemoryStorage } from "../../raft/memory-storage.ts";
import type { Entry, HardState, Snapshot } from "../../raft/types.ts";
import type { SnapshotFiles } from "../snapshot/snapshot-files.ts";
import type { RaftLogWriter } from "./log-writes.ts";

export class MemberLog implements RaftLogWriter {
  readonly #wal: Wal;
  readonly #storage: MemoryStorage;
  readonly #snapshots: SnapshotFiles;
  #committedIndex: number;

  constructor(options: {
    wal: Wal;
    storage: MemoryStorage;
    snapshots: SnapshotFiles;
    committedIndex: number;
  }) {
    this.#wal = options.wal;
    this.#storage = options.storage;
    this.#snapshots = options.snapshots;
    this.#committedIndex = options.committedIndex;
  }

  get committedIndex(): number {
    return this.#committedIndex;
  }

  /** True if the disk has no space for the next WAL segment. */
  get outOfSpace(): boolean {
    return this.#wal.outOfSpace;
  }

  get isWaitingForSpace(): boolean {
    return this.#wal.isWaitingForSpace;
  }

  get bytesWritten(): number {
    return this.#wal.bytesWritten;
  }

  append(hardState: HardState | undefined, entries: readonly Entry[], isAlone: boolean): Promise<void> | undefined {
    return this.#wal.append(hardState, entries, isAlone);
  }

  /** Fsyncs the WAL, including the latest commit index. */
  sync(): Promise<void> {
    return this.#wal.sync();
  }

  saveSnapshot(snapshot: Snapshot, hardState: HardState | undefined, entries: readonly Entry[]): Promise<void> {
    return this.#snapshots.saveReceived(snapshot, hardState, entries);
  }

  /** Adds a write that has become durable to the in-memory storage, where Raft can read it. */
  appended(entries: readonly Entry[], snapshot: Snapshot | undefined, hardState: HardState | undefined): void {
    if (snapshot !== undefined) this.#storage.applySnapshot(snapshot);
    if (entries.length > 0) this.#storage.append(entries as Entry[]);
    if (hardState !== undefined) {
      this.#storage.setHardState(hardState);
      this.committed(hardState.commit);
    }
  }

  /** Records that everything up to `index` is committed. */
  committed(index: number): void {
    if (index > this.#committedIndex) this.#committedIndex = index;
  }

  async close(): Promise<void> {
    await this.#snapshots.close();
    await this.#wal.close();
  }
}
