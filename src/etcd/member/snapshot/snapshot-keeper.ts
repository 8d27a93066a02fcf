/**
 * Decides when to take snapshots and compact the Raft log: in memory every hundred entries, and on disk every
 * --snapshot-count entries or `snapshotBytes` bytes. Also sends the database to a follower that is too far behind (etcd
 * server/etcdserver/server.go: snapshot, compactRaftLog).
 *
 * Invariant: the database is durable up to a snapshot's index, in both of its meta pages, before any WAL segment below
 * that index is released.
 */

import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { MemoryStorage } from "../../raft/memory-storage.ts";
import { RaftError } from "../../raft/raft-error.ts";
import { type ConfState, type Entry, type Message, NO_LIMIT, type Snapshot, snapshotIndex } from "../../raft/types.ts";
import { ENTRY_OVERHEAD_BYTES } from "../config/memory-budget.ts";
import type { MemberHost } from "../member-host.ts";
import { SentDatabases, type SentDatabasesHost } from "./sent-databases.ts";

export type SnapshotKeeperHost = SentDatabasesHost &
  Pick<MemberHost, "appliedIndex" | "config" | "confState" | "snapshotFiles">;

/** The number of applied entries between compactions of the in-memory Raft log. */
const MEMORY_COMPACTION_ENTRIES = 100;
/**
 * A compaction of the in-memory log keeps at most this many bytes of applied entries. Applying this many more bytes
 * triggers the next compaction.
 */
const KEPT_BYTES = 4 << 20;

/** The applied state at the time when a snapshot became due. */
interface DueSnapshot {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  readonly data: Uint8Array;
  readonly toDisk: boolean;
  readonly isForced: boolean;
  readonly bytesSinceSnapshot: number;
  readonly newBytes: number;
}

export class SnapshotKeeper {
  readonly #member: SnapshotKeeperHost;
  readonly #storage: MemoryStorage;
  readonly #databases: SentDatabases;
  #diskIndex: number;
  /** The bytes of the entries applied since the last snapshot on disk. A restart has to read those entries again. */
  #bytesSinceSnapshot = 0;
  #memoryIndex: number;
  /** The memory size of each applied entry that is still in the log, oldest first. */
  #lengths: number[] = [];
  /** The sum of `#lengths`. */
  #keptBytes = 0;
  /** The bytes of entry data applied since the last compaction of the in-memory log. */
  #newBytes = 0;
  /** The last entry of the last applied batch. */
  #last: Entry | undefined;
  /** True while a snapshot waits for the WAL. */
  #isWaiting = false;
  #force = false;
  #saving = Promise.resolve();
  /**
   * At most two snapshots: the one being saved, and the next. A newer snapshot replaces the second, because on a slow
   * disk they would pile up, and a shutdown waits for all of them.
   */
  readonly #unsaved: Snapshot[] = [];

  constructor(member: SnapshotKeeperHost, storage: MemoryStorage) {
    this.#member = member;
    this.#storage = storage;
    this.#databases = new SentDatabases(member, storage);
    this.#diskIndex = snapshotIndex(storage.snapshot());
    this.#memoryIndex = this.#diskIndex;
  }

  /** Settles when no snapshot is being saved. */
  get idle(): Promise<void> {
    return this.#saving;
  }

  /** Forces a snapshot to disk at the next opportunity. A downgrade needs that. */
  force(): void {
    this.#force = true;
  }

  /** Resets the counters after a snapshot from the leader was installed at `index`. */
  installed(index: number): void {
    this.#diskIndex = index;
    this.#bytesSinceSnapshot = 0;
    this.#memoryIndex = index;
    this.#lengths = [];
    this.#keptBytes = 0;
    this.#newBytes = 0;
  }

  /** Returns the entries after the last snapshot on disk that are still in memory. */
  entriesSinceSnapshot(): Entry[] {
    const first = Math.max(this.#storage.firstIndex(), this.#diskIndex + 1);
    const last = this.#storage.lastIndex();
    if (first > last) return [];
    const entries = this.#storage.entries(first, last + 1, NO_LIMIT);
    return Array.isArray(entries) ? entries : [];
  }

  /** Takes a snapshot and compacts the log if that is due. Call after `entries` were applied. */
  snapshotIfNeeded(entries: readonly Entry[]): void {
    // DIVERGES: etcd counts only entries, not bytes. A start verifies the WAL after the last snapshot, and only a
    // snapshot releases WAL segments, so ten thousand entries of a megabyte would mean ten gigabytes. Bytes are counted
    // when applied rather than when written, because a slow database may be far behind the WAL.
    for (const { data } of entries) {
      this.#bytesSinceSnapshot += data.length;
      this.#lengths.push(data.length + ENTRY_OVERHEAD_BYTES);
      this.#keptBytes += data.length + ENTRY_OVERHEAD_BYTES;
      this.#newBytes += data.length;
    }
    this.#last = entries.at(-1);
    this.#snapshotIfDue();
  }

  #snapshotIfDue(): void {
    const { appliedIndex: index, config, confState, state } = this.#member;
    // In the middle of a batch, Raft still needs the applied entries. The end of the batch calls again.
    if (this.#isWaiting || this.#last?.index !== index) return;
    const isLong = this.#bytesSinceSnapshot > config.snapshotBytes;
    const toDisk =
      ((this.#force || isLong) && index !== this.#diskIndex) || index - this.#diskIndex > config.snapshotCount;
    const isDue = index > this.#memoryIndex + MEMORY_COMPACTION_ENTRIES || this.#newBytes > KEPT_BYTES;
    if (!toDisk && !isDue) return;
    const due: DueSnapshot = {
      index,
      term: this.#last.term,
      confState,
      data: state.cluster.snapshotData(),
      toDisk,
      isForced: this.#force,
      bytesSinceSnapshot: this.#bytesSinceSnapshot,
      newBytes: this.#newBytes,
    };
    const logged = state.backend.whenLogged;
    if (toDisk) this.#force = false;
    if (logged === undefined) {
      this.#take(due);
      return;
    }
    // Raft's storage gets the entries only when they are durable. By then more are applied, and under steady writes a
    // slow WAL never catches up. So the snapshot keeps its index.
    this.#isWaiting = true;
    logged.then(
      () => {
        this.#isWaiting = false;
        if (this.#member.isStopping) return;
        this.#take(due);
        this.#snapshotIfDue();
      },
      // The member stops because its WAL has failed.
      () => undefined,
    );
  }

  #take(due: DueSnapshot): void {
    const { config, logger, memberId } = this.#member;
    const { index: applied, toDisk } = due;
    // A snapshot from the leader has replaced the log, or Raft has stopped.
    if (this.#storage.term(applied) !== due.term) return;
    const snapshot = this.#storage.createSnapshot(applied, due.confState, due.data);
    if (snapshot instanceof RaftError) return;
    this.#memoryIndex = applied;
    this.#newBytes -= due.newBytes;
    if (toDisk) {
      logger.info("triggering snapshot", {
        "local-member-id": idHex(memberId),
        "local-member-applied-index": applied,
        "local-member-snapshot-index": this.#diskIndex,
        "local-member-snapshot-count": config.snapshotCount,
        "snapshot-forced": due.isForced,
      });
      this.#diskIndex = applied;
      this.#bytesSinceSnapshot -= due.bytesSinceSnapshot;
      if (this.#unsaved.length === 2) this.#unsaved.pop();
      else this.#saving = this.#saving.then(() => this.#save());
      this.#unsaved.push(snapshot);
    }
    this.#compact(applied);
  }

  async #save(): Promise<void> {
    const snapshot = this.#unsaved[0]!;
    const { state, snapshotFiles, logger } = this.#member;
    try {
      await state.backend.commit({ bothMetaPages: true });
      await snapshotFiles.save(snapshot);
      logger.info("saved snapshot to disk", { "snapshot-index": snapshot.metadata?.index });
    } catch (error) {
      if (this.#member.isStopping) return;
      // The disk may be full, or the directory missing. Nothing was released, and a later snapshot will try again. A
      // failed WAL stops the member at its next append.
      logger.warn("failed to save snapshot", { error: reasonOf(error) });
    } finally {
      this.#unsaved.shift();
    }
  }

  /**
   * Compacts the in-memory Raft log.
   * DIVERGES: etcd keeps five thousand entries regardless of their size, and compacts nothing while it sends a
   * snapshot. Here a follower gets older entries from the WAL (ADR 0066). Keeping few entries also lets V8 collect
   * them, and the buffers of their requests, in its young generation.
   */
  #compact(applied: number): void {
    const { logMemoryEntries, snapshotCatchupEntries } = this.#member.config;
    const entries = Math.min(logMemoryEntries, snapshotCatchupEntries);
    const lengths = this.#lengths;
    let drop = 0;
    while (lengths.length - drop > entries || this.#keptBytes > KEPT_BYTES) this.#keptBytes -= lengths[drop++]!;
    lengths.splice(0, drop);
    this.#storage.compact(Math.min(applied, this.#last!.index - lengths.length));
  }

  /** Sends the current database to a follower. Resolves to true if the follower has received it. */
  async send(message: Message): Promise<boolean> {
    const { logger } = this.#member;
    try {
      return await this.#databases.send(message);
    } catch (error) {
      logger.warn("failed to send database snapshot to writer", { to: idHex(message.to), error: reasonOf(error) });
      return false;
    }
  }
}
